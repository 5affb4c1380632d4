use std::time::Duration;

use axum::extract::State;
use stanchion_store::StoreError;
use tokio::sync::Mutex;

use crate::app::App;
use crate::problem::{Problem, ProblemKind};

/// Timeout of the database check.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Time for which a result is used again.
const MAX_AGE: Duration = Duration::from_millis(100);

/// Last result of the database check, with its monotonic time. Anyone can send any number of these requests, so only one check runs at a
/// time.
#[derive(Default)]
pub(crate) struct DatabaseCheck(Mutex<Option<(Duration, Result<&'static str, &'static str>)>>);

impl DatabaseCheck {
    async fn run(&self, app: &App) -> Result<&'static str, &'static str> {
        let mut last = self.0.lock().await;
        let now = app.clock.monotonic();
        if let Some((at, result)) = *last
            && now.saturating_sub(at) < MAX_AGE
        {
            return result;
        }
        let result = check(app).await;
        *last = Some((app.clock.monotonic(), result));
        result
    }
}

/// Check that the server can handle requests
///
/// The server is ready if the database responds, its schema is current, the server has found no damage in the database, and it is not
/// shutting down. While the database is unavailable, the server stays ready as long as it can return cached products.
#[utoipa::path(get, path = "/readyz", tag = "service", responses(
    (status = 200, description = "The server is ready", body = String, content_type = "text/plain"),
    (status = 503, description = "The server is not ready (`unavailable`)", body = crate::problem::ProblemSchema,
        content_type = "application/problem+json"),
))]
pub(crate) async fn get_readiness(State(app): State<App>) -> Result<&'static str, Problem> {
    let unavailable = |why: &str| Problem::new(ProblemKind::Unavailable).detail(why);
    if app.draining.has_begun() {
        return Err(unavailable("the server is shutting down"));
    }
    if stanchion_store::observe::is_damaged() {
        return Err(unavailable(
            "the database is damaged; repair it and restart the server",
        ));
    }
    let checked = app.surface.database_check.run(&app).await;
    checked.map_err(unavailable)
}

async fn check(app: &App) -> Result<&'static str, &'static str> {
    let schema = [stanchion_store::MIGRATIONS, stanchion_catalog::MIGRATIONS];
    let check = async {
        app.store.ping().await?;
        app.store.check_schema(&schema).await
    };
    match tokio::time::timeout(TIMEOUT, check).await {
        Ok(Ok(())) => Ok("ready\n"),
        Ok(Err(StoreError::Unavailable(_) | StoreError::Busy(_))) | Err(_)
            if app.cache.can_serve() =>
        {
            Ok("ready with cached products: the database is unavailable\n")
        }
        Ok(Err(error)) => {
            tracing::warn!(%error, "not ready");
            Err("the database is unavailable, or its schema is outdated")
        }
        Err(_) => Err("the database did not respond in time"),
    }
}
