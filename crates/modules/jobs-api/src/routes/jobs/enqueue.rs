use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::{
    Enqueued, JobId, Kind, NewJob, Priority, QueueName, Traceparent, Unique, UniqueScope,
};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency;
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::trace_context::TraceText;
use utoipa::ToSchema;

use crate::JobsApi;
use crate::intake::{JobRequest, PolicyInput};
use crate::problems::{EnqueueProblems, to_problem};

/// Maximum length of a unique key in bytes.
const MAX_UNIQUE_BYTES: usize = 1024;

/// Job to enqueue.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobInput {
    /// Kind of the job, which selects the handler.
    #[schema(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "mail.welcome")]
    kind: String,
    /// Name of the queue.
    #[schema(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "mail")]
    queue: String,
    /// Arguments for the worker: any JSON value of at most 64 KiB. Put larger data into an object store, and send its key.
    #[serde(default)]
    #[schema(value_type = serde_json::Value)]
    args: Box<RawValue>,
    /// Priority from 0 (highest) to 9; default 4.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 9)]
    priority: Option<u8>,
    /// Earliest start; default now.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    run_at: Option<Timestamp>,
    /// Delay of the start, at most ten years. Excludes `run_at`.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 316_224_000)]
    delay_seconds: Option<u64>,
    /// Prevents duplicates of the job.
    #[serde(default)]
    unique: Option<UniqueInput>,
    /// Limits and retries.
    #[serde(default)]
    policy: PolicyInput,
}

/// Unique key. While a job is in scope, a second job with the same kind and key is not enqueued.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UniqueInput {
    /// Key that is unique among the jobs of this kind.
    #[schema(min_length = 1, max_length = 1024, example = "customer-4711")]
    key: String,
    /// States in which the job prevents duplicates; default `unfinished`.
    #[serde(default)]
    scope: ScopeName,
}

/// States in which a job prevents duplicates.
#[derive(Clone, Copy, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ScopeName {
    /// Until its first attempt starts.
    Unstarted,
    /// Until the job has ended.
    #[default]
    Unfinished,
    /// Until the job has ended. A dead letter still prevents duplicates.
    UnfinishedOrDead,
    /// Until the history of the job is deleted.
    Remembered,
}

/// Result of an enqueue.
#[derive(Serialize, ToSchema)]
#[schema(as = Enqueued)]
pub(crate) struct EnqueuedView {
    /// Id of the new job, or of the job that has the unique key.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Whether another job has the unique key. Nothing was enqueued then.
    duplicate: bool,
}

impl From<Enqueued> for EnqueuedView {
    fn from(enqueued: Enqueued) -> Self {
        Self {
            id: enqueued.id(),
            duplicate: matches!(enqueued, Enqueued::Duplicate { .. }),
        }
    }
}

/// Enqueue a job
///
/// An acknowledged job is never lost: it ends as completed, dead or cancelled. The trace of this request continues in the
/// worker. With an `Idempotency-Key`, a retry returns the first response and does not enqueue a second job.
///
/// The kind `image.import` belongs in the queue `images` and also needs the scope `catalog:write`. Internal kinds, such as
/// `event.deliver`, get 403.
#[utoipa::path(post, path = "/v1/jobs", tag = "jobs", request_body = JobInput,
    params(IdempotencyKey),
    responses(
        (status = 201, description = "Enqueued", body = EnqueuedView, headers(
            ("Location" = String, description = "URL of the new resource"),
        )),
        (status = 200, description = "A job with the same unique key exists", body = EnqueuedView, headers(
            ("Location" = String, description = "URL of the existing job"),
        )),
        EnqueueProblems,
    ))]
pub(crate) async fn enqueue_job(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    trace: Option<Extension<TraceText>>,
    headers: HeaderMap,
    input: Strict<JobInput>,
) -> Result<Response, Problem> {
    let key = idempotency::key(&caller, "POST /v1/jobs", None, &headers, &input.bytes)?;
    let job = new_job(&api, &caller, trace.as_deref(), Ok(input.value))?;
    idempotency::once(&api.host, key, async |tx| {
        respond(
            &api.jobs
                .enqueue_all(tx.map(|tx| tx as _), vec![job])
                .await
                .map_err(to_problem)?,
        )
    })
    .await
}

/// Creates a job that continues the trace of the request.
pub(super) fn new_job(
    api: &JobsApi,
    caller: &Caller,
    trace: Option<&TraceText>,
    input: Result<JobInput, Problem>,
) -> Result<NewJob, Problem> {
    Ok(NewJob {
        traceparent: trace.and_then(|trace| Traceparent::new(trace.text()).ok()),
        ..checked(api, caller, input?)?
    })
}

fn checked(api: &JobsApi, caller: &Caller, input: JobInput) -> Result<NewJob, Problem> {
    let kind = Kind::new(&input.kind).map_err(to_problem)?;
    let queue = QueueName::new(&input.queue).map_err(to_problem)?;
    api.own_kinds.check_author(&caller.scopes, &kind)?;
    let priority = input
        .priority
        .map(Priority::new)
        .transpose()
        .map_err(to_problem)?;
    let unique = input.unique.map(|unique| unique_key(&kind, &unique));
    let request = JobRequest {
        run_at: input.run_at,
        delay_seconds: input.delay_seconds,
        policy: input.policy,
        ..JobRequest::new(kind, queue, &input.args)
    };
    Ok(NewJob {
        priority: priority.unwrap_or_default(),
        unique: unique.transpose()?,
        ..request.into_job(api.jobs.next_id(), &api.own_kinds)?
    })
}

fn unique_key(kind: &Kind, input: &UniqueInput) -> Result<Unique, Problem> {
    if !(1..=MAX_UNIQUE_BYTES).contains(&input.key.len()) {
        let message = format!("must have 1 to {MAX_UNIQUE_BYTES} bytes");
        return Err(Problem::invalid("/unique/key", message));
    }
    Ok(Unique {
        key: Unique::key(kind, input.key.as_bytes()),
        scope: match input.scope {
            ScopeName::Unstarted => UniqueScope::Unstarted,
            ScopeName::Unfinished => UniqueScope::Unfinished,
            ScopeName::UnfinishedOrDead => UniqueScope::UnfinishedOrDead,
            ScopeName::Remembered => UniqueScope::Remembered,
        },
    })
}

fn respond(enqueued: &[Enqueued]) -> Result<Response, Problem> {
    let first = enqueued.first().copied();
    let enqueued = first.ok_or_else(|| Problem::new(ProblemKind::INTERNAL))?;
    let view = EnqueuedView::from(enqueued);
    let status = if view.duplicate {
        StatusCode::OK
    } else {
        StatusCode::CREATED
    };
    let location = HeaderValue::from_str(&format!("/v1/jobs/{}", view.id));
    let mut response = (status, Json(view)).into_response();
    if let Ok(location) = location {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}
