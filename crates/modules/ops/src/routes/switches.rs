use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_guard::Action;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::mitigations::representation::{GuardResult, apply, in_path, origin};
use crate::Ops;
use crate::problems::MitigationProblems;

/// Switches of one server.
#[derive(Serialize, ToSchema)]
pub(crate) struct SwitchList {
    items: Vec<SwitchView>,
}

/// A switch.
#[derive(Serialize, ToSchema)]
#[schema(as = Switch)]
struct SwitchView {
    name: String,
    /// Value in effect.
    enabled: bool,
    /// Value without mitigations.
    permanently_enabled: bool,
    /// Name of the mitigation that sets the switch.
    mitigation: Option<String>,
}

/// Permanent value of a switch.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SwitchInput {
    enabled: bool,
    /// Reason for the audit trail.
    #[schema(min_length = 1, max_length = 500)]
    reason: Option<String>,
    /// Name of the operator for the audit trail, in addition to the credentials.
    #[schema(min_length = 1, max_length = 500)]
    author: Option<String>,
}

/// List the switches
///
/// Each job queue has a switch named `queue.NAME`. The list includes the switches for the image
/// queues, sources and webhooks, and every switch that has been set. This endpoint works while the
/// database is unavailable.
#[utoipa::path(get, path = "/v1/switches", tag = "overload",
    responses((status = 200, description = "State of this server", body = SwitchList)))]
pub(crate) async fn list_switches(State(ops): State<Arc<Ops>>) -> Json<SwitchList> {
    let mut switches = ops.host.guard.mitigations.switches();
    switches.extend((ops.config.switches)());
    let items = switches.into_iter().map(|switch| {
        let state = ops.host.guard.mitigations.switch(&switch);
        SwitchView {
            name: switch.into(),
            enabled: state.is_enabled,
            permanently_enabled: state.permanent,
            mitigation: state.mitigation.map(|(name, _)| name.into()),
        }
    });
    Json(SwitchList {
        items: items.collect(),
    })
}

/// Set a switch permanently
///
/// The value reaches the other servers in the same way as a mitigation. A mitigation that sets the
/// same switch takes precedence until it ends.
#[utoipa::path(put, path = "/v1/switches/{name}", tag = "overload", request_body = SwitchInput,
    params(("name" = String, Path, description = "Name of the switch", example = "search")),
    responses((status = 200, description = "Set", body = GuardResult), MitigationProblems))]
pub(crate) async fn put_switch(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Named(name): Named<String>,
    Strict { value: input, .. }: Strict<SwitchInput>,
) -> Result<Json<GuardResult>, Problem> {
    let origin = origin(&caller, input.author, input.reason);
    apply(
        &ops,
        &caller,
        Action::Set(in_path(&name)?, input.enabled),
        origin,
    )
    .await
    .map(Json)
}
