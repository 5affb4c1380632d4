//! A server with its own database.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{Bench, DEADLINE};
use crate::connection::{Connection, request};
use crate::database::{Database, Empty};
use crate::load::number;
use crate::server::Server;

const SCOPES: &str = "jobs:enqueue,jobs:work,catalog:write,ops";
const POLL: Duration = Duration::from_millis(25);

pub(super) struct Shop<'a> {
    pub(super) bench: &'a Bench,
    pub(super) server: Server,
    pub(super) database: Empty,
    key: String,
    variables: Vec<(&'a str, &'a str)>,
}

/// Returns the job with this number, as a message has it.
pub(super) fn job(number: u64) -> Value {
    json!({"kind": "order.export", "args": {"order": number, "channel": "marketplace"}})
}

impl<'a> Shop<'a> {
    /// Starts a server with the default settings and these environment variables.
    pub(super) async fn start(
        bench: &'a Bench,
        database: Database,
        variables: Vec<(&'a str, &'a str)>,
    ) -> Result<Self> {
        let postgres = &bench.postgres;
        let directory = bench.directory.path();
        let database = database.empty(postgres, directory).await?;
        let binary = &bench.binary;
        let url = &database.url;
        Ok(Self {
            server: binary.serve_with(url, &[], &variables).await?,
            key: binary.create_key(url, SCOPES).await?,
            bench,
            database,
            variables,
        })
    }

    /// Kills the server and starts it again at once. Its metrics start at zero.
    pub(super) async fn crash(&mut self) -> Result<()> {
        self.server.sigkill();
        let binary = &self.bench.binary;
        let url = &self.database.url;
        self.server = binary.serve_with(url, &[], &self.variables).await?;
        Ok(())
    }

    /// Sends a request on a new connection, and returns the body of its successful response.
    pub(super) async fn call(&self, method: &str, path: &str, body: &str) -> Result<Vec<u8>> {
        let request = request(method, path, &self.key, body);
        let mut connection = Connection::open(self.server.address()).await?;
        Ok(connection.send(&request).await?.to_vec())
    }

    pub(super) async fn post(&self, path: &str, body: &Value) -> Result<()> {
        self.call("POST", path, &body.to_string()).await.map(drop)
    }

    pub(super) async fn set_switch(&self, name: &str, enabled: bool) -> Result<()> {
        let path = format!("/v1/switches/{name}");
        let body = json!({"enabled": enabled});
        self.call("PUT", &path, &body.to_string()).await.map(drop)
    }

    /// Waits until a metric has at least this value, and returns its value.
    pub(super) async fn reach(&self, metric: &str, least: f64) -> Result<f64> {
        let start = self.bench.clock.monotonic();
        while self.bench.clock.monotonic() < start + DEADLINE {
            match self.server.metrics([metric]).await {
                [value] if value >= least => return Ok(value),
                _ => sleep(POLL).await,
            }
        }
        bail!("{metric} stays below {least}")
    }

    /// Enables a switch, and returns the rate of a counter from its first increase until it reaches
    /// `total`.
    pub(super) async fn drain(&self, switch: &str, counter: &str, total: u64) -> Result<f64> {
        let [before] = self.server.metrics([counter]).await;
        self.set_switch(switch, true).await?;
        let first = self.reach(counter, before + 1.0).await?;
        let start = self.bench.clock.monotonic();
        let last = self.reach(counter, number(total)).await?;
        Ok((last - first) / self.bench.seconds_since(start))
    }

    /// Waits in a long poll for one job. The job never ends, so that one table has all jobs.
    pub(super) async fn claim(&self) -> Result<()> {
        let body = r#"{"worker": "lab", "wait_seconds": 20, "lease_seconds": 600}"#;
        loop {
            let claimed = self.call("POST", "/v1/queues/lab/claim", body).await?;
            if serde_json::from_slice::<Value>(&claimed)?["jobs"][0].is_object() {
                return Ok(());
            }
        }
    }

    /// Returns the number of jobs in PostgreSQL. Fails if a job exists twice.
    pub(super) async fn jobs(&self) -> Result<u64> {
        let database = self.database.database.as_ref().context("not PostgreSQL")?;
        let row = database
            .psql("SELECT count(*), count(DISTINCT args::text) FROM stanchion_jobs.jobs")
            .await;
        let (all, distinct) = row.trim().split_once('|').context("no counts")?;
        ensure!(all == distinct, "{all} jobs for {distinct} messages");
        Ok(all.parse()?)
    }
}
