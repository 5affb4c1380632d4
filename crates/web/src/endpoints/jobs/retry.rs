use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use serde_json::value::RawValue;
use stanchion_jobs::backend::{Requeue, Selection, SkipReason};
use stanchion_jobs::{Args, JobId};
use utoipa::ToSchema;

use super::enqueue::check_author;
use super::representation::JobView;
use crate::app::App;
use crate::auth::Caller;
use crate::describe::RetryProblems;
use crate::extract::{Id, Optional};
use crate::problem::{Problem, ProblemKind};

/// Changes of a dead letter before it is requeued.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetryInput {
    /// JSON Merge Patch (RFC 7396) for the arguments.
    #[serde(default)]
    #[schema(value_type = Option<serde_json::Value>)]
    edit: Option<Box<RawValue>>,
}

/// Run a job now
///
/// A job that is scheduled or waits for a retry becomes due. A dead letter is requeued: it keeps its id, its number of attempts
/// and its trace, and its failures and its quarantine are cleared. After a quarantine it runs without other jobs beside it. Only
/// dead letters accept `edit`.
#[utoipa::path(post, path = "/v1/jobs/{id}/retry", tag = "jobs", request_body = Option<RetryInput>,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), RetryProblems))]
pub(crate) async fn requeue_job(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
    input: Optional<RetryInput>,
) -> Result<Json<JobView>, Problem> {
    let edit = input.value.and_then(|input| input.edit);
    let edit = edit.map(|edit| Args::compact(&edit)).transpose()?;
    if edit.is_none() && app.jobs.job_store().run_now(JobId(id)).await? {
        tracing::info!(job = %id, by = caller.key(), "made a waiting job due");
        return Ok(Json(app.jobs.get(JobId(id)).await?.into()));
    }
    if edit.is_some() {
        check_author(&caller, &app.jobs.get(JobId(id)).await?.kind)?;
    }
    let requeue = Requeue {
        selection: Selection::Ids(vec![JobId(id)]),
        edit,
        dry_run: false,
    };
    let requeued = app.jobs.job_store().requeue(requeue, 1).await?;
    if let Some((_, why)) = requeued.left.first() {
        return Err(skipped(why));
    }
    let row = app.jobs.get(JobId(id)).await?;
    if requeued.jobs.is_empty() {
        return Err(Problem::new(ProblemKind::NotADeadLetter).with("state", row.state.as_str()));
    }
    tracing::info!(job = %id, by = caller.key(), "requeued a dead letter");
    Ok(Json(row.into()))
}

fn skipped(why: &SkipReason) -> Problem {
    match why {
        SkipReason::Duplicate(of) => {
            Problem::new(ProblemKind::DuplicateJob).with("job", of.to_string())
        }
        SkipReason::ArgsTooLarge => {
            Problem::new(ProblemKind::PayloadTooLarge).detail("the patched arguments are too large")
        }
    }
}
