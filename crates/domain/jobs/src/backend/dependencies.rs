//! Jobs that wait for other jobs: the rules that both databases share.
//!
//! Ending a job only marks a dependency on it as due. [`JobStore::resolve_dependencies`] does the
//! rest in bounded steps, so an end costs the same however many jobs wait for it.
//!
//! On PostgreSQL, an end cannot see the dependencies of an enqueue that has not committed yet, and
//! that enqueue cannot see the end. A lock on the awaited jobs would order the two, but claims
//! would skip those jobs meanwhile. Instead, a new dependency is checked at once, and then again
//! with growing pauses.
//!
//! [`JobStore::resolve_dependencies`]: super::JobStore::resolve_dependencies

use crate::model::{JobId, QueueName};
use crate::states::State;

/// Stands for a queue in the hint that dependencies are due.
pub(super) const HINT: &str = "stanchion.dependencies";

/// Returns the name to listen for, to learn that dependencies are due.
pub(crate) fn dependents_hint() -> Vec<QueueName> {
    QueueName::new(HINT).into_iter().collect()
}

/// Returns the message for the jobs that an ended job cancels; `None` if it has completed. A job
/// without a state is no longer stored.
pub(super) fn why_cancelled(awaited: JobId, state: Option<State>) -> Option<String> {
    let end = match state {
        Some(State::Completed) => return None,
        Some(_) => "was cancelled or discarded",
        None => "has expired without completing",
    };
    Some(format!("it waited for the job {awaited}, which {end}"))
}
