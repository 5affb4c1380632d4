use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use stanchion_guard::Class;
use stanchion_jobs::{JobId, JobRow};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Query, QueryParameters};
use stanchion_web::guard;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::IntoParams;

use super::representation::JobView;
use crate::JobsApi;
use crate::problems::JobProblems;

const LONGEST_WAIT_SECONDS: u32 = 20;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct JobQuery {
    /// Maximum time to wait until the job is completed, dead or cancelled; default 0. The response
    /// can have an unfinished job even before this time is over.
    #[param(minimum = 0, maximum = 20)]
    wait_seconds: Option<u32>,
}

impl QueryParameters for JobQuery {}

/// Get a job
///
/// With `jobs:enqueue`, you can read only jobs that were enqueued with the same credentials; with
/// `jobs:admin`, you can read all jobs. Finished jobs and their results are kept for the configured
/// retention time.
#[utoipa::path(get, path = "/v1/jobs/{id}", tag = "jobs",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job"), JobQuery),
    responses((status = 200, description = "The job", body = JobView), JobProblems))]
pub(crate) async fn get_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    caller: Caller,
    Query(query): Query<JobQuery>,
) -> Result<Json<JobView>, Problem> {
    let seconds = query.wait_seconds.unwrap_or_default();
    if seconds > LONGEST_WAIT_SECONDS {
        let detail = format!("`wait_seconds` must be from 0 to {LONGEST_WAIT_SECONDS}");
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    let job = read(&api, &caller, JobId(id)).await?;
    if seconds == 0 || job.state.is_final() {
        return Ok(Json(job.into()));
    }
    let _slot = api.waiting_for_ends.take(&caller)?;
    let wait = Duration::from_secs(seconds.into()).min(api.host.http.max_wait());
    let ended = tokio::time::timeout(wait, api.ends.ended(job.id));
    api.host.stop.run_until_cancelled(ended).await;
    Ok(Json(read(&api, &caller, job.id).await?.into()))
}

/// Only the read takes a slot of the adaptive limit, and not the wait.
async fn read(api: &JobsApi, caller: &Caller, id: JobId) -> Result<JobRow, Problem> {
    let slot = api.host.guard.admit(Class::Reads, caller).await?;
    let job = api.job_of(caller, id).await;
    let problem = job.as_ref().err();
    guard::finish(
        slot,
        problem.map_or(StatusCode::OK, |problem| problem.kind().status()),
    );
    job
}
