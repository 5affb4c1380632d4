//! The certificates of a connection.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::StoreError;

/// Files with the certificate authorities of the operating system: Debian and Alpine, Red Hat,
/// SUSE, macOS.
const SYSTEM_ROOTS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The values of `sslrootcert`, `sslcert` and `sslkey`. Each is the path of a PEM file, or the
/// content of one.
#[derive(Clone, Default)]
pub(super) struct Certificates {
    pub(super) root: Option<String>,
    pub(super) client: Option<String>,
    pub(super) key: Option<String>,
}

impl Certificates {
    /// Reads the files. With `verify`, the server needs a certificate for its name, from `root` or
    /// from a public authority.
    pub(super) fn connector(&self, verify: bool) -> Result<MakeRustlsConnect, StoreError> {
        let provider = crypto::ring::default_provider();
        let unverified = Unverified(provider.signature_verification_algorithms);
        let builder = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .expect("ring supports the default versions of TLS");
        let builder = if verify {
            builder.with_root_certificates(self.authorities()?)
        } else {
            builder
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(unverified))
        };
        let config = match (&self.client, &self.key) {
            (None, None) => builder.with_no_client_auth(),
            (Some(client), Some(key)) => {
                let key = read("sslkey", key)?.into_iter().next();
                let key = key.ok_or_else(|| unusable("sslkey", &"it contains no private key"))?;
                builder
                    .with_client_auth_cert(read("sslcert", client)?, key)
                    .map_err(|error| unusable("sslcert", &error))?
            }
            (Some(_), None) => return Err(unusable("sslcert", &"`sslkey` is missing")),
            (None, Some(_)) => return Err(unusable("sslkey", &"`sslcert` is missing")),
        };
        Ok(MakeRustlsConnect::new(config))
    }

    fn authorities(&self) -> Result<RootCertStore, StoreError> {
        let mut authorities: RootCertStore =
            webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
        let given = std::env::var("SSL_CERT_FILE").unwrap_or_default();
        let root = match self.root.as_deref() {
            Some("system") if !given.is_empty() => Some(&*given),
            Some("system") => SYSTEM_ROOTS
                .into_iter()
                .find(|file| Path::new(file).is_file()),
            root => root,
        };
        if let Some(root) = root {
            for certificate in read("sslrootcert", root)? {
                authorities
                    .add(certificate)
                    .map_err(|error| unusable("sslrootcert", &error))?;
            }
        }
        Ok(authorities)
    }
}

fn read<T: PemObject>(parameter: &str, value: &str) -> Result<Vec<T>, StoreError> {
    let pem = if value.trim_start().starts_with("-----BEGIN") {
        value.into()
    } else {
        std::fs::read(value).map_err(|error| unusable(parameter, &error))?
    };
    // The parser's error can quote a part of a private key.
    T::pem_slice_iter(&pem)
        .collect::<Result<_, _>>()
        .map_err(|_| unusable(parameter, &"it is not valid PEM"))
}

fn unusable(parameter: &str, reason: &dyn Display) -> StoreError {
    StoreError::Config(format!("cannot use `{parameter}`: {reason}"))
}

/// Accepts any certificate, as libpq does with `sslmode=prefer` and `require`.
#[derive(Debug)]
struct Unverified(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for Unverified {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
