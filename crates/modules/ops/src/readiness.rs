//! The check of the database for `/readyz`, and the probes of a worker.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use stanchion_kernel::Clock;
use stanchion_store::{Migrations, Store, StoreError};
use stanchion_web::Host;
use tokio::sync::Mutex;

use crate::ops::Ops;

/// Timeout of the database check.
const TIMEOUT: Duration = Duration::from_secs(2);
const TOO_SLOW: &str = "the database did not respond in time";

/// Time for which a result is used again.
const MAX_AGE: Duration = Duration::from_millis(100);

/// Description of a ready process, or the reason why it is not ready.
type Readiness = Result<&'static str, &'static str>;

/// Last result of the database check, with its monotonic time. Anyone can send any number of these
/// requests, so only one check runs at a time.
#[derive(Default)]
pub(crate) struct DatabaseCheck(Mutex<Option<(Duration, Readiness)>>);

impl DatabaseCheck {
    pub(crate) async fn run(&self, ops: &Ops) -> Readiness {
        self.cached(&ops.host.clock, check_server(ops)).await
    }

    async fn cached(&self, clock: &Clock, check: impl Future<Output = Readiness>) -> Readiness {
        let mut last = self.0.lock().await;
        if let Some((at, result)) = *last
            && clock.monotonic().saturating_sub(at) < MAX_AGE
        {
            return result;
        }
        let result = check.await;
        *last = Some((clock.monotonic(), result));
        result
    }
}

async fn check_server(ops: &Ops) -> Readiness {
    let check = async {
        ops.host.store.ping().await?;
        ops.host.store.check_schema(ops.config.migrations).await
    };
    match tokio::time::timeout(TIMEOUT, check).await {
        Ok(Ok(())) => Ok("ready\n"),
        Ok(Err(StoreError::Unavailable(_) | StoreError::Busy(_))) | Err(_)
            if (ops.config.can_serve_from_cache)() =>
        {
            Ok("ready with cached products: the database is unavailable\n")
        }
        Ok(Err(error)) => Err(not_ready(&error)),
        Err(_) => Err(TOO_SLOW),
    }
}

/// Unlike a server, a worker is useless without writes, because each claim is one.
async fn check_worker(store: &Store, migrations: &[Migrations]) -> Readiness {
    let check = async {
        store.check_schema(migrations).await?;
        store.is_writable().await
    };
    match tokio::time::timeout(TIMEOUT, check).await {
        Ok(Ok(true)) => Ok("ready\n"),
        Ok(Ok(false)) => Err("the database is read-only"),
        Ok(Err(error)) => Err(not_ready(&error)),
        Err(_) => Err(TOO_SLOW),
    }
}

fn not_ready(error: &StoreError) -> &'static str {
    tracing::warn!(%error, "not ready");
    "the database is unavailable, or its schema does not match this release"
}

/// Creates a router with `/healthz` and `/readyz` for a worker. It is ready while its database is
/// intact, has these migrations and accepts writes, until it begins to stop.
pub fn worker_probes(host: Host, migrations: &'static [Migrations]) -> Router {
    let last = Arc::new(DatabaseCheck::default());
    let ready = move || async move {
        let readiness = if host.stop.is_cancelled() {
            Err("the worker is shutting down")
        } else if stanchion_store::observe::is_damaged() {
            Err("the database is damaged; repair it and restart the worker")
        } else {
            let check = check_worker(&host.store, migrations);
            last.cached(&host.clock, check).await
        };
        readiness.map_err(|reason| (StatusCode::SERVICE_UNAVAILABLE, reason))
    };
    let router = Router::new().route("/healthz", get(async || "ok\n"));
    router.route("/readyz", get(ready))
}
