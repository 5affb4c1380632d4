//! Retries, cancels or discards many jobs in bounded steps.
//!
//! [`Jobs::plan`] selects the next jobs without a lock, and [`Jobs::apply`] changes them. Each step
//! continues after the last job that the previous one has examined. A run therefore ends even if
//! some jobs cannot be changed, or die again right after their retry.

use std::collections::HashSet;
use std::time::Duration;

use stanchion_store::StoreError;

use crate::backend::{Changed, Filter, Range, Requeue, Scan, SkipReason, Summary};
use crate::error::{Invalid, JobsError};
use crate::jobs::{Jobs, MAX_PAGE};
use crate::model::{Args, JobId};
use crate::states::State;

/// Maximum number of pages that one step examines, so that a filter with few matches cannot run
/// into a timeout.
const MAX_PAGES: usize = 20;

/// Change to the selected jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Requeues dead letters, and makes waiting jobs due. With an RFC 7396 merge patch for the
    /// arguments, it applies to dead letters only.
    Retry(Option<Args>),
    /// Cancels unfinished jobs.
    Cancel,
    /// Turns dead letters into cancelled jobs.
    Discard,
}

impl Action {
    /// Rejects a filter that could never select a job for this action.
    ///
    /// # Errors
    /// [`Invalid::Filter`].
    pub fn check(&self, filter: &Filter) -> Result<(), Invalid> {
        if filter
            .state
            .is_some_and(|state| !self.states().contains(&state))
        {
            let states: Vec<_> = self.states().iter().map(|state| state.as_str()).collect();
            let message = format!("the state must be {}", states.join(" or "));
            return Err(Invalid::Filter(message));
        }
        if filter.reason.is_some() && !self.selects_dead(filter.state) {
            return Err(Invalid::Filter(
                "only dead letters have a reason".to_owned(),
            ));
        }
        Ok(())
    }

    /// Returns the states of the jobs that the action can change.
    fn states(&self) -> &'static [State] {
        match self {
            Self::Retry(None) => &[State::Dead, State::Waiting],
            Self::Retry(Some(_)) | Self::Discard => &[State::Dead],
            Self::Cancel => &[State::Waiting, State::Running, State::Parked],
        }
    }

    /// Whether a filter with this state selects dead letters, and not unfinished jobs.
    fn selects_dead(&self, state: Option<State>) -> bool {
        state.map_or(*self != Self::Cancel, |state| state == State::Dead)
    }
}

/// The jobs of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Up to [`MAX_PAGE`] ids; `None` selects by the filter alone.
    pub ids: Option<Vec<JobId>>,
    /// Filter that every job must match. Without `ids`, a retry selects dead letters by default. If
    /// the filter asks for waiting jobs, it selects only those that have already failed, so that
    /// jobs scheduled for tomorrow do not run today.
    pub filter: Filter,
    /// [`Plan::next`] of the previous step.
    pub after: Option<JobId>,
}

/// One step of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// Jobs to change, the oldest first. There can be none although more steps follow.
    pub jobs: Vec<Summary>,
    /// Selected jobs that cannot be changed.
    pub left: Vec<(JobId, SkipReason)>,
    /// Start of the next step; `None` after the last one.
    pub next: Option<JobId>,
}

impl Jobs {
    /// Selects up to `limit` jobs for an action, at most [`MAX_PAGE`], and changes nothing. `limit`
    /// does not apply to ids.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn plan(
        &self,
        action: &Action,
        selection: &Selection,
        limit: u32,
    ) -> Result<Plan, StoreError> {
        let mut plan = match &selection.ids {
            Some(ids) => self.select_ids(action, ids, &selection.filter).await?,
            None => self.select(action, selection, limit).await?,
        };
        if let Action::Retry(edit) = action {
            let requeue = Requeue {
                ids: ids_in(&plan.jobs, State::Dead),
                edit: edit.clone(),
                dry_run: true,
            };
            let left = self.job_store().requeue(requeue).await?.left;
            let skipped: HashSet<JobId> = left.iter().map(|(id, _)| *id).collect();
            plan.jobs.retain(|job| !skipped.contains(&job.id));
            plan.left.extend(left);
        }
        Ok(plan)
    }

    async fn select_ids(
        &self,
        action: &Action,
        ids: &[JobId],
        filter: &Filter,
    ) -> Result<Plan, StoreError> {
        let mut jobs = Vec::new();
        for dead in [false, true] {
            let range = Range::Ids(ids.to_vec());
            jobs.extend(self.job_store().summaries(Scan { dead, range }).await?);
        }
        jobs.retain(|job| matches(job, action, filter));
        jobs.sort_by_key(|job| job.id);
        // A job that died between the two scans was found twice.
        jobs.dedup_by_key(|job| job.id);
        let mut seen: HashSet<JobId> = jobs.iter().map(|job| job.id).collect();
        let others = ids.iter().filter(|id| seen.insert(**id));
        Ok(Plan {
            left: others.map(|id| (*id, SkipReason::NoMatch)).collect(),
            jobs,
            next: None,
        })
    }

    async fn select(
        &self,
        action: &Action,
        selection: &Selection,
        limit: u32,
    ) -> Result<Plan, StoreError> {
        let filter = &selection.filter;
        let limit = limit.clamp(1, MAX_PAGE) as usize;
        let dead = action.selects_dead(filter.state);
        let needs_failure = !dead && *action != Action::Cancel;
        let mut plan = Plan {
            next: selection.after,
            ..Plan::default()
        };
        for _ in 0..MAX_PAGES {
            let range = Range::After(plan.next, MAX_PAGE);
            let page = self.job_store().summaries(Scan { dead, range }).await?;
            let is_last = page.len() < MAX_PAGE as usize;
            for job in page {
                if plan.jobs.len() == limit {
                    return Ok(plan);
                }
                plan.next = Some(job.id);
                if matches(&job, action, filter) && (job.failures > 0 || !needs_failure) {
                    plan.jobs.push(job);
                }
            }
            if is_last {
                return Ok(Plan { next: None, ..plan });
            }
        }
        Ok(plan)
    }

    /// Changes the jobs of a [`Plan`]. Retries happen at a rate of at most `per_second`, starting
    /// immediately, and the other actions at once. If the future is dropped, the remaining jobs
    /// stay as they are.
    ///
    /// # Errors
    /// Errors of the database. Jobs that were changed before the error stay changed.
    pub async fn apply(
        &self,
        action: &Action,
        jobs: &[Summary],
        per_second: u32,
    ) -> Result<Changed, JobsError> {
        let job_store = self.job_store();
        let mut changed = Changed::default();
        let ids: Vec<JobId> = jobs.iter().map(|job| job.id).collect();
        match action {
            Action::Cancel => changed.jobs = job_store.cancel_all(ids.clone()).await?,
            Action::Discard => changed.jobs = job_store.discard(ids.clone()).await?,
            Action::Retry(edit) => {
                let mut pause = Duration::ZERO;
                for jobs in jobs.chunks(per_second.clamp(1, MAX_PAGE) as usize) {
                    tokio::time::sleep(pause).await;
                    pause = Duration::from_secs(1);
                    self.retry(jobs, edit.as_ref(), &mut changed).await?;
                }
            }
        }
        changed.jobs.sort();
        let skipped = changed.left.iter().map(|(id, _)| id);
        let known: HashSet<JobId> = changed.jobs.iter().chain(skipped).copied().collect();
        let busy = ids.into_iter().filter(|id| !known.contains(id));
        changed.left.extend(busy.map(|id| (id, SkipReason::Busy)));
        Ok(changed)
    }

    async fn retry(
        &self,
        jobs: &[Summary],
        edit: Option<&Args>,
        changed: &mut Changed,
    ) -> Result<(), JobsError> {
        let dead = ids_in(jobs, State::Dead);
        let requeued = self.requeue(&dead, edit).await?;
        changed.jobs.extend(requeued.jobs);
        changed.left.extend(requeued.left);
        for id in ids_in(jobs, State::Waiting) {
            match self.job_store().run_now(id).await {
                Ok(true) => changed.jobs.push(id),
                Ok(false) | Err(StoreError::Busy(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Requeues dead letters, [`MAX_PAGE`] in each transaction. `edit` is an RFC 7396 merge patch
    /// for their arguments.
    ///
    /// # Errors
    /// Errors of the database. Dead letters that were requeued before the error stay requeued.
    pub async fn requeue(&self, ids: &[JobId], edit: Option<&Args>) -> Result<Changed, JobsError> {
        let mut all = Changed::default();
        for ids in ids.chunks(MAX_PAGE as usize) {
            let requeue = Requeue {
                ids: ids.to_vec(),
                edit: edit.cloned(),
                dry_run: false,
            };
            let requeued = self.job_store().requeue(requeue).await?;
            all.jobs.extend(requeued.jobs);
            all.left.extend(requeued.left);
        }
        Ok(all)
    }
}

fn ids_in(jobs: &[Summary], state: State) -> Vec<JobId> {
    let jobs = jobs.iter().filter(|job| job.state == state);
    jobs.map(|job| job.id).collect()
}

fn matches(job: &Summary, action: &Action, filter: &Filter) -> bool {
    let Filter {
        state,
        queue,
        kind,
        reason,
        input,
        concurrency_key,
        blocked,
        within,
    } = filter;
    action.states().contains(&job.state)
        && state.is_none_or(|state| state == job.state)
        && queue.as_ref().is_none_or(|queue| *queue == job.queue)
        && kind.as_ref().is_none_or(|kind| *kind == job.kind)
        && reason.is_none_or(|reason| Some(reason) == job.reason)
        && input.is_none_or(|input| input == job.input)
        && concurrency_key
            .as_ref()
            .is_none_or(|key| job.concurrency_key.as_deref() == Some(key.as_str()))
        && blocked.is_none()
        && within.as_ref().is_none_or(|all| all.contains(&job.queue))
}
