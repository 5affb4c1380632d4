use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::remote::{ClaimRequest, MAX_CLAIM, MAX_KINDS};
use stanchion_jobs::{Claimed, JobId, Kind, LeaseId, Priority, QueueName, Worker};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Strict};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::JobsApi;
use crate::problems::{ClaimProblems, to_problem};
use crate::routes::bounded;
use crate::routes::jobs::raw;

/// Maximum wait time of a claim. The server can respond earlier.
const LONGEST_WAIT_SECONDS: u64 = 20;
/// Maximum duration of a lease.
const LONGEST_LEASE_SECONDS: u64 = 3600;

/// Request for jobs.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClaimInput {
    /// Name of the worker process, shown in the job. Give each process its own name and use it for
    /// all of that process's claims: the server counts leases by name to find jobs that crash
    /// workers. Names are private to your credentials.
    #[schema(
        min_length = 1,
        max_length = 128,
        pattern = "^[ -~]{1,128}$",
        example = "mailer-1"
    )]
    worker: String,
    /// Maximum number of jobs; default 1.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 100)]
    max: Option<u32>,
    /// Maximum time to wait for a job; default 0. The response can be empty even before this time
    /// is over.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 20)]
    wait_seconds: Option<u64>,
    /// Duration of the lease; default `jobs.lease_ms` of the server.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 3600)]
    lease_seconds: Option<u64>,
    /// Kinds of jobs that the worker supports. Parked jobs of these kinds become available again.
    /// Without this list, parked jobs of all kinds are offered again once a minute.
    #[serde(default)]
    #[schema(max_items = 100)]
    kinds: Vec<String>,
}

/// Claimed jobs.
#[derive(Serialize, ToSchema)]
pub(crate) struct Claims {
    /// Empty if no job was available.
    jobs: Vec<ClaimedView>,
}

/// Claimed job.
#[derive(Serialize, ToSchema)]
#[schema(as = ClaimedJob)]
pub(crate) struct ClaimedView {
    /// Id of the job. It is the same for all attempts, so it can be used as an idempotency key for
    /// other services.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Number of the attempt. Requests for this job require `attempt` and `lease`.
    attempt: u32,
    /// Id of the lease.
    #[schema(value_type = stanchion_kernel::Uuid)]
    lease: LeaseId,
    /// Kind of the job.
    kind: String,
    queue: String,
    /// Priority from 0 (highest) to 9.
    #[schema(value_type = u8, minimum = 0, maximum = 9)]
    priority: Priority,
    /// Arguments of the job.
    #[schema(value_type = serde_json::Value)]
    args: Box<RawValue>,
    /// Number of failed attempts.
    failures: u32,
    /// Maximum number of failed attempts.
    max_attempts: u16,
    /// Maximum duration of the attempt. A later heartbeat ends the attempt as a timeout, unless it
    /// keeps a concurrency key.
    timeout_seconds: f64,
    /// `true` if the job has a concurrency key, which heartbeats can keep beyond the timeout with
    /// `keep_key`. Otherwise it is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    can_keep_key: bool,
    /// Duration of the lease. Send a heartbeat well before it expires.
    lease_seconds: f64,
    /// W3C trace context of the request that enqueued the job.
    traceparent: Option<String>,
    #[schema(value_type = String, format = DateTime)]
    created_at: Timestamp,
    /// Time at which the job became available.
    #[schema(value_type = String, format = DateTime)]
    run_at: Timestamp,
    #[schema(value_type = String, format = DateTime)]
    claimed_at: Timestamp,
}

/// Claim jobs
///
/// Waits until a job is available or the wait time is over. Each priority gets its share of the
/// returned jobs. Every job comes with a lease: extend it with heartbeats, and finish the job with
/// `complete` or `fail`. These requests require the job's `attempt` and `lease`. Claiming from the
/// server's own queues, `images`, `renditions` and `stanchion.events`, returns 403.
#[utoipa::path(post, path = "/v1/queues/{queue}/claim", tag = "jobs", request_body = ClaimInput,
    params(("queue" = String, Path, description = "Name of the queue", pattern = "^[a-z][a-z0-9._-]{0,63}$")),
    responses((status = 200, description = "Claimed jobs; empty if none was available", body = Claims), ClaimProblems))]
pub(crate) async fn claim_jobs(
    State(api): State<Arc<JobsApi>>,
    Named(queue): Named<QueueName>,
    caller: Caller,
    input: Strict<ClaimInput>,
) -> Result<Json<Claims>, Problem> {
    let mut order = input.value.into_request(&api, &caller, queue)?;
    let lease = order.lease;
    // Without a slot the request cannot wait, but it still gets the jobs that are available.
    let slot = (!order.wait.is_zero()).then(|| api.waiting.take(&caller));
    let slot = slot
        .transpose()
        .inspect_err(|_| order.wait = Duration::ZERO);
    let claimed = api.remote_workers.claim(order).await.map_err(to_problem)?;
    if claimed.is_empty() {
        slot?;
    }
    Ok(Json(Claims {
        jobs: claimed_views(&api, &claimed, lease),
    }))
}

impl ClaimInput {
    /// Checks the input, and that the caller may claim from the queue.
    pub(crate) fn into_request(
        self,
        api: &JobsApi,
        caller: &Caller,
        queue: QueueName,
    ) -> Result<ClaimRequest, Problem> {
        caller.require_queue(queue.as_str())?;
        if api.own_kinds.has_queue(&queue) {
            let detail = format!(
                "only `stanchion serve` and `stanchion work` claim from the queue `{queue}`"
            );
            return Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail));
        }
        let lease = lease_for(self.lease_seconds)?;
        let worker = Worker::new(&self.worker).map_err(to_problem)?;
        Ok(ClaimRequest {
            queue,
            worker: worker.owned_by(&caller.key()),
            max_jobs: bounded("/max", self.max.unwrap_or(1), 1..=MAX_CLAIM)?,
            lease,
            wait: wait_for(self.wait_seconds)?.min(api.host.http.max_wait()),
            kinds: kinds(&self.kinds)?,
        })
    }
}

/// Converts the jobs of a claim that has asked for this lease.
pub(crate) fn claimed_views(
    api: &JobsApi,
    jobs: &[Claimed],
    lease: Option<Duration>,
) -> Vec<ClaimedView> {
    let lease_seconds = lease.unwrap_or(api.remote_workers.lease()).as_secs_f64();
    jobs.iter().map(|job| view(job, lease_seconds)).collect()
}

/// Duration of the requested lease.
pub(crate) fn lease_for(seconds: Option<u64>) -> Result<Option<Duration>, Problem> {
    let asked = seconds.map(|asked| bounded("/lease_seconds", asked, 1..=LONGEST_LEASE_SECONDS));
    Ok(asked.transpose()?.map(Duration::from_secs))
}

fn wait_for(seconds: Option<u64>) -> Result<Duration, Problem> {
    let seconds = seconds.unwrap_or_default();
    bounded("/wait_seconds", seconds, 0..=LONGEST_WAIT_SECONDS).map(Duration::from_secs)
}

fn kinds(names: &[String]) -> Result<Vec<Kind>, Problem> {
    if names.len() > MAX_KINDS {
        return Err(Problem::invalid(
            "/kinds",
            format!("must have at most {MAX_KINDS} items"),
        ));
    }
    let numbered = names.iter().enumerate();
    let kinds = numbered.map(|(n, name)| {
        let kind = Kind::new(name);
        kind.map_err(|error| Problem::invalid(format!("/kinds/{n}"), error))
    });
    kinds.collect()
}

fn view(job: &Claimed, lease_seconds: f64) -> ClaimedView {
    ClaimedView {
        id: job.fence.job,
        attempt: job.fence.attempt,
        lease: job.fence.lease,
        kind: job.kind.to_string(),
        queue: job.queue.to_string(),
        priority: job.priority,
        args: raw(job.args.as_str()),
        failures: job.failures,
        max_attempts: job.policy.max_attempts,
        timeout_seconds: job.policy.timeout.as_secs_f64(),
        can_keep_key: job.has_concurrency_key,
        lease_seconds,
        traceparent: job.traceparent.as_ref().map(|at| at.as_str().to_owned()),
        created_at: job.created_at,
        run_at: job.run_at,
        claimed_at: job.claimed_at,
    }
}
