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
mod products;
mod relay;
mod report;
mod server;
mod summary;
mod table;
mod tool;

use clap::{Parser, Subcommand};

// The server uses the same allocator, and some benchmarks run its crates in this process.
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
    /// Measure carts, checkouts and edits beside plain SQL, and a mixed day of a shop.
    Shop(benchmarks::shop::Options),
    /// Compare this version with the previous release, across a network, behind a pooler and on one
    /// machine.
    Releases(benchmarks::shop::releases::Options),
    /// Measure a shop with a million variants and orders: its reports, and its day beside them.
    Large(benchmarks::shop::large::Options),
    /// Run the shop day for an hour on both databases, and check that nothing but the data grows.
    Soak(benchmarks::soak::Options),
    /// Compare the locking strategies of the stock.
    Stock(benchmarks::stock::Options),
    /// Measure the throughput of the job queue.
    Jobs(benchmarks::jobs::Options),
    /// Compare jobs through the Node.js and Python clients with BullMQ, Dramatiq and
    /// graphile-worker.
    JobClients(benchmarks::job_clients::Options),
    /// Compare the ways to share a rate limit among servers, also during a network partition.
    Limiter(benchmarks::limiter::Options),
    /// Run a server process for the benchmark `limiter`.
    #[command(hide = true)]
    LimiterWorker(benchmarks::limiter::worker::Options),
    /// Compare the clients' middleware for rate limits with the usual libraries on Redis.
    Middleware(benchmarks::middleware::Options),
    /// Compare Stanchion with Vendure, PocketBase, River, graphile-worker, gubernator and
    /// Meilisearch.
    Peers(benchmarks::peers::Options),
    /// Measure the cache, and compare it with the usual implementations.
    Cache(benchmarks::cache::Options),
    /// Measure the CPU time of a request that is rejected under overload.
    Guard(benchmarks::guard::Options),
    /// Measure the accuracy and speed of the investigation of incidents.
    Incident(benchmarks::incident::Options),
    /// Compare RabbitMQ and Kafka with the database alone, and measure webhooks.
    Brokers(benchmarks::brokers::Options),
    /// Count the CPU instructions of the main requests, to tell a regression from noise.
    Instructions(benchmarks::instructions::Options),
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    stanchion_testkit::allow_servers();
    match Lab::parse().benchmark {
        Benchmark::Shop(options) => benchmarks::shop::run(&options).await,
        Benchmark::Releases(options) => benchmarks::shop::releases::run(&options).await,
        Benchmark::Large(options) => benchmarks::shop::large::run(&options).await,
        Benchmark::Soak(options) => benchmarks::soak::run(&options).await,
        Benchmark::Stock(options) => benchmarks::stock::run(&options).await,
        Benchmark::Jobs(options) => benchmarks::jobs::run(&options).await,
        Benchmark::JobClients(options) => benchmarks::job_clients::run(&options).await,
        Benchmark::Limiter(options) => benchmarks::limiter::run(&options).await,
        Benchmark::LimiterWorker(options) => benchmarks::limiter::worker::serve(&options).await,
        Benchmark::Middleware(options) => benchmarks::middleware::run(&options).await,
        Benchmark::Peers(options) => benchmarks::peers::run(&options).await,
        Benchmark::Cache(options) => benchmarks::cache::run(&options).await,
        Benchmark::Incident(options) => benchmarks::incident::run(&options).await,
        Benchmark::Guard(options) => benchmarks::guard::run(&options).await,
        Benchmark::Brokers(options) => benchmarks::brokers::run(&options).await,
        Benchmark::Instructions(options) => benchmarks::instructions::run(&options).await,
    }
}
