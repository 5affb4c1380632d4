use axum::Json;
use axum::extract::State;
use stanchion_jobs::JobId;

use super::representation::JobView;
use crate::app::App;
use crate::describe::JobProblems;
use crate::extract::Id;
use crate::problem::Problem;

/// Get a job
///
/// Finished jobs are kept for the configured retention time.
#[utoipa::path(get, path = "/v1/jobs/{id}", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The job", body = JobView), JobProblems))]
pub(crate) async fn get_job(State(app): State<App>, Id(id): Id) -> Result<Json<JobView>, Problem> {
    let row = app.jobs.get(JobId(id)).await?;
    Ok(Json(row.into()))
}
