use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Serialize;
use stanchion_jobs::backend::is_rejection;
use stanchion_jobs::{Enqueued, JobId, MAX_PAGE, NewJob, Traceparent};
use stanchion_store::idempotency::{self as keys, StoredResponse};
use stanchion_store::{Backend, StoreError, Tx};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency::{self, KeyedResponse};
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::trace_context::TraceText;
use utoipa::ToSchema;

use crate::JobsApi;
use crate::job_input::JobInput;
use crate::problems::{EnqueueProblems, to_problem};

/// The scope of this route's idempotency keys.
pub(super) const ROUTE: &str = "POST /v1/jobs";

/// Result of an enqueue.
#[derive(Serialize, ToSchema)]
#[schema(as = Enqueued)]
pub(crate) struct EnqueuedView {
    /// Id of the new job, or of the job that has the unique key.
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    /// Whether another job already has the unique key. If so, nothing was enqueued.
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
/// An acknowledged job is never lost: it ends as completed, dead or cancelled. The trace of this
/// request continues in the worker. With an `Idempotency-Key`, a retry returns the first response
/// and does not enqueue a second job.
///
/// The kind `image.import` belongs in the queue `images` and also needs the scope `catalog:write`.
/// Internal kinds, such as `message.invalid`, get 403.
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
    let key = idempotency::key(&caller, ROUTE, None, &headers, &input.bytes)?;
    let mut job = new_job(&api, &caller, trace_of(trace), Ok(input.value))?;
    if let Some(key) = key {
        return enqueue_once(&api, &caller, key, job).await;
    }
    api.check_after(&caller, &mut job).await?;
    respond(&enqueue(&api, None, vec![job]).await?)
}

/// Enqueues a job, unless an earlier request with its idempotency key has.
pub(super) async fn enqueue_once(
    api: &JobsApi,
    caller: &Caller,
    key: keys::IdempotencyKey,
    mut job: NewJob,
) -> Result<Response, Problem> {
    // A retry gets its first response even if the jobs of `after` are gone by now.
    let checked = api.check_after(caller, &mut job).await;
    // With a unique key, both attempts could wait for the same transaction.
    if checked.is_ok()
        && job.unique.is_none()
        && let Some(enqueued) = try_enqueue_new(api, vec![key.clone()], vec![job.clone()]).await?
    {
        return respond(&enqueued);
    }
    let needs_sweep = job.concurrency.is_some();
    let response = idempotency::once_for_all_callers(&api.host, Some(key), async |tx| {
        checked?;
        respond(&enqueue(api, tx, vec![job]).await?)
    })
    .await?;
    if needs_sweep {
        sweep(api).await;
    }
    Ok(response)
}

/// Enqueues jobs and stores a response under each one's idempotency key, in one commit. Retries are
/// rare, so it does not look for them. It returns `None` and stores nothing if a key is not new, or
/// if one of the jobs may be the cause of an error.
pub(super) async fn try_enqueue_new(
    api: &JobsApi,
    keys: Vec<keys::IdempotencyKey>,
    jobs: Vec<NewJob>,
) -> Result<Option<Vec<Enqueued>>, StoreError> {
    let responses = |enqueued: &[Enqueued]| {
        let both = |(key, enqueued): (keys::IdempotencyKey, &Enqueued)| {
            let shared = (key.shared(), StoredResponse::empty());
            [(key, response_to(*enqueued)), shared]
        };
        keys.into_iter().zip(enqueued).flat_map(both).collect()
    };
    let keep = Duration::from_secs(api.host.http.idempotency_retention_seconds);
    let job_store = api.jobs.job_store();
    let store = &api.host.store;
    let config = store.config();
    let deadline = store.clock().monotonic() + config.lock_timeout.min(config.acquire_timeout);
    let enqueued = job_store.enqueue_with_keys(jobs, Box::new(responses), keep);
    match enqueued.await {
        Ok(enqueued) => Ok(Some(enqueued)),
        // The whole table or database is locked, so another attempt would only wait as long again.
        Err(error @ (StoreError::Busy(_) | StoreError::StatementTimeout))
            if store.clock().monotonic() >= deadline =>
        {
            Err(error)
        }
        Err(error) if is_rejection(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Admits jobs that were enqueued in the transaction of an idempotency key, so that they need not
/// wait for the next regular sweep.
pub(super) async fn sweep(api: &JobsApi) {
    // SQLite has admitted them already.
    if let Backend::Postgres(_) = api.host.store.backend()
        && let Err(error) = api.jobs.job_store().sweep(MAX_PAGE).await
    {
        tracing::warn!(%error, "cannot admit new jobs; the next sweep will do it");
    }
}

/// Enqueues jobs, in the transaction of the request's idempotency key if it has one.
pub(super) async fn enqueue(
    api: &JobsApi,
    mut tx: Option<&mut Tx>,
    jobs: Vec<NewJob>,
) -> Result<Vec<Enqueued>, Problem> {
    // An application's transaction can hold a unique key for long, and waiting for it takes a
    // connection from other requests.
    if let Some(tx) = &mut tx
        && jobs.iter().any(|job| job.unique.is_some())
    {
        tx.shorten_lock_timeout().await?;
    }
    let enqueued = api.jobs.enqueue_all(tx.map(|tx| tx as _), jobs).await;
    enqueued.map_err(to_problem)
}

/// Returns the trace context of a request.
pub(super) fn trace_of(trace: Option<Extension<TraceText>>) -> Option<Traceparent> {
    Traceparent::new(trace?.text()).ok()
}

/// Checks a caller's job, except for the jobs that it waits for.
pub(super) fn new_job(
    api: &JobsApi,
    caller: &Caller,
    traceparent: Option<Traceparent>,
    input: Result<JobInput, Problem>,
) -> Result<NewJob, Problem> {
    let job = input?.into_job(api.jobs.next_id(), &api.own_kinds, &caller.scopes)?;
    caller.require_queue(job.queue.as_str())?;
    Ok(NewJob {
        traceparent,
        producer: Some(caller.key()),
        ..job
    })
}

fn respond(enqueued: &[Enqueued]) -> Result<Response, Problem> {
    let enqueued = enqueued.first().ok_or(ProblemKind::INTERNAL)?;
    idempotency::respond(KeyedResponse::First(response_to(*enqueued)))
}

pub(super) fn response_to(enqueued: Enqueued) -> StoredResponse {
    let view = EnqueuedView::from(enqueued);
    let status = if view.duplicate {
        StatusCode::OK
    } else {
        StatusCode::CREATED
    };
    StoredResponse {
        status: status.as_u16(),
        headers: format!(
            r#"{{"content-type":"application/json","location":"/v1/jobs/{}"}}"#,
            view.id
        ),
        body: serde_json::to_vec(&view).unwrap_or_default(),
    }
}
