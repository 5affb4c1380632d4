//! Checks jobs and their effects after all faults. Pure.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_jobs::{JobId, JobRow, MAX_ATTEMPTS_KEPT, Reason, State};

use super::task::{Effect, Plan};

/// A job that was enqueued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Expected {
    pub(super) plan: Plan,
    /// Whether the enqueue was acknowledged; otherwise the job may or may not exist.
    pub(super) acknowledged: bool,
}

/// Maximum number of leases that a job loses together with others: three halvings of eight jobs,
/// and nine faults.
const SHARED_LOSSES: u32 = 12;

/// Fields of a stored job that are checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Summary {
    pub(super) id: JobId,
    pub(super) state: State,
    pub(super) reason: Option<Reason>,
    pub(super) attempt: u32,
    pub(super) failures: u32,
    pub(super) max_attempts: u32,
    pub(super) lost_leases: u32,
    pub(super) max_lost_leases: u32,
    /// Attempts that did not complete the job, the oldest first.
    pub(super) ended: Vec<(u32, Reason)>,
}

impl Summary {
    pub(super) fn of(job: &JobRow) -> Self {
        let ended = job.attempts.iter();
        Self {
            id: job.id,
            state: job.state,
            reason: job.reason,
            attempt: job.attempt,
            failures: job.failures,
            max_attempts: job.policy.max_attempts.into(),
            lost_leases: job.lost_leases,
            max_lost_leases: job.policy.max_lost_leases.into(),
            ended: ended.map(|one| (one.number, one.reason)).collect(),
        }
    }

    /// Whether all attempts that did not complete the job are listed, up to the maximum.
    fn is_complete(&self) -> bool {
        let completed = u32::from(self.state == State::Completed);
        let last = self.attempt.saturating_sub(completed);
        let kept = u32::try_from(MAX_ATTEMPTS_KEPT).unwrap_or(u32::MAX);
        let listed = (last.saturating_sub(kept) + 1)..=last;
        let failures = self.ended.iter().filter(|(_, reason)| reason.is_failure());
        let counted = u32::try_from(failures.count()).unwrap_or(u32::MAX);
        let failures_agree = last > kept || counted == self.failures;
        failures_agree && self.ended.iter().map(|(number, _)| *number).eq(listed)
    }
}

/// A broken promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Breach {
    /// An acknowledged job is missing.
    Lost,
    /// The job was never enqueued.
    Unexpected,
    /// The job exists twice.
    Duplicated,
    /// The job has not ended.
    Unfinished(State),
    /// The job completed without its effect.
    NoEffect,
    /// The effect happened more than once.
    Repeated(usize),
    /// The job did not complete, but its effect exists.
    UnexpectedEffect,
    /// The effect was written by an attempt that did not complete the job.
    EffectOfOldAttempt,
    /// More attempts failed, or more leases expired, than the policy allows.
    TooManyAttempts,
    /// An attempt is missing in the list.
    MissingAttempt,
    /// The job should have completed.
    NotCompleted(State, Option<Reason>),
    /// The job should be a dead letter.
    NotDead(State),
    /// The dead letter has the wrong reason.
    WrongReason(Option<Reason>),
}

/// The jobs that were enqueued, and those that exist afterwards.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) expected: BTreeMap<JobId, Expected>,
    pub(super) jobs: Vec<Summary>,
    pub(super) effects: Vec<Effect>,
}

impl History {
    /// Returns all broken promises.
    pub(super) fn breaches(&self) -> Vec<(JobId, Breach)> {
        let mut effects: BTreeMap<JobId, Vec<u32>> = BTreeMap::new();
        for effect in &self.effects {
            effects.entry(effect.job).or_default().push(effect.attempt);
        }
        let mut breaches = Vec::new();
        let mut seen = BTreeSet::new();
        for job in &self.jobs {
            let is_duplicate = !seen.insert(job.id);
            let too_many = job.failures > job.max_attempts
                // One more than the maximum ends the job.
                || job.lost_leases > job.max_lost_leases + 1 + SHARED_LOSSES;
            let attempts = effects.remove(&job.id).unwrap_or_default();
            let found = [
                is_duplicate.then_some(Breach::Duplicated),
                check_effects(job, &attempts),
                too_many.then_some(Breach::TooManyAttempts),
                (!job.is_complete()).then_some(Breach::MissingAttempt),
                check_end(job, self.expected.get(&job.id)),
            ];
            let found = found.into_iter().flatten();
            breaches.extend(found.map(|breach| (job.id, breach)));
        }
        let unexpected = effects.into_keys();
        breaches.extend(unexpected.map(|job| (job, Breach::UnexpectedEffect)));
        let acknowledged = self.expected.iter().filter(|(_, one)| one.acknowledged);
        let lost = acknowledged.filter(|(id, _)| !seen.contains(id));
        breaches.extend(lost.map(|(id, _)| (*id, Breach::Lost)));
        breaches
    }

    /// Whether leases expired and every plan occurred. Otherwise the absence of breaches proves
    /// little.
    pub(super) fn is_conclusive(&self) -> bool {
        let plans: BTreeSet<Plan> = self.expected.values().map(|one| one.plan).collect();
        plans.len() == 5 && self.jobs.iter().any(|job| job.lost_leases > 0)
    }

    pub(super) fn summary(&self) -> String {
        let count = |state| self.jobs.iter().filter(|one| one.state == state).count();
        let lost: u32 = self.jobs.iter().map(|one| one.lost_leases).sum();
        let acknowledged = self.expected.values().filter(|one| one.acknowledged);
        format!(
            "{} of {} jobs acknowledged: {} completed, {} dead letters, {} effects, {lost} leases lost",
            acknowledged.count(),
            self.expected.len(),
            count(State::Completed),
            count(State::Dead),
            self.effects.len(),
        )
    }
}

/// Checks the attempts that wrote an effect of the job.
fn check_effects(job: &Summary, attempts: &[u32]) -> Option<Breach> {
    match (job.state, attempts) {
        (State::Completed, []) => Some(Breach::NoEffect),
        (State::Completed, [attempt]) if *attempt == job.attempt => None,
        (State::Completed, [_]) => Some(Breach::EffectOfOldAttempt),
        (_, []) => None,
        (_, [_]) => Some(Breach::UnexpectedEffect),
        (_, several) => Some(Breach::Repeated(several.len())),
    }
}

fn check_end(job: &Summary, expected: Option<&Expected>) -> Option<Breach> {
    let Some(expected) = expected else {
        return Some(Breach::Unexpected);
    };
    match (job.state, expected.plan.reason()) {
        (state, _) if !state.is_final() => Some(Breach::Unfinished(state)),
        (State::Completed, None) => None,
        (state, None) => Some(Breach::NotCompleted(state, job.reason)),
        (State::Dead, reason) if job.reason == reason => None,
        (State::Dead, _) => Some(Breach::WrongReason(job.reason)),
        (state, _) => Some(Breach::NotDead(state)),
    }
}

#[cfg(test)]
mod tests;
