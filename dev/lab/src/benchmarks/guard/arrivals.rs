//! Requests that arrive at random times, independently of the responses (open loop).

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use tokio::task::JoinSet;

use crate::connection::Connection;
use crate::latencies::Latencies;
use crate::load::{Window, number};

/// Longest duration of a useful response.
const USEFUL: Duration = Duration::from_secs(1);

/// Clients of one server, with their requests and their idle connections.
pub(super) struct Clients {
    address: String,
    requests: Vec<Vec<u8>>,
    /// Time after which a client disconnects.
    patience: Duration,
    idle: Mutex<Vec<Connection>>,
}

/// Result of a load.
pub(super) struct Outcome {
    /// Useful responses per second.
    pub(super) goodput: f64,
    /// Number of useful responses.
    pub(super) useful: u64,
    /// Number of responses with the status 503.
    pub(super) rejected: u64,
    /// Durations of all requests, and of those without the status 503.
    pub(super) all: Latencies,
    pub(super) accepted: Latencies,
}

impl Clients {
    pub(super) fn new(address: &str, requests: Vec<Vec<u8>>, patience: Duration) -> Arc<Self> {
        Arc::new(Self {
            address: address.to_owned(),
            requests,
            patience,
            idle: Mutex::default(),
        })
    }

    /// Sends the request at this share of the list, and returns its status.
    pub(super) async fn send(self: Arc<Self>, share: f64) -> anyhow::Result<u16> {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let request =
            &self.requests[(share * self.requests.len() as f64) as usize % self.requests.len()];
        let send = async {
            let known = idle().pop();
            let mut connection = match known {
                Some(connection) => connection,
                None => Connection::open(&self.address).await?,
            };
            let status = connection.status(request).await?;
            idle().push(connection);
            Ok(status)
        };
        tokio::time::timeout(self.patience, send).await?
    }

    /// Sends requests as a Poisson process.
    pub(super) async fn arrive(self: Arc<Self>, per_second: f64, window: Window) -> Outcome {
        let (clock, random) = (Clock::system(), Entropy::seeded(per_second.to_bits()));
        let share = || (number(random.below(1 << 32)) + 0.5) / number(1 << 32);
        let (mut at, mut requests) = (Duration::ZERO, JoinSet::new());
        while at < window.warm_up + Duration::from_secs(window.seconds.into()) {
            if let Some(pause) = at.checked_sub(clock.monotonic()) {
                tokio::time::sleep(pause).await;
            }
            let (send, began) = (Arc::clone(&self).send(share()), Clock::system());
            requests.spawn(async move { (at, send.await.ok(), began.monotonic()) });
            at += Duration::from_secs_f64(-share().ln() / per_second);
        }
        let (mut all, mut accepted, mut useful) = (Latencies::new(), Latencies::new(), 0);
        let results = requests.join_all().await.into_iter();
        for (_, status, took) in results.filter(|(at, ..)| *at >= window.warm_up) {
            all.record(took);
            if status != Some(503) {
                accepted.record(took);
            }
            useful += u64::from(matches!(status, Some(200..300)) && took <= USEFUL);
        }
        Outcome {
            goodput: number(useful) / f64::from(window.seconds),
            useful,
            rejected: all.count() - accepted.count(),
            all,
            accepted,
        }
    }
}
