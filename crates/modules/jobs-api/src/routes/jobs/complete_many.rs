use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::remote::{ClaimRequest, Completion, MAX_COMPLETE};
use stanchion_jobs::{JobId, JobsError, QueueName};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Bulk;
use stanchion_web::problem::{NestedProblem, Problem, ProblemSchema};
use stanchion_web::{ItemLimits, json};
use utoipa::ToSchema;

use super::complete::{CompletedJob, completion};
use super::fence::fence;
use crate::JobsApi;
use crate::problems::to_problem;
use crate::routes::queues::claim::{ClaimInput, ClaimedView, claimed_views};

/// Jobs to complete.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CompletionsInput)]
pub(crate) struct CompletionsInput {
    /// Jobs to complete, each with its `attempt` and `lease`.
    #[schema(value_type = Vec<CompletionInput>, min_items = 1, max_items = 100)]
    jobs: Vec<Box<RawValue>>,
    /// Claims further jobs in the same commit.
    #[serde(default)]
    next: Option<NextJobs>,
}

/// Request for the jobs that replace the completed ones.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NextJobs {
    /// Name of the queue.
    #[schema(pattern = "^[a-z][a-z0-9._-]{0,63}$", example = "mail")]
    queue: String,
    /// A body of `POST /v1/queues/{queue}/claim`. Its `wait_seconds` must be 0 or missing.
    claim: ClaimInput,
}

impl NextJobs {
    /// Applies all rules of a claim on its own.
    async fn admit(
        self,
        api: &JobsApi,
        caller: &Caller,
        limits: &ItemLimits,
    ) -> Result<ClaimRequest, Problem> {
        let queue = QueueName::new(&self.queue).map_err(to_problem)?;
        let request = self.claim.into_request(api, caller, queue);
        let request = request.map_err(|problem| problem.within("/claim"))?;
        if !request.wait.is_zero() {
            let message = "must be 0, because a report does not wait";
            return Err(Problem::invalid("/claim/wait_seconds", message));
        }
        limits.charge_included(caller).await?;
        Ok(request)
    }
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
    /// Result for the producer: any JSON value of at most 64 KiB.
    #[serde(default)]
    #[schema(value_type = serde_json::Value)]
    result: Option<Box<RawValue>>,
    /// Reason why the job's result cannot be reported, such as its size. The job shows it as its
    /// `message`. Cannot be combined with `result`.
    #[serde(default)]
    result_dropped: Option<String>,
}

/// Results of a bulk completion.
#[derive(Serialize, ToSchema)]
#[schema(as = CompletionResults)]
pub(crate) struct ResultsView {
    /// One result for each job, in the order of the request.
    results: Vec<ResultView>,
    /// The jobs that `next` has claimed; missing without `next`, or if it was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    claimed: Option<Vec<ClaimedView>>,
    /// Reason why `next` was refused. Its pointers are relative to `next`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<ProblemSchema>, nullable = false)]
    claim_problem: Option<NestedProblem>,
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
///
/// With `next`, the same commit claims further jobs. That claim never waits, and its refusal does
/// not affect the results. It gets jobs only if this request has completed all of its valid items,
/// so a repeated request claims nothing. If it gets too few, send an ordinary claim.
#[utoipa::path(post, path = "/v1/jobs/complete", tag = "jobs", request_body = CompletionsInput,
    responses((status = 200, description = "Results", body = ResultsView), ContentProblems))]
pub(crate) async fn complete_jobs(
    State(api): State<Arc<JobsApi>>,
    Extension(limits): Extension<ItemLimits>,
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
        completion(
            fence(job.id, job.attempt, job.lease),
            job.result,
            job.result_dropped,
        )
    });
    let jobs: Vec<Result<Completion, Problem>> = jobs.collect();
    let valid: Vec<Completion> = jobs.iter().flatten().cloned().collect();
    let next = match input.value.next {
        Some(next) => next.admit(&api, &caller, &limits).await.map(Some),
        None => Ok(None),
    };
    let reports = api.reports_of(&caller);
    let (results, claimed) = match &next {
        Ok(Some(next)) if !valid.is_empty() => {
            let (results, jobs) = reports.complete_and_claim(valid, next.clone()).await;
            (results, Some(claimed_views(&api, &jobs, next.lease)))
        }
        _ => (reports.complete(valid).await, None),
    };
    api.ends.hint();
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
    Ok(Json(ResultsView {
        results,
        claimed,
        claim_problem: next.err().map(NestedProblem::from),
    }))
}
