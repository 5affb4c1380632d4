use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::remote::Completion;
use stanchion_jobs::{Fence, JobId, JobResult, JobsError};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::fence::fence;
use super::representation::JobState;
use crate::JobsApi;
use crate::problems::{HeldProblems, to_problem};

/// Proof that the worker has the lease of a job, and the result.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CompleteInput {
    /// `attempt` of the claimed job.
    #[schema(minimum = 1)]
    attempt: u32,
    /// `lease` of the claimed job.
    lease: Uuid,
    /// Result for the producer: any JSON value of at most 64 KiB.
    #[serde(default)]
    #[schema(value_type = serde_json::Value)]
    result: Option<Box<RawValue>>,
    /// Reason why the job's result cannot be reported, such as its size. The job shows it as its
    /// `message`. Cannot be combined with `result`.
    #[serde(default)]
    result_dropped: Option<String>,
}

/// Checks the size of a result.
pub(super) fn completion(
    fence: Fence,
    result: Option<Box<RawValue>>,
    why_dropped: Option<String>,
) -> Result<Completion, Problem> {
    let result = match (result, why_dropped) {
        (Some(_), Some(_)) => {
            let message = "must not be combined with `result`";
            return Err(Problem::invalid("/result_dropped", message));
        }
        (Some(json), None) => Some(JobResult::of(&json).map_err(to_problem)?),
        (None, why) => why.as_deref().map(JobResult::dropped),
    };
    Ok(Completion { fence, result })
}

/// Completed job.
#[derive(Serialize, ToSchema)]
pub(crate) struct CompletedJob {
    /// Id of the job.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Always `completed`.
    #[schema(value_type = JobState)]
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
/// Requires the job's lease. Repeating the request is safe. 409 `lease-lost` means that the lease
/// has expired or the job has ended in another way; nothing was changed.
#[utoipa::path(post, path = "/v1/jobs/{id}/complete", tag = "jobs", request_body = CompleteInput,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "Completed", body = CompletedJob), HeldProblems))]
pub(crate) async fn complete_job(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Id(id): Id,
    Strict { value: input, .. }: Strict<CompleteInput>,
) -> Result<Json<CompletedJob>, Problem> {
    let fence = fence(id, input.attempt, input.lease);
    let job = completion(fence, input.result, input.result_dropped)?;
    let results = api.reports_of(&caller).complete(vec![job]).await;
    api.ends.hint();
    results
        .into_iter()
        .collect::<Result<(), JobsError>>()
        .map_err(to_problem)?;
    Ok(Json(CompletedJob::new(id)))
}
