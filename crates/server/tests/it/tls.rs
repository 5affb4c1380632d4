//! Certificates of a running server.

use std::path::Path;

use reqwest::Response;
use stanchion_testkit::{
    Certificate, Process, assert_contains, free_port, http_builder, patiently,
};

use crate::process::{Arguments as _, DEADLINE, fail, stanchion, succeed};
use crate::server::Server;
use crate::site::Site;

fn write(directory: &Path, certificate: &Certificate) {
    let write = |name: &str, text: &str| std::fs::write(directory.join(name), text);
    write("chain.pem", &certificate.certificate).expect("written");
    write("key.pem", &certificate.key).expect("written");
}

/// The binary with TLS, on a port.
fn with_tls(directory: &Path, port: u16) -> Process {
    stanchion(directory)
        .env("STANCHION_SERVER__LISTEN", format!("127.0.0.1:{port}"))
        .env("STANCHION_SERVER__TLS_CERTIFICATE", "chain.pem")
        .env("STANCHION_SERVER__TLS_KEY", "key.pem")
}

/// Sends a request to a server that must have the certificate.
async fn get(server: &Server, certificate: &Certificate, path: &str) -> reqwest::Result<Response> {
    let authority = reqwest::Certificate::from_pem(certificate.authority.as_bytes());
    let client = http_builder().tls_certs_only([authority.expect("a certificate")]);
    let client = client.build().expect("a client");
    client.get(format!("{}{path}", server.base)).send().await
}

/// Whether a new connection has the certificate.
async fn is_served(server: &Server, certificate: &Certificate) -> bool {
    get(server, certificate, "/healthz").await.is_ok()
}

#[tokio::test]
async fn a_renewed_certificate_is_used_without_a_restart() {
    let site = Site::on_sqlite().await;
    let [first, second, third] = std::array::from_fn(|_| Certificate::for_loopback());
    write(site.path(), &first);
    let process = with_tls(site.path(), free_port()).arg("serve");
    let server = Server::start(process.with_metrics_listener()).await;
    assert!(is_served(&server, &first).await && !is_served(&server, &second).await);
    write(site.path(), &second);
    server.running.hang_up();
    patiently("the certificate is replaced after SIGHUP", DEADLINE, || {
        is_served(&server, &second)
    })
    .await;

    std::fs::write(site.path().join("chain.pem"), &third.certificate).expect("written");
    server.running.hang_up();
    let rejected = "cannot load the renewed certificate";
    server.logs(rejected).await;
    assert!(is_served(&server, &second).await, "the key does not match");
    write(site.path(), &third);
    patiently("the changed files are noticed", DEADLINE, || {
        is_served(&server, &third)
    })
    .await;
    let metrics = server.scrape().await;
    assert!(metrics.contains("stanchion_tls_certificate_expiry_timestamp_seconds"));
    server.stop().await;
}

#[tokio::test]
async fn the_health_check_uses_the_configuration() {
    let site = Site::on_sqlite().await;
    write(site.path(), &Certificate::for_loopback());
    let port = free_port();
    let server = Server::start(with_tls(site.path(), port).arg("serve")).await;
    let health = || with_tls(site.path(), port).arg("health");
    assert_eq!(succeed(health()).await, "ok\n");
    server.stop().await;
    let complaint = fail(health()).await;
    assert_contains(&complaint, "no response from https://");
}
