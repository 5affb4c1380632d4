use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::HeaderMap;
use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use stanchion_jobs::{NewJob, Traceparent};
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Bulk;
use stanchion_web::problem::{MEDIA_TYPE, Problem, ProblemKind};
use stanchion_web::trace_context::TraceText;
use stanchion_web::{ItemLimits, idempotency};
use utoipa::ToSchema;

use super::enqueue::{ROUTE, enqueue_once, new_job, response_to, trace_of, try_enqueue_new};
use super::raw;
use crate::JobsApi;
use crate::job_input::JobInput;

const MAX_ITEMS: usize = 100;
/// Maximum number of items that are enqueued at the same time if they cannot share a commit.
const MAX_SEPARATE: usize = 4;

/// Independent requests to enqueue a job.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EnqueueBatch {
    #[schema(min_items = 1, max_items = 100)]
    items: Vec<EnqueueItem>,
}

/// A request of `POST /v1/jobs`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EnqueueItem {
    /// Its body.
    #[schema(value_type = JobInput)]
    job: Box<RawValue>,
    /// Its `Idempotency-Key`. You can repeat the item on either route.
    #[schema(min_length = 1, max_length = 255)]
    idempotency_key: String,
    /// Its `traceparent`. The job never continues the trace of the batch's sender, which may belong
    /// to another item.
    #[serde(default)]
    traceparent: Option<String>,
}

/// Responses to independent requests.
#[derive(Serialize, ToSchema)]
pub(crate) struct EnqueueBatchResults {
    /// One response for each item, in the order of the request.
    results: Vec<ItemResponse>,
}

/// The response that an item would get on its own.
#[derive(Serialize, ToSchema)]
pub(crate) struct ItemResponse {
    status: u16,
    /// Headers, such as `location` and `retry-after`.
    #[schema(value_type = std::collections::BTreeMap<String, String>)]
    headers: Box<RawValue>,
    /// An `Enqueued` or a problem.
    #[schema(value_type = serde_json::Value)]
    body: Box<RawValue>,
}

impl From<Result<StoredResponse, Problem>> for ItemResponse {
    fn from(result: Result<StoredResponse, Problem>) -> Self {
        let response = result.unwrap_or_else(|problem| {
            let mut headers = json!({"content-type": MEDIA_TYPE});
            if let Some(seconds) = problem.retry_after_seconds() {
                headers["retry-after"] = seconds.to_string().into();
            }
            StoredResponse {
                status: problem.kind().status().as_u16(),
                headers: headers.to_string(),
                body: problem.to_json(""),
            }
        });
        Self {
            status: response.status,
            headers: raw(&response.headers),
            body: raw(&String::from_utf8_lossy(&response.body)),
        }
    }
}

/// Enqueue jobs for independent callers
///
/// Handles up to 100 requests of `POST /v1/jobs` together, normally in one commit. Each has its own
/// idempotency key, trace and response, and counts toward your rate limits like that request. The
/// TypeScript and Python clients use this route by themselves for concurrent calls.
#[utoipa::path(post, path = "/v1/jobs/batch", tag = "jobs", request_body = EnqueueBatch,
    responses((status = 200, description = "The responses", body = EnqueueBatchResults), ContentProblems))]
pub(crate) async fn enqueue_job_batch(
    State(api): State<Arc<JobsApi>>,
    Extension(limits): Extension<ItemLimits>,
    caller: Caller,
    trace: Option<Extension<TraceText>>,
    headers: HeaderMap,
    Bulk(input): Bulk<EnqueueBatch>,
) -> Result<Json<EnqueueBatchResults>, Problem> {
    let items = input.value.items;
    if !(1..=MAX_ITEMS).contains(&items.len()) {
        let message = format!("must have 1 to {MAX_ITEMS} items");
        return Err(Problem::invalid("/items", message));
    }
    let charges = (0..items.len()).map(|index| limits.charge(&caller, index));
    let charges = join_all(charges).await;
    let own_trace = trace_of(trace).filter(|_| !headers.contains_key("traceparent"));
    let mut refusals = Vec::with_capacity(items.len());
    let mut valid = Vec::with_capacity(items.len());
    for (item, charge) in items.into_iter().zip(charges) {
        let checked = charge.and_then(|()| check(&api, &caller, own_trace.as_ref(), item));
        refusals.push(checked.map(|job| valid.push(job)).err());
    }
    let mut responses = enqueue_all(&api, &caller, valid).await?.into_iter();
    let result = |refusal: Option<Problem>| match refusal {
        Some(problem) => Err(problem),
        None => responses.next().ok_or(ProblemKind::INTERNAL)?,
    };
    let results = refusals.into_iter().map(result).map(Into::into).collect();
    Ok(Json(EnqueueBatchResults { results }))
}

fn check(
    api: &JobsApi,
    caller: &Caller,
    own_trace: Option<&Traceparent>,
    item: EnqueueItem,
) -> Result<(IdempotencyKey, NewJob), Problem> {
    let body = item.job.get().as_bytes();
    let input: JobInput = stanchion_web::json::parse(body)?;
    let key = idempotency::item_key(caller, ROUTE, item.idempotency_key, body)?;
    let trace = item
        .traceparent
        .and_then(|text| Traceparent::new(&text).ok());
    let trace = trace.or_else(|| own_trace.cloned());
    Ok((key, new_job(api, caller, trace, Ok(input))?))
}

/// Enqueues jobs in one commit. If one of them prevents that, for example because it is a retry,
/// each is enqueued on its own.
async fn enqueue_all(
    api: &JobsApi,
    caller: &Caller,
    items: Vec<(IdempotencyKey, NewJob)>,
) -> Result<Vec<Result<StoredResponse, Problem>>, Problem> {
    if items.is_empty() {
        return Ok(Vec::new());
    }
    let (keys, mut jobs): (Vec<_>, Vec<_>) = items.iter().cloned().unzip();
    let mut are_valid = true;
    for job in &mut jobs {
        are_valid = are_valid && api.check_after(caller, job).await.is_ok();
    }
    if are_valid && let Some(enqueued) = try_enqueue_new(api, keys, jobs).await? {
        return Ok(enqueued.into_iter().map(response_to).map(Ok).collect());
    }
    let alone = |(key, job)| async move {
        idempotency::to_stored(enqueue_once(api, caller, key, job).await?).await
    };
    let responses = stream::iter(items).map(alone).buffered(MAX_SEPARATE);
    Ok(responses.collect().await)
}
