//! Maintenance and metrics of the database and the process.

use std::time::Duration;

use metrics::gauge;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_kernel::observe::Dependency;
use stanchion_store::{Backend, Store};
use stanchion_web::Host;

use crate::disks::{self, Directory};

/// Interval at which old changes and idempotency keys are deleted.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which the metrics of the connection pool and of SQLite's log are updated.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which an SQLite database is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// Starts the tasks that measure the database and the disks, for a server or a separate worker.
pub fn observe_process(host: &Host, metrics: &PrometheusHandle, directories: Vec<Directory>) {
    let background = &host.background;
    background.run("disks", directories, disks::watch);
    background.run("sample", (host.store.clone(), metrics.clone()), sample);
    // The pool checks a PostgreSQL server.
    if let Backend::Sqlite(_) = host.store.backend() {
        background.run("database-check", host.store.clone(), check);
    }
}

/// Starts the tasks that delete old changes and idempotency keys.
pub(crate) fn start_cleanup(host: &Host) {
    let Host {
        background, store, ..
    } = host;
    let changes = |store: Store| async move { store.prune_feed().await };
    background.clean_up("feed-prune", PRUNE_INTERVAL, store.clone(), changes);
    let keys = |store: Store| async move { store.prune_idempotency_keys().await };
    background.clean_up("idempotency-prune", PRUNE_INTERVAL, store.clone(), keys);
}

/// Updates the metrics of the connection pool or of SQLite's log, and runs the maintenance of the
/// metrics recorder.
async fn sample((store, metrics): (Store, PrometheusHandle)) {
    let mut ticks = tokio::time::interval(SAMPLE_INTERVAL);
    loop {
        ticks.tick().await;
        metrics.run_upkeep();
        match store.backend() {
            Backend::Sqlite(sqlite) => {
                gauge!("stanchion_db_wal_bytes").set(sqlite.wal_bytes().unwrap_or(0) as f64);
            }
            Backend::Postgres(postgres) => {
                let open = postgres.pool().size();
                let idle = postgres.pool().num_idle();
                let idle = u32::try_from(idle).unwrap_or(u32::MAX);
                gauge!("stanchion_db_pool_connections", "state" => "idle").set(f64::from(idle));
                gauge!("stanchion_db_pool_connections", "state" => "used")
                    .set(f64::from(open.saturating_sub(idle)));
            }
        }
    }
}

async fn check(store: Store) {
    let database = Dependency::new("database");
    let mut ticks = tokio::time::interval(CHECK_INTERVAL);
    loop {
        ticks.tick().await;
        database.record(match &store.ping().await {
            Ok(()) => Ok(()),
            Err(error) => Err(error),
        });
    }
}
