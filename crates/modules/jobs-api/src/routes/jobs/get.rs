use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use stanchion_jobs::JobId;
use stanchion_web::extract::Id;
use stanchion_web::problem::Problem;

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::{JobProblems, to_problem};

/// Get a job
///
/// Finished jobs are kept for the configured retention time.
#[utoipa::path(get, path = "/v1/jobs/{id}", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), JobProblems))]
pub(crate) async fn get_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
) -> Result<Json<JobView>, Problem> {
    let row = api.jobs.get(JobId(id)).await.map_err(to_problem)?;
    Ok(Json(row.into()))
}
