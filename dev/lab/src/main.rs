#![doc = include_str!("../README.md")]

mod benchmarks;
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
mod summary;
mod table;
mod tool;

use clap::{Parser, Subcommand};

// The server uses the same allocator, so that the comparison with the minimal server is fair.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures Stanchion beside other tools, also during faults.
#[derive(Parser)]
#[command(name = "lab", version)]
struct Lab {
    #[command(subcommand)]
    benchmark: Benchmark,
}

#[derive(Subcommand)]
enum Benchmark {
    /// Measure reads, lists, searches, writes, import and export of the catalog on both databases.
    Catalog(benchmarks::catalog::Options),
    /// Compare the locking strategies of the stock with a single SQL statement.
    Stock(benchmarks::stock::Options),
    /// Measure the job queue, also after the crash of a worker, with a long queue and during a long snapshot.
    Jobs(benchmarks::jobs::Options),
    /// Run a worker process for the benchmark `jobs`.
    #[command(hide = true)]
    JobsWorker(benchmarks::jobs::worker::Options),
    /// Compare the ways to share a rate limit among servers, also during faults.
    Limiter(benchmarks::limiter::Options),
    /// Compare image processing by codec and format with sharp.
    Media(benchmarks::media::Options),
    /// Run a server process for the benchmark `limiter`.
    #[command(hide = true)]
    LimiterWorker(benchmarks::limiter::worker::Options),
    /// Compare Stanchion with PocketBase, River, graphile-worker, gubernator and Meilisearch.
    Peers(benchmarks::peers::Options),
    /// Measure the cache, and compare it with the usual implementations.
    Cache(benchmarks::cache::Options),
    /// Measure the server under overload and with hanging dependencies.
    Guard(benchmarks::guard::Options),
    /// Measure the accuracy, speed and cost of the investigation of incidents.
    Incident(benchmarks::incident::Options),
    /// Compare RabbitMQ, Kafka and SQS with the database alone, and measure webhooks.
    Brokers(benchmarks::brokers::Options),
    /// Run a minimal HTTP server for the benchmarks `catalog` and `cache`.
    #[command(hide = true)]
    Bare(peers::bare::Options),
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    stanchion_testkit::allow_servers();
    match Lab::parse().benchmark {
        Benchmark::Catalog(options) => benchmarks::catalog::run(&options).await,
        Benchmark::Stock(options) => benchmarks::stock::run(&options).await,
        Benchmark::Jobs(options) => benchmarks::jobs::run(&options).await,
        Benchmark::JobsWorker(options) => benchmarks::jobs::worker::serve(&options).await,
        Benchmark::Limiter(options) => benchmarks::limiter::run(&options).await,
        Benchmark::Media(options) => benchmarks::media::run(&options),
        Benchmark::LimiterWorker(options) => benchmarks::limiter::worker::serve(&options).await,
        Benchmark::Peers(options) => benchmarks::peers::run(&options).await,
        Benchmark::Cache(options) => benchmarks::cache::run(&options).await,
        Benchmark::Incident(options) => benchmarks::incident::run(&options).await,
        Benchmark::Guard(options) => benchmarks::guard::run(&options).await,
        Benchmark::Brokers(options) => benchmarks::brokers::run(&options).await,
        Benchmark::Bare(options) => peers::bare::serve(&options).await,
    }
}
