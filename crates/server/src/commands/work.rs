mod launcher;

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::Args;
use stanchion_images::Images;
use stanchion_jobs::fleet::{Fleet, end_with_parent};
use stanchion_jobs_api::{Duty, JobsApi, Work};
use stanchion_ops::telemetry::Telemetry;
use stanchion_ops::{metrics_router, observe_process, worker_probes};
use stanchion_shop::Shop;
use stanchion_storefront::CatalogCache;
use stanchion_web::{Draining, Host, HttpConfig, Listener, Module as _};
use tokio_util::sync::CancellationToken;

use super::signals::{SecondSignal, stop_during_start, stop_on_signals, survive_hangup};
use super::{Session, check, print};
use crate::cli::development_note;
use crate::database;
use crate::modules::{MIGRATIONS, job_kinds};
use launcher::Launcher;

/// Maximum number of worker processes of a supervisor.
const MAX_WORKERS: i64 = 256;

/// Run jobs without an HTTP API, until Ctrl-C or SIGTERM
///
/// By default, jobs run in this process. With --max, the command starts a supervisor, which scales
/// the number of worker processes with the load.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion work --min 1 --max 8 --metrics-listen 127.0.0.1:9100")]
pub(crate) struct Arguments {
    /// Minimum number of worker processes
    #[arg(long, value_name = "N", requires = "max", default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(0..=MAX_WORKERS))]
    min: u32,
    /// Maximum number of worker processes; without it, jobs run in this process
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=MAX_WORKERS))]
    max: Option<u32>,
    /// Address of /metrics, /healthz and /readyz; a supervisor's workers use the ports after this
    /// one
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) metrics_listen: Option<SocketAddr>,
    /// Process id of the supervisor
    #[arg(long, hide = true, value_name = "PID", conflicts_with = "max")]
    supervisor: Option<u32>,
    /// Name of this worker
    #[arg(long, hide = true, value_name = "NAME", requires = "supervisor")]
    worker_name: Option<String>,
}

pub(crate) async fn run(
    arguments: Arguments,
    session: &Session,
    telemetry: &Telemetry,
) -> anyhow::Result<ExitCode> {
    if let Some(max) = arguments.max.filter(|max| *max < arguments.min) {
        eprintln!(
            "stanchion: --min {} is greater than --max {max}",
            arguments.min
        );
        return Ok(ExitCode::from(2));
    }
    // A supervisor repeats its signal until the worker has ended.
    let second = match arguments.supervisor {
        Some(_) => SecondSignal::Ignored,
        None => SecondSignal::Exits,
    };
    let stop = stop_on_signals(second, Draining::default(), Duration::ZERO)?;
    survive_hangup()?;
    if let Some(supervisor) = arguments.supervisor {
        end_with_parent(supervisor).context("the supervisor has exited")?;
    }
    let listener = match arguments.metrics_listen {
        Some(address) => Some(Listener::bind(address, &HttpConfig::default()).await?),
        None => None,
    };
    let mut opened = None;
    let start = Box::pin(start(session, telemetry, stop.clone(), &mut opened));
    let Some(started) = stop.run_until_cancelled(start).await else {
        return Ok(stop_during_start(opened).await);
    };
    let (host, jobs, images) = started?;
    print(greeting(&arguments, listener.as_ref())?)?;
    // Metrics stay readable until the last job has ended.
    let ended = CancellationToken::new();
    let metrics = async {
        if let Some(listener) = listener {
            let router = metrics_router(telemetry.metrics().clone(), session.clock.clone());
            let router = router.merge(worker_probes(host.clone(), &MIGRATIONS));
            listener.serve(router, ended.clone()).await;
        }
    };
    let working = async {
        let _ended = ended.clone().drop_guard();
        work(&arguments, session, &jobs, images.work()?).await
    };
    let (worked, ()) = tokio::join!(working, metrics);
    // Background tasks must also end if the worker failed before a signal.
    host.close().await;
    worked?;
    tracing::info!("stopped: all jobs finished or were released");
    Ok(ExitCode::SUCCESS)
}

/// Opens the database and the modules. `opened` gets the host as soon as it exists, so that it can
/// be closed after a signal.
async fn start(
    session: &Session,
    telemetry: &Telemetry,
    stop: CancellationToken,
    opened: &mut Option<Host>,
) -> anyhow::Result<(Host, JobsApi, Images)> {
    check::warn_without_sandbox().await;
    let store = database::open(session).await?;
    database::check_access(&store).await?;
    let config = &session.config;
    let role = format!("work-{}", std::process::id());
    let host = Host::open(store, config.host(role), stop).await?;
    *opened = Some(host.clone());
    let jobs = JobsApi::new(&host, &config.jobs, job_kinds(), telemetry.adopt_job());
    let shop = Shop::open(&host, config.shop())?;
    let images = Images::open(&shop, &CatalogCache::open(&shop)?, &jobs).await?;
    images.start_media().await;
    observe_process(&host, telemetry.metrics(), config.directories());
    Ok((host, jobs, images))
}

async fn work(
    arguments: &Arguments,
    session: &Session,
    jobs: &JobsApi,
    work: Work,
) -> anyhow::Result<()> {
    if let Some(max) = arguments.max {
        let config = session
            .config
            .jobs
            .fleet_config(arguments.min..=max, work.queues);
        let launcher = Launcher::new(session, arguments.metrics_listen)?;
        let start = move |place: u32| launcher.start(place);
        let fleet = Fleet::new(
            jobs.jobs.job_store().clone(),
            config,
            session.clock.clone(),
            start,
        );
        return Ok(fleet.run(jobs.host().stop.clone()).await?);
    }
    let name = arguments.worker_name.clone();
    let name = name.unwrap_or_else(|| jobs.worker_name("work"));
    let worker = jobs.start_worker(&name, Duty::Work, work)?;
    if worker.await.is_err() {
        bail!("the worker panicked; its jobs are retried when their leases expire");
    }
    Ok(())
}

fn greeting(arguments: &Arguments, metrics: Option<&Listener>) -> anyhow::Result<String> {
    let mut text = match (arguments.max, &arguments.worker_name) {
        (Some(max), _) => format!("Stanchion runs {} to {max} workers", arguments.min),
        (None, Some(name)) => format!("Stanchion worker {name}"),
        (None, None) => "Stanchion worker".to_owned(),
    };
    if let Some(listener) = metrics {
        let address = listener.local_addr()?;
        text.push_str(&format!("\n  metrics    http://{address}/metrics"));
    }
    // A supervisor has already said it for its workers.
    if let (Some(note), None) = (development_note(), arguments.supervisor) {
        text.push_str(&format!("\n  build      {note}"));
    }
    Ok(text)
}
