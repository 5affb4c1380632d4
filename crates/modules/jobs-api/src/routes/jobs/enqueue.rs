use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::Serialize;
use stanchion_jobs::{Enqueued, JobId, JobsError, MAX_PAGE, NewJob, Traceparent};
use stanchion_store::idempotency::{self as keys, StoredResponse};
use stanchion_store::{Backend, StoreError, Tx};
use stanchion_web::auth::Caller;
use stanchion_web::body::collect;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency::{self, KeyedResponse};
use stanchion_web::problem::{Problem, ProblemKind};
use stanchion_web::trace_context::TraceText;
use utoipa::ToSchema;

use crate::JobsApi;
use crate::job_input::JobInput;
use crate::problems::{EnqueueProblems, to_problem};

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
    let key = idempotency::key(&caller, "POST /v1/jobs", None, &headers, &input.bytes)?;
    let job = new_job(&api, &caller, trace.as_deref(), Ok(input.value))?;
    let needs_sweep = key.is_some() && job.concurrency.is_some();
    let response = enqueue_once(&api, key, job).await?;
    if needs_sweep {
        sweep(&api).await;
    }
    Ok(response)
}

async fn enqueue_once(
    api: &JobsApi,
    key: Option<keys::IdempotencyKey>,
    job: NewJob,
) -> Result<Response, Problem> {
    if let Some(key) = &key
        && job.unique.is_none()
        && matches!(api.host.store.backend(), Backend::Postgres(_))
        && let Some(response) = enqueue_unless_retry(api, key, &job).await?
    {
        return idempotency::respond(KeyedResponse::First(response));
    }
    idempotency::once_for_all_callers(&api.host, key, async |tx| {
        respond(&enqueue(api, tx, vec![job]).await?)
    })
    .await
}

/// Enqueues a job without a unique key. Its response is known beforehand, so both travel with the
/// commit.
///
/// Returns `None` and stores nothing if another request may have the idempotency key.
async fn enqueue_unless_retry(
    api: &JobsApi,
    key: &keys::IdempotencyKey,
    job: &NewJob,
) -> Result<Option<StoredResponse>, Problem> {
    let (parts, body) = respond(&[Enqueued::New(job.id)])?.into_parts();
    let response = idempotency::stored(parts.status, &parts.headers, &collect(body).await?);
    let keep = Duration::from_secs(api.host.http.idempotency_retention_seconds);
    let responses = vec![
        (key.clone(), response.clone()),
        (key.shared(), StoredResponse::empty()),
    ];
    let mut tx = api.host.store.begin().await?;
    let write = async move {
        // The second attempt waits for the whole lock timeout.
        tx.shorten_lock_timeout().await?;
        keys::store_responses(&mut tx, responses, keep).await?;
        api.jobs
            .enqueue_all(Some(&mut tx), vec![job.clone()])
            .await?;
        tx.commit().await.map_err(JobsError::Store)
    };
    match write.await {
        Ok(()) => Ok(Some(response)),
        Err(JobsError::Store(StoreError::Duplicate(_) | StoreError::Busy(_))) => Ok(None),
        Err(error) => Err(to_problem(error)),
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

/// Creates a job that continues the trace of the request.
pub(super) fn new_job(
    api: &JobsApi,
    caller: &Caller,
    trace: Option<&TraceText>,
    input: Result<JobInput, Problem>,
) -> Result<NewJob, Problem> {
    let job = input?.into_job(api.jobs.next_id(), &api.own_kinds, &caller.scopes)?;
    caller.require_queue(job.queue.as_str())?;
    Ok(NewJob {
        traceparent: trace.and_then(|trace| Traceparent::new(trace.text()).ok()),
        producer: Some(caller.key()),
        ..job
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
