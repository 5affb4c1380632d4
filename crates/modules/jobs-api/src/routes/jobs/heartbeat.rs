use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_jobs::Progress;
use stanchion_jobs::backend::LeaseStatus;
use stanchion_jobs::remote::Extension;
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Id, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::fence::fence;
use crate::JobsApi;
use crate::problems::{HeldProblems, to_problem};
use crate::routes::queues::claim::lease_for;

/// Heartbeat of a worker.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HeartbeatInput {
    /// `attempt` of the claimed job.
    #[schema(minimum = 1)]
    attempt: u32,
    /// `lease` of the claimed job.
    lease: Uuid,
    /// New duration of the lease, starting now; by default the lease keeps its duration.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 3600)]
    lease_seconds: Option<u64>,
    /// Progress of the job.
    #[serde(default)]
    progress: Option<ProgressInput>,
    /// Extends the lease for up to an hour beyond the timeout, so that the job keeps its
    /// concurrency key while its handler is still running. Report the timeout with `fail` when the
    /// handler has ended. Send this only if the claimed job has `can_keep_key`.
    #[serde(default)]
    keep_key: bool,
}

/// Progress of a job.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProgressInput {
    /// Percentage from 0 to 100.
    #[schema(minimum = 0, maximum = 100)]
    percent: u8,
    /// Description of the progress. It is truncated after 2,000 characters.
    #[serde(default)]
    message: String,
}

/// Response to a heartbeat.
#[derive(Serialize, ToSchema)]
#[schema(as = HeartbeatResult)]
pub(crate) struct HeartbeatView {
    /// Whether the job is to be cancelled. If so, stop it and send `fail` with the reason
    /// `given_back`.
    cancel_requested: bool,
}

/// Extend a job's lease
///
/// Requires the job's lease. Send a heartbeat well before the lease expires. A heartbeat after the
/// attempt's timeout ends the attempt as a timeout and gets 409 `lease-lost`, unless it keeps the
/// job's concurrency key with `keep_key`.
#[utoipa::path(post, path = "/v1/jobs/{id}/heartbeat", tag = "jobs", request_body = HeartbeatInput,
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the job")),
    responses((status = 200, description = "The lease is extended", body = HeartbeatView), HeldProblems))]
pub(crate) async fn extend_job_lease(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Id(id): Id,
    input: Strict<HeartbeatInput>,
) -> Result<Json<HeartbeatView>, Problem> {
    let input = input.value;
    let extension = Extension {
        lease: lease_for(input.lease_seconds)?,
        keeps_key: input.keep_key,
    };
    let progress = input.progress.as_ref().map(progress).transpose()?;
    let fence = fence(id, input.attempt, input.lease);
    let status = api
        .reports_of(&caller)
        .heartbeat(fence, progress, extension)
        .await
        .map_err(to_problem)?;
    Ok(Json(HeartbeatView {
        cancel_requested: status == LeaseStatus::CancelRequested,
    }))
}

fn progress(input: &ProgressInput) -> Result<Progress, Problem> {
    if input.percent > 100 {
        return Err(Problem::invalid(
            "/progress/percent",
            "must be from 0 to 100",
        ));
    }
    Ok(Progress::new(input.percent, &input.message))
}
