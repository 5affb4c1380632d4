use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_store::Tx;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Bulk;
use stanchion_web::idempotency;
use stanchion_web::problem::{NestedProblem, Problem, ProblemSchema};
use stanchion_web::trace_context::TraceText;
use utoipa::ToSchema;

use super::enqueue::{EnqueuedView, enqueue, new_job, sweep, trace_of};
use crate::JobsApi;
use crate::job_input::JobInput;
use crate::problems::EnqueueProblems;

/// Maximum number of jobs in a request.
const MAX_JOBS: usize = 1000;

/// Jobs to enqueue.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobsInput {
    /// Jobs, with the fields of `POST /v1/jobs`.
    #[schema(value_type = Vec<JobInput>, min_items = 1, max_items = 1000)]
    jobs: Vec<Box<RawValue>>,
}

/// Results of a bulk enqueue.
#[derive(Serialize, ToSchema)]
#[schema(as = EnqueueResults)]
pub(crate) struct ResultsView {
    /// One result for each job, in the order of the request.
    results: Vec<ResultView>,
}

/// Result for one job of a bulk enqueue.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = EnqueueResult)]
pub(crate) enum ResultView {
    /// The job is enqueued, or another job has its unique key.
    Enqueued(EnqueuedView),
    /// The job is invalid and was not enqueued.
    Invalid {
        /// Position of the job in the request, from 0.
        index: usize,
        /// Reason. Its pointers are relative to the job.
        #[schema(value_type = ProblemSchema)]
        problem: NestedProblem,
    },
}

/// Enqueue several jobs
///
/// Valid jobs are enqueued in one transaction, and an invalid job does not affect the others. If
/// the status is not 200, no job was enqueued. With an `Idempotency-Key`, a retry returns the first
/// response and enqueues nothing.
#[utoipa::path(post, path = "/v1/jobs/bulk", tag = "jobs", request_body = JobsInput,
    params(IdempotencyKey),
    responses((status = 200, description = "Results", body = ResultsView), EnqueueProblems))]
pub(crate) async fn enqueue_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    trace: Option<Extension<TraceText>>,
    headers: HeaderMap,
    Bulk(input): Bulk<JobsInput>,
) -> Result<Response, Problem> {
    let key = idempotency::key(&caller, "POST /v1/jobs/bulk", None, &headers, &input.bytes)?;
    let jobs = input.value.jobs;
    if !(1..=MAX_JOBS).contains(&jobs.len()) {
        let message = format!("must have 1 to {MAX_JOBS} items");
        return Err(Problem::invalid("/jobs", message));
    }
    let mut valid = Vec::with_capacity(jobs.len());
    let mut problems = Vec::new();
    let trace = trace_of(trace);
    for job in jobs {
        let input = stanchion_web::json::parse(job.get().as_bytes());
        let job = async {
            let mut job = new_job(&api, &caller, trace.clone(), input)?;
            api.check_after(&caller, &mut job).await.map(|()| job)
        };
        match job.await {
            // An outage must not be stored as the job's result.
            Err(problem) if problem.kind().status().is_server_error() => return Err(problem),
            job => problems.push(job.map(|job| valid.push(job)).err()),
        }
    }
    let needs_sweep = key.is_some() && valid.iter().any(|job| job.concurrency.is_some());
    let has_effect = !valid.is_empty();
    let write = async |tx: Option<&mut Tx>| {
        let mut enqueued = enqueue(&api, tx, valid).await?.into_iter();
        let result = |(index, problem): (usize, Option<Problem>)| match problem {
            None => enqueued.next().map(|job| ResultView::Enqueued(job.into())),
            Some(problem) => Some(ResultView::Invalid {
                index,
                problem: problem.into(),
            }),
        };
        let results = problems.into_iter().enumerate().filter_map(result);
        let results = results.collect();
        Ok(Json(ResultsView { results }).into_response())
    };
    // A caller who may enqueue none of the jobs must not block one who may.
    let response = if has_effect {
        idempotency::once_for_all_callers(&api.host, key, write).await?
    } else {
        idempotency::once(&api.host, key, write).await?
    };
    if needs_sweep {
        sweep(&api).await;
    }
    Ok(response)
}
