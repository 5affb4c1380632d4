use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::remote::MAX_COMPLETE;
use stanchion_jobs::{JobId, JobsError};
use stanchion_kernel::Uuid;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use stanchion_web::json;
use stanchion_web::problem::{NestedProblem, Problem, ProblemSchema};
use utoipa::ToSchema;

use super::complete::CompletedJob;
use super::fence::fence;
use crate::JobsApi;
use crate::problems::to_problem;

/// Jobs to complete.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Completions)]
pub(crate) struct CompletionsInput {
    /// Jobs with their fences.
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
/// Each job has its own result. A job with an expired lease or an invalid item does not affect the others. Repeating the request is
/// safe.
#[utoipa::path(post, path = "/v1/jobs/complete", tag = "jobs", request_body = CompletionsInput,
    responses((status = 200, description = "Results", body = ResultsView), ContentProblems))]
pub(crate) async fn complete_jobs(
    State(api): State<Arc<JobsApi>>,
    input: Strict<CompletionsInput>,
) -> Result<Json<ResultsView>, Problem> {
    let jobs = input.value.jobs;
    if !(1..=MAX_COMPLETE).contains(&jobs.len()) {
        let message = format!("must have 1 to {MAX_COMPLETE} items");
        return Err(Problem::invalid("/jobs", message));
    }
    let jobs = jobs.iter().map(|job| json::parse(job.get().as_bytes()));
    let jobs: Vec<Result<CompletionInput, Problem>> = jobs.collect();
    let valid = jobs.iter().flatten();
    let fences = valid.map(|job| fence(job.id, job.attempt, job.lease));
    let results = api.remote_workers.complete(fences.collect()).await;
    // During an outage, the status tells clients and monitoring that the request failed.
    let is_outage = |result: &Result<(), JobsError>| matches!(result, Err(JobsError::Store(_)));
    if results.iter().all(is_outage)
        && let Some(Err(error)) = results.first()
    {
        return Err(to_problem(error.clone()));
    }
    let mut results = results.into_iter();
    let result = |job: Result<CompletionInput, Problem>| {
        let (id, problem) = match job {
            Ok(job) => match results.next()? {
                Ok(()) => return Some(ResultView::Completed(CompletedJob::new(job.id))),
                Err(error) => (Some(JobId(job.id)), to_problem(error)),
            },
            Err(problem) => (None, problem),
        };
        let problem = NestedProblem::from(problem);
        Some(ResultView::Failed { id, problem })
    };
    let results = jobs.into_iter().filter_map(result).collect();
    Ok(Json(ResultsView { results }))
}
