use std::sync::Arc;

use axum::extract::State;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Ops;

/// Check that the server can handle requests
///
/// The server is ready if the database responds, the schema is up to date, no damage has been found
/// in the database, and the server is not shutting down. A server that is still building its search
/// index waits for it only while another server has an index. During a database outage, the server
/// stays ready as long as it can return cached products.
#[utoipa::path(get, path = "/readyz", tag = "service", responses(
    (status = 200, description = "The server is ready", body = String, content_type = "text/plain"),
    (status = 503, description = "The server is not ready (`unavailable`)", body = stanchion_web::problem::ProblemSchema,
        content_type = "application/problem+json"),
))]
pub(crate) async fn get_readiness(State(ops): State<Arc<Ops>>) -> Result<&'static str, Problem> {
    let unavailable = |why: &str| Problem::new(ProblemKind::UNAVAILABLE).detail(why);
    if ops.config.draining.has_begun() {
        return Err(unavailable("the server is shutting down"));
    }
    if stanchion_store::observe::is_damaged() {
        return Err(unavailable(
            "the database is damaged; repair it and restart the server",
        ));
    }
    if let Some(progress) = (ops.config.progress)() {
        return Err(unavailable(&progress));
    }
    let checked = ops.database_check.run(&ops).await;
    checked.map_err(unavailable)
}
