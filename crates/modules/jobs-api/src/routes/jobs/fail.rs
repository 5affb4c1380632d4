use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_jobs::remote::AttemptEnd;
use stanchion_jobs::{Failure, JobId, JobRow, Reason};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::fence::fence;
use super::representation::{JobReason, JobState};
use crate::JobsApi;
use crate::problems::{HeldProblems, to_problem};

/// Maximum delay that a worker can request: 30 days.
const MAX_DELAY_SECONDS: u64 = 30 * 24 * 60 * 60;

/// Report of a failed attempt.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FailInput {
    /// `attempt` of the claimed job.
    #[schema(minimum = 1)]
    attempt: u32,
    /// `lease` of the claimed job.
    lease: Uuid,
    /// Reason for the failure; default `error`.
    #[serde(default)]
    reason: FailureReason,
    /// Error message. It is truncated after 2,000 characters.
    #[serde(default)]
    message: String,
    /// Delay before the next attempt, for the reasons `error` and `snoozed`. The default for
    /// `error` is the job's backoff.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 2_592_000)]
    retry_after_seconds: Option<u64>,
}

/// Reason why an attempt failed.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FailureReason {
    /// Error. The job is retried according to its policy.
    #[default]
    Error,
    /// Permanent error. The job becomes a dead letter immediately.
    Permanent,
    /// Invalid arguments. The job becomes a dead letter immediately.
    Arguments,
    /// Panic or unhandled exception.
    Panic,
    /// Timeout.
    Timeout,
    /// Memory limit exceeded. The input becomes suspected.
    OutOfMemory,
    /// A child process of the worker died. The input becomes suspected.
    Crash,
    /// Postponed by `retry_after_seconds`. Does not count as a failure.
    Snoozed,
    /// Returned, because the worker stops or the job is to be cancelled. Does not count as a
    /// failure.
    GivenBack,
    /// Unsupported kind. The job is parked until a worker supports it. Does not count as a failure.
    UnknownKind,
}

/// State of a job after a failed attempt.
#[derive(Serialize, ToSchema)]
#[schema(as = FailedJob)]
pub(crate) struct Failed {
    /// Id of the job.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// `waiting` if the job is retried; otherwise `parked`, `dead` or `cancelled`.
    #[schema(value_type = JobState)]
    state: stanchion_jobs::State,
    /// Earliest start of the next attempt.
    #[schema(value_type = String, format = DateTime)]
    run_at: Timestamp,
    /// Number of failed attempts.
    failures: u32,
    /// Reason why the job became a dead letter or was cancelled.
    #[schema(value_type = Option<JobReason>)]
    reason: Option<Reason>,
}

/// Report a failed attempt
///
/// Requires the job's lease. The retry policy and the reason decide whether the job is retried; the
/// response contains the decision. 409 `lease-lost` means that the lease has expired or the job has
/// ended; nothing was changed.
#[utoipa::path(post, path = "/v1/jobs/{id}/fail", tag = "jobs", request_body = FailInput,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "Next state of the job", body = Failed), HeldProblems))]
pub(crate) async fn fail_job(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Id(id): Id,
    input: Strict<FailInput>,
) -> Result<Json<Failed>, Problem> {
    let input = input.value;
    let fence = fence(id, input.attempt, input.lease);
    let row: JobRow = api
        .reports_of(&caller)
        .fail(fence, report(input)?)
        .await
        .map_err(to_problem)?;
    api.ends.hint();
    Ok(Json(Failed {
        id: row.id,
        state: row.state,
        run_at: row.run_at,
        failures: row.failures,
        reason: row.reason,
    }))
}

fn report(input: FailInput) -> Result<AttemptEnd, Problem> {
    let after = retry_after(&input)?;
    let message = input.message;
    let failed = |failure| AttemptEnd::Returned(Err(failure));
    Ok(match (input.reason, after) {
        (FailureReason::Error, Some(after)) => failed(Failure::retry_after(after, message)),
        (FailureReason::Error, None) => failed(Failure::Error(message.into())),
        (FailureReason::Permanent, _) => failed(Failure::permanent(message)),
        (FailureReason::Arguments, _) => AttemptEnd::Arguments(message),
        (FailureReason::Panic, _) => AttemptEnd::Panicked(message),
        (FailureReason::Timeout, _) => AttemptEnd::TimedOut,
        (FailureReason::OutOfMemory, _) => failed(Failure::OutOfMemory(message)),
        (FailureReason::Crash, _) => failed(Failure::Crash(message)),
        (FailureReason::Snoozed, after) => failed(Failure::Snooze(after.unwrap_or_default())),
        (FailureReason::GivenBack, _) => AttemptEnd::GivenBack,
        (FailureReason::UnknownKind, _) => AttemptEnd::UnknownKind,
    })
}

fn retry_after(input: &FailInput) -> Result<Option<Duration>, Problem> {
    let message = match (input.reason, input.retry_after_seconds) {
        (FailureReason::Snoozed, None) => "is required for the reason `snoozed`".to_owned(),
        (FailureReason::Error | FailureReason::Snoozed, Some(seconds))
            if seconds > MAX_DELAY_SECONDS =>
        {
            format!("must be at most {MAX_DELAY_SECONDS}")
        }
        (FailureReason::Error | FailureReason::Snoozed, seconds) => {
            return Ok(seconds.map(Duration::from_secs));
        }
        (_, None) => return Ok(None),
        (_, Some(_)) => "requires the reason `error` or `snoozed`".to_owned(),
    };
    Err(Problem::invalid("/retry_after_seconds", message))
}
