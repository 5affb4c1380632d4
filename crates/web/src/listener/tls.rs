use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use metrics::gauge;
use rustls::ServerConfig;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::TlsAcceptor;

use super::ListenerError;
use crate::config::{HttpConfig, read_file};

/// Certificate of a [`Listener`](crate::Listener), which can be replaced while the server runs.
/// Cheap to clone.
#[derive(Clone)]
pub struct Certificate(Arc<Files>);

struct Files {
    certificate: PathBuf,
    key: PathBuf,
    current: Mutex<Current>,
}

struct Current {
    /// Contents of the files at the last attempt to load them.
    seen: [Vec<u8>; 2],
    acceptor: TlsAcceptor,
}

impl Certificate {
    /// Loads the certificate for TLS 1.2 and 1.3; `None` if none is configured.
    pub(super) fn load(config: &HttpConfig) -> Result<Option<Self>, ListenerError> {
        let (certificate, key) = match (&config.tls_certificate, &config.tls_key) {
            (None, None) => return Ok(None),
            (Some(certificate), Some(key)) => (certificate.clone(), key.clone()),
            _ => {
                let why = "tls_certificate and tls_key must be set together";
                return Err(ListenerError::Tls(why.to_owned()));
            }
        };
        let seen = [read(&certificate)?, read(&key)?];
        let acceptor = acceptor([&certificate, &key], &seen)?;
        Ok(Some(Self(Arc::new(Files {
            certificate,
            key,
            current: Mutex::new(Current { seen, acceptor }),
        }))))
    }

    /// Reads the files again if they have changed. New connections then use the new certificate.
    /// Returns whether it was replaced.
    ///
    /// # Errors
    /// If a file cannot be read or is invalid, or if the key belongs to another certificate. The
    /// previous certificate stays in use.
    pub fn reload(&self) -> Result<bool, ListenerError> {
        let Files {
            certificate, key, ..
        } = &*self.0;
        let seen = [read(certificate)?, read(key)?];
        let mut current = self.current();
        if current.seen == seen {
            return Ok(false);
        }
        let loaded = acceptor([certificate, key], &seen);
        // Invalid files are reported once.
        current.seen = seen;
        current.acceptor = loaded?;
        Ok(true)
    }

    pub(super) fn acceptor(&self) -> TlsAcceptor {
        self.current().acceptor.clone()
    }

    fn current(&self) -> std::sync::MutexGuard<'_, Current> {
        self.0
            .current
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

fn read(file: &Path) -> Result<Vec<u8>, ListenerError> {
    read_file(file).map_err(|error| unusable(file, &error))
}

fn acceptor(
    [certificate, key]: [&Path; 2],
    [chain_pem, key_pem]: &[Vec<u8>; 2],
) -> Result<TlsAcceptor, ListenerError> {
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(chain_pem)
        .collect::<Result<_, _>>()
        .map_err(|error| unusable(certificate, &error))?;
    let Some(own) = chain.first().cloned() else {
        return Err(unusable(certificate, &"the file contains no certificate"));
    };
    let key = PrivateKeyDer::from_pem_slice(key_pem).map_err(|error| unusable(key, &error))?;
    let refused = |error: rustls::Error| ListenerError::Tls(error.to_string());
    let mut server = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(refused)?
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .map_err(refused)?;
    export_expiry(&own);
    server.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(TlsAcceptor::from(Arc::new(server)))
}

fn export_expiry(certificate: &CertificateDer<'_>) {
    if let Ok((_, certificate)) = x509_parser::parse_x509_certificate(certificate) {
        let expiry = certificate.validity().not_after.timestamp();
        gauge!("stanchion_tls_certificate_expiry_timestamp_seconds").set(expiry as f64);
    }
}

fn unusable(file: &Path, error: &dyn std::fmt::Display) -> ListenerError {
    ListenerError::Tls(format!("{}: {error}", file.display()))
}
