use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use stanchion_guard::Action;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind, ProblemSchema};
use utoipa::IntoParams;

use super::representation::{GuardResult, apply, in_path, origin};
use crate::Ops;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct EndQuery {
    /// Reason for the audit trail
    #[param(max_length = 500)]
    reason: Option<String>,
    /// Name of the operator for the audit trail
    #[param(max_length = 500)]
    author: Option<String>,
}

impl QueryParameters for EndQuery {}

/// End a mitigation early
///
/// As when it started, the change applies to this server immediately and reaches the other servers
/// through the database.
#[utoipa::path(delete, path = "/v1/mitigations/{name}", tag = "overload",
    params(
        ("name" = String, Path, description = "Name of the mitigation", pattern = "^[a-z][a-z0-9._-]{0,63}$"),
        EndQuery,
    ),
    responses(
        (status = 200, description = "Ended", body = GuardResult),
        (status = 404, description = "No active mitigation has this name (`not-found`)", body = ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn delete_mitigation(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Named(name): Named<String>,
    Query(query): Query<EndQuery>,
) -> Result<Json<GuardResult>, Problem> {
    let origin = origin(&caller, query.author, query.reason);
    let checked = origin.check(false);
    checked.map_err(|error| Problem::new(ProblemKind::BAD_REQUEST).detail(error.to_string()))?;
    apply(&ops, &caller, Action::End(in_path(&name)?), origin)
        .await
        .map(Json)
}
