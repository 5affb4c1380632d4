//! The crate `stanchion-cache` beside the usual implementations, in simulated time.

use std::fmt::Write as _;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use stanchion_sim::cache::{Design, Outcome, Policy, Run};

use super::Options;
use crate::load::number;
use crate::report::Report;

const TTLS: [(&str, Duration); 3] = [
    ("1 s", Duration::from_secs(1)),
    ("1 min", Duration::from_mins(1)),
    ("1 h", Duration::from_hours(1)),
];
const USUAL: [(&str, Design); 2] = [
    ("in each server", Design::InEachServer),
    ("in Redis", Design::Shared),
];
const FOLLOWED: &str = "follows the feed";

/// A row of a table.
struct Measured {
    cache: String,
    policy: &'static str,
    ttl: &'static str,
    follows_feed: bool,
    outcome: Outcome,
}

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let policies = simulate(policies(options.minutes)).await?;
    let (followed, usual): (Vec<_>, Vec<_>) = policies.iter().partition(|row| row.follows_feed);
    let [followed, usual] = [followed, usual].map(|rows| {
        let stale = rows.iter().map(|row| row.outcome.stale);
        let at_the_writer: u64 = stale.clone().map(|stale| stale.at_the_writer).sum();
        let longest = stale.map(|stale| stale.longest).max();
        (at_the_writer, longest.unwrap_or_default())
    });
    report.row(
        "stale reads at the server that acknowledged the write, simulated",
        followed.0.to_string(),
        format!("{} with the usual implementations", usual.0),
        "0",
        Some(followed.0 == 0),
    );
    report.row(
        "oldest stale read at another server, simulated",
        format!("{:.0} ms", followed.1.as_secs_f64() * 1e3),
        format!(
            "{:.0} s with the usual implementations",
            usual.1.as_secs_f64()
        ),
        "≤ 250 ms, the poll interval of the feed",
        Some(followed.1 <= Duration::from_millis(250)),
    );
    report.section(
        "Policies and times to live",
        &policy_table(options.minutes, &policies),
    );
    Ok(())
}

/// Steady requests with each design, policy and time to live.
fn policies(minutes: u64) -> Vec<(String, &'static str, Run)> {
    let run = |design, policy, ttl| Run {
        seed: 1,
        design,
        policy,
        ttl,
        servers: 4,
        clients: 256,
        products: 10_000,
        rate: 200.0,
        write_share: 0.01,
        lost_share: 0.0,
        round_trip: Duration::from_micros(500),
        load_time: Duration::ZERO,
        duration: Duration::from_mins(minutes),
    };
    let mut runs = Vec::new();
    for (name, ttl) in TTLS {
        for (cache, design) in USUAL.into_iter().chain([(FOLLOWED, Design::Followed)]) {
            for policy in [Policy::CacheAside, Policy::WriteThrough] {
                runs.push((cache.to_owned(), name, run(design, policy, ttl)));
            }
        }
    }
    let (name, ttl) = TTLS[2];
    for (cache, design) in [USUAL[1], (FOLLOWED, Design::Followed)] {
        let run = Run {
            lost_share: 0.01,
            ..run(design, Policy::CacheAside, ttl)
        };
        runs.push((format!("{cache}, 1 % of the messages are lost"), name, run));
    }
    runs
}

/// Runs simulations on all cores.
async fn simulate(runs: Vec<(String, &'static str, Run)>) -> anyhow::Result<Vec<Measured>> {
    let running = runs.into_iter().map(|(cache, ttl, run)| {
        tokio::task::spawn_blocking(move || Measured {
            cache,
            policy: run.policy.as_str(),
            ttl,
            follows_feed: run.design == Design::Followed,
            outcome: run.simulate(),
        })
    });
    let cores = std::thread::available_parallelism()?.get();
    let mut running = stream::iter(running).buffered(cores);
    let mut measured = Vec::new();
    while let Some(row) = running.next().await {
        let row = row?;
        eprintln!(
            "{}, {}, {}: {:?}",
            row.cache, row.policy, row.ttl, row.outcome
        );
        measured.push(row);
    }
    Ok(measured)
}

fn policy_table(minutes: u64, rows: &[Measured]) -> String {
    let mut text = format!(
        "Four servers get 200 requests per second for {minutes} minutes, of which 1 % are writes.\n\n\
                    | cache | policy | time to live | loads for 1,000 reads | stale reads at the writer | at other servers | oldest | p99 |\n\
                    |---|---|---|---|---|---|---|---|\n"
    );
    for row in rows {
        let Outcome {
            reads,
            loads,
            stale,
            p99,
            ..
        } = row.outcome;
        let p99_ms = p99.as_secs_f64() * 1e3;
        let loads = 1e3 * number(loads) / number(reads);
        let _ = writeln!(
            text,
            "| {} | {} | {} | {loads:.1} | {} | {} | {} | {p99_ms:.2} ms |",
            row.cache,
            row.policy,
            row.ttl,
            stale.at_the_writer,
            stale.elsewhere,
            age(stale.longest),
        );
    }
    text
}

/// Formats the age of a stale read.
fn age(age: Duration) -> String {
    match age.as_secs_f64() {
        0.0 => String::new(),
        seconds if seconds < 1.0 => format!("{:.0} ms", seconds * 1e3),
        seconds => format!("{seconds:.0} s"),
    }
}
