//! The rate limit service for Envoy of the released binary, called over gRPC.

use std::sync::Arc;

use anyhow::ensure;
use serde::Serialize;
use stanchion_limits_api::grpc::SHOULD_RATE_LIMIT;
use stanchion_limits_api::grpc::messages::rate_limit_descriptor::Entry;
use stanchion_limits_api::grpc::messages::rate_limit_response::Code;
use stanchion_limits_api::grpc::messages::{
    RateLimitDescriptor, RateLimitRequest, RateLimitResponse,
};
use tempfile::TempDir;
use tonic::Status;

use super::Bench;
use crate::load::{self, Loaded, Window};
use crate::peers::grpc::{CONNECTIONS, Client};
use crate::server::{Binary, Server};

const CONFIG: &str = include_str!("envoy.toml");
pub(crate) const KEYS: usize = 250;
const OUTSTANDING: [usize; 2] = [64, 256];
const TARGET: f64 = 20_000.0;

/// Results with a number of outstanding calls.
#[derive(Serialize)]
struct Measured {
    outstanding: usize,
    per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
}

/// A server with default settings on SQLite, and one limit that is never exceeded.
pub(crate) struct Service {
    client: Arc<Client>,
    _server: Server,
    _directory: TempDir,
}

impl Service {
    pub(crate) async fn start(binary: &Binary) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let listen = format!("127.0.0.1:{}", stanchion_testkit::free_port());
        let config = directory.path().join("stanchion.toml");
        std::fs::write(&config, CONFIG.replace("LISTEN", &listen))?;
        let url = format!("sqlite:{}", directory.path().join("envoy.db").display());
        let options = ["--config", &config.to_string_lossy()];
        let server = binary.serve(&url, &options).await?;
        Ok(Self {
            client: Client::connect(&listen).await?,
            _server: server,
            _directory: directory,
        })
    }

    /// Measures checks of [`KEYS`] addresses.
    pub(crate) async fn load(&self, outstanding: usize, window: Window) -> anyhow::Result<Loaded> {
        let client = Arc::clone(&self.client);
        let loaded = load::run(outstanding, window, move |_| check(Arc::clone(&client))).await?;
        ensure!(loaded.failures == 0, "{} calls failed", loaded.failures);
        Ok(loaded)
    }
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("envoy") {
        return Ok(());
    }
    let service = Service::start(&Binary::build()?).await?;
    let mut all = Vec::new();
    for outstanding in OUTSTANDING {
        let loaded = service.load(outstanding, bench.window).await?;
        all.push(Measured {
            outstanding,
            per_second: loaded.per_second(),
            p50_ms: loaded.p50_ms,
            p99_ms: loaded.p99_ms,
        });
    }
    for measured in &all {
        let is_judged = Some(&measured.outstanding) == OUTSTANDING.last();
        bench.report.row(
            &format!(
                "Envoy's service over gRPC, default settings on SQLite, {} outstanding",
                measured.outstanding
            ),
            format!("{:.0} checks/s", measured.per_second),
            format!(
                "p50 {:.2} ms, p99 {:.2} ms; {CONNECTIONS} connections, the client on the same machine",
                measured.p50_ms, measured.p99_ms
            ),
            if is_judged { "≥ 20,000/s" } else { "" },
            is_judged.then_some(measured.per_second >= TARGET),
        );
    }
    bench.report.data("envoy", &all)
}

async fn check(client: Arc<Client>) -> Result<(), Status> {
    let entry = Entry {
        key: "remote_address".to_owned(),
        value: (client.calls() % KEYS).to_string(),
    };
    let request = RateLimitRequest {
        domain: "shop".to_owned(),
        descriptors: vec![RateLimitDescriptor {
            entries: vec![entry],
            hits_addend: None,
            is_negative_hits: false,
        }],
        hits_addend: 0,
    };
    let response: RateLimitResponse = client.call(SHOULD_RATE_LIMIT, request).await?;
    match response.overall_code() {
        Code::Ok => Ok(()),
        _ => Err(Status::resource_exhausted("over the limit")),
    }
}
