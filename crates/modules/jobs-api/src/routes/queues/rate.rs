use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use stanchion_jobs::backend::MAX_RATES;
use stanchion_jobs::{QueueName, Rate};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Strict};
use stanchion_web::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::JobsApi;
use crate::problems::{DeleteRateProblems, PutRateProblems, to_problem};

/// Rate and burst of a queue. Each claimed job takes one token.
#[derive(Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct QueueRate {
    rate: JobRate,
    /// Number of jobs that can start at once after a pause.
    #[schema(minimum = 1, maximum = 1_000_000)]
    burst: u32,
}

/// Number of jobs that may start in a period, spread evenly over it.
#[derive(Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobRate {
    #[schema(minimum = 1, maximum = 1_000_000)]
    tokens: u32,
    #[schema(minimum = 1, maximum = 86_400)]
    period_seconds: u64,
}

/// Queue that has a rate.
#[derive(Serialize, ToSchema)]
pub(crate) struct RatedQueue {
    queue: String,
    rate: JobRate,
    /// Number of jobs that can start at once after a pause.
    burst: u32,
}

impl From<(QueueName, Rate)> for RatedQueue {
    fn from((queue, rate): (QueueName, Rate)) -> Self {
        Self {
            queue: queue.to_string(),
            rate: JobRate {
                tokens: rate.tokens(),
                period_seconds: rate.period().as_secs(),
            },
            burst: rate.burst(),
        }
    }
}

/// Set the rate of a queue
///
/// All workers together then claim its jobs no faster, in their usual order and without using
/// attempts. Retries take a token too. A new rate starts with its burst. A changed one keeps the
/// number of used tokens, so repeating the request is safe. The server's own queues, such as
/// `images`, get 403.
#[utoipa::path(put, path = "/v1/queues/{queue}/rate", tag = "jobs", request_body = QueueRate,
    params(("queue" = String, Path, description = "Name of the queue", pattern = "^[a-z][a-z0-9._-]{0,63}$")),
    responses((status = 200, description = "The rate", body = QueueRate), PutRateProblems))]
pub(crate) async fn put_queue_rate(
    State(api): State<Arc<JobsApi>>,
    Named(queue): Named<QueueName>,
    caller: Caller,
    input: Strict<QueueRate>,
) -> Result<Json<QueueRate>, Problem> {
    caller.require_queue(queue.as_str())?;
    if api.own_kinds.has_queue(&queue) {
        let detail =
            format!("the queue `{queue}` is reserved for the server, and cannot have a rate");
        return Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail));
    }
    let input = input.value;
    let period = Duration::from_secs(input.rate.period_seconds);
    let rate = Rate::new(input.rate.tokens, period, input.burst).map_err(to_problem)?;
    if !api.jobs.job_store().put_rate(queue.clone(), rate).await? {
        let message = format!("at most {MAX_RATES} queues can have a rate; delete one first");
        return Err(Problem::invalid("/rate", message));
    }
    let per_second = rate.per_second();
    tracing::info!(%queue, per_second, burst = rate.burst(), by = caller.key(), "set the rate of a queue");
    Ok(Json(input))
}

/// Remove the rate of a queue
///
/// Its waiting jobs then start as fast as the workers can take them.
#[utoipa::path(delete, path = "/v1/queues/{queue}/rate", tag = "jobs",
    params(("queue" = String, Path, description = "Name of the queue", pattern = "^[a-z][a-z0-9._-]{0,63}$")),
    responses((status = 204, description = "Removed"), DeleteRateProblems))]
pub(crate) async fn delete_queue_rate(
    State(api): State<Arc<JobsApi>>,
    Named(queue): Named<QueueName>,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    caller.require_queue(queue.as_str())?;
    if !api.jobs.job_store().delete_rate(queue.clone()).await? {
        return Err(Problem::new(ProblemKind::NOT_FOUND).detail("the queue has no rate"));
    }
    tracing::info!(%queue, by = caller.key(), "removed the rate of a queue");
    Ok(StatusCode::NO_CONTENT)
}
