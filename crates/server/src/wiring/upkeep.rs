//! Background tasks of a server.

use std::time::Duration;

use metrics::gauge;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_kernel::observe::Dependency;
use stanchion_limiter::registry::Registry;
use stanchion_shop::Images;
use stanchion_stock::Stock;
use stanchion_store::{Backend, Store};
use stanchion_web::auth::Authenticator;

use super::buckets::SharedBuckets;
use super::{disks, popularity, search_index, stock};
use crate::background::Background;
use crate::commands::Session;

/// Interval at which old changes and idempotency keys are deleted.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);
/// Interval at which the metrics of the connection pool are updated.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which the image store is checked, and timeout for a check.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// Parts of the server that need background tasks.
type Parts<'a> = (
    &'a Store,
    &'a Stock,
    &'a Images,
    &'a Registry,
    &'a SharedBuckets,
);

/// Starts the background tasks of a server.
pub(crate) fn start(
    background: &Background,
    session: &Session,
    (store, stock, images, limits, shared_buckets): Parts<'_>,
    auth: &Authenticator,
    metrics: &PrometheusHandle,
) {
    background.run("keys", auth.keys().clone(), |keys| async move {
        let Err(error) = keys.follow().await;
        tracing::warn!(%error, "cannot open the change feed");
    });
    background.run("limits", limits.clone(), |limits| async move {
        let Err(error) = limits.follow().await;
        tracing::warn!(%error, "cannot open the change feed");
    });
    background.run("shared-buckets", shared_buckets.clone(), |buckets| {
        buckets.maintain()
    });
    if session.config.auth.jwks.is_some() {
        background.run(
            "jwks",
            auth.clone(),
            |auth| async move { auth.follow().await },
        );
    }
    background.run("prune", store.clone(), prune);
    let catalog = (store.clone(), session.catalog(store));
    background.run("search-index", catalog.clone(), search_index::maintain);
    background.run("popularity", catalog, popularity::maintain);
    let interval = Duration::from_millis(session.config.stock.sweep_ms);
    background.run("stock-sweep", stock.clone(), move |stock| {
        stock::sweep(stock, interval)
    });
    background.run("stock-prune", stock.clone(), stock::prune);
    let interval = Duration::from_millis(session.config.media.sweep_ms);
    background.run("image-sweep", images.clone(), move |images| async move {
        images.sweep(interval).await
    });
    background.run("unfinished-objects", images.clone(), |images| async move {
        images.remove_unfinished_objects().await
    });
    start_common(background, session, (store, images), metrics);
}

/// Starts the background tasks that servers and separate workers have in common.
pub(crate) fn start_common(
    background: &Background,
    session: &Session,
    (store, images): (&Store, &Images),
    metrics: &PrometheusHandle,
) {
    background.run("leftovers", images.clone(), |images| async move {
        images.remove_leftovers().await;
    });
    background.run("heartbeat", images.clone(), |images| async move {
        images.heartbeat().await;
    });
    background.run("disks", disks::directories(&session.config), disks::watch);
    background.run("sample", (store.clone(), metrics.clone()), sample);
    background.run(
        "dependencies",
        (store.clone(), images.clone()),
        check_dependencies,
    );
}

async fn prune(store: Store) {
    let mut ticks = tokio::time::interval(PRUNE_INTERVAL);
    loop {
        ticks.tick().await;
        match store.prune_feed().await {
            Ok(rows) => tracing::debug!(rows, "deleted old changes"),
            Err(error) => tracing::warn!(%error, "cannot delete old changes"),
        }
        match store.prune_idempotency_keys().await {
            Ok(rows) => tracing::debug!(rows, "deleted old idempotency keys"),
            Err(error) => tracing::warn!(%error, "cannot delete old idempotency keys"),
        }
    }
}

/// Updates the metrics of the connection pool, and runs the maintenance of the metrics recorder.
async fn sample((store, metrics): (Store, PrometheusHandle)) {
    let mut ticks = tokio::time::interval(SAMPLE_INTERVAL);
    loop {
        ticks.tick().await;
        metrics.run_upkeep();
        if let Backend::Postgres(postgres) = store.backend() {
            let (open, idle) = (postgres.pool().size(), postgres.pool().num_idle());
            let idle = u32::try_from(idle).unwrap_or(u32::MAX);
            gauge!("stanchion_db_pool_connections", "state" => "idle").set(f64::from(idle));
            gauge!("stanchion_db_pool_connections", "state" => "used")
                .set(f64::from(open.saturating_sub(idle)));
        }
    }
}

/// Checks the image store and an SQLite database. The pool checks a PostgreSQL server, and the limiter checks Redis.
async fn check_dependencies((store, images): (Store, Images)) {
    let database = Dependency::new("database");
    let image_store = Dependency::new("image_store");
    let mut ticks = tokio::time::interval(CHECK_INTERVAL);
    loop {
        ticks.tick().await;
        if matches!(store.backend(), Backend::Sqlite(_)) {
            let checked = store.ping().await;
            database.record(match &checked {
                Ok(()) => Ok(()),
                Err(error) => Err(error),
            });
        }
        match tokio::time::timeout(CHECK_INTERVAL, images.ping()).await {
            Ok(Ok(())) => image_store.record(Ok(())),
            Ok(Err(error)) => image_store.record(Err(&error)),
            Err(_) => image_store.record(Err(&"timeout")),
        }
    }
}
