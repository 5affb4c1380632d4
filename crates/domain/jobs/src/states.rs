//! States of a job, and the table of all transitions. The databases take the next state of a job
//! from this table, and a test compares it with the diagrams in the documentation.

use serde::{Deserialize, Serialize};

/// State of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The job waits for a worker, for its start time, or for a slot of its concurrency key. In the
    /// last case, the databases store the state as `blocked`, so that claims do not read the job.
    Waiting,
    /// A worker holds the job.
    Running,
    /// The job waits for a worker that knows its kind.
    Parked,
    /// The job is done.
    Completed,
    /// The job has failed and is no longer retried. It is a dead letter, which can be requeued or
    /// discarded.
    Dead,
    /// The job was cancelled on request, or is a discarded dead letter.
    Cancelled,
}

/// Event that changes the state of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// A worker claims the job.
    Claim,
    /// The worker has completed the job.
    Complete,
    /// The attempt failed, and the job is retried.
    Retry,
    /// The handler postpones the job.
    Snooze,
    /// The worker returns the job to the queue, because it shuts down.
    GiveBack,
    /// The lease expired.
    LoseLease,
    /// The job failed permanently, or exceeded a limit for failures, expired leases or crashes.
    GiveUp,
    /// The worker has no handler for the kind of the job.
    Park,
    /// A worker that knows the kind of the job has started.
    Unpark,
    /// The job is cancelled while no worker holds it.
    Cancel,
    /// The worker stops the job after a cancellation.
    Stop,
    /// A dead letter returns to the queue.
    Requeue,
    /// A dead letter is given up for good.
    Discard,
}

/// All transitions.
pub const TRANSITIONS: &[(State, Event, State)] = &[
    (State::Waiting, Event::Claim, State::Running),
    (State::Waiting, Event::Cancel, State::Cancelled),
    (State::Running, Event::Complete, State::Completed),
    (State::Running, Event::Retry, State::Waiting),
    (State::Running, Event::Snooze, State::Waiting),
    (State::Running, Event::GiveBack, State::Waiting),
    (State::Running, Event::LoseLease, State::Waiting),
    (State::Running, Event::GiveUp, State::Dead),
    (State::Running, Event::Park, State::Parked),
    (State::Running, Event::Stop, State::Cancelled),
    (State::Parked, Event::Unpark, State::Waiting),
    (State::Parked, Event::Cancel, State::Cancelled),
    (State::Dead, Event::Requeue, State::Waiting),
    (State::Dead, Event::Discard, State::Cancelled),
];

impl State {
    /// All states.
    pub const ALL: [Self; 6] = [
        Self::Waiting,
        Self::Running,
        Self::Parked,
        Self::Completed,
        Self::Dead,
        Self::Cancelled,
    ];

    /// Returns the state after an event; `None` if the event is not possible in this state.
    #[must_use]
    pub fn after(self, event: Event) -> Option<Self> {
        let mut all = TRANSITIONS.iter();
        let (_, _, to) = all.find(|(from, cause, _)| (*from, *cause) == (self, event))?;
        Some(*to)
    }

    /// Whether the job has ended. Its row is then in the history.
    #[must_use]
    pub fn is_final(self) -> bool {
        matches!(self, Self::Completed | Self::Dead | Self::Cancelled)
    }

    /// Returns the state's name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Running => "running",
            Self::Parked => "parked",
            Self::Completed => "completed",
            Self::Dead => "dead",
            Self::Cancelled => "cancelled",
        }
    }

    /// Parses a state's name.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.as_str() == text)
    }
}

impl Event {
    /// Returns the name in the diagram.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Claim => "claim",
            Self::Complete => "complete",
            Self::Retry => "retry",
            Self::Snooze => "snooze",
            Self::GiveBack => "give back",
            Self::LoseLease => "lose lease",
            Self::GiveUp => "give up",
            Self::Park => "park",
            Self::Unpark => "unpark",
            Self::Cancel => "cancel",
            Self::Stop => "stop",
            Self::Requeue => "requeue",
            Self::Discard => "discard",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const README: &str = include_str!("../README.md");
    const HANDBOOK: &str = include_str!("../../../../docs/jobs.md");

    /// Returns the transitions of a Mermaid diagram.
    fn drawn(text: &str) -> Vec<(&str, &str, &str)> {
        let diagram = text.split("```mermaid").nth(1).unwrap();
        let diagram = diagram.split("```").next().unwrap();
        let arrows = diagram.lines().filter_map(|line| line.split_once(" --> "));
        let labelled = arrows.filter_map(|(from, rest)| {
            let (to, event) = rest.split_once(": ")?;
            Some((from.trim(), event.trim(), to.trim()))
        });
        labelled.collect()
    }

    fn sorted<T: Ord>(mut all: Vec<T>) -> Vec<T> {
        all.sort();
        all
    }

    #[test]
    fn the_diagram_shows_the_table() {
        let table = TRANSITIONS
            .iter()
            .map(|(from, event, to)| (from.as_str(), event.as_str(), to.as_str()));
        let table = sorted(table.collect());
        assert_eq!(sorted(drawn(README)), table);
        let rows = TRANSITIONS.iter().map(|(from, event, to)| {
            let from = from.as_str();
            let event = event.as_str();
            let to = to.as_str();
            format!("| `{from}` | {event} | `{to}` |\n")
        });
        let rows = rows.collect::<Vec<_>>().concat();
        assert!(HANDBOOK.contains(&format!("---|\n{rows}\n")), "{rows}");
    }

    #[test]
    fn the_diagram_ends_at_states_without_transitions() {
        for state in State::ALL {
            let ends = TRANSITIONS.iter().all(|(from, _, _)| *from != state);
            let drawn = README.contains(&format!("    {} --> [*]", state.as_str()));
            assert_eq!(ends, drawn, "{state:?}");
        }
    }

    #[test]
    fn an_event_has_one_next_state_and_completed_jobs_stay_completed() {
        for (from, event, to) in TRANSITIONS {
            assert_eq!(
                from.after(*event),
                Some(*to),
                "listed twice: {from:?} {event:?}"
            );
            assert!(*from != State::Completed && *from != State::Cancelled);
        }
    }

    #[test]
    fn only_a_running_job_can_complete() {
        for state in State::ALL {
            let completes = state.after(Event::Complete).is_some();
            assert_eq!(completes, state == State::Running);
        }
    }
}
