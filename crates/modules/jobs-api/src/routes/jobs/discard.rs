use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_jobs::{JobId, State as JobState};
use stanchion_store::StoreError;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::{DiscardProblems, JobProblem, to_problem};

/// Discard a dead letter
///
/// The job becomes `cancelled` and keeps its reason, so it no longer counts as a dead letter and
/// cannot be retried. A unique key with the scope `remembered` still prevents duplicates. Repeating
/// the request is safe.
#[utoipa::path(post, path = "/v1/jobs/{id}/discard", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), DiscardProblems))]
pub(crate) async fn discard_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<JobView>, Problem> {
    api.job_of(&caller, JobId(id)).await?;
    let discarded = api.jobs.job_store().discard(vec![JobId(id)]).await?;
    if !discarded.is_empty() {
        tracing::info!(job = %id, by = caller.key(), "discarded a dead letter");
    }
    let row = api.jobs.get(JobId(id)).await.map_err(to_problem)?;
    match row.state {
        JobState::Cancelled => Ok(Json(row.into())),
        JobState::Dead => Err(StoreError::Busy("another transaction has locked the job").into()),
        state => Err(Problem::new(JobProblem::NOT_A_DEAD_LETTER).with("state", state.as_str())),
    }
}
