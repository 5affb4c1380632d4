//! Decides the outcome of an attempt. Pure.

use std::time::Duration;

use crate::failure::{ErrorChain, Failure};
use crate::model::{Backoff, Jitter, JobResult, Outcome, Policy, Reason};
use crate::rescue::RescueRules;

/// End of an attempt.
#[derive(Debug)]
pub enum AttemptEnd {
    /// The handler returned, and may have a result.
    Returned(Result<Option<JobResult>, Failure>),
    /// The handler panicked.
    Panicked(String),
    /// The attempt exceeded the timeout of its policy.
    TimedOut,
    /// The handler did not stop on request and was dropped.
    Dropped,
    /// The arguments do not match the type of the handler.
    Arguments(String),
    /// The worker has no handler for this kind.
    UnknownKind,
    /// The worker returns the job to the queue. Not a failure.
    GivenBack,
}

/// Reason why a handler was asked to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StopReason {
    /// The job was cancelled.
    Cancelled,
    /// The worker shuts down.
    Stopping,
    /// The lease expired, so reports about the job have no effect.
    Lost,
    /// The timeout passed.
    TimedOut,
}

/// Next step in the message of a dead letter with the reason `poison`.
pub(crate) const QUARANTINE_ADVICE: &str = "to clear the quarantine, requeue this job: `stanchion jobs retry ID` or `POST /v1/jobs/{id}/retry`";

/// Longest delay that a handler can ask for.
const MAX_DELAY: Duration = Duration::from_hours(30 * 24);

/// Delays of a job during an outage.
const OUTAGE_BACKOFF: Backoff = Backoff {
    base: Duration::from_secs(1),
    cap: Duration::from_mins(1),
    jitter: Jitter::Equal,
};
/// Last attempt in which an outage is no failure. With an average delay of 45 s, it comes after 25
/// hours. The job's age would be a worse limit, because a job can wait for a day before its first
/// attempt.
const MAX_OUTAGE_ATTEMPTS: u32 = 2_000;

/// Data for the decision about an attempt.
pub(crate) struct Decision<'a> {
    pub(crate) policy: &'a Policy,
    /// Number of this attempt, from 1.
    pub(crate) attempt: u32,
    /// Number of failed attempts before this one.
    pub(crate) failures: u32,
    /// Number of processes that died on the input.
    pub(crate) crashes: u32,
    pub(crate) rules: RescueRules,
    /// Random number for the backoff, uniformly distributed.
    pub(crate) random: u64,
}

impl Decision<'_> {
    pub(crate) fn outcome(&self, end: &AttemptEnd, stop: Option<StopReason>) -> Outcome {
        match (end, stop) {
            (AttemptEnd::Returned(Ok(result)), _) => Outcome::Completed(result.clone()),
            (AttemptEnd::GivenBack, _) => Outcome::GiveBack,
            (AttemptEnd::UnknownKind, _) => Outcome::Park,
            (AttemptEnd::Arguments(message), _) => dead(Reason::Arguments, message.clone()),
            // The process may have died because it was stopped, which says nothing about its input.
            // The database cancels the job.
            (
                AttemptEnd::Returned(Err(Failure::Crash(_) | Failure::OutOfMemory(_))),
                Some(StopReason::Cancelled),
            ) => Outcome::GiveBack,
            // An error after a stop request is a result of the request and not a failure of the
            // job.
            (AttemptEnd::Returned(Err(_)) | AttemptEnd::Dropped, Some(StopReason::Cancelled)) => {
                Outcome::Cancelled
            }
            (AttemptEnd::Returned(Err(_)) | AttemptEnd::Dropped, Some(StopReason::Stopping)) => {
                Outcome::GiveBack
            }
            (AttemptEnd::TimedOut, _)
            | (AttemptEnd::Dropped | AttemptEnd::Returned(Err(_)), Some(StopReason::TimedOut)) => {
                let timeout = self.policy.timeout;
                self.failed(Reason::Timeout, format!("it took longer than {timeout:?}"))
            }
            (AttemptEnd::Panicked(message), _) => self.failed(Reason::Panic, message.clone()),
            (AttemptEnd::Returned(Err(failure)), _) => self.returned(failure),
            (AttemptEnd::Dropped, _) => Outcome::GiveBack,
        }
    }

    fn returned(&self, failure: &Failure) -> Outcome {
        match failure {
            Failure::Outage(error) if self.attempt <= MAX_OUTAGE_ATTEMPTS => Outcome::Outage {
                after: OUTAGE_BACKOFF.pause(self.attempt.saturating_sub(1), self.random),
                message: ErrorChain(&**error).to_string(),
            },
            Failure::Error(error) | Failure::Outage(error) => {
                self.failed(Reason::Error, ErrorChain(&**error).to_string())
            }
            Failure::RetryAfter(after, error) => {
                let message = ErrorChain(&**error).to_string();
                self.retry(Reason::Error, message, MAX_DELAY.min(*after))
            }
            Failure::Permanent(error) => dead(Reason::Permanent, ErrorChain(&**error).to_string()),
            Failure::Snooze(after) => Outcome::Snooze {
                after: MAX_DELAY.min(*after),
            },
            Failure::OutOfMemory(message) => self.crashed(Reason::OutOfMemory, message.clone()),
            Failure::Crash(message) => self.crashed(Reason::Crash, message.clone()),
            Failure::TimedOut(message) => self.failed(Reason::Timeout, message.clone()),
            Failure::Cancelled => self.failed(
                Reason::Error,
                "the handler stopped without being asked to".to_owned(),
            ),
        }
    }

    /// The process ran only this job, so its death is certainly due to the input.
    fn crashed(&self, reason: Reason, message: String) -> Outcome {
        let crashes = self.crashes.saturating_add(1);
        if crashes >= self.rules.crashes_to_quarantine {
            return poisoned(crashes);
        }
        self.failed(reason, message)
    }

    fn failed(&self, reason: Reason, message: String) -> Outcome {
        let backoff = &self.policy.backoff;
        let failures = self.failures;
        self.retry(reason, message, backoff.pause(failures, self.random))
    }

    fn retry(&self, reason: Reason, message: String, after: Duration) -> Outcome {
        let attempts = self.failures.saturating_add(1);
        if attempts >= u32::from(self.policy.max_attempts) {
            return dead(reason, message);
        }
        Outcome::Retry {
            after,
            reason,
            message,
        }
    }
}

pub(crate) fn poisoned(crashes: u32) -> Outcome {
    let message = format!("{crashes} processes died on this input; {QUARANTINE_ADVICE}");
    dead(Reason::Poison, message)
}

fn dead(reason: Reason, message: String) -> Outcome {
    Outcome::Dead { reason, message }
}

#[cfg(test)]
mod tests;
