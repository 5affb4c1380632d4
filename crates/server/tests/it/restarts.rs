//! Restarts of servers behind a load balancer.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use reqwest::Client;
use stanchion_testkit::{hold, http_builder, http_client, small_or_large};
use tokio::time::{Interval, MissedTickBehavior};

use crate::process::{DEADLINE, terminate};
use crate::server::Server;
use crate::site::Site;

/// Interval between two health checks of a server.
const CHECK: Duration = Duration::from_millis(100);
const CLIENTS: usize = 6;

fn pace(interval: Duration) -> Interval {
    let mut interval = tokio::time::interval(interval);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    interval
}

/// Load balancer that sends requests to servers whose readiness check succeeds.
#[derive(Default)]
struct Balancer {
    servers: Mutex<Vec<String>>,
    ready: Mutex<Vec<String>>,
    next: AtomicUsize,
    answered: AtomicUsize,
    failures: Mutex<Vec<String>>,
    has_ended: AtomicBool,
}

impl Balancer {
    async fn check(&self) {
        let client = http_client();
        let mut checks = pace(CHECK);
        while !self.has_ended.load(Ordering::Relaxed) {
            let servers = self.servers.lock().expect("no panic").clone();
            let mut ready = Vec::new();
            for server in servers {
                let check = client.get(format!("{server}/readyz")).send().await;
                if check.is_ok_and(|response| response.status().is_success()) {
                    ready.push(server);
                }
            }
            *self.ready.lock().expect("no panic") = ready;
            checks.tick().await;
        }
    }

    async fn send_requests(&self, client: Client) {
        let mut requests = pace(Duration::from_millis(small_or_large(50, 10)));
        while !self.has_ended.load(Ordering::Relaxed) {
            requests.tick().await;
            let next = self.next.fetch_add(1, Ordering::Relaxed);
            match self.send(&client, next).await {
                Ok(()) => _ = self.answered.fetch_add(1, Ordering::Relaxed),
                Err(failure) => self.failures.lock().expect("no panic").push(failure),
            }
        }
    }

    async fn send(&self, client: &Client, next: usize) -> Result<(), String> {
        let ready = self.ready.lock().expect("no panic").clone();
        let server = ready.get(next % ready.len().max(1));
        let url = format!("{}/v1/categories", server.ok_or("no server is ready")?);
        let response = client.get(url).send().await;
        let response = response.and_then(reqwest::Response::error_for_status);
        response.map(drop).map_err(|error| format!("{error:?}"))
    }

    /// Adds a server, and waits until its check succeeds.
    async fn add(&self, server: &Server) {
        let base = server.base.clone();
        self.servers.lock().expect("no panic").push(base);
        stanchion_testkit::eventually("the server is ready", DEADLINE, || async {
            self.ready.lock().expect("no panic").contains(&server.base)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_fails_no_request() {
    let site = Site::on_sqlite().await;
    // The balancer must see a failed check within this delay, even if a busy machine stalls it for
    // seconds.
    let start = || {
        Server::start(
            site.serve()
                .env("STANCHION_SERVER__SHUTDOWN_DELAY_MS", "6000"),
        )
    };
    let balancer = Arc::new(Balancer::default());
    let mut servers = vec![start().await, start().await];
    let checks = tokio::spawn({
        let balancer = Arc::clone(&balancer);
        async move { balancer.check().await }
    });
    for server in &servers {
        balancer.add(server).await;
    }
    let clients = (0..CLIENTS).map(|n| {
        let client = match n % 2 {
            0 => http_builder().http1_only(),
            _ => http_builder().http2_prior_knowledge(),
        };
        let client = client.build().expect("a client");
        let balancer = Arc::clone(&balancer);
        tokio::spawn(async move { balancer.send_requests(client).await })
    });
    let clients: Vec<_> = clients.collect();
    for _ in 0..small_or_large(1, 3) {
        let new = start().await;
        balancer.add(&new).await;
        servers.push(new);
        let old = servers.remove(0);
        terminate(&old.running).await;
    }
    hold("requests after the last restart", CHECK).await;
    balancer.has_ended.store(true, Ordering::Relaxed);
    for task in clients.into_iter().chain([checks]) {
        task.await.expect("no panic");
    }
    let failures = balancer.failures.lock().expect("no panic");
    assert!(failures.is_empty(), "{failures:#?}");
    assert!(balancer.answered.load(Ordering::Relaxed) > 100);
}
