use stanchion_kernel::{Timestamp, Uuid};

use crate::cron::Cron;
use crate::error::Invalid;
use crate::jobs;
use crate::model::{JobId, NewJob, QueueName};
use crate::work::Job;

/// A recurring job. Each scheduled time enqueues one job, however many workers have the schedule. If no worker ran for a while,
/// only the last missed time is made up for.
#[derive(Clone, Debug)]
pub struct Schedule {
    name: String,
    cron: Cron,
    job: NewJob,
    /// Last scheduled time that was handled, if known.
    pub(crate) fired: Option<Timestamp>,
}

impl Schedule {
    /// Creates a schedule. Its name identifies it in the database and follows the rules for names of queues.
    ///
    /// # Errors
    /// [`Invalid::Cron`]; [`Invalid::Queue`] for the name; the errors of [`Jobs::job`](crate::Jobs::job).
    pub fn new<J: Job>(name: &str, cron: &str, args: &J::Args) -> Result<Self, Invalid> {
        let name = QueueName::new(name)?;
        Ok(Self {
            name: name.as_str().to_owned(),
            cron: Cron::parse(cron)?,
            // The id is replaced in each enqueued job.
            job: jobs::new_job::<J>(JobId(Uuid::nil()), args)?,
            fired: None,
        })
    }

    /// Returns the name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the cron expression.
    #[must_use]
    pub fn cron(&self) -> &Cron {
        &self.cron
    }

    /// Returns the job; its id is replaced in each enqueued job.
    #[must_use]
    pub fn job(&self) -> &NewJob {
        &self.job
    }
}
