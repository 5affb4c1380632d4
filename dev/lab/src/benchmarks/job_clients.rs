//! Jobs through the Node.js and Python clients, beside BullMQ, Dramatiq and graphile-worker.
//!
//! Each measurement is one run of a script in `job_clients/`, which prints a single number.

mod cases;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context as _;
use stanchion_testkit::{Postgres, Redis, RedisOptions};
use tempfile::TempDir;

use self::cases::{CASES, Case, NODE, PYTHON, Script, VARIATIONS, Variation};
use crate::database::{Database, Empty};
use crate::peers::install::{self, GRAPHILE_WORKER};
use crate::report::Report;
use crate::server::{Binary, Server};
use crate::summary::{median, ratio};
use crate::{cpu, relay, tool};

const NPM_PACKAGES: [&str; 3] = ["bullmq@6", "ioredis@5", GRAPHILE_WORKER];
const PYTHON_PACKAGES: [&str; 2] = ["dramatiq==2.*", "redis[hiredis]==6.*"];

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of a measurement in seconds
    #[arg(long, default_value_t = 1.0)]
    seconds: f64,
    /// Skip the large arguments, the network and the Redis without persistence
    #[arg(long)]
    only_targets: bool,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

struct Bench<'a> {
    options: &'a Options,
    binary: Binary,
    postgres: Postgres,
    /// Holds the scripts, their packages and the SQLite databases.
    directory: TempDir,
}

/// A job queue, and how a script reaches it.
struct Endpoint {
    script: &'static Script,
    /// The script's name for the job queue.
    system: &'static str,
    url: String,
    api_key: Option<String>,
}

/// Our server on a database of its own.
struct Stanchion {
    url: String,
    api_key: String,
    _server: Server,
    _database: Empty,
}

impl Stanchion {
    fn endpoint(&self, script: &'static Script) -> Endpoint {
        Endpoint {
            script,
            system: "stanchion",
            url: self.url.clone(),
            api_key: Some(self.api_key.clone()),
        }
    }
}

/// The results of one case, with a value for each round.
#[derive(Default)]
struct Samples {
    sqlite: Vec<f64>,
    postgresql: Vec<f64>,
    peer: Vec<f64>,
    /// Empty unless the case is compared with graphile-worker.
    graphile_worker: Vec<f64>,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    install::clients(directory.path(), &NPM_PACKAGES, &PYTHON_PACKAGES)?;
    for script in [&NODE, &PYTHON] {
        std::fs::write(directory.path().join(script.file), script.source)?;
    }
    let bench = Bench {
        options,
        binary,
        postgres: Postgres::start_durable().await,
        directory,
    };
    let mut report = Report::new("Jobs from Node.js and Python");
    for variation in &VARIATIONS {
        if variation.has_targets || !options.only_targets {
            bench.compare(variation, &mut report).await?;
        }
    }
    report.section("Method", include_str!("job_clients/method.md"));
    report.write(&options.out, "job-clients")
}

impl Bench<'_> {
    /// Measures all cases on new servers and databases.
    async fn compare(&self, variation: &Variation, report: &mut Report) -> anyhow::Result<()> {
        let on_sqlite = self.serve(Database::Sqlite, variation).await?;
        let on_postgresql = self.serve(Database::Postgresql, variation).await?;
        let durable_redis = start_durable_redis().await;
        let durable_port = client_port(durable_redis.port(), variation)?;
        let volatile_redis = Redis::start(RedisOptions::default()).await;
        let graphile_database = self.postgres.empty_database().await;
        let graphile_worker = self.graphile_worker(graphile_database.url(), variation)?;
        for case in &CASES {
            let measure = |endpoint: &Endpoint| self.measure(endpoint, case, variation);
            let sqlite = on_sqlite.endpoint(case.script);
            let postgresql = on_postgresql.endpoint(case.script);
            let peer = peer_on_redis(case.script, durable_port);
            let mut samples = Samples::default();
            for _ in 0..variation.rounds {
                samples.sqlite.push(measure(&sqlite)?);
                samples.peer.push(measure(&peer)?);
                samples.postgresql.push(measure(&postgresql)?);
                if case.has_graphile_worker {
                    samples.graphile_worker.push(measure(&graphile_worker)?);
                }
            }
            add_rows(case, variation, &samples, report);
            if variation.has_targets && !self.options.only_targets {
                let result = measure(&peer_on_redis(case.script, volatile_redis.port()))?;
                add_volatile_peer(case, result, &samples, report);
            }
        }
        Ok(())
    }

    async fn serve(&self, database: Database, variation: &Variation) -> anyhow::Result<Stanchion> {
        let database = database
            .empty(&self.postgres, self.directory.path())
            .await?;
        let unlimited = [("STANCHION_LIMITER__ENABLED", "false")];
        let server = self
            .binary
            .serve_with(&database.url, &[], &unlimited)
            .await?;
        let api_key = self
            .binary
            .create_key(&database.url, "jobs:enqueue,jobs:work")
            .await?;
        let address: SocketAddr = server.address().parse()?;
        let port = client_port(address.port(), variation)?;
        Ok(Stanchion {
            url: format!("http://127.0.0.1:{port}"),
            api_key,
            _server: server,
            _database: database,
        })
    }

    fn graphile_worker(&self, url: &str, variation: &Variation) -> anyhow::Result<Endpoint> {
        let direct_port = self.postgres.port();
        let port = client_port(direct_port, variation)?;
        Ok(Endpoint {
            script: &NODE,
            system: "graphile-worker",
            url: url.replace(&format!(":{direct_port}/"), &format!(":{port}/")),
            api_key: None,
        })
    }

    /// Runs a script once, and returns the number that it prints.
    fn measure(
        &self,
        endpoint: &Endpoint,
        case: &Case,
        variation: &Variation,
    ) -> anyhow::Result<f64> {
        let mut command = Command::new("env");
        command
            .args([endpoint.script.interpreter, endpoint.script.file])
            .args([endpoint.system, endpoint.url.as_str(), case.action.name()])
            .arg(format!("--concurrency={}", case.concurrency))
            .arg(format!("--seconds={}", self.options.seconds))
            .arg(format!("--bytes={}", variation.argument_bytes))
            .current_dir(self.directory.path());
        if let Some(api_key) = &endpoint.api_key {
            command.env("STANCHION_KEY", api_key);
        }
        cpu::settle();
        let printed = tool::text(&mut command, "npm and python3-venv")
            .with_context(|| format!("cannot measure {}: {}", endpoint.system, case.title))?;
        printed
            .trim()
            .parse()
            .with_context(|| format!("the script printed no number: {printed}"))
    }
}

/// Starts a Redis that has each write on disk before it responds.
async fn start_durable_redis() -> Redis {
    let settings = [("appendonly", "yes"), ("appendfsync", "always")];
    let options = RedisOptions {
        settings: settings
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .to_vec(),
        ..RedisOptions::default()
    };
    Redis::start(options).await
}

/// Returns the port at which a script reaches a server: its own, or that of a new relay.
fn client_port(port: u16, variation: &Variation) -> std::io::Result<u16> {
    match variation.round_trip {
        Some(round_trip) => relay::start(port, round_trip),
        None => Ok(port),
    }
}

fn peer_on_redis(script: &'static Script, port: u16) -> Endpoint {
    Endpoint {
        script,
        system: script.peer_system,
        url: format!("redis://127.0.0.1:{port}"),
        api_key: None,
    }
}

/// Adds a row for each database.
fn add_rows(case: &Case, variation: &Variation, samples: &Samples, report: &mut Report) {
    let beside = |ours: &[f64], theirs: &[f64], name: &str| {
        let factor = ratio(ours, theirs);
        format!("{factor:.2} × {} of {name}", case.action.format(theirs))
    };
    for (database, ours, target) in [
        (Database::Sqlite, &samples.sqlite, case.sqlite_target),
        (
            Database::Postgresql,
            &samples.postgresql,
            case.postgresql_target,
        ),
    ] {
        let what = format!("{}, {}{}", case.title, database.title(), variation.suffix);
        let measured = case.action.format(ours);
        let mut comparison = beside(ours, &samples.peer, case.script.peer);
        let mut rival = case.script.peer;
        let mut factor = ratio(ours, &samples.peer);
        if database == Database::Postgresql && case.has_graphile_worker {
            rival = "graphile-worker";
            factor = ratio(ours, &samples.graphile_worker);
            let first = beside(ours, &samples.graphile_worker, rival);
            comparison = format!("{first}; {comparison}");
        }
        match target {
            Some(target) if variation.has_targets => {
                let wanted = format!("at least {target:.1} × {rival}");
                report.row(&what, measured, comparison, &wanted, Some(factor >= target));
            }
            _ => report.note(&what, measured, comparison),
        }
    }
}

/// Adds the peer's result on a Redis without persistence, beside our durable results.
fn add_volatile_peer(case: &Case, result: f64, samples: &Samples, report: &mut Report) {
    report.note(
        &format!("{}, {} without persistence", case.title, case.script.peer),
        case.action.format(&[result]),
        format!(
            "ours is {:.2} × that on SQLite, and {:.2} × on PostgreSQL",
            median(&samples.sqlite) / result,
            median(&samples.postgresql) / result
        ),
    );
}
