use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_incident::Activity;
use stanchion_kernel::observe::Dependency;
use utoipa::ToSchema;

use crate::Ops;

/// Recent activity and dependencies of one server.
#[derive(Serialize, ToSchema)]
pub(crate) struct Overview {
    /// The last five minutes in steps of four seconds, oldest first. With `incident.forward_to`,
    /// the receiving server has the activity of all servers, and the others have no points.
    points: Vec<Activity>,
    /// Services that this server uses, by name.
    dependencies: Vec<DependencyState>,
}

/// State of a service that the server uses.
#[derive(Serialize, ToSchema)]
struct DependencyState {
    /// Name, as in the metric `stanchion_dependency_up`.
    #[schema(example = "database")]
    name: &'static str,
    /// Whether the last check reached it.
    healthy: bool,
    /// Error of the last check; empty if it is healthy.
    detail: String,
}

/// Get this server's recent activity
///
/// This endpoint works while the database is unavailable. Operator requests, probes, long polls and
/// bulk transfers are not counted.
#[utoipa::path(get, path = "/v1/overview", tag = "incidents",
    responses((status = 200, description = "State of this server", body = Overview)))]
pub(crate) async fn get_overview(State(ops): State<Arc<Ops>>) -> Json<Overview> {
    let state = |(name, error): (_, Option<String>)| DependencyState {
        name,
        healthy: error.is_none(),
        detail: error.unwrap_or_default(),
    };
    Json(Overview {
        points: match ops.config.incident.forward_to {
            Some(_) => Vec::new(),
            None => ops.incidents.activity(&ops.config.service_name).await,
        },
        dependencies: Dependency::errors().into_iter().map(state).collect(),
    })
}
