//! Effects of a settlement or an expired lease on a job.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use stanchion_store::StoreError;

use super::Verdict;
use crate::ending::QUARANTINE_ADVICE;
use crate::error::corrupt;
use crate::model::{Fence, Outcome, Reason, Settlement, UniqueScope, message};
use crate::rescue::Rescue;
use crate::states::State;

/// Time until the next attempt to end an expired lease after the database has rejected it.
pub(super) const POSTPONE: Duration = Duration::from_mins(1);

/// Whether the database may accept the other jobs of a failed call. `Busy` is the timeout for a row
/// that another client has locked.
#[must_use]
pub fn is_rejection(error: &StoreError) -> bool {
    use StoreError::{Busy, Corrupt, Damaged, Database, Duplicate, StatementTimeout};
    matches!(
        error,
        Busy(_) | Corrupt(_) | Damaged(_) | Database(_) | Duplicate(_) | StatementTimeout
    )
}

/// Change of a running job.
#[derive(Clone, Debug)]
pub(crate) struct Ending {
    pub(crate) fence: Fence,
    /// New state.
    pub(crate) state: State,
    /// Delay until the job is due again; `None` if it keeps its position in the queue.
    pub(crate) delay: Option<Duration>,
    /// Whether the attempt counts as a failure.
    pub(crate) is_failure: bool,
    /// Whether the lease has expired.
    pub(crate) is_lost: bool,
    /// Reason for the end of the attempt; `None` if it completed the job.
    pub(crate) reason: Option<Reason>,
    pub(crate) message: Option<String>,
    /// Result of a completed job, as JSON.
    pub(crate) result: Option<String>,
    /// Whether a process died, or may have died, on the input. For poison this requires that the
    /// attempt had started.
    pub(crate) is_crash: bool,
    /// Number of crashes to add to the input. With 0 it only becomes suspected.
    pub(crate) crashes: u32,
    /// Maximum number of leases of the next worker that runs the job after a crash.
    pub(crate) group_limit: u32,
    /// Whether the lease expired while the worker held no other.
    pub(crate) is_lone_loss: bool,
    /// Whether the attempt shows that the input is harmless.
    pub(crate) clears_input: bool,
}

impl Ending {
    pub(crate) fn of(settlement: Settlement) -> Result<Self, StoreError> {
        let Settlement { fence, outcome } = settlement;
        let state = State::Running.after(outcome.event());
        let reason = outcome.reason();
        // The crash that quarantines an input counts, too.
        let is_crash = reason.is_some_and(|reason| reason.is_crash() || reason == Reason::Poison);
        let (is_failure, has_run) = match &outcome {
            Outcome::Retry { .. } => (true, true),
            Outcome::Completed(_) | Outcome::Snooze { .. } | Outcome::Cancelled => (false, true),
            Outcome::Dead { reason, .. } => (reason.is_failure(), reason.is_failure()),
            // The attempt may not have started, or not have got its input.
            Outcome::GiveBack | Outcome::Park | Outcome::Outage { .. } => (false, false),
        };
        let result = match &outcome {
            Outcome::Completed(Some(result)) => result.stored().map(str::to_owned),
            _ => None,
        };
        let (delay, text) = match outcome {
            Outcome::Retry { after, message, .. } | Outcome::Outage { after, message } => {
                (Some(after), Some(message))
            }
            Outcome::Snooze { after } => (Some(after), None),
            Outcome::Dead { message, .. } => (None, Some(message)),
            Outcome::Completed(Some(result)) => (None, result.why_dropped().map(str::to_owned)),
            Outcome::Completed(None) | Outcome::GiveBack | Outcome::Park | Outcome::Cancelled => {
                (None, None)
            }
        };
        Ok(Self {
            fence,
            state: state.ok_or_else(|| corrupt("invalid state transition"))?,
            delay,
            is_failure,
            is_lost: false,
            reason,
            message: text.map(|text| message(&text)),
            result,
            is_crash,
            crashes: is_crash.into(),
            group_limit: 1,
            is_lone_loss: false,
            clears_input: !is_crash && has_run,
        })
    }

    pub(crate) fn of_lost_lease(fence: Fence, rescue: Rescue) -> Result<Self, StoreError> {
        let state = State::Running.after(rescue.event);
        Ok(Self {
            fence,
            state: state.ok_or_else(|| corrupt("invalid state transition"))?,
            delay: None,
            is_failure: false,
            is_lost: true,
            reason: Some(rescue.reason.unwrap_or(Reason::LostLease)),
            message: Some(match rescue.reason {
                Some(Reason::Poison) => format!("the lease expired again; {QUARANTINE_ADVICE}"),
                _ => "the lease expired".to_owned(),
            }),
            result: None,
            is_crash: rescue.suspected,
            crashes: rescue.crashes,
            group_limit: rescue.group_limit,
            is_lone_loss: rescue.is_lone_loss,
            clears_input: false,
        })
    }

    /// Returns the change if the cancellation of the job was requested: it is cancelled instead of
    /// retried.
    pub(crate) fn cancelled(&self) -> Self {
        Self {
            state: State::Cancelled,
            ..self.clone()
        }
    }

    /// Returns the number of the smallest scope in which the job keeps its unique key.
    pub(crate) fn kept_scope(&self) -> i16 {
        kept_scope(self.state)
    }
}

/// Returns the number of the smallest scope in which a job keeps its unique key in this state; the
/// largest number if there is none.
pub(crate) fn kept_scope(state: State) -> i16 {
    let scope = UniqueScope::ALL
        .into_iter()
        .find(|scope| scope.outlasts(state));
    scope.map_or(i16::MAX, UniqueScope::number)
}

/// Whether workers or consumers of the change feed wait for one of these settlements: the job can
/// be claimed at once, or it is a dead letter.
pub(crate) fn needs_hint(settlements: &[Settlement]) -> bool {
    let needs_hint = |settlement: &Settlement| match settlement.outcome {
        Outcome::GiveBack | Outcome::Dead { .. } => true,
        Outcome::Retry { after, .. } | Outcome::Snooze { after } => after.is_zero(),
        Outcome::Completed(_) | Outcome::Outage { .. } | Outcome::Park | Outcome::Cancelled => {
            false
        }
    };
    settlements.iter().any(needs_hint)
}

/// Returns the fences of the settlements, and one change for each fence in the order of the fences.
/// All statements lock jobs in this order. The first of several settlements for one fence applies.
pub(crate) fn by_fence(
    settlements: Vec<Settlement>,
) -> Result<(Vec<Fence>, Vec<Ending>), StoreError> {
    let fences = settlements.iter().map(|settlement| settlement.fence);
    let fences: Vec<Fence> = fences.collect();
    let mut endings = BTreeMap::new();
    for settlement in settlements {
        let ending = Ending::of(settlement)?;
        endings.entry(ending.fence).or_insert(ending);
    }
    Ok((fences, endings.into_values().collect()))
}

/// Returns one verdict for each fence of a call. Each of the valid fences is used once.
pub(crate) fn verdicts(fences: &[Fence], valid: impl IntoIterator<Item = Fence>) -> Vec<Verdict> {
    let mut valid: HashSet<Fence> = valid.into_iter().collect();
    let verdict = |fence| {
        if valid.remove(fence) {
            Verdict::Held
        } else {
            Verdict::Lost
        }
    };
    fences.iter().map(verdict).collect()
}
