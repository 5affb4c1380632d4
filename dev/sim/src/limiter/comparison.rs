//! `cargo sim limiter`: the ways to share a limit, and a failover.
//!
//! Each way serves two clients, one after the other. The greedy one sends far more than its limit,
//! which shows how many tokens get through beyond it. The polite one sends only the requests that
//! an exact bucket admits, so each denial that it gets is wrong.

mod fleet;
mod gossip;
mod redis;

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use clap::value_parser;
use stanchion_limiter::bucket::Bucket;
use stanchion_limiter::conformance::{Admission, History};
use stanchion_limiter::{Limit, Rate};
use tokio::task::JoinSet;

use self::fleet::{Fleet, Way};
use self::redis::{DETECTION, PARTITION, Protection};
use crate::random::Random;
use crate::report::{Cell, Report, Table, percentile};
use crate::time::{micros, on_paused_time};

/// The greedy client's requests, as a multiple of the limit's rate.
const GREED: u32 = 10;

/// Options of the comparison of rate limiters.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Comparison {
    /// Number of servers, 2 to 8
    #[arg(long, default_value_t = 4, value_parser = value_parser!(u16).range(2..=8))]
    servers: u16,
    /// Round trip to Redis or another server in milliseconds, 1 to 100
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=100))]
    round_trip_ms: u64,
}

#[derive(Debug)]
struct Scenario {
    seed: u64,
    servers: NonZeroU16,
    round_trip_ms: u64,
    limit: Limit,
    duration: Duration,
}

#[derive(Clone, Copy)]
struct Request {
    at: Duration,
    server: usize,
}

/// The fate of one client's requests.
#[derive(Default)]
struct Outcome {
    admissions: History,
    /// Requests that were denied, or failed because Redis was unavailable.
    denials: u64,
    latencies: Vec<Duration>,
    /// Calls to the busiest Redis node.
    redis_calls: u64,
}

impl Comparison {
    /// Runs the simulations.
    pub fn run(self, seed: u64) -> Report {
        let scenario = |rate, burst, seconds| Scenario {
            seed,
            servers: NonZeroU16::new(self.servers).expect("the option is at least 2"),
            round_trip_ms: self.round_trip_ms,
            limit: Limit::new("partner", Rate::per_second(rate), burst).expect("a valid limit"),
            duration: Duration::from_secs(seconds),
        };
        Report {
            // Leases need a burst of 200 for each server.
            tables: vec![
                ways(&scenario(400, 1_600, 3)),
                failover(&scenario(50, 50, 10)),
            ],
            real: "the token buckets, the leases, and gossip's counters and debts",
            models: "Redis with its script, cluster and failover, gossip's messages, and the network",
        }
    }
}

fn ways(scenario: &Scenario) -> Table {
    let ways = [
        ("a counter in each server", Way::Local),
        ("one Redis", Way::Redis),
        ("Redis Cluster", Way::Cluster),
        ("leases", Way::Leases),
        ("gossip", Way::Gossip),
    ];
    let rows = ways.map(|(name, way)| {
        let (greedy, polite) = scenario.serve_both(way);
        let cells = vec![
            Cell::count(greedy.admissions.excess(&scenario.limit).tokens).with_bar(),
            Cell::count(polite.denials),
            Cell::millis(percentile(greedy.latencies.clone(), 50)),
            Cell::millis(percentile(greedy.latencies, 99)),
            Cell::count(greedy.redis_calls).with_bar(),
        ];
        (name, cells)
    });
    Table {
        scenario: format!(
            "{} servers share a limit of {} per second with a burst of {}. For {} s, a client sends {GREED} times that rate. \
             Wrong denials are those of another client, which stays just within its limit.",
            scenario.servers,
            scenario.limit.rate().tokens(),
            scenario.limit.burst(),
            scenario.duration.as_secs(),
        ),
        columns: &[
            "beyond\nthe limit",
            "wrong\ndenials",
            "p50",
            "p99",
            "calls to the\nbusiest node",
        ],
        rows: rows.into(),
        lesson: "Leases and gossip both avoid most round trips. Leases pay by denying too much, and gossip by admitting too much.",
    }
}

fn failover(scenario: &Scenario) -> Table {
    let protections = [
        ("unfenced Redis", Protection::Unfenced),
        ("fenced Redis", Protection::Fenced),
    ];
    let rows = protections.map(|(name, protection)| {
        let (greedy, polite) = scenario.serve_both(Way::FailingRedis(protection));
        let cells = vec![
            Cell::count(greedy.admissions.excess(&scenario.limit).tokens).with_bar(),
            Cell::count(polite.denials).with_bar(),
            Cell::seconds(greedy.longest_pause(scenario.duration)),
        ];
        (name, cells)
    });
    Table {
        scenario: format!(
            "Under a limit of {} per second, the Redis primary and half of the servers are cut off for {} s. The others switch to the \
             promoted replica after {} s.",
            scenario.limit.rate().tokens(),
            PARTITION.as_secs(),
            DETECTION.as_secs(),
        ),
        columns: &["beyond\nthe limit", "wrong\ndenials", "longest\npause"],
        rows: rows.into(),
        lesson: "Two primaries each grant the whole limit. Fencing prevents that, but admits nothing for a while.",
    }
}

impl Scenario {
    /// Returns the outcomes of the greedy client and the polite one.
    fn serve_both(&self, way: Way) -> (Outcome, Outcome) {
        let mut requests = self.greedy_requests();
        let greedy = on_paused_time(self.serve(way, &requests));
        let shape = self.limit.shape();
        let mut exact = Bucket::full(shape, 0);
        requests.retain(|request| exact.take(shape, micros(request.at), 1).holds);
        (greedy, on_paused_time(self.serve(way, &requests)))
    }

    /// Returns requests at random times, each to a random server.
    fn greedy_requests(&self) -> Vec<Request> {
        let random = Random::new(self.seed);
        let mean_gap = self.limit.shape().time_for(1, 0) / GREED;
        let mut requests = Vec::new();
        let mut next = Duration::ZERO;
        while next < self.duration {
            requests.push(Request {
                // The timers have whole milliseconds, and the exact bucket must see the same times.
                at: Duration::from_millis(next.as_millis() as u64),
                server: random.index(self.servers.get().into()),
            });
            next += random.gap(mean_gap);
        }
        requests
    }

    async fn serve(&self, way: Way, requests: &[Request]) -> Outcome {
        let fleet = Arc::new(Fleet::start(way, self).await);
        let start = fleet.time.elapsed();
        let mut calls = JoinSet::new();
        for &Request { at, server } in requests {
            fleet.time.pass_until(start + at).await;
            let fleet = Arc::clone(&fleet);
            calls.spawn(async move {
                let is_admitted = fleet.admits(server).await;
                (at, fleet.time.elapsed() - start, is_admitted)
            });
        }
        let mut outcome = Outcome::default();
        for (sent, decided, is_admitted) in calls.join_all().await {
            outcome.latencies.push(decided - sent);
            if is_admitted {
                outcome.admissions.add(Admission {
                    sent,
                    decided,
                    cost: 1,
                });
            } else {
                outcome.denials += 1;
            }
        }
        outcome.redis_calls = fleet.busiest_node_calls();
        outcome
    }
}

impl Outcome {
    /// Returns the longest time without an admission.
    fn longest_pause(&self, end: Duration) -> Duration {
        let admissions = self.admissions.admissions();
        let mut times: Vec<_> = admissions.iter().map(|one| one.decided).collect();
        times.push(end);
        times.sort_unstable();
        let pauses = times.windows(2).map(|pair| pair[1] - pair[0]);
        pauses.max().unwrap_or(end)
    }
}
