use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;

/// Maximum length of a stored message in characters; longer messages are cut.
pub const MAX_MESSAGE_CHARS: usize = 2_000;
/// Number of ended attempts that are kept for each job; the oldest are removed first.
pub const MAX_ATTEMPTS_KEPT: usize = 50;

/// Reason why an attempt ended without completing its job, or why a job was given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The handler returned an error.
    Error,
    /// The handler returned a permanent error.
    Permanent,
    /// The arguments do not match the type of the handler.
    Arguments,
    /// The handler panicked.
    Panic,
    /// The attempt exceeded the timeout of its policy.
    Timeout,
    /// The attempt exceeded its memory limit.
    OutOfMemory,
    /// A process that ran the job died, and its parent reported it.
    Crash,
    /// The lease expired: the worker died, hung or lost its connection.
    LostLease,
    /// Too many processes died on this input.
    Poison,
    /// The job was cancelled on request.
    Cancelled,
    /// The worker shut down before the attempt ended.
    GivenBack,
    /// The handler postponed the job.
    Snoozed,
    /// The worker has no handler for this kind.
    UnknownKind,
}

const REASONS: [Reason; 13] = [
    Reason::Error,
    Reason::Permanent,
    Reason::Arguments,
    Reason::Panic,
    Reason::Timeout,
    Reason::OutOfMemory,
    Reason::Crash,
    Reason::LostLease,
    Reason::Poison,
    Reason::Cancelled,
    Reason::GivenBack,
    Reason::Snoozed,
    Reason::UnknownKind,
];

impl Reason {
    /// Returns all reasons.
    #[must_use]
    pub fn all() -> &'static [Self] {
        &REASONS
    }

    /// Returns the stored name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Permanent => "permanent",
            Self::Arguments => "arguments",
            Self::Panic => "panic",
            Self::Timeout => "timeout",
            Self::OutOfMemory => "out_of_memory",
            Self::Crash => "crash",
            Self::LostLease => "lost_lease",
            Self::Poison => "poison",
            Self::Cancelled => "cancelled",
            Self::GivenBack => "given_back",
            Self::Snoozed => "snoozed",
            Self::UnknownKind => "unknown_kind",
        }
    }

    /// Parses a stored name.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        REASONS.into_iter().find(|reason| reason.as_str() == text)
    }

    /// Whether the attempt counts against `max_attempts`.
    #[must_use]
    pub fn is_failure(self) -> bool {
        matches!(
            self,
            Self::Error
                | Self::Permanent
                | Self::Arguments
                | Self::Panic
                | Self::Timeout
                | Self::OutOfMemory
                | Self::Crash
        )
    }

    /// Whether a process died, so that the input is suspected of crashing its worker.
    #[must_use]
    pub fn is_crash(self) -> bool {
        matches!(self, Self::Crash | Self::OutOfMemory)
    }
}

/// An attempt that ended without completing its job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// Number of the attempt, from 1.
    pub number: u32,
    /// Name of the worker.
    pub worker: String,
    /// Start by the database clock; `None` if the job was claimed and never started.
    pub started_at: Option<Timestamp>,
    /// End by the database clock.
    pub ended_at: Timestamp,
    /// Reason of the end.
    pub reason: Reason,
    /// Error message, at most [`MAX_MESSAGE_CHARS`] characters.
    pub message: String,
}

/// Cuts a message to its maximum length and replaces NUL, which PostgreSQL cannot store.
pub(crate) fn message(text: &str) -> String {
    let kept = text.chars().take(MAX_MESSAGE_CHARS);
    kept.map(|c| if c == '\0' { '\u{fffd}' } else { c })
        .collect()
}
