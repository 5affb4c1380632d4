//! Checks of rate limits beside gubernator.

use std::sync::Arc;

use anyhow::ensure;
use stanchion_testkit::{Process, Running, free_port};
use tonic::Status;

use super::envoy::{KEYS, Service};
use super::{Bench, Comparison, ROUNDS};
use crate::cpu;
use crate::load::{self, Loaded, Window};
use crate::peers::grpc::Client;
use crate::peers::install::{GoBinary, Source};
use crate::server::wait_until_up;

const GUBERNATOR: GoBinary<'_> = GoBinary {
    name: "gubernator",
    modules: &["github.com/gubernator-io/gubernator/v2/cmd/gubernator@v2.13.0"],
    source: Source::Package("github.com/gubernator-io/gubernator/v2/cmd/gubernator"),
};
const OUTSTANDING: usize = 256;
const DAY_MS: i64 = 86_400_000;

/// `RateLimitReq` of gubernator's protocol, without the fields that the benchmark does not need.
#[derive(Clone, PartialEq, prost::Message)]
struct Check {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    unique_key: String,
    #[prost(int64, tag = "3")]
    hits: i64,
    #[prost(int64, tag = "4")]
    limit: i64,
    /// Time in milliseconds in which all tokens return.
    #[prost(int64, tag = "5")]
    duration: i64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Checks {
    #[prost(message, repeated, tag = "1")]
    requests: Vec<Check>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Decision {
    /// 0: within the limit.
    #[prost(int32, tag = "1")]
    status: i32,
    #[prost(string, tag = "5")]
    error: String,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Decisions {
    #[prost(message, repeated, tag = "1")]
    responses: Vec<Decision>,
}

struct Gubernator {
    client: Arc<Client>,
    _running: Running,
}

impl Gubernator {
    async fn start(bench: &Bench) -> anyhow::Result<Self> {
        let binary = GUBERNATOR.build(bench.directory.path())?;
        let [grpc, http, members] = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
        let running = Process::new(binary)
            .env("GUBER_GRPC_ADDRESS", &grpc)
            .env("GUBER_HTTP_ADDRESS", &http)
            .env("GUBER_ADVERTISE_ADDRESS", &grpc)
            .env("GUBER_MEMBERLIST_ADDRESS", &members)
            .env("GUBER_MEMBERLIST_BIND_ADDRESS", &members)
            .env("GUBER_MEMBERLIST_KNOWN_NODES", &members)
            .start();
        // The node rejects calls until it has found itself in the list of members.
        wait_until_up(&http, "/v1/HealthCheck").await?;
        Ok(Self {
            client: Client::connect(&grpc).await?,
            _running: running,
        })
    }

    async fn load(&self, window: Window) -> anyhow::Result<Loaded> {
        let client = Arc::clone(&self.client);
        let loaded = load::run(OUTSTANDING, window, move |_| check(Arc::clone(&client))).await?;
        ensure!(loaded.failures == 0, "{} calls failed", loaded.failures);
        Ok(loaded)
    }
}

async fn check(client: Arc<Client>) -> Result<(), Status> {
    let check = Check {
        name: "addresses".to_owned(),
        unique_key: (client.calls() % KEYS).to_string(),
        hits: 1,
        limit: 1_000_000_000,
        duration: DAY_MS,
    };
    let request = Checks {
        requests: vec![check],
    };
    let response: Decisions = client
        .call("/pb.gubernator.V1/GetRateLimits", request)
        .await?;
    match response.responses.first() {
        Some(decision) if decision.status == 0 && decision.error.is_empty() => Ok(()),
        other => Err(Status::internal(format!("{other:?}"))),
    }
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("gubernator") {
        return Ok(());
    }
    let theirs = Gubernator::start(bench).await?;
    let ours = Service::start(&bench.binary).await?;
    let mut comparison = Comparison::new("checks of limits over gRPC", "gubernator 2.13");
    for _ in 0..ROUNDS {
        let window = Window::of(bench.seconds);
        cpu::settle();
        comparison
            .theirs
            .push(theirs.load(window).await?.per_second());
        cpu::settle();
        let loaded = ours.load(OUTSTANDING, window).await?;
        comparison.ours.push(loaded.per_second());
    }
    bench.add(comparison);
    Ok(())
}
