use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use stanchion_web::problem::{Problem, ProblemKind, ProblemSchema};
use utoipa::ToSchema;

use crate::{DrillFault, Ops};

/// State of the drill.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DrillInput {
    /// Fault, which replaces the present one.
    fault: DrillFault,
}

/// Inject a fault into a demo server
///
/// The server sends ordinary traffic to itself for 12 minutes. The fault starts after 40 seconds of this traffic, and ends after five
/// minutes.
#[utoipa::path(put, path = "/v1/drill", tag = "incidents", request_body = DrillInput,
    responses(
        (status = 204, description = "The drill has started"),
        (status = 404, description = "The server was not started with `--demo` (`not-found`)", body = ProblemSchema,
            content_type = "application/problem+json"),
        ContentProblems,
    ))]
pub(crate) async fn start_drill(
    State(ops): State<Arc<Ops>>,
    input: Strict<DrillInput>,
) -> Result<StatusCode, Problem> {
    let no_demo = || {
        Problem::new(ProblemKind::NOT_FOUND)
            .detail("drills need a server that was started with `--demo`")
    };
    ops.config
        .drill
        .as_ref()
        .ok_or_else(no_demo)?
        .send_replace(input.value.fault);
    Ok(StatusCode::NO_CONTENT)
}
