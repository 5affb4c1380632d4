use std::time::Duration;

use super::{Fence, JobResult, Reason};
use crate::states::Event;

/// Result of an attempt. Messages are cut to [`super::MAX_MESSAGE_CHARS`]; delays count from now by
/// the database clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The job is done, with its result if it has one.
    Completed(Option<JobResult>),
    /// The attempt failed, and the job is retried after a delay. Counts as a failure.
    Retry {
        /// Delay before the next attempt.
        after: Duration,
        /// Reason of the failure.
        reason: Reason,
        /// Error message.
        message: String,
    },
    /// The attempt failed because a service is down, and the job is retried after a delay. It is
    /// recorded as an error, but does not count as a failure.
    Outage {
        /// Delay before the next attempt.
        after: Duration,
        /// Error message.
        message: String,
    },
    /// The job becomes a dead letter.
    Dead {
        /// Reason of the failure.
        reason: Reason,
        /// Error message.
        message: String,
    },
    /// The job is postponed. Not a failure.
    Snooze {
        /// Delay before the next attempt.
        after: Duration,
    },
    /// The job returns to its queue immediately, for another worker. Not a failure.
    GiveBack,
    /// The job waits for a worker that knows its kind. Not a failure.
    Park,
    /// The job was cancelled on request.
    Cancelled,
}

impl Outcome {
    /// Returns the transition in the table of states.
    #[must_use]
    pub fn event(&self) -> Event {
        match self {
            Self::Completed(_) => Event::Complete,
            Self::Retry { .. } | Self::Outage { .. } => Event::Retry,
            Self::Dead { .. } => Event::GiveUp,
            Self::Snooze { .. } => Event::Snooze,
            Self::GiveBack => Event::GiveBack,
            Self::Park => Event::Park,
            Self::Cancelled => Event::Stop,
        }
    }

    /// Returns the reason why the job was not completed; `None` on success.
    #[must_use]
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Completed(_) => None,
            Self::Retry { reason, .. } | Self::Dead { reason, .. } => Some(*reason),
            Self::Outage { .. } => Some(Reason::Error),
            Self::Snooze { .. } => Some(Reason::Snoozed),
            Self::GiveBack => Some(Reason::GivenBack),
            Self::Park => Some(Reason::UnknownKind),
            Self::Cancelled => Some(Reason::Cancelled),
        }
    }
}

/// Report that an attempt has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settlement {
    /// Fence of the attempt.
    pub fence: Fence,
    /// Result of the attempt.
    pub outcome: Outcome,
}
