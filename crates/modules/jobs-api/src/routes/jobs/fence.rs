use serde::Deserialize;
use stanchion_jobs::{Fence, JobId, LeaseId};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

/// Proof that the worker has the lease of a job.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Fence)]
pub(crate) struct FenceInput {
    /// `attempt` of the claimed job.
    #[schema(minimum = 1)]
    attempt: u32,
    /// `lease` of the claimed job.
    lease: Uuid,
}

/// Creates the fence of a job.
pub(super) fn fence(job: Uuid, attempt: u32, lease: Uuid) -> Fence {
    Fence {
        job: JobId(job),
        attempt,
        lease: LeaseId(lease),
    }
}

impl FenceInput {
    pub(super) fn of(&self, job: Uuid) -> Fence {
        fence(job, self.attempt, self.lease)
    }
}
