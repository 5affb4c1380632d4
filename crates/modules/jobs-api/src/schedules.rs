//! Recurring jobs from the configuration and from the database. Every server checks all of them,
//! and one enqueues each tick.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use stanchion_jobs::backend::ScheduleRow;
use stanchion_jobs::cron::{Cron, star_narrows_days};
use stanchion_jobs::{Invalid, JobId, Jobs, QueueName, RunAt, Schedule, Store, StoreError, Uuid};
use stanchion_web::auth::ScopeSet;
use stanchion_web::{Problem, ProblemKind, json};
use utoipa::ToSchema;

use crate::intake::OwnKinds;
use crate::job_input::JobInput;
use crate::problems::to_problem;
use crate::settings::JobsSection;

/// Maximum size of a definition in bytes. Every server reads all of them once a minute.
const MAX_DEFINITION_BYTES: usize = 4 * 1024;
const MINUTE_US: i64 = 60_000_000;
/// Pause after an error of the database.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Times and job of a schedule, at most 4 KiB.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ScheduleDefinition {
    /// Cron expression: minute, hour, day of the month, month and day of the week. A step must not
    /// be larger than its field's number of values. If one of the two day fields starts with `*`, a
    /// day has to match both, and otherwise only one of them.
    #[schema(max_length = 128, example = "30 6 * * MON-FRI")]
    cron: String,
    /// IANA time zone of the expression; default `UTC`.
    #[serde(default = "utc")]
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
    /// Job to enqueue, as for `POST /v1/jobs` but without `run_at` and `after`.
    pub(crate) job: JobInput,
}

fn utc() -> String {
    "UTC".to_owned()
}

impl ScheduleDefinition {
    pub(crate) fn cron(&self) -> Result<Cron, Invalid> {
        Cron::parse_lenient(&self.cron)?.in_time_zone(&self.time_zone)
    }

    /// Says why the schedule does not run at the times that its author expects.
    pub(crate) fn warning(&self) -> Option<String> {
        match self.cron() {
            Ok(cron) => cron.warning(),
            Err(error) => Some(format!("the schedule does not run: {error}")),
        }
    }
}

/// A definition without its defaults. The job's fields stay text, so that large numbers in its
/// arguments are not rounded.
#[derive(Deserialize, Serialize)]
struct WrittenFields {
    cron: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    time_zone: Option<String>,
    job: BTreeMap<String, Box<RawValue>>,
}

/// Completes a definition with the fields that only the stored one has. An unreadable one is
/// replaced.
pub(crate) fn keep_omitted(sent: &str, stored: Option<&str>) -> Result<String, Problem> {
    let _valid: ScheduleDefinition = json::parse(sent.as_bytes())?;
    let mut merged: WrittenFields = json::parse(sent.as_bytes())?;
    let stored = stored.filter(|text| serde_json::from_str::<ScheduleDefinition>(text).is_ok());
    if let Some(Ok(stored)) = stored.map(serde_json::from_str::<WrittenFields>) {
        merged.time_zone = merged.time_zone.or(stored.time_zone);
        for (field, value) in stored.job {
            merged.job.entry(field).or_insert(value);
        }
    }
    // A removed concurrency key leaves no trace in the definition.
    merged
        .job
        .retain(|field, value| field != "concurrency" || value.get() != "null");
    serde_json::to_string(&merged).map_err(|_| ProblemKind::INTERNAL.into())
}

/// Checks a schedule that a caller wants to store. Unlike for an existing schedule, a warning about
/// its expression is an error.
pub(crate) fn check_new(
    row: &ScheduleRow,
    own_kinds: &OwnKinds,
    scopes: &ScopeSet,
) -> Result<(), Problem> {
    parse(row.clone(), own_kinds, scopes)?;
    let definition: ScheduleDefinition = json::parse(row.definition.as_bytes())?;
    Cron::parse(&definition.cron).map_err(to_problem)?;
    Ok(())
}

/// Checks a schedule by the rules for jobs of a caller with these scopes.
fn parse(row: ScheduleRow, own_kinds: &OwnKinds, scopes: &ScopeSet) -> Result<Schedule, Problem> {
    if row.definition.len() > MAX_DEFINITION_BYTES {
        let message = format!("a schedule must have at most {MAX_DEFINITION_BYTES} bytes");
        return Err(Problem::invalid("/job", message));
    }
    let parsed: ScheduleDefinition = json::parse(row.definition.as_bytes())?;
    let cron = parsed.cron().map_err(to_problem)?;
    let job = parsed.job.into_job(JobId(Uuid::nil()), own_kinds, scopes);
    let job = job.map_err(|problem| problem.within("/job"))?;
    if matches!(job.run_at, RunAt::At(_)) {
        let message = "must not be set in a schedule";
        return Err(Problem::invalid("/job/run_at", message));
    }
    if !job.after.is_empty() {
        let message = "must not be set in a schedule";
        return Err(Problem::invalid("/job/after", message));
    }
    Ok(Schedule::from_row(row, cron, job))
}

fn configured(settings: &JobsSection) -> impl Iterator<Item = ScheduleRow> {
    settings.schedules.iter().map(|entry| ScheduleRow {
        name: entry.name.clone(),
        definition: entry.definition.to_string(),
        ..ScheduleRow::default()
    })
}

/// Checks `jobs.schedules`.
///
/// # Errors
/// The first schedule that cannot work.
pub fn check_schedules(settings: &JobsSection, own_kinds: &OwnKinds) -> anyhow::Result<()> {
    let mut names = HashSet::new();
    for row in configured(settings) {
        let name = row.name.clone();
        anyhow::ensure!(
            QueueName::new(&name).is_ok() && names.insert(name.clone()),
            "`jobs.schedules`: the name `{name}` must be unique, and follow the rules for queue names"
        );
        if let Err(problem) = parse(row, own_kinds, &ScopeSet::all()) {
            anyhow::bail!("`jobs.schedules`: `{name}` is invalid: {}", why(&problem));
        }
    }
    Ok(())
}

/// Returns the names of the configured and stored schedules for which [`star_narrows_days`] holds.
/// It can read the schema of every release.
///
/// # Errors
/// Errors of the database.
pub async fn schedules_with_narrowed_days(
    store: &Store,
    settings: &JobsSection,
) -> Result<Vec<String>, StoreError> {
    let mut stored = stanchion_jobs::open(store).schedules().await?;
    stored.retain(|row| {
        settings
            .schedules
            .iter()
            .all(|entry| entry.name != row.name)
    });
    let is_narrowed = |row: &ScheduleRow| {
        serde_json::from_str::<ScheduleDefinition>(&row.definition)
            .is_ok_and(|definition| star_narrows_days(&definition.cron))
    };
    let narrowed = configured(settings).chain(stored).filter(is_narrowed);
    Ok(narrowed.map(|row| row.name).collect())
}

/// Describes a problem in one line.
fn why(problem: &Problem) -> String {
    let problem: Value = serde_json::from_slice(&problem.to_json("")).unwrap_or_default();
    let error = &problem["errors"][0];
    let parts = [&error["pointer"], &error["message"], &problem["detail"]];
    let parts: Vec<&str> = parts.into_iter().filter_map(Value::as_str).collect();
    parts.join(": ")
}

/// The schedules of a server. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Schedules {
    jobs: Jobs,
    own_kinds: OwnKinds,
    pub(crate) configured: Arc<[ScheduleRow]>,
}

impl Schedules {
    pub(crate) fn new(jobs: Jobs, settings: &JobsSection, own_kinds: OwnKinds) -> Self {
        Self {
            jobs,
            own_kinds,
            configured: configured(settings).collect(),
        }
    }

    pub(crate) fn is_configured(&self, name: &str) -> bool {
        self.configured.iter().any(|row| row.name == name)
    }

    /// Lists the schedules that callers have created. The configuration overrides those with the
    /// same name.
    pub(crate) async fn stored(&self) -> Result<Vec<ScheduleRow>, StoreError> {
        let mut rows = self.jobs.job_store().schedules().await?;
        rows.retain(|row| !self.is_configured(&row.name));
        Ok(rows)
    }

    /// Enqueues the due jobs now, and then at the start of each minute by the database's clock.
    pub(crate) async fn run(self) {
        let mut configured = self.parsed(self.configured.to_vec());
        let mut has_warned = false;
        loop {
            if !has_warned {
                has_warned = self.log_warnings().await.is_ok();
            }
            let pause = self.run_once(&mut configured).await;
            let pause = pause.unwrap_or_else(|error| {
                metrics::counter!("stanchion_jobs_failures_total", "call" => "fire").increment(1);
                tracing::warn!(%error, "cannot enqueue scheduled jobs");
                RETRY_AFTER
            });
            tokio::time::sleep(pause).await;
        }
    }

    /// Logs the warnings about all schedules. Once is enough, because nobody can add a schedule
    /// with a warning while the server runs.
    async fn log_warnings(&self) -> Result<(), StoreError> {
        let stored = self.stored().await?;
        for row in self.configured.iter().chain(&stored) {
            let definition = serde_json::from_str::<ScheduleDefinition>(&row.definition).ok();
            if let Some(warning) = definition.as_ref().and_then(ScheduleDefinition::warning) {
                let schedule = row.name.as_str();
                tracing::warn!(schedule, warning, "correct the schedule's cron expression");
            }
        }
        Ok(())
    }

    /// Returns the time until the next minute. The error of one schedule does not stop the others.
    async fn run_once(&self, configured: &mut [Schedule]) -> Result<Duration, StoreError> {
        // The time is read first. A schedule that changes afterwards starts later, so its old
        // definition cannot fire.
        let now = self.jobs.job_store().now().await?;
        let mut stored = self.parsed(self.stored().await?);
        let mut result = Ok(());
        for schedule in configured.iter_mut().chain(&mut stored) {
            result = result.and(schedule.run(&self.jobs, now).await);
        }
        result?;
        let next = (now.as_micros() / MINUTE_US + 1) * MINUTE_US;
        let left = next - self.jobs.job_store().now().await?.as_micros();
        let left = left.clamp(0, MINUTE_US).unsigned_abs();
        Ok(Duration::from_micros(left))
    }

    /// Applies the current rules for jobs from outside. The scopes were checked when a schedule was
    /// stored.
    fn parsed(&self, rows: Vec<ScheduleRow>) -> Vec<Schedule> {
        let parsed = rows.into_iter().filter_map(|row| {
            let schedule = row.name.clone();
            let parsed = parse(row, &self.own_kinds, &ScopeSet::all()).map_err(|error| why(&error));
            let skip =
                |error: String| tracing::warn!(schedule, error, "skipped an invalid schedule");
            parsed.map_err(skip).ok()
        });
        parsed.collect()
    }
}
