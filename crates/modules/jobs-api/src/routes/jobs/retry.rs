use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use serde_json::value::RawValue;
use stanchion_jobs::backend::{Requeue, SkipReason};
use stanchion_jobs::{Args, JobId};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Optional};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::{JobProblem, RetryProblems, to_problem};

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
/// A job that is scheduled or waiting for a retry becomes due now. A dead letter is requeued: it
/// keeps its id, attempt count and trace, and its failures and quarantine are cleared. A job that
/// was quarantined runs alone, with no other jobs on its worker. Only dead letters accept `edit`.
#[utoipa::path(post, path = "/v1/jobs/{id}/retry", tag = "jobs", request_body = Option<RetryInput>,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), RetryProblems))]
pub(crate) async fn retry_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    caller: Caller,
    input: Optional<RetryInput>,
) -> Result<Json<JobView>, Problem> {
    let edit = input.value.and_then(|input| input.edit);
    let edit = edit
        .map(|edit| Args::compact(&edit))
        .transpose()
        .map_err(to_problem)?;
    let job = api.job_of(&caller, JobId(id)).await?;
    if edit.is_none() && api.jobs.job_store().run_now(JobId(id)).await? {
        tracing::info!(job = %id, by = caller.key(), "moved a waiting job's start to now");
        return Ok(Json(
            api.jobs.get(JobId(id)).await.map_err(to_problem)?.into(),
        ));
    }
    if edit.is_some() {
        api.own_kinds.check_author(&caller.scopes, &job.kind)?;
    }
    let requeue = Requeue {
        ids: vec![JobId(id)],
        edit,
        dry_run: false,
    };
    let requeued = api.jobs.job_store().requeue(requeue).await?;
    if let Some((_, why)) = requeued.left.first() {
        return Err(skipped(why));
    }
    let row = api.jobs.get(JobId(id)).await.map_err(to_problem)?;
    if requeued.jobs.is_empty() {
        return Err(Problem::new(JobProblem::NOT_A_DEAD_LETTER).with("state", row.state.as_str()));
    }
    tracing::info!(job = %id, by = caller.key(), "requeued a dead letter");
    Ok(Json(row.into()))
}

fn skipped(why: &SkipReason) -> Problem {
    match why {
        SkipReason::Duplicate(of) => {
            Problem::new(JobProblem::DUPLICATE_JOB).with("job", of.to_string())
        }
        SkipReason::ArgsTooLarge => Problem::new(ProblemKind::PAYLOAD_TOO_LARGE)
            .detail("the patched arguments are too large"),
        SkipReason::NoMatch | SkipReason::Busy => Problem::new(JobProblem::NOT_A_DEAD_LETTER),
    }
}
