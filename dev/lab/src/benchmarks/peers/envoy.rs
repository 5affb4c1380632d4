//! The rate limit service for Envoy of the released binary, called over gRPC.

use std::sync::Arc;

use anyhow::ensure;
use stanchion_limits_api::grpc::SHOULD_RATE_LIMIT;
use stanchion_limits_api::grpc::messages::rate_limit_descriptor::Entry;
use stanchion_limits_api::grpc::messages::rate_limit_response::Code;
use stanchion_limits_api::grpc::messages::{
    RateLimitDescriptor, RateLimitRequest, RateLimitResponse,
};
use tempfile::TempDir;
use tonic::Status;

use crate::load::{self, Loaded, Window};
use crate::peers::grpc::Client;
use crate::server::{Binary, Server};

const CONFIG: &str = include_str!("envoy.toml");
pub(super) const KEYS: usize = 250;

/// A server with default settings on SQLite, and one limit that is never exceeded.
pub(super) struct Service {
    client: Arc<Client>,
    _server: Server,
    _directory: TempDir,
}

impl Service {
    pub(super) async fn start(binary: &Binary) -> anyhow::Result<Self> {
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
    pub(super) async fn load(&self, outstanding: usize, window: Window) -> anyhow::Result<Loaded> {
        let client = Arc::clone(&self.client);
        let loaded = load::run(outstanding, window, move |_| check(Arc::clone(&client))).await?;
        ensure!(loaded.failures == 0, "{} calls failed", loaded.failures);
        Ok(loaded)
    }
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
