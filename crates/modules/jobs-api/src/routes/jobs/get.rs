use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_jobs::JobId;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::JobProblems;

/// Get a job
///
/// With `jobs:enqueue`, you can read only jobs that were enqueued with the same credentials; with
/// `jobs:admin`, you can read all jobs. Finished jobs and their results are kept for the configured
/// retention time.
#[utoipa::path(get, path = "/v1/jobs/{id}", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), JobProblems))]
pub(crate) async fn get_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    caller: Caller,
) -> Result<Json<JobView>, Problem> {
    Ok(Json(api.job_of(&caller, JobId(id)).await?.into()))
}
