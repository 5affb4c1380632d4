//! Jobs under faults, with workers in their own processes. Afterwards the end of every job is
//! checked.

mod actions;
mod check;
mod limits;
mod observer;
mod paused;
mod process;
mod producer;
mod task;
mod workers;

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_testkit::{Direction, Postgres, PostgresOptions, Proxy, small_or_large};

use self::actions::{Fault, Setup, Storage};
use self::observer::Observer;
use self::producer::Producer;
use self::workers::Workers;

const WORKERS: usize = 3;
/// Time limit that is never reached if all is well.
const LONG: Duration = Duration::from_mins(1);
/// Lowest rate that one core is expected to reach.
const LOWEST_JOBS_PER_S: u64 = 50;

const ON_POSTGRES: &[Fault] = &[
    Fault::Killed(0),
    Fault::Paused(1),
    Fault::Restarted,
    Fault::Cut(0),
    Fault::Lost(2, Direction::ToServer),
    Fault::Crashed,
    Fault::Lost(0, Direction::ToClient),
    Fault::Full,
    Fault::Killed(2),
];
const ON_SQLITE: &[Fault] = &[
    Fault::Killed(0),
    Fault::Paused(1),
    Fault::Full,
    Fault::Killed(2),
];

/// Returns the minimum number of jobs, which `STANCHION_JOBS_FAULT_JOBS` can set. One in a hundred
/// is poison.
fn jobs(default: u64) -> u64 {
    match std::env::var("STANCHION_JOBS_FAULT_JOBS") {
        Ok(jobs) => jobs.parse().expect("STANCHION_JOBS_FAULT_JOBS is a number"),
        Err(_) => default,
    }
}

/// Injects the faults one after the other while jobs are enqueued and run, and then checks all
/// jobs. The list is repeated if there are more jobs than the default.
async fn check(setup: Setup, producer: Arc<Producer>, faults: &[Fault], default: u64) {
    let jobs = jobs(default);
    let clock = Clock::system();
    let began = Clock::system().monotonic();
    let producing = tokio::spawn(Arc::clone(&producer).produce(setup.observer.clone(), jobs));
    for _ in 0..(jobs / default).max(1) {
        for fault in faults {
            setup.inject(*fault).await;
        }
    }
    producer.finish();
    producing.await.expect("the producer does not panic");
    let limit = LONG + Duration::from_secs(jobs / LOWEST_JOBS_PER_S);
    setup.observer.all_ended(limit).await;
    let deaths = setup.workers.stop().await;
    let rows = setup.observer.all_jobs().await;
    let history = observer::history(&rows, producer.expected());
    let took = clock.monotonic().saturating_sub(began);
    eprintln!("{}, {deaths} workers died, {took:?}", history.summary());
    let breaches = history.breaches();
    for (id, _) in &breaches {
        eprintln!("{:#?}", setup.observer.job(*id).await);
    }
    assert!(breaches.is_empty(), "{breaches:#?}");
    assert!(history.is_conclusive(), "the faults had no effect");
    limits::check_keys(&rows);
    limits::check_rate(&rows);
    producer.check_dependencies(&rows);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_effect_happens_once_under_faults_of_workers_postgres_and_connections() {
    let options = PostgresOptions {
        wal_segment_mb: 1,
        ..PostgresOptions::default()
    };
    let server = Postgres::start(options).await;
    let database = server.empty_database().await;
    let observer = Observer::open(database.url(), 0).await;
    let proxies = [(); WORKERS].map(|()| Proxy::start(("127.0.0.1", server.port())));
    let direct = server.port().to_string();
    let urls = proxies.each_ref().map(|proxy| {
        let port = proxy.addr().port().to_string();
        database.url().replace(&direct, &port)
    });
    // The producer shares the proxy of the first worker.
    let producer = Producer::open(&urls[0], 0).await;
    let workers = Workers::start(WORKERS, move |worker, name| {
        process::process(&urls[worker], name, 0)
    });
    let setup = Setup {
        observer,
        workers,
        storage: Storage::Postgres {
            server,
            database,
            proxies: proxies.into(),
        },
    };
    check(setup, producer, ON_POSTGRES, small_or_large(600, 6_000)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_effect_happens_once_under_faults_of_workers_and_the_disk_on_sqlite() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("jobs.db");
    let url = format!("sqlite:{}", file.display());
    let default_jobs = small_or_large(600, 4_000);
    // Enough for all jobs, unless the fault fills the file.
    let max_bytes = (32 << 20) + jobs(default_jobs) * 4096;
    let observer = Observer::open(&url, max_bytes).await;
    let producer = Producer::open(&url, max_bytes).await;
    let workers = Workers::start(WORKERS, move |_worker, name| {
        process::process(&url, name, max_bytes)
    });
    let setup = Setup {
        observer,
        workers,
        storage: Storage::Sqlite { file, max_bytes },
    };
    check(setup, producer, ON_SQLITE, default_jobs).await;
}
