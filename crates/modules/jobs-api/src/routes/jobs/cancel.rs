use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_jobs::backend::Cancelled;
use stanchion_jobs::{JobId, State as JobState};
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::{CancelProblems, JobProblem, to_problem};

/// Cancel a job
///
/// A waiting job is cancelled immediately. For a running job, `cancel_requested` is set and the
/// worker is told in the response to its next heartbeat. Repeating the request is safe. With
/// `jobs:enqueue`, you can cancel only jobs that were enqueued with the same credentials.
#[utoipa::path(post, path = "/v1/jobs/{id}/cancel", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), CancelProblems))]
pub(crate) async fn cancel_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<JobView>, Problem> {
    api.job_of(&caller, JobId(id)).await?;
    match api.jobs.job_store().cancel(JobId(id)).await? {
        Cancelled::Now | Cancelled::Requested => {
            tracing::info!(job = %id, by = caller.key(), "cancelled a job");
        }
        Cancelled::Ended(JobState::Cancelled) => {}
        Cancelled::Ended(state) => {
            return Err(Problem::new(JobProblem::JOB_ENDED).with("state", state.as_str()));
        }
        Cancelled::NoJob => return Err(Problem::new(ProblemKind::NOT_FOUND)),
    }
    let row = api.jobs.get(JobId(id)).await.map_err(to_problem)?;
    Ok(Json(row.into()))
}
