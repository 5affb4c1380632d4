use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

use crate::backend::ScheduleRow;
use crate::cron::Cron;
use crate::error::Invalid;
use crate::jobs::{self, Jobs};
use crate::model::{JobId, NewJob, QueueName};
use crate::observe;
use crate::work::Job;

/// Lead of the last tick from which on the clock counts as having been ahead, as in
/// `JobStore::put_schedule`.
const MAX_LEAD: Duration = Duration::from_mins(1);

/// A recurring job. Each scheduled time enqueues one job, however many workers have the schedule.
/// If no worker ran for a while, only the last missed time is made up for.
#[derive(Clone, Debug)]
pub struct Schedule {
    row: ScheduleRow,
    /// Whether `row.fired` comes from the database.
    is_stored: bool,
    cron: Cron,
    job: NewJob,
}

impl Schedule {
    /// Creates a schedule in UTC. Its name identifies it in the database and follows the rules for
    /// names of queues.
    ///
    /// # Errors
    /// [`Invalid::Cron`]; [`Invalid::Queue`] for the name; the errors of [`Jobs::job`].
    pub fn new<J: Job>(name: &str, cron: &str, args: &J::Args) -> Result<Self, Invalid> {
        let row = ScheduleRow {
            name: QueueName::new(name)?.to_string(),
            definition: cron.to_owned(),
            ..ScheduleRow::default()
        };
        let job = jobs::new_job::<J>(JobId(Uuid::nil()), args)?;
        Ok(Self::from_row(row, Cron::parse(cron)?, job))
    }

    /// Creates a schedule from a row, with the `cron` and `job` that the application has parsed
    /// from the row's definition. A row with a producer must come from
    /// [`JobStore::schedules`](crate::JobStore::schedules).
    #[must_use]
    pub fn from_row(row: ScheduleRow, cron: Cron, mut job: NewJob) -> Self {
        job.producer.clone_from(&row.producer);
        Self {
            is_stored: row.producer.is_some(),
            row,
            cron,
            job,
        }
    }

    /// Moves the schedule to a time zone.
    ///
    /// # Errors
    /// Those of [`Cron::in_time_zone`].
    pub fn in_time_zone(mut self, name: &str) -> Result<Self, Invalid> {
        self.cron = self.cron.in_time_zone(name)?;
        self.row.definition = format!("{} {name}", self.row.definition);
        Ok(self)
    }

    /// Enqueues the job if it is due at `now`, by the database's clock, and no other process has
    /// enqueued it.
    ///
    /// # Errors
    /// Errors of the database. The job stays due, so a later call enqueues it.
    pub async fn run(&mut self, jobs: &Jobs, now: Timestamp) -> Result<(), StoreError> {
        if !self.is_stored || self.row.fired.since(now) > MAX_LEAD {
            self.store(jobs, now).await?;
        }
        let Some(tick) = self.cron.due(self.row.fired, now) else {
            return Ok(());
        };
        let name = self.name();
        let job = self.job.with_id(jobs.next_id());
        if jobs.job_store().fire(name, tick, job).await?.is_some() {
            observe::fired();
            tracing::debug!(schedule = name, %tick, "enqueued a scheduled job");
        } else if self.row.producer.is_none() {
            // Usually another process was faster, but the row may also have been deleted.
            self.store(jobs, now).await?;
        }
        self.row.fired = self.row.fired.max(tick);
        Ok(())
    }

    async fn store(&mut self, jobs: &Jobs, now: Timestamp) -> Result<(), StoreError> {
        let mut row = self.row.clone();
        row.fired = now;
        self.row.fired = jobs
            .job_store()
            .put_schedule(row, None)
            .await?
            .unwrap_or(now);
        self.is_stored = true;
        Ok(())
    }

    /// Returns the name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.row.name
    }
}
