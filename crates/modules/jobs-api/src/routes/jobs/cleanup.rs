//! Retries, cancels and discards several jobs. Each request is one bounded step.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_jobs::backend::{Filter, SkipReason, Summary};
use stanchion_jobs::cleanup::{Action, Plan, Selection};
use stanchion_jobs::{Args, ConcurrencyKey, InputHash, JobId, Kind, MAX_PAGE, QueueName, Reason};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use tracing::Instrument as _;
use utoipa::ToSchema;

use super::representation::{JobReason, JobState};
use crate::api::{JobsApi, only_queues};
use crate::problems::to_problem;
use crate::routes::bounded;

/// Default number of retried jobs per second.
const DEFAULT_PER_SECOND: u32 = 100;

/// Selection of jobs, by either `ids` or a `filter`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = JobSelection)]
pub(crate) struct SelectionInput {
    /// Ids of the jobs.
    #[serde(default)]
    #[schema(min_items = 1, max_items = 1000)]
    ids: Option<Vec<Uuid>>,
    /// Filter for the jobs.
    #[serde(default)]
    filter: Option<FilterInput>,
    /// `next_cursor` of the previous batch with this filter.
    #[serde(default)]
    cursor: Option<Uuid>,
    /// Maximum number of jobs that the filter selects in this batch, oldest first; default 1,000.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, minimum = 1, maximum = 1000)]
    limit: Option<u32>,
    /// Whether to return the selected jobs without changing them.
    #[serde(default)]
    dry_run: bool,
}

/// Selection of jobs to retry, by either `ids` or a `filter`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RetrySelection)]
pub(crate) struct RetryJobsInput {
    /// Ids of the jobs.
    #[serde(default)]
    #[schema(min_items = 1, max_items = 1000)]
    ids: Option<Vec<Uuid>>,
    /// Filter for the jobs.
    #[serde(default)]
    filter: Option<FilterInput>,
    /// `next_cursor` of the previous batch with this filter.
    #[serde(default)]
    cursor: Option<Uuid>,
    /// Maximum number of jobs that the filter selects in this batch, oldest first; default 1,000.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, minimum = 1, maximum = 1000)]
    limit: Option<u32>,
    /// Whether to return the selected jobs without changing them.
    #[serde(default)]
    dry_run: bool,
    /// JSON Merge Patch (RFC 7396) for the arguments. With it, only dead letters are selected.
    #[serde(default)]
    #[schema(value_type = Option<serde_json::Value>)]
    edit: Option<Box<RawValue>>,
    /// Maximum number of retried jobs per second; default 100.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 1000)]
    per_second: Option<u32>,
}

/// Filter for jobs. A missing field matches all.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = JobFilter)]
pub(crate) struct FilterInput {
    /// State of the job. The default is `dead`, except that a cancellation takes all unfinished
    /// jobs.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, value_type = Option<JobState>)]
    state: Option<stanchion_jobs::State>,
    /// Name of the queue.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, pattern = "^[a-z][a-z0-9._-]{0,63}$")]
    queue: Option<String>,
    /// Kind of the job.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, pattern = "^[a-z][a-z0-9._-]{0,63}$")]
    kind: Option<String>,
    /// Reason why the job became a dead letter.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, value_type = Option<JobReason>)]
    reason: Option<Reason>,
    /// `input` of the job.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, pattern = "^[0-9a-f]{64}$")]
    input: Option<String>,
    /// Concurrency key of the job.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_length = 1, max_length = 255)]
    concurrency_key: Option<String>,
}

/// Result of one batch.
#[derive(Serialize, ToSchema)]
#[schema(as = ChangedJobs)]
pub(crate) struct StepView {
    /// Whether the request was a dry run.
    dry_run: bool,
    /// Jobs that this batch changes, oldest first. The list can be empty even if more batches
    /// follow.
    #[schema(value_type = Vec<stanchion_kernel::Uuid>)]
    jobs: Vec<JobId>,
    /// Selected jobs that stay as they are.
    left: Vec<SkippedView>,
    /// `cursor` for the next batch; `null` after the last one.
    next_cursor: Option<Uuid>,
}

/// Job that was not changed.
#[derive(Serialize, ToSchema)]
#[schema(as = SkippedJob)]
pub(crate) struct SkippedView {
    #[schema(value_type = stanchion_kernel::Uuid)]
    id: JobId,
    reason: SkippedReason,
    /// Id of the job with the same unique key.
    #[schema(value_type = Option<stanchion_kernel::Uuid>)]
    duplicate_of: Option<JobId>,
}

/// Reason why a job was not changed.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SkippedReason {
    /// Another job has the same unique key.
    Duplicate,
    /// The patched arguments are too large.
    ArgsTooLarge,
    /// No job has this id, or the action does not apply to its state.
    NoMatch,
    /// The job was locked, or changed its state during the request. Send its id again.
    Busy,
}

/// Retry several jobs
///
/// Requeues dead letters, and lets waiting jobs run now. A filter selects dead letters by default;
/// set its `state` to `waiting` to select jobs that are waiting for a retry. Repeat the request
/// with `next_cursor` until it is `null`.
///
/// The jobs in the response are retried one after another at the requested rate. If this server
/// stops before it has finished, the remaining jobs stay as they are.
#[utoipa::path(post, path = "/v1/jobs/retry", tag = "jobs", request_body = RetryJobsInput,
    responses((status = 202, description = "Jobs that will be retried", body = StepView), ContentProblems))]
pub(crate) async fn retry_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Strict { value: input, .. }: Strict<RetryJobsInput>,
) -> Result<(StatusCode, Json<StepView>), Problem> {
    let per_second = input.per_second.unwrap_or(DEFAULT_PER_SECOND);
    let per_second = bounded("/per_second", per_second, 1..=MAX_PAGE)?;
    let edit = input.edit.map(|edit| Args::compact(&edit)).transpose();
    let action = Action::Retry(edit.map_err(to_problem)?);
    let selection = SelectionInput {
        ids: input.ids,
        filter: input.filter,
        cursor: input.cursor,
        limit: input.limit,
        dry_run: input.dry_run,
    };
    let plan = selection.plan(&api, &caller, &action).await?;
    if matches!(action, Action::Retry(Some(_))) {
        for job in &plan.jobs {
            api.own_kinds.check_author(&caller.scopes, &job.kind)?;
        }
    }
    if !input.dry_run && !plan.jobs.is_empty() {
        start(&api, action, plan.jobs.clone(), per_second)?;
        let jobs = plan.jobs.len();
        tracing::info!(jobs, per_second, by = caller.key(), "retrying jobs");
    }
    Ok((StatusCode::ACCEPTED, Json(view(plan, input.dry_run))))
}

/// Cancel several jobs
///
/// Cancels unfinished jobs in the same way as `POST /v1/jobs/{id}/cancel`. A filter must name a
/// `queue`. Repeat the request with `next_cursor` until it is `null`.
#[utoipa::path(post, path = "/v1/jobs/cancel", tag = "jobs", request_body = SelectionInput,
    responses((status = 200, description = "Jobs that are cancelled, or whose workers will be told to stop", body = StepView),
        ContentProblems))]
pub(crate) async fn cancel_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Strict { value: input, .. }: Strict<SelectionInput>,
) -> Result<Json<StepView>, Problem> {
    // An empty filter would also cancel the server's own work, and a cancellation cannot be undone.
    if input
        .filter
        .as_ref()
        .is_some_and(|filter| filter.queue.is_none())
    {
        return Err(Problem::invalid("/filter/queue", "is required"));
    }
    step(&api, &caller, Action::Cancel, input).await
}

/// Discard several dead letters
///
/// Discards dead letters in the same way as `POST /v1/jobs/{id}/discard`; the filter `{}` selects
/// all of them. Repeat the request with `next_cursor` until it is `null`.
#[utoipa::path(post, path = "/v1/jobs/discard", tag = "jobs", request_body = SelectionInput,
    responses((status = 200, description = "Discarded jobs", body = StepView), ContentProblems))]
pub(crate) async fn discard_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Strict { value: input, .. }: Strict<SelectionInput>,
) -> Result<Json<StepView>, Problem> {
    step(&api, &caller, Action::Discard, input).await
}

async fn step(
    api: &JobsApi,
    caller: &Caller,
    action: Action,
    input: SelectionInput,
) -> Result<Json<StepView>, Problem> {
    let dry_run = input.dry_run;
    let barrier = api.host.store.barrier();
    let mut plan = input.plan(api, caller, &action).await?;
    if !dry_run {
        // The plan may have missed jobs, which the response would report as unknown.
        barrier.check_refusal()?;
    }
    if !dry_run && !plan.jobs.is_empty() {
        let changed = api.jobs.apply(&action, &plan.jobs, MAX_PAGE).await;
        let changed = changed.map_err(to_problem)?;
        let jobs = changed.jobs.len();
        if action == Action::Cancel {
            tracing::info!(jobs, by = caller.key(), "cancelled jobs");
        } else {
            tracing::info!(jobs, by = caller.key(), "discarded dead letters");
        }
        plan.jobs.retain(|job| changed.jobs.contains(&job.id));
        plan.left.extend(changed.left);
    }
    Ok(Json(view(plan, dry_run)))
}

fn start(
    api: &JobsApi,
    action: Action,
    planned: Vec<Summary>,
    per_second: u32,
) -> Result<(), Problem> {
    let permit = Arc::clone(&api.requeues).try_acquire_owned();
    let permit = permit.map_err(|_| {
        let why = "too many requests are already retrying jobs";
        Problem::new(ProblemKind::OVERLOADED).detail(why)
    })?;
    let jobs = api.jobs.clone();
    let retrying = async move {
        match jobs.apply(&action, &planned, per_second).await {
            Ok(done) => {
                let jobs = done.jobs.len();
                let left = done.left.len();
                tracing::info!(jobs, left, "retried jobs");
            }
            Err(error) => tracing::warn!(%error, "cannot retry all jobs"),
        }
        drop(permit);
    };
    tokio::spawn(retrying.in_current_span());
    Ok(())
}

impl SelectionInput {
    /// Selects the jobs of this step from the caller's queues.
    async fn plan(self, api: &JobsApi, caller: &Caller, action: &Action) -> Result<Plan, Problem> {
        let limit = bounded("/limit", self.limit.unwrap_or(MAX_PAGE), 1..=MAX_PAGE)?;
        let mut selection = Selection {
            after: self.cursor.map(JobId),
            ..Selection::default()
        };
        match (self.ids, self.filter) {
            (Some(ids), None) if !(1..=MAX_PAGE as usize).contains(&ids.len()) => {
                let message = format!("must have 1 to {MAX_PAGE} ids");
                return Err(Problem::invalid("/ids", message));
            }
            (Some(_), None) if self.cursor.is_some() || self.limit.is_some() => {
                let message = "must not be combined with `cursor` or `limit`";
                return Err(Problem::invalid("/ids", message));
            }
            (Some(ids), None) => selection.ids = Some(ids.into_iter().map(JobId).collect()),
            (None, Some(filter)) => selection.filter = filter.read(action)?,
            _ => return Err(Problem::invalid("", "must have either `ids` or `filter`")),
        }
        if let Some(queue) = &selection.filter.queue {
            caller.require_queue(queue.as_str())?;
        }
        selection.filter.within = only_queues(caller);
        Ok(api.jobs.plan(action, &selection, limit).await?)
    }
}

impl FilterInput {
    fn read(self, action: &Action) -> Result<Filter, Problem> {
        let invalid =
            |pointer: &str, message: String| Problem::invalid(format!("/filter{pointer}"), message);
        let queue = self.queue.map(|name| QueueName::new(&name)).transpose();
        let kind = self.kind.map(|name| Kind::new(&name)).transpose();
        let input = self.input.map(|text| text.parse::<InputHash>()).transpose();
        let key = self
            .concurrency_key
            .map(ConcurrencyKey::try_from)
            .transpose();
        let filter = Filter {
            state: self.state,
            queue: queue.map_err(|error| invalid("/queue", error.to_string()))?,
            kind: kind.map_err(|error| invalid("/kind", error.to_string()))?,
            reason: self.reason,
            input: input
                .map_err(|_| invalid("/input", "must have 64 hexadecimal digits".into()))?,
            concurrency_key: key.map_err(|error| invalid("/concurrency_key", error.to_string()))?,
            blocked: None,
            within: None,
        };
        action
            .check(&filter)
            .map_err(|error| invalid("", error.to_string()))?;
        Ok(filter)
    }
}

fn view(plan: Plan, dry_run: bool) -> StepView {
    let left = plan.left.into_iter().map(|(id, reason)| {
        let (reason, duplicate_of) = match reason {
            SkipReason::Duplicate(of) => (SkippedReason::Duplicate, Some(of)),
            SkipReason::ArgsTooLarge => (SkippedReason::ArgsTooLarge, None),
            SkipReason::NoMatch => (SkippedReason::NoMatch, None),
            SkipReason::Busy => (SkippedReason::Busy, None),
        };
        SkippedView {
            id,
            reason,
            duplicate_of,
        }
    });
    StepView {
        dry_run,
        jobs: plan.jobs.iter().map(|job| job.id).collect(),
        left: left.collect(),
        next_cursor: plan.next.map(|id| id.0),
    }
}
