use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;
use crate::describe::ContentProblems;
use crate::extract::Strict;
use crate::problem::{Problem, ProblemKind, ProblemSchema};

/// Fault of a drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrillFault {
    /// Each search statement takes 300 ms longer.
    SlowStatement,
    /// A transaction repeatedly locks the stock of popular products.
    LockPileUp,
    /// Hundreds of buyers reserve one SKU.
    HotSku,
    /// A producer enqueues more jobs than the worker finishes.
    QueueBacklog,
    /// One API key sends hundreds of concurrent searches.
    GreedyClient,
    /// Only ordinary traffic.
    NoFault,
}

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
    State(app): State<App>,
    input: Strict<DrillInput>,
) -> Result<StatusCode, Problem> {
    let no_demo = || {
        Problem::new(ProblemKind::NotFound)
            .detail("drills need a server that was started with `--demo`")
    };
    app.drill
        .as_ref()
        .ok_or_else(no_demo)?
        .send_replace(input.value.fault);
    Ok(StatusCode::NO_CONTENT)
}
