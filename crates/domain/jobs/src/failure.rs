use std::error::Error;
use std::fmt;
use std::time::Duration;

/// Result of a handler that did not complete its job. The `?` operator turns every error into
/// [`Failure::Error`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Failure {
    /// An error. The job is retried according to its policy.
    Error(Box<dyn Error + Send + Sync>),
    /// An error. The job is retried after this delay, at most 30 days.
    RetryAfter(Duration, Box<dyn Error + Send + Sync>),
    /// A service that the handler needs is down, which is not the job's fault. The job is retried
    /// at most a minute later, and uses none of its `max_attempts`. After 2,000 attempts, which
    /// take about a day, this counts as a [`Failure::Error`].
    Outage(Box<dyn Error + Send + Sync>),
    /// An error that a retry cannot fix. The job becomes a dead letter immediately.
    Permanent(Box<dyn Error + Send + Sync>),
    /// The job is postponed by this delay, at most 30 days. Not a failure.
    Snooze(Duration),
    /// A child process exceeded its memory limit. The input becomes suspected.
    OutOfMemory(String),
    /// A child process died. The input becomes suspected.
    Crash(String),
    /// A child process exceeded its time limit.
    TimedOut(String),
    /// The handler stopped on request, see [`Context::cancelled`](crate::Context::cancelled).
    Cancelled,
}

impl Failure {
    /// Creates a [`Failure::Permanent`].
    pub fn permanent(error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self::Permanent(error.into())
    }

    /// Creates a [`Failure::RetryAfter`].
    pub fn retry_after(after: Duration, error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self::RetryAfter(after, error.into())
    }
}

impl<E: Error + Send + Sync + 'static> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Error(Box::new(error))
    }
}

/// Displays an error with all its causes.
pub(crate) struct ErrorChain<'a>(pub(crate) &'a (dyn Error + Send + Sync));

impl fmt::Display for ErrorChain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)?;
        let mut cause = self.0.source();
        while let Some(error) = cause {
            write!(f, ": {error}")?;
            cause = error.source();
        }
        Ok(())
    }
}
