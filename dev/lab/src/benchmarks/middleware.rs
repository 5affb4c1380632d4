//! The clients' middleware for rate limits, beside the usual libraries on Redis.

mod calls;

use std::path::PathBuf;

use serde_json::json;
use stanchion_testkit::{Postgres, Process, Redis, RedisOptions, Running, free_port};

use crate::cpu;
use crate::database::Database;
use crate::peers::install;
use crate::peers::wrk::{self, Plan};
use crate::report::Report;
use crate::server::{Binary, wait_until_up};
use crate::summary::{Summary, median, ratio};

const NPM_PACKAGES: [&str; 3] = ["express@5", "ioredis@5", "rate-limiter-flexible@8"];
const PYTHON_PACKAGES: [&str; 4] = [
    "starlette==1.*",
    "uvicorn[standard]==0.*",
    "limits==5.*",
    "redis[hiredis]==6.*",
];
/// Many short rounds, because the speed of a shared machine changes within seconds.
const ROUNDS: usize = 7;
/// Node.js needs several seconds to compile its code.
const WARM_UP_SECONDS: u32 = 5;
const CONNECTIONS: u32 = 32;
/// Tokens per second of a limit that is large enough for leases.
const LARGE_LIMIT: u64 = 1_000_000;
/// Tokens per second of a limit that is too small for leases.
const SMALL_LIMIT: u64 = 100;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Duration of a measurement in seconds; each one is repeated seven times
    #[arg(long, default_value_t = 1)]
    seconds: u32,
    /// Directory for the report
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
}

struct Framework {
    name: &'static str,
    peer: &'static str,
    /// The HTTP library that a client can be given instead of its own.
    slow_transport: &'static str,
    interpreter: &'static str,
    file: &'static str,
    source: &'static str,
    /// The target for our rate with a large limit, as a multiple of the peer's.
    target: f64,
}

const FRAMEWORKS: [Framework; 2] = [
    Framework {
        name: "Express",
        peer: "rate-limiter-flexible",
        slow_transport: "`fetch`",
        interpreter: "node",
        file: "express_app.cjs",
        source: include_str!("middleware/express_app.cjs"),
        target: 1.05,
    },
    Framework {
        name: "Starlette",
        peer: "`limits`",
        slow_transport: "httpx",
        interpreter: "venv/bin/python",
        file: "starlette_app.py",
        source: include_str!("middleware/starlette_app.py"),
        target: 1.5,
    },
];

struct Case {
    title: &'static str,
    database: Database,
    is_on_redis: bool,
    tokens: u64,
    keys: u32,
    /// The target for our rate as a multiple of the peer's, instead of the framework's.
    target: Option<f64>,
}

const SMALL: Case = Case {
    title: "10,000 keys, small limit, SQLite",
    database: Database::Sqlite,
    is_on_redis: false,
    tokens: SMALL_LIMIT,
    keys: 10_000,
    target: Some(0.7),
};
const CASES: [Case; 4] = [
    Case {
        title: "250 keys, large limit, SQLite",
        tokens: LARGE_LIMIT,
        keys: 250,
        target: None,
        ..SMALL
    },
    Case {
        title: "10,000 keys, small limit, Redis",
        is_on_redis: true,
        target: Some(0.9),
        ..SMALL
    },
    Case {
        title: "10,000 keys, small limit, PostgreSQL",
        database: Database::Postgresql,
        ..SMALL
    },
    SMALL,
];

struct Application {
    url: String,
    running: Running,
}

/// The results of one application, with a value for each round.
#[derive(Default)]
struct Samples {
    rates: Vec<f64>,
    cpu_us: Vec<f64>,
    p50_us: Vec<f64>,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    install::clients(directory.path(), &NPM_PACKAGES, &PYTHON_PACKAGES)?;
    let postgres = Postgres::start_durable().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let redis_url = redis.url();
    let mut report = Report::new("Rate limits in Express and Starlette");
    for case in &CASES {
        let database = case.database.empty(&postgres, directory.path()).await?;
        let mut settings = Vec::new();
        if case.is_on_redis {
            settings.push(("STANCHION_LIMITER__BACKEND", "redis"));
            settings.push(("STANCHION_LIMITER__REDIS_URLS", &*redis_url));
        }
        let server = binary.serve_with(&database.url, &[], &settings).await?;
        let key = binary
            .create_key(&database.url, "limits:admin,limits:check")
            .await?;
        let rate = json!({"tokens": case.tokens, "period_seconds": 1});
        let limit = json!({"rate": rate, "burst": case.tokens}).to_string();
        server.call("PUT", "/v1/limits/api", &key, &limit).await?;
        let ours = format!("http://{}", server.address());
        for framework in &FRAMEWORKS {
            std::fs::write(directory.path().join(framework.file), framework.source)?;
            let process = || {
                Process::new("env")
                    .args([framework.interpreter, framework.file])
                    .cwd(directory.path())
                    .env("KEY", &key)
                    .env("BURST", case.tokens.to_string())
            };
            let applications = [
                start(process(), "none", "").await?,
                start(process(), "peer", &redis_url).await?,
                start(process(), "ours", &ours).await?,
            ];
            compare(framework, case, &applications, options.seconds, &mut report)?;
            if case.tokens == LARGE_LIMIT {
                let [none, peer, fast] = applications;
                let slow = start(process(), "ours-slow", &ours).await?;
                let applications = [none, peer, fast, slow];
                compare_latency(framework, case, &applications, options.seconds, &mut report)?;
            }
        }
    }
    let database = Database::Sqlite.empty(&postgres, directory.path()).await?;
    let unlimited = [("STANCHION_LIMITER__ENABLED", "false")];
    let server = binary.serve_with(&database.url, &[], &unlimited).await?;
    let key = binary.create_key(&database.url, "catalog:write").await?;
    calls::compare(
        &server,
        &key,
        directory.path(),
        3 * options.seconds,
        &mut report,
    )
    .await?;
    report.section("Method", include_str!("middleware/method.md"));
    report.write(&options.out, "middleware")
}

async fn start(process: Process, limiter: &str, url: &str) -> anyhow::Result<Application> {
    let port = free_port().to_string();
    let running = process
        .envs([("LIMITER", limiter), ("URL", url), ("PORT", &port)])
        .start();
    let address = format!("127.0.0.1:{port}");
    wait_until_up(&address, "/ready").await?;
    let url = format!("http://{address}/");
    Ok(Application { url, running })
}

fn compare(
    framework: &Framework,
    case: &Case,
    applications: &[Application; 3],
    seconds: u32,
    report: &mut Report,
) -> anyhow::Result<()> {
    let name = framework.name;
    let peer = framework.peer;
    let [none, theirs, ours] = measure(applications, case.keys, CONNECTIONS, seconds)?;
    let factor = ratio(&ours.rates, &theirs.rates);
    let target = case.target.unwrap_or(framework.target);
    report.row(
        &format!("{name}, {}: requests", case.title),
        Summary::of(&ours.rates).rate(),
        format!(
            "{factor:.2} × {} of {peer}; {:.0}/s without a limiter",
            Summary::of(&theirs.rates).rate(),
            median(&none.rates)
        ),
        &format!("at least {target} ×"),
        Some(factor >= target),
    );
    if case.tokens != LARGE_LIMIT {
        return Ok(());
    }
    let added = |samples: &Samples| median(&samples.cpu_us) - median(&none.cpu_us);
    report.row(
        &format!("{name}, {}: added CPU time", case.title),
        format!("{:.0} µs", added(&ours)),
        format!("{:.0} µs with {peer}", added(&theirs)),
        "at most the peer's",
        Some(added(&ours) <= added(&theirs)),
    );
    Ok(())
}

fn compare_latency(
    framework: &Framework,
    case: &Case,
    applications: &[Application; 4],
    seconds: u32,
    report: &mut Report,
) -> anyhow::Result<()> {
    let name = framework.name;
    let [none, theirs, ours, slow] = measure(applications, case.keys, 1, seconds)?;
    let added = |samples: &Samples| median(&samples.p50_us) - median(&none.p50_us);
    report.row(
        &format!("{name}, {}: added latency, one connection", case.title),
        format!("{:.0} µs", added(&ours)),
        format!(
            "{:.0} µs through {}; {:.0} µs with {}",
            added(&slow),
            framework.slow_transport,
            added(&theirs),
            framework.peer
        ),
        &format!("half of that through {}", framework.slow_transport),
        Some(added(&ours) <= added(&slow) / 2.0),
    );
    Ok(())
}

/// Measures the applications in turn, after a round that warms them up.
fn measure<const N: usize>(
    applications: &[Application; N],
    keys: u32,
    connections: u32,
    seconds: u32,
) -> anyhow::Result<[Samples; N]> {
    let script = format!(
        "request = function() return wrk.format(nil, nil, {{['x-user'] = 'user-' .. math.random({keys})}}) end\n"
    );
    let mut all = std::array::from_fn(|_| Samples::default());
    for round in 0..=ROUNDS {
        for (application, samples) in applications.iter().zip(&mut all) {
            let plan = Plan {
                url: &application.url,
                key: None,
                connections,
                seconds: if round == 0 { WARM_UP_SECONDS } else { seconds },
                script: &script,
            };
            if round == 0 {
                wrk::run(&plan)?;
                continue;
            }
            let pid = application.running.pid();
            let before = cpu::of(pid).own;
            let load = wrk::run_without_errors(&plan)?;
            let used = cpu::of(pid).own - before;
            samples.rates.push(load.requests_per_second);
            samples.cpu_us.push(used * 1e6 / load.requests);
            samples.p50_us.push(load.p50_ms * 1e3);
        }
    }
    Ok(all)
}
