use std::sync::Arc;

use stanchion_kernel::Ids;
use stanchion_store::Transaction;

use crate::backend::JobStore;
use crate::error::{Invalid, JobsError};
use crate::model::{Args, Concurrency, Enqueued, JobId, JobRow, Kind, NewJob, QueueName, Unique};
use crate::work::Job;

/// Maximum number of jobs that one call enqueues.
pub const MAX_BULK: usize = 10_000;
/// Highest limit for one call that lists or changes jobs.
pub const MAX_PAGE: u32 = 1000;

/// Client for enqueuing jobs. Cheap to clone. To list jobs, use its [`JobStore`].
#[derive(Clone, Debug)]
pub struct Jobs {
    job_store: Arc<dyn JobStore>,
    ids: Ids,
}

impl Jobs {
    /// Creates a client.
    #[must_use]
    pub fn new(job_store: Arc<dyn JobStore>, ids: Ids) -> Self {
        Self { job_store, ids }
    }

    /// Returns the job store.
    #[must_use]
    pub fn job_store(&self) -> &Arc<dyn JobStore> {
        &self.job_store
    }

    /// Creates an id for a new job.
    #[must_use]
    pub fn next_id(&self) -> JobId {
        JobId(self.ids.next())
    }

    /// Creates a job without enqueuing it, so that its fields can be changed first.
    ///
    /// # Errors
    /// [`Invalid::Kind`], [`Invalid::Queue`], [`Invalid::Args`], [`Invalid::ArgsTooLarge`],
    /// [`Invalid::ConcurrencyKey`], [`Invalid::ConcurrencyMax`].
    pub fn job<J: Job>(&self, args: &J::Args) -> Result<NewJob, Invalid> {
        new_job::<J>(self.next_id(), args)
    }

    /// Enqueues a job with the settings of its kind.
    ///
    /// # Errors
    /// As for [`Jobs::job`] and [`Jobs::enqueue_all`].
    pub async fn enqueue<J: Job>(
        &self,
        tx: Option<&mut dyn Transaction>,
        args: &J::Args,
    ) -> Result<Enqueued, JobsError> {
        let job = self.job::<J>(args)?;
        let id = job.id;
        let enqueued = self.enqueue_all(tx, vec![job]).await?;
        Ok(enqueued.first().copied().unwrap_or(Enqueued::New(id)))
    }

    /// Enqueues up to [`MAX_BULK`] jobs, all or none, and returns the results in the same order.
    /// With a [`Transaction`], the jobs exist once it commits.
    ///
    /// # Errors
    /// [`JobsError::Invalid`], which leaves the transaction unchanged; [`JobsError::Store`], after
    /// which it must be rolled back.
    pub async fn enqueue_all(
        &self,
        tx: Option<&mut dyn Transaction>,
        jobs: Vec<NewJob>,
    ) -> Result<Vec<Enqueued>, JobsError> {
        if jobs.len() > MAX_BULK {
            return Err(Invalid::Bulk.into());
        }
        jobs.iter().try_for_each(NewJob::check)?;
        Ok(match tx {
            _ if jobs.is_empty() => Vec::new(),
            Some(tx) => self.job_store.enqueue_in(tx, jobs).await?,
            None => self.job_store.enqueue(jobs).await?,
        })
    }

    /// Returns a job in any state.
    ///
    /// # Errors
    /// [`JobsError::NoJob`]; errors of the database.
    pub async fn get(&self, id: JobId) -> Result<JobRow, JobsError> {
        self.job_store.job(id).await?.ok_or(JobsError::NoJob(id))
    }
}

/// Creates a job with the settings of its kind.
pub(crate) fn new_job<J: Job>(id: JobId, args: &J::Args) -> Result<NewJob, Invalid> {
    let kind = Kind::new(J::KIND)?;
    let queue = QueueName::new(J::queue())?;
    let unique = J::unique(args).map(|(key, scope)| Unique {
        key: Unique::key(&queue, &kind, &key),
        scope,
    });
    let concurrency = J::concurrency(args).map(|(key, max)| Concurrency::new(key, max));
    let job = NewJob::new(id, kind, queue, Args::of(args)?);
    Ok(NewJob {
        input: J::input(args).unwrap_or(job.input),
        priority: J::priority(),
        policy: J::policy(),
        unique,
        concurrency: concurrency.transpose()?,
        ..job
    })
}
