use std::fmt;

use stanchion_store::StoreError;

use crate::model::{
    JobId, MAX_AFTER, MAX_ARGS_BYTES, MAX_CONCURRENCY, MAX_CONCURRENCY_KEY_BYTES, MAX_NAME,
    MAX_RATE_TOKENS, MAX_RESULT_BYTES, MAX_WORKER,
};

/// Error of a call. The call has changed nothing, unless the error is
/// [`StoreError::CommitUnknown`]. In that case, look the job up by its id to find out.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JobsError {
    /// Invalid request.
    #[error(transparent)]
    Invalid(#[from] Invalid),
    /// The job does not exist, or its history was deleted.
    #[error("there is no job {0}")]
    NoJob(JobId),
    /// The fence has expired: another worker holds the job, or the job has ended.
    #[error("the lease on job {0} was lost")]
    Lost(JobId),
    /// The database was so slow during the search for expired leases that workers may have been
    /// unable to renew theirs. No lease was ended.
    #[error("the database was too slow to decide which leases have expired")]
    SlowRescue,
    /// A thread of the worker cannot be started, or has died.
    #[error("a worker thread is not running: {0}")]
    Thread(String),
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Reason why a request is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Invalid {
    /// Invalid name of a queue.
    #[error(
        "a queue name must have 1 to {MAX_NAME} characters (a-z, 0-9, `-`, `_` and `.`) and start with a letter"
    )]
    Queue,
    /// Invalid name of a kind.
    #[error(
        "a job kind must have 1 to {MAX_NAME} characters (a-z, 0-9, `-`, `_` and `.`) and start with a letter"
    )]
    Kind,
    /// Invalid name of a worker.
    #[error("a worker name must have 1 to {MAX_WORKER} printable ASCII characters")]
    Worker,
    /// Invalid priority.
    #[error("the priority must be a number from 0 (most urgent) to 9")]
    Priority,
    /// The arguments are not JSON, or not those of their kind.
    #[error("the arguments are invalid: {0}")]
    Args(String),
    /// The arguments are too large.
    #[error(
        "the arguments have {bytes} bytes, more than the maximum of {MAX_ARGS_BYTES}: put large data in an object \
         store, and pass its object key in the arguments"
    )]
    ArgsTooLarge {
        /// Size of the arguments in bytes.
        bytes: usize,
    },
    /// The result is too large, or cannot be written as JSON.
    #[error(
        "a result must be JSON of at most {MAX_RESULT_BYTES} bytes: put large data in an object store, and return its object key"
    )]
    Result,
    /// A job waits for too many others, or has a unique key as well.
    #[error("a job can wait for at most {MAX_AFTER} others, and cannot have a unique key as well")]
    After,
    /// Too many jobs for one call.
    #[error("one call can enqueue at most 10000 jobs")]
    Bulk,
    /// A filter does not fit its action.
    #[error("invalid filter: {0}")]
    Filter(String),
    /// A worker with handlers has no queue.
    #[error("a worker needs at least one queue")]
    NoQueue,
    /// A value of the policy is out of bounds.
    #[error("invalid job policy: {0}")]
    Policy(&'static str),
    /// The start time is out of bounds.
    #[error(
        "the start time must be between the years 1970 and 2999, and a delay must be at most ten years"
    )]
    RunAt,
    /// Invalid concurrency key.
    #[error(
        "a concurrency key must have 1 to {MAX_CONCURRENCY_KEY_BYTES} bytes and no control characters"
    )]
    ConcurrencyKey,
    /// The limit of a concurrency key is out of bounds.
    #[error("the limit of a concurrency key must be from 1 to {MAX_CONCURRENCY}")]
    ConcurrencyMax,
    /// The tokens of a rate are out of bounds.
    #[error("a rate must have 1 to {MAX_RATE_TOKENS} tokens")]
    RateTokens,
    /// The period of a rate is out of bounds.
    #[error("the period of a rate must be an integer number of seconds from 1 to 86400")]
    RatePeriod,
    /// The burst of a rate is out of bounds.
    #[error("the burst must be from 1 to {MAX_RATE_TOKENS}")]
    RateBurst,
    /// Invalid cron expression.
    #[error("not a five-field cron expression: {0}")]
    Cron(String),
    /// Unknown time zone.
    #[error("not the name of an IANA time zone, such as `Europe/Berlin` or `UTC`")]
    TimeZone,
    /// Invalid trace context.
    #[error("not a W3C traceparent of version 00")]
    Traceparent,
}

/// Returns the error for a stored value that cannot be read.
pub(crate) fn corrupt(problem: impl fmt::Display) -> StoreError {
    StoreError::Corrupt(problem.to_string())
}
