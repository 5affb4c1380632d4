use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use stanchion_web::problem::{Problem, ProblemKind, ProblemSchema};
use tokio::sync::watch;
use utoipa::ToSchema;

use crate::{Drill, DrillFault, Ops};

/// Change of the drill.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DrillInput {
    /// Fault that replaces the current one.
    fault: DrillFault,
}

/// Inject a fault into a demo server
///
/// The server sends normal traffic to itself for 12 minutes. The fault starts once this traffic has
/// run without a fault for 40 seconds, and ends after five minutes. A second request replaces the
/// fault and extends the traffic without a gap.
#[utoipa::path(put, path = "/v1/drill", tag = "incidents", request_body = DrillInput,
    responses(
        (status = 204, description = "The drill has started"),
        (status = 404, description = "The server was not started with `--demo` (`not-found`)", body = ProblemSchema,
            content_type = "application/problem+json"),
        ContentProblems,
    ))]
pub(crate) async fn put_drill(
    State(ops): State<Arc<Ops>>,
    input: Strict<DrillInput>,
) -> Result<StatusCode, Problem> {
    let now = ops.host.clock.now();
    schedule(&ops)?.send_modify(|drill| drill.request(input.value.fault, now));
    if input.value.fault != DrillFault::NoFault {
        ops.incidents.expect_drill();
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Get the drill of a demo server
#[utoipa::path(get, path = "/v1/drill", tag = "incidents",
    responses(
        (status = 200, description = "The drill", body = Drill),
        (status = 404, description = "The server was not started with `--demo` (`not-found`)", body = ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_drill(State(ops): State<Arc<Ops>>) -> Result<Json<Drill>, Problem> {
    Ok(Json(schedule(&ops)?.borrow().at(ops.host.clock.now())))
}

fn schedule(ops: &Ops) -> Result<&watch::Sender<Drill>, Problem> {
    ops.config.drill.as_ref().ok_or_else(|| {
        Problem::new(ProblemKind::NOT_FOUND)
            .detail("drills need a server that was started with `--demo`")
    })
}
