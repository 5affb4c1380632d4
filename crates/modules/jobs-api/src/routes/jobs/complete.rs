use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_jobs::{JobId, JobsError};
use stanchion_kernel::Uuid;
use stanchion_web::extract::{Id, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::fence::FenceInput;
use super::representation::StateName;
use crate::JobsApi;
use crate::problems::{HeldProblems, to_problem};

/// Completed job.
#[derive(Serialize, ToSchema)]
pub(crate) struct CompletedJob {
    /// Id of the job.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Always `completed`.
    #[schema(value_type = StateName)]
    state: stanchion_jobs::State,
}

impl CompletedJob {
    pub(super) fn new(id: Uuid) -> Self {
        Self {
            id: JobId(id),
            state: stanchion_jobs::State::Completed,
        }
    }
}

/// Complete a job
///
/// Requires the lease of the job. Repeating the request is safe. 409 `lease-lost` means that the lease has expired or the job
/// has ended in another way; nothing was changed.
#[utoipa::path(post, path = "/v1/jobs/{id}/complete", tag = "jobs", request_body = FenceInput,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "Completed", body = CompletedJob), HeldProblems))]
pub(crate) async fn complete_job(
    State(api): State<Arc<JobsApi>>,
    Id(id): Id,
    input: Strict<FenceInput>,
) -> Result<Json<CompletedJob>, Problem> {
    let fences = vec![input.value.of(id)];
    let results = api.remote_workers.complete(fences).await;
    results
        .into_iter()
        .collect::<Result<(), JobsError>>()
        .map_err(to_problem)?;
    Ok(Json(CompletedJob::new(id)))
}
