//! `cargo sim cache`: the write policies, and a cold start.

use std::time::Duration;

use clap::value_parser;

use super::simulation::{Design, Policy, Run, SAVE_INTERVAL};
use crate::report::{Cell, Report, Table};

/// Share of the lost messages in the rows that have some.
const LOST_SHARE: f64 = 0.05;

/// Options of the comparison of caches.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Comparison {
    /// Number of servers, 2 to 16
    #[arg(long, default_value_t = 4, value_parser = value_parser!(u16).range(2..=16))]
    servers: u16,
    /// Mean round trip to the database or Redis in milliseconds, 1 to 100
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=100))]
    round_trip_ms: u64,
}

impl Comparison {
    /// Runs the simulations.
    pub fn run(self, seed: u64) -> Report {
        let steady = Run {
            seed,
            design: Design::Followed,
            policy: Policy::CacheAside,
            ttl: Duration::from_mins(1),
            servers: self.servers.into(),
            clients: 256,
            products: 200,
            rate: 1_000.0,
            write_share: 0.02,
            lost_share: 0.0,
            round_trip: Duration::from_millis(self.round_trip_ms),
            load_time: Duration::ZERO,
            duration: Duration::from_secs(9),
        };
        let cold = Run {
            clients: 4_000,
            rate: 10_000.0,
            write_share: 0.0,
            load_time: Duration::from_millis(20),
            duration: Duration::from_secs(1),
            ..steady
        };
        Report {
            tables: vec![policies(steady), cold_start(cold)],
            real: "the cache in the rows \"our feed\" and \"our cache\"",
            models: "the other caches, Redis, the delivery of the feed, the database and the network",
        }
    }
}

fn policies(steady: Run) -> Table {
    let run = |design, policy, lost_share| Run {
        design,
        policy,
        lost_share,
        ..steady
    };
    let aside = |design, lost_share| run(design, Policy::CacheAside, lost_share);
    let in_redis = |policy| run(Design::Shared, policy, 0.0);
    let runs = [
        (
            "cache-aside in each server",
            aside(Design::InEachServer, 0.0),
        ),
        ("cache-aside in Redis", aside(Design::Shared, 0.0)),
        ("write-through in Redis", in_redis(Policy::WriteThrough)),
        ("write-back in Redis", in_redis(Policy::WriteBack)),
        ("our feed", aside(Design::Followed, 0.0)),
        (
            "cache-aside in Redis, lossy",
            aside(Design::Shared, LOST_SHARE),
        ),
        ("our feed, lossy", aside(Design::Followed, LOST_SHARE)),
    ];
    let rows = runs.map(|(name, run)| {
        let outcome = run.simulate();
        let stale = outcome.stale;
        let cells = vec![
            Cell::count(stale.at_the_writer + stale.elsewhere).with_bar(),
            Cell::millis(stale.longest),
            Cell::count(outcome.loads).with_bar(),
            Cell::count(outcome.lost_writes),
        ];
        (name, cells)
    });
    Table {
        scenario: format!(
            "Shoppers send up to {} requests per second to {} servers, and {}% change a product. After {} s, the caches crash. \
             Write-back saves every {} s, and a lossy network drops {}% of the invalidations.",
            steady.rate,
            steady.servers,
            steady.write_share * 100.0,
            steady.duration.as_secs(),
            SAVE_INTERVAL.as_secs(),
            LOST_SHARE * 100.0,
        ),
        columns: &[
            "stale\nreads",
            "oldest\nstale read",
            "database\nloads",
            "lost\nwrites",
        ],
        rows: rows.into(),
        lesson: "An entry that misses its invalidation can stay stale until it expires, whereas the feed catches up at its next poll. \
                 Only write-back loses acknowledged writes.",
    }
}

fn cold_start(cold: Run) -> Table {
    let designs = [
        ("unprotected", Design::Unprotected),
        ("our cache", Design::Followed),
    ];
    let rows = designs.map(|(name, design)| {
        let outcome = Run { design, ..cold }.simulate();
        let cells = vec![
            Cell::count(outcome.loads).with_bar(),
            Cell::count(outcome.peak_loads).with_bar(),
            Cell::millis(outcome.p99),
        ];
        (name, cells)
    });
    Table {
        scenario: format!(
            "The servers restart with empty caches while {} shoppers browse {} products. A load takes {} ms.",
            cold.clients,
            cold.products,
            cold.load_time.as_millis(),
        ),
        columns: &["database\nloads", "loads\nat once", "read\np99"],
        rows: rows.into(),
        lesson: "Without stampede protection, every miss is a query. Our cache loads each product once per server, and only a few at \
                 a time.",
    }
}
