use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use stanchion_guard::{Action, Effect, Mitigation};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Query, QueryParameters, Strict};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::representation::{GuardResult, apply, in_path, origin};
use crate::Ops;
use crate::problems::{MitigationProblems, to_problem};

/// A mitigation. It has either `switch` and `enabled`, or `scope` and `requests_per_second`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"switch": "search", "enabled": false, "ttl_seconds": 600, "reason": "slow database"}))]
pub(crate) struct MitigationInput {
    /// Name from `GET /v1/switches`, or `queue.NAME`.
    switch: Option<String>,
    /// Value of the switch.
    enabled: Option<bool>,
    /// Limited requests: `class:NAME`, `route:METHOD PATH`, `client:ADDRESS`,
    /// `keyless:ADDRESS,ADDRESS` or `key:ID`.
    scope: Option<String>,
    /// Limit on each server; 0 rejects all requests of the scope.
    requests_per_second: Option<u32>,
    /// Time to live, at most `guard.max_ttl_seconds`.
    #[schema(minimum = 1)]
    ttl_seconds: u32,
    /// Reason for the audit trail.
    #[schema(min_length = 1, max_length = 500)]
    reason: String,
    /// Name of the operator for the audit trail, in addition to the credentials.
    #[schema(min_length = 1, max_length = 500)]
    author: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StartQuery {
    /// Only check the mitigation and count the affected requests
    #[serde(default)]
    dry_run: bool,
}

impl QueryParameters for StartQuery {}

/// Start or replace a mitigation
///
/// The mitigation takes effect on this server immediately, even if the database is unavailable. If
/// the database is available, all other servers follow within one second. Repeating the request
/// restarts the time to live.
#[utoipa::path(put, path = "/v1/mitigations/{name}", tag = "overload", request_body = MitigationInput,
    params(
        ("name" = String, Path, description = "Name of the mitigation", pattern = "^[a-z][a-z0-9._-]{0,63}$"),
        StartQuery,
    ),
    responses((status = 200, description = "Started, or checked in a dry run", body = GuardResult), MitigationProblems))]
pub(crate) async fn put_mitigation(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Named(name): Named<String>,
    Query(query): Query<StartQuery>,
    Strict { value: input, .. }: Strict<MitigationInput>,
) -> Result<Json<GuardResult>, Problem> {
    let mitigation = Mitigation {
        name: in_path(&name)?,
        effect: effect(&input)?,
        ttl_seconds: input.ttl_seconds,
    };
    let origin = origin(&caller, input.author, Some(input.reason));
    let affected_requests = Some(
        ops.host
            .guard
            .mitigations
            .dry_run(&mitigation, &origin)
            .map_err(to_problem)?,
    );
    let result = if query.dry_run {
        GuardResult {
            server: ops.host.guard.mitigations.server().to_owned(),
            ..GuardResult::default()
        }
    } else {
        apply(&ops, &caller, Action::Start(mitigation), origin).await?
    };
    Ok(Json(GuardResult {
        affected_requests,
        ..result
    }))
}

fn effect(input: &MitigationInput) -> Result<Effect, Problem> {
    match (
        &input.switch,
        input.enabled,
        &input.scope,
        input.requests_per_second,
    ) {
        (Some(switch), Some(enabled), None, None) => {
            let switch = switch
                .parse()
                .map_err(|why| Problem::invalid("/switch", why))?;
            Ok(Effect::Switch(switch, enabled))
        }
        (None, None, Some(scope), Some(rate)) => {
            let scope = scope
                .parse()
                .map_err(|why| Problem::invalid("/scope", why))?;
            Ok(Effect::Limit(scope, rate))
        }
        _ => Err(Problem::invalid(
            "",
            "must have either `switch` and `enabled`, or `scope` and `requests_per_second`",
        )),
    }
}
