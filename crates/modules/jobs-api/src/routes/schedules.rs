use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::Serialize;
use serde_json::value::RawValue;
use stanchion_jobs::backend::{MAX_SCHEDULES, MAX_SCHEDULES_PER_PRODUCER, ScheduleRow};
use stanchion_jobs::{Args, QueueName};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Strict};
use stanchion_web::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::api::{JobsApi, only_producer};
use crate::problems::{DeleteScheduleProblems, JobProblem, PutScheduleProblems};
use crate::schedules::{ScheduleDefinition, check_new, keep_omitted};

/// Attempts to store a schedule that other requests are changing too.
const ATTEMPTS: usize = 8;

/// Recurring job.
#[derive(Serialize, ToSchema)]
#[schema(as = Schedule)]
pub(crate) struct ScheduleView {
    name: String,
    /// Times and job as they were written; `null` if the stored text cannot be read.
    #[schema(value_type = Option<ScheduleDefinition>)]
    definition: Option<Box<RawValue>>,
    /// Credentials that created the schedule; `null` for a schedule from the configuration.
    producer: Option<String>,
    /// Next time at which a job is enqueued.
    #[schema(value_type = Option<String>, format = DateTime)]
    next_run_at: Option<Timestamp>,
    /// What is wrong with the schedule's times, such as a step that is too large; usually `null`.
    warning: Option<String>,
}

/// All schedules of the caller.
#[derive(Serialize, ToSchema)]
pub(crate) struct ScheduleList {
    /// Schedules from the configuration, and then the others by name.
    items: Vec<ScheduleView>,
}

fn view(row: ScheduleRow, now: Timestamp) -> ScheduleView {
    let definition: Option<ScheduleDefinition> = serde_json::from_str(&row.definition).ok();
    let cron = definition
        .as_ref()
        .and_then(|definition| definition.cron().ok());
    let warning = definition.as_ref().and_then(ScheduleDefinition::warning);
    ScheduleView {
        name: row.name,
        definition: definition.and(RawValue::from_string(row.definition).ok()),
        producer: row.producer,
        next_run_at: cron.and_then(|cron| cron.next_after(now)),
        warning,
    }
}

/// List schedules
///
/// With `jobs:enqueue`, you see only schedules that were created with the same credentials; with
/// `jobs:admin`, you see all of them.
#[utoipa::path(get, path = "/v1/schedules", tag = "jobs", responses((status = 200, description = "Schedules", body = ScheduleList)))]
pub(crate) async fn list_schedules(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
) -> Result<Json<ScheduleList>, Problem> {
    let own = only_producer(&caller);
    let now = api.host.clock.now();
    let rows = api.schedules.configured.iter().cloned();
    let rows = rows.chain(api.schedules.stored().await?);
    let rows = rows.filter(|row| own.is_none() || row.producer == own);
    let rows = rows.filter(|row| is_in_queues(&caller, row));
    let items = rows.map(|row| view(row, now)).collect();
    Ok(Json(ScheduleList { items }))
}

/// Create or update a schedule
///
/// Enqueues a job each time the cron expression matches, only once however many servers are
/// running. The job needs the same scopes as for `POST /v1/jobs`. Repeating the request is safe.
/// Omitted fields keep their values, and so do those of `job`.
#[utoipa::path(put, path = "/v1/schedules/{name}", tag = "jobs", request_body = ScheduleDefinition,
    params(("name" = String, Path, description = "Name of the schedule", pattern = "^[a-z][a-z0-9._-]{0,63}$")),
    responses((status = 200, description = "The schedule", body = ScheduleView), PutScheduleProblems))]
pub(crate) async fn put_schedule(
    State(api): State<Arc<JobsApi>>,
    Named(name): Named<QueueName>,
    caller: Caller,
    input: Strict<Box<RawValue>>,
) -> Result<Json<ScheduleView>, Problem> {
    require_unconfigured(&api, &name)?;
    // A body that is too large for this is rejected with the size of a schedule.
    let compact = Args::compact(&input.value);
    let definition = compact.as_ref().map_or(input.value.get(), Args::as_str);
    let job_store = api.jobs.job_store();
    let conflict = || Problem::new(JobProblem::SCHEDULE_CONFLICT);
    let producer = Some(caller.key());
    let mut old = find(&api, &name).await?;
    for _ in 0..ATTEMPTS {
        let replaces = old
            .as_ref()
            .filter(|old| old.producer == producer && is_in_queues(&caller, old))
            .map(|old| old.definition.clone());
        let now = job_store.now().await?;
        let row = ScheduleRow {
            name: name.to_string(),
            definition: keep_omitted(definition, replaces.as_deref())?,
            producer: producer.clone(),
            fired: now,
        };
        check_new(&row, &api.own_kinds, &caller.scopes)?;
        caller.require_queue(&queue_of(&row))?;
        if old.is_some() && replaces.is_none() {
            return Err(conflict().detail("a schedule with this name belongs to other credentials"));
        }
        if job_store
            .put_schedule(row.clone(), replaces)
            .await?
            .is_some()
        {
            tracing::info!(schedule = %name, by = caller.key(), "stored a schedule");
            return Ok(Json(view(row, now)));
        }
        let current = find(&api, &name).await?;
        if old.is_none() && current.is_none() {
            return Err(conflict().detail(format!(
                "there can be at most {MAX_SCHEDULES} schedules, and {MAX_SCHEDULES_PER_PRODUCER} per API key"
            )));
        }
        old = current;
    }
    Err(conflict().detail("other requests keep changing this schedule; try again"))
}

/// Delete a schedule
///
/// Jobs that the schedule has already enqueued remain. With `jobs:enqueue`, you can delete only
/// schedules that were created with the same credentials.
#[utoipa::path(delete, path = "/v1/schedules/{name}", tag = "jobs",
    params(("name" = String, Path, description = "Name of the schedule", pattern = "^[a-z][a-z0-9._-]{0,63}$")),
    responses((status = 204, description = "Deleted"), DeleteScheduleProblems))]
pub(crate) async fn delete_schedule(
    State(api): State<Arc<JobsApi>>,
    Named(name): Named<QueueName>,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    require_unconfigured(&api, &name)?;
    let job_store = api.jobs.job_store();
    let own = only_producer(&caller);
    if is_in_other_queue(&api, &caller, &name).await?
        || !job_store.delete_schedule(name.to_string(), own).await?
    {
        return Err(Problem::new(ProblemKind::NOT_FOUND));
    }
    tracing::info!(schedule = %name, by = caller.key(), "deleted a schedule");
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the queue of a schedule's job; empty if the definition cannot be read.
fn queue_of(row: &ScheduleRow) -> String {
    let definition = serde_json::from_str::<ScheduleDefinition>(&row.definition);
    definition
        .map(|definition| definition.job.queue)
        .unwrap_or_default()
}

fn is_in_queues(caller: &Caller, row: &ScheduleRow) -> bool {
    caller.queues.names().is_none() || caller.queues.allows(&queue_of(row))
}

/// Whether a stored schedule is beyond the caller's queues. That can be its own, because tokens of
/// one subject can have different queues.
async fn is_in_other_queue(
    api: &JobsApi,
    caller: &Caller,
    name: &QueueName,
) -> Result<bool, Problem> {
    if caller.queues.names().is_none() {
        return Ok(false);
    }
    let row = find(api, name).await?;
    Ok(row.is_some_and(|row| !is_in_queues(caller, &row)))
}

async fn find(api: &JobsApi, name: &QueueName) -> Result<Option<ScheduleRow>, Problem> {
    let mut rows = api.schedules.stored().await?.into_iter();
    Ok(rows.find(|row| row.name == name.as_str()))
}

fn require_unconfigured(api: &JobsApi, name: &QueueName) -> Result<(), Problem> {
    if api.schedules.is_configured(name.as_str()) {
        let detail = "the schedule is in the configuration; change it in `jobs.schedules`";
        return Err(Problem::new(JobProblem::SCHEDULE_CONFLICT).detail(detail));
    }
    Ok(())
}
