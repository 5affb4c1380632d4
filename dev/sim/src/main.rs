//! The command `cargo sim`.

use std::io::{self, Write as _};

use clap::{Parser, Subcommand};
use stanchion_sim::{cache, jobs, limiter, stock};

/// Compares the alternatives of a design chapter in simulated time. It needs no server.
#[derive(Parser)]
#[command(
    bin_name = "cargo sim",
    after_help = "Example:\n  cargo sim limiter --servers 8 --round-trip-ms 20"
)]
struct Arguments {
    #[command(subcommand)]
    subject: Subject,
    /// Seed of all random decisions; the same seed gives the same output
    #[arg(long, global = true, default_value_t = 1)]
    seed: u64,
}

#[derive(Subcommand)]
enum Subject {
    /// Local counters, Redis, a cluster, leases and gossip, and then a failover
    Limiter(limiter::Comparison),
    /// Retries with and without jitter, and a fixed and an autoscaled fleet
    Jobs(jobs::Comparison),
    /// Cache-aside, write-through, write-back and the change feed, and then a cold start
    Cache(cache::Comparison),
    /// No locking, optimistic and pessimistic locking, and batching
    Locking(stock::Comparison),
}

fn main() -> io::Result<()> {
    let Arguments { subject, seed } = Arguments::parse();
    let report = match subject {
        Subject::Limiter(comparison) => comparison.run(seed),
        Subject::Jobs(comparison) => comparison.run(seed),
        Subject::Cache(comparison) => comparison.run(seed),
        Subject::Locking(comparison) => comparison.run(seed),
    };
    match io::stdout().write_all(report.to_string().as_bytes()) {
        // A reader such as `head` has seen enough.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}
