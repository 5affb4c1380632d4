//! A connection with one channel. It never reconnects, so a delivery tag cannot reach another
//! channel.

use std::error::Error;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use async_compat::Compat;
use lapin::protocol::constants::REPLY_SUCCESS;
use lapin::uri::{AMQPAuthority, AMQPScheme};
use lapin::{AsyncTcpStream, Channel, Connection, ConnectionProperties, ErrorKind};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore};

use super::Address;
use super::relay::Relay;
use crate::BrokerError;

const TIMEOUT: Duration = Duration::from_secs(10);
const ACCESS_REFUSED: u16 = 403;
pub(super) const NOT_FOUND: u16 = 404;
const NOT_ALLOWED: u16 = 530;

pub(super) struct Link {
    pub(super) relay: Relay,
    pub(super) connection: Connection,
    pub(super) channel: Channel,
}

impl Link {
    /// Connects. The broker shows `name` in its list of connections.
    pub(super) async fn open(address: &Address, name: &str) -> Result<Self, BrokerError> {
        let AMQPAuthority { host, port, .. } = &address.uri.authority;
        let tls = match address.uri.scheme {
            AMQPScheme::AMQP => None,
            AMQPScheme::AMQPS => Some(connector(address.ca_file.as_deref())?),
        };
        let connect = async {
            let (relay, socket) = dial(host, *port, tls).await?;
            // lapin accepts only the type `TcpStream`, but it just reads and writes, which works
            // with any socket.
            let socket = std::net::TcpStream::from(socket);
            let connect = async move |_, _| {
                let socket = TcpStream::from_std(socket.try_clone()?)?;
                Ok(AsyncTcpStream::Plain(Compat::new(socket)))
            };
            let name = format!("stanchion-{name}");
            let properties = ConnectionProperties::default().with_connection_name(name.into());
            let uri = address.uri.clone();
            let runtime = lapin::runtime::default_runtime()?;
            let connection = Connection::connector(uri, runtime, connect, properties).await?;
            let channel = connection.create_channel().await?;
            Ok(Self {
                relay,
                connection,
                channel,
            })
        };
        let advice = "check the user, the password and the vhost in the URL";
        call(&format!("connect to {host}:{port}"), advice, connect).await
    }

    /// Closes the connection after the broker has read all acknowledgements.
    pub(super) async fn close(&self) {
        let close = self.connection.close(REPLY_SUCCESS, "OK".into());
        let _drop_closes_the_socket = timeout(Duration::from_millis(1_500), close).await;
    }
}

async fn dial(host: &str, port: u16, tls: Option<TlsConnector>) -> io::Result<(Relay, OwnedFd)> {
    let socket = TcpStream::connect((host, port)).await?;
    socket.set_nodelay(true)?;
    let Some(tls) = tls else {
        return Relay::start(socket);
    };
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    Relay::start(tls.connect(name, socket).await?)
}

/// Trusts the authorities in `ca_file`, or else those of the system.
fn connector(ca_file: Option<&str>) -> Result<TlsConnector, BrokerError> {
    let build = || -> Result<_, Box<dyn Error>> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(match ca_file {
            Some(path) => CertificateDer::pem_file_iter(path)?.collect::<Result<_, _>>()?,
            None => rustls_native_certs::load_native_certs().certs,
        });
        if roots.is_empty() {
            return Err("no certificate found".into());
        }
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider);
        let config = config.with_safe_default_protocol_versions()?;
        Ok(config.with_root_certificates(roots).with_no_client_auth())
    };
    let config = build().map_err(|error| {
        let source = ca_file.unwrap_or("the system");
        BrokerError::Config(format!(
            "cannot load the CA certificates from {source}: {error}; set `ca_file` to a PEM file"
        ))
    })?;
    Ok(Arc::new(config).into())
}

/// Runs an operation with a timeout. `advice` is the next step if the broker refuses it.
pub(super) async fn call<T>(
    action: &str,
    advice: &str,
    operation: impl Future<Output = lapin::Result<T>>,
) -> Result<T, BrokerError> {
    let no_response = || io::Error::other(format!("no response within {TIMEOUT:?}")).into();
    let result = timeout(TIMEOUT, operation).await;
    result
        .unwrap_or_else(|_| Err(no_response()))
        .map_err(|error| {
            let message = format!("cannot {action}: {error}");
            match reply_code(&error) {
                Some(ACCESS_REFUSED | NOT_FOUND | NOT_ALLOWED) => {
                    BrokerError::Config(format!("{message}; {advice}"))
                }
                _ if is_bad_certificate(&error) => BrokerError::Config(format!(
                    "{message}; check the host name, and set `ca_file` if you use a private CA"
                )),
                _ => BrokerError::Unavailable(message),
            }
        })
}

pub(super) fn reply_code(error: &lapin::Error) -> Option<u16> {
    match error.kind() {
        ErrorKind::ProtocolError(error) => Some(error.get_id()),
        _ => None,
    }
}

fn is_bad_certificate(error: &lapin::Error) -> bool {
    let ErrorKind::IOError(error) = error.kind() else {
        return false;
    };
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
    matches!(cause, Some(rustls::Error::InvalidCertificate(_)))
}
