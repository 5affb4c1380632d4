//! RabbitMQ and Kafka beside the database alone, and webhooks.

mod direct;
mod shop;
mod source;
mod webhooks;

use std::cell::RefCell;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use stanchion_kernel::Clock;
use stanchion_testkit::BrokerKind::{Kafka, RabbitMq};
use stanchion_testkit::Postgres;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

use crate::database::Database;
use crate::latencies::Latencies;
use crate::report::Report;
use crate::server::Binary;

/// Longest wait for anything.
const DEADLINE: Duration = Duration::from_mins(2);
const WARM_UP_SAMPLES: u64 = 20;
/// Number of latency samples, including those of the warm-up.
const SAMPLES: u64 = WARM_UP_SAMPLES + 200;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of messages for an intake rate; with more, a source would reach its default
    /// `max_backlog`
    #[arg(long, default_value_t = 60_000, value_parser = clap::value_parser!(u64).range(20_000..=60_000))]
    messages: u64,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

/// State that all measurements share.
struct Bench {
    binary: Binary,
    postgres: Postgres,
    directory: TempDir,
    clock: Clock,
    messages: u64,
    report: RefCell<Report>,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let tools = PathBuf::from(std::env::var_os("STANCHION_TOOLS").unwrap_or_default());
    ensure!(
        tools.join("kafka").is_dir(),
        "the brokers are not in `{}`; install them with `cargo xtask test --all`, or set STANCHION_TOOLS to their directory",
        tools.display()
    );
    let _installed_already = rustls::crypto::ring::default_provider().install_default();
    let bench = Bench {
        binary: Binary::build()?,
        postgres: Postgres::start_durable().await,
        directory: TempDir::new()?,
        clock: Clock::system(),
        messages: options.messages,
        report: Report::new("Brokers and webhooks, measured").into(),
    };
    let bulk_rate = direct::measure(&bench).await?;
    for (name, kind) in [("RabbitMQ", RabbitMq), ("Kafka", Kafka)] {
        source::measure(&bench, name, kind, bulk_rate).await?;
    }
    for database in Database::ALL {
        webhooks::measure(&bench, database).await?;
    }
    let mut report = bench.report.take();
    report.section("Method", include_str!("brokers/method.md"));
    report.write(&options.out, "brokers")
}

impl Bench {
    fn seconds_since(&self, start: Duration) -> f64 {
        (self.clock.monotonic() - start).as_secs_f64()
    }

    /// Adds a row, with its target and whether that is met.
    fn row(&self, what: &str, measured: String, beside: String, target: Option<(&str, bool)>) {
        let (target, is_met) = target.unzip();
        let mut report = self.report.borrow_mut();
        report.row(what, measured, beside, target.unwrap_or_default(), is_met);
    }

    /// Reports the time from the start of `cause` to the end of `effect`, which waits already. Both
    /// get the number of the sample.
    async fn latencies(
        &self,
        what: &str,
        has_target: bool,
        mut cause: impl AsyncFnMut(u64) -> anyhow::Result<()>,
        mut effect: impl AsyncFnMut(u64) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut latencies = Latencies::new();
        for sample in 0..SAMPLES {
            let start = async {
                // The pause varies, so that the samples do not fall into step with a poll.
                sleep(Duration::from_millis(10 + sample * 7 % 20)).await;
                let start = self.clock.monotonic();
                cause(sample).await.map(|()| start)
            };
            let end = async { effect(sample).await.map(|()| self.clock.monotonic()) };
            let both = timeout(DEADLINE, async { tokio::try_join!(start, end) });
            let (start, end) = both.await.context("a job has not arrived")??;
            if sample >= WARM_UP_SAMPLES {
                latencies.record(end.checked_sub(start).context("it has arrived twice")?);
            }
        }
        let median = latencies.ms(0.5);
        let p99 = latencies.ms(0.99);
        let measured = format!("median {median:.1} ms, p99 {p99:.1} ms");
        let target = has_target.then_some(("median ≤ 50 ms", median <= 50.0));
        self.row(what, measured, String::new(), target);
        Ok(())
    }
}
