//! A rolling restart of two servers behind HAProxy, with the configuration in `deploy/haproxy`.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use reqwest::Client;
use stanchion_testkit::{Certificate, Process, Running, eventually, free_port, http_builder};
use tokio_util::task::TaskTracker;

use crate::alerts::read;
use crate::process::{DEADLINE, new_key, stanchion, terminate};
use crate::server::{Server, product};
use crate::site::Site;

const CLIENTS: usize = 4;
/// Shortest time between two requests of a client.
const PACE: Duration = Duration::from_millis(10);
/// Changes of the example. The ratio of the interval to the shutdown delay is the same. Retries
/// would hide rejected connections.
const STRICT: [(&str, &str); 2] = [("inter 1s", "inter 400ms"), ("retries 3", "retries 0")];
const SHUTDOWN_DELAY_MS: &str = "2000";

/// Returns the example configuration with local addresses.
pub(super) fn configuration(
    directory: &Path,
    certificate: &Certificate,
    [http, https]: [u16; 2],
    servers: [u16; 2],
) -> String {
    let path = directory.join("shop.pem");
    let pem = format!("{}{}", certificate.certificate, certificate.key);
    std::fs::write(&path, pem).expect("written");
    let mut text = read("deploy/haproxy/haproxy.cfg");
    for (from, to) in [
        ("/etc/haproxy/shop.pem", path.to_string_lossy().into_owned()),
        ("bind :80", format!("bind 127.0.0.1:{http}")),
        ("bind :443", format!("bind 127.0.0.1:{https}")),
        ("10.0.0.11:8080", format!("127.0.0.1:{}", servers[0])),
        ("10.0.0.12:8080", format!("127.0.0.1:{}", servers[1])),
    ] {
        assert!(text.contains(from), "{from}");
        text = text.replace(from, &to);
    }
    text
}

fn start_proxy(directory: &Path, configuration: &str) -> Running {
    let path = directory.join("haproxy.cfg");
    std::fs::write(&path, configuration).expect("written");
    Process::new("haproxy")
        .args(["-db", "-f"])
        .arg(path)
        .start()
}

async fn start_server(directory: &Path, port: u16) -> Server {
    let address = format!("127.0.0.1:{port}");
    let process = stanchion(directory).args(["serve", "--listen", &address]);
    Server::start(process.env("STANCHION_SERVER__SHUTDOWN_DELAY_MS", SHUTDOWN_DELAY_MS)).await
}

/// Clients that read and create products until `has_ended`.
struct Load {
    client: Client,
    url: String,
    key: String,
    has_ended: AtomicBool,
    succeeded: AtomicUsize,
    failures: Mutex<Vec<String>>,
}

impl Load {
    fn new(certificate: &Certificate, port: u16, key: String) -> Self {
        let authority = reqwest::Certificate::from_pem(certificate.authority.as_bytes());
        let client = http_builder().tls_certs_only([authority.expect("a certificate")]);
        Self {
            client: client.build().expect("a client"),
            url: format!("https://127.0.0.1:{port}/v1/products"),
            key,
            has_ended: AtomicBool::new(false),
            succeeded: AtomicUsize::new(0),
            failures: Mutex::default(),
        }
    }

    async fn read(&self) -> Result<(), reqwest::Error> {
        let request = self.client.get(format!("{}?limit=1", self.url));
        request.send().await?.error_for_status().map(drop)
    }

    async fn create(&self, sku: &str) -> Result<(), reqwest::Error> {
        let request = self.client.post(&self.url).bearer_auth(&self.key);
        let request = request.json(&product(sku));
        request.send().await?.error_for_status().map(drop)
    }

    async fn run(self: Arc<Self>, client: usize) {
        let mut pace = tokio::time::interval(PACE);
        for number in 0.. {
            pace.tick().await;
            if self.has_ended.load(Ordering::Relaxed) {
                return;
            }
            let result = if number % 2 == 0 {
                self.read().await
            } else {
                self.create(&format!("{client}-{number}")).await
            };
            match result {
                Ok(()) => _ = self.succeeded.fetch_add(1, Ordering::Relaxed),
                Err(error) => {
                    let failure = format!("{error:?}");
                    self.failures.lock().expect("no panic").push(failure);
                }
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs HAProxy"]
async fn a_rolling_restart_behind_haproxy_fails_no_request() {
    let site = Site::on_sqlite().await;
    let directory = site.path();
    let key = new_key(stanchion(directory), "catalog:write").await;
    let certificate = Certificate::for_loopback();
    let ports = [free_port(), free_port()];
    let https = free_port();
    let mut servers = [
        start_server(directory, ports[0]).await,
        start_server(directory, ports[1]).await,
    ];
    let mut text = configuration(directory, &certificate, [free_port(), https], ports);
    for (from, to) in STRICT {
        assert!(text.contains(from), "{from}");
        text = text.replace(from, to);
    }
    let proxy = start_proxy(directory, &text);
    let load = Arc::new(Load::new(&certificate, https, key));
    let is_ready = || async { load.read().await.is_ok() };
    eventually("the proxy has a ready server", DEADLINE, is_ready).await;

    let clients = TaskTracker::new();
    for client in 0..CLIENTS {
        clients.spawn(Arc::clone(&load).run(client));
    }
    for (server, port) in servers.iter_mut().zip(ports) {
        terminate(&server.running).await;
        let returned = || proxy.stdout().matches(" is UP").count();
        let before = returned();
        *server = start_server(directory, port).await;
        let is_back = || async { returned() > before };
        eventually("the proxy uses the new server", DEADLINE, is_back).await;
    }
    load.has_ended.store(true, Ordering::Relaxed);
    clients.close();
    clients.wait().await;
    let succeeded = load.succeeded.load(Ordering::Relaxed);
    let failures = load.failures.lock().expect("no panic");
    assert!(failures.is_empty(), "{failures:#?}\n{}", proxy.stdout());
    assert!(succeeded > 100, "{succeeded}");
    eprintln!("{succeeded} requests, no failure");
}
