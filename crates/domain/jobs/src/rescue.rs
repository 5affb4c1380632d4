//! Decides what happens to a job whose lease has expired. Pure.
//!
//! A worker with eight jobs dies. Perhaps one of them crashed it, or perhaps it was only replaced
//! by a deployment. Charging all eight an attempt would turn healthy jobs into dead letters, and
//! charging none would let a poison job kill workers forever.
//!
//! So we bisect. The eight jobs run next in groups of at most four, those that lose their lease
//! again in groups of two, and then alone. By then the healthy ones have completed. Only the losses
//! of a job that ran alone count against it.

use std::time::Duration;

use crate::model::{Policy, Reason};
use crate::states::Event;

/// Limits for the rescue of jobs, in addition to the policy of each job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RescueRules {
    /// Number of crashes, 2 or more, after which an input is quarantined. This applies to crashes
    /// that handlers report. Requeuing a quarantined job resets its input's count to one, not to
    /// zero.
    pub crashes_to_quarantine: u32,
    /// Longest duration of the search for expired leases. If it takes longer, the database was too
    /// slow for renewals as well, and the holders keep their leases.
    pub search_timeout: Duration,
}

impl RescueRules {
    /// Whether the search for expired leases was fast enough.
    pub(crate) fn is_in_time(&self, began: Duration, ended: Duration) -> bool {
        ended.saturating_sub(began) <= self.search_timeout
    }
}

impl Default for RescueRules {
    fn default() -> Self {
        Self {
            crashes_to_quarantine: 2,
            search_timeout: Duration::MAX,
        }
    }
}

/// A job whose lease has expired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostLease<'a> {
    /// Policy of the job.
    pub policy: &'a Policy,
    /// Number of times in a row that the job has already lost its lease while it was its worker's
    /// only job.
    pub lone_losses: u32,
    /// Whether the attempt had started.
    pub had_started: bool,
    /// Number of leases that the worker held when the first of them expired, including this one.
    pub leases: u32,
    /// Whether a cancellation was requested.
    pub cancel_requested: bool,
}

/// Next step for a job whose lease has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rescue {
    /// Transition of the job.
    pub event: Event,
    /// Reason of the end; `None` if the job waits again.
    pub reason: Option<Reason>,
    /// Whether the input is suspected from now on.
    pub suspected: bool,
    /// Maximum number of jobs, including this one, that a worker may hold while it runs this job as
    /// a suspect.
    pub group_limit: u32,
    /// Whether the loss counts against [`Policy::max_lost_leases`].
    pub is_lone_loss: bool,
    /// Number of crashes to add to the input: none, or enough for its quarantine.
    pub crashes: u32,
}

/// Decides the next step. A lost lease is not a failure, but has its own limit.
///
/// Any of the worker's jobs may have killed it, so each of them runs next in a group of half the
/// size, until the culprit runs alone. A lost lease counts against a job only if it ran alone. Even
/// then it takes several in a row to give the job up, because workers are also killed for unrelated
/// reasons.
#[must_use]
pub fn after_lost_lease(lost: &LostLease<'_>, rules: RescueRules) -> Rescue {
    let is_lone_loss = lost.leases <= 1;
    let is_last = is_lone_loss && lost.lone_losses >= u32::from(lost.policy.max_lost_leases);
    let is_poison = is_last && lost.had_started;
    let (event, reason) = if is_poison {
        (Event::GiveUp, Some(Reason::Poison))
    } else if lost.cancel_requested {
        (Event::Stop, Some(Reason::Cancelled))
    } else if is_last {
        (Event::GiveUp, Some(Reason::LostLease))
    } else {
        (Event::LoseLease, None)
    };
    Rescue {
        event,
        reason,
        suspected: lost.had_started,
        group_limit: lost.leases.div_ceil(2).max(1),
        is_lone_loss,
        crashes: u32::from(is_poison) * lost.lone_losses.max(rules.crashes_to_quarantine),
    }
}
