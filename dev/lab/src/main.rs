#![doc = include_str!("../README.md")]

mod connection;
mod cpu;
mod database;
mod figure;
mod latencies;
mod load;
mod meter;
mod peers;
mod ranks;
mod report;
mod server;
mod studies;
mod summary;

use clap::{Parser, Subcommand};

// The server uses the same allocator, so that the comparison with the minimal server is fair.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures Stanchion beside other programs, also during faults.
#[derive(Parser)]
#[command(name = "lab", version)]
struct Lab {
    #[command(subcommand)]
    study: Study,
}

#[derive(Subcommand)]
enum Study {
    /// Measure reads, lists, searches, writes, import and export of the catalog on both databases.
    Catalog(studies::catalog::Options),
    /// Compare the locking strategies of the stock with a single SQL statement.
    Stock(studies::stock::Options),
    /// Measure the job queue, also after the crash of a worker, with a long queue and during a long snapshot.
    Jobs(studies::jobs::Options),
    /// Run a worker process for the study `jobs`.
    #[command(hide = true)]
    JobsWorker(studies::jobs::worker::Options),
    /// Compare the ways to share a rate limit among servers, also during faults.
    Limiter(studies::limiter::Options),
    /// Compare image processing by codec and format with sharp.
    Media(studies::media::Options),
    /// Run a server process for the study `limiter`.
    #[command(hide = true)]
    LimiterWorker(studies::limiter::worker::Options),
    /// Compare Stanchion with PocketBase, River, graphile-worker and gubernator.
    Peers(studies::peers::Options),
    /// Measure the cache, and compare it with the usual implementations.
    Cache(studies::cache::Options),
    /// Measure the server under overload and with hanging dependencies.
    Guard(studies::guard::Options),
    /// Measure the accuracy, speed and cost of the investigation of incidents.
    Incident(studies::incident::Options),
    /// Compare RabbitMQ, Kafka and SQS with the database alone, and measure webhooks.
    Brokers(studies::brokers::Options),
    /// Run a minimal HTTP server for the studies `catalog` and `cache`.
    #[command(hide = true)]
    Bare(peers::bare::Options),
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    stanchion_testkit::allow_servers();
    match Lab::parse().study {
        Study::Catalog(options) => studies::catalog::run(&options).await,
        Study::Stock(options) => studies::stock::run(&options).await,
        Study::Jobs(options) => studies::jobs::run(&options).await,
        Study::JobsWorker(options) => studies::jobs::worker::serve(&options).await,
        Study::Limiter(options) => studies::limiter::run(&options).await,
        Study::Media(options) => studies::media::run(&options),
        Study::LimiterWorker(options) => studies::limiter::worker::serve(&options).await,
        Study::Peers(options) => studies::peers::run(&options).await,
        Study::Cache(options) => studies::cache::run(&options).await,
        Study::Incident(options) => studies::incident::run(&options).await,
        Study::Guard(options) => studies::guard::run(&options).await,
        Study::Brokers(options) => studies::brokers::run(&options).await,
        Study::Bare(options) => peers::bare::serve(&options).await,
    }
}
