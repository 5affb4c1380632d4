use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::remote::{Completion, MAX_COMPLETE};
use stanchion_jobs::{JobId, JobsError};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Bulk;
use stanchion_web::json;
use stanchion_web::problem::{NestedProblem, Problem, ProblemSchema};
use utoipa::ToSchema;

use super::complete::{CompletedJob, completion};
use super::fence::fence;
use crate::JobsApi;
use crate::problems::to_problem;

/// Jobs to complete.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CompletionsInput)]
pub(crate) struct CompletionsInput {
    /// Jobs to complete, each with its `attempt` and `lease`.
    #[schema(value_type = Vec<CompletionInput>, min_items = 1, max_items = 100)]
    jobs: Vec<Box<RawValue>>,
}

/// Job to complete, with the proof that the worker has its lease.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Completion)]
pub(crate) struct CompletionInput {
    /// `id` of the claimed job.
    id: Uuid,
    /// `attempt` of the claimed job.
    #[schema(minimum = 1)]
    attempt: u32,
    /// `lease` of the claimed job.
    lease: Uuid,
    /// Result for the producer: any JSON value of at most 4 KiB.
    #[serde(default)]
    #[schema(value_type = serde_json::Value)]
    result: Option<Box<RawValue>>,
}

/// Results of a bulk completion.
#[derive(Serialize, ToSchema)]
#[schema(as = CompletionResults)]
pub(crate) struct ResultsView {
    /// One result for each job, in the order of the request.
    results: Vec<ResultView>,
}

/// Result for one job of a bulk completion.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = CompletionResult)]
pub(crate) enum ResultView {
    /// The job is completed.
    Completed(CompletedJob),
    /// The job was not completed by this request.
    Failed {
        /// Position of the item in the request, from 0.
        index: usize,
        /// Id of the job; missing if the item is invalid.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<stanchion_kernel::Uuid>)]
        id: Option<JobId>,
        /// Reason, as for `POST /v1/jobs/{id}/complete`. Its pointers are relative to the item.
        #[schema(value_type = ProblemSchema)]
        problem: NestedProblem,
    },
}

/// Complete several jobs
///
/// Each job has its own result. A job with an expired lease or an invalid item does not affect the
/// others. Repeating the request is safe.
#[utoipa::path(post, path = "/v1/jobs/complete", tag = "jobs", request_body = CompletionsInput,
    responses((status = 200, description = "Results", body = ResultsView), ContentProblems))]
pub(crate) async fn complete_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Bulk(input): Bulk<CompletionsInput>,
) -> Result<Json<ResultsView>, Problem> {
    let jobs = input.value.jobs;
    if !(1..=MAX_COMPLETE).contains(&jobs.len()) {
        let message = format!("must have 1 to {MAX_COMPLETE} items");
        return Err(Problem::invalid("/jobs", message));
    }
    let jobs = jobs.iter().map(|job| {
        let job: CompletionInput = json::parse(job.get().as_bytes())?;
        completion(fence(job.id, job.attempt, job.lease), job.result)
    });
    let jobs: Vec<Result<Completion, Problem>> = jobs.collect();
    let valid = jobs.iter().flatten().cloned();
    let results = api.reports_of(&caller).complete(valid.collect()).await;
    // During an outage, the status tells clients and monitoring that the request failed.
    let is_outage = |result: &Result<(), JobsError>| matches!(result, Err(JobsError::Store(_)));
    if results.iter().all(is_outage)
        && let Some(Err(error)) = results.first()
    {
        return Err(to_problem(error.clone()));
    }
    let mut results = results.into_iter();
    let result = |(index, job): (usize, Result<Completion, Problem>)| {
        let (id, problem) = match job.map(|job| job.fence.job) {
            Ok(id) => match results.next()? {
                Ok(()) => return Some(ResultView::Completed(CompletedJob::new(id.0))),
                Err(error) => (Some(id), to_problem(error)),
            },
            Err(problem) => (None, problem),
        };
        let problem = NestedProblem::from(problem);
        Some(ResultView::Failed { index, id, problem })
    };
    let results = jobs.into_iter().enumerate().filter_map(result).collect();
    Ok(Json(ResultsView { results }))
}
