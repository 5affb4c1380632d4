//! HTTP clients for servers on loopback.

use std::time::Duration;

use reqwest::{Client, ClientBuilder};

/// Longer than any request of a test on a busy machine. It only keeps a broken server from hanging
/// the test.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Prepares a client with a timeout that uses neither the proxy nor the root certificates of this
/// machine.
pub fn http_builder() -> ClientBuilder {
    crate::environment::raise_open_files();
    let builder = stanchion_http_client::direct();
    builder.tls_certs_only([]).timeout(TIMEOUT)
}

/// Returns the client of [`http_builder`] as it is.
///
/// # Panics
/// If TLS cannot be set up.
pub fn http_client() -> Client {
    http_builder().build().expect("a client needs no files")
}
