use std::collections::BTreeSet;

use super::{Filter, Page};
use crate::model::{JobId, JobRow};
use crate::states::State;

/// Search for jobs, in both tables or in one.
#[derive(Clone, Debug)]
pub(crate) struct Search {
    pub(crate) id: Option<JobId>,
    pub(crate) before: Option<JobId>,
    pub(crate) filter: Filter,
    pub(crate) limit: u32,
}

impl Search {
    pub(crate) fn one(id: JobId) -> Self {
        Self {
            id: Some(id),
            before: None,
            filter: Filter::default(),
            limit: 1,
        }
    }

    pub(crate) fn page(filter: &Filter, before: Option<JobId>, limit: u32) -> Self {
        Self {
            id: None,
            before,
            filter: filter.clone(),
            limit,
        }
    }

    /// Returns the flags of `unfinished.sql`; `None` if no unfinished job can match.
    pub(crate) fn unfinished_flags(&self) -> Option<Vec<&'static str>> {
        let filter = &self.filter;
        if filter.reason.is_some() || filter.state.is_some_and(State::is_final) {
            return None;
        }
        Some(self.flags_with(&[("blocked", filter.blocked.is_some())]))
    }

    /// Returns the flags of `ended.sql`; `None` if no ended job can match.
    pub(crate) fn ended_flags(&self) -> Option<Vec<&'static str>> {
        let filter = &self.filter;
        if filter.blocked == Some(true) || filter.state.is_some_and(|state| !state.is_final()) {
            return None;
        }
        // The state implies this condition, but the partial index needs it as a literal.
        let is_unsuccessful = filter.state.is_some_and(|state| state != State::Completed);
        Some(self.flags_with(&[
            ("unsuccessful", is_unsuccessful),
            ("reason", filter.reason.is_some()),
        ]))
    }

    fn flags_with(&self, own: &[(&'static str, bool)]) -> Vec<&'static str> {
        let filter = &self.filter;
        let common = [
            ("id", self.id.is_some()),
            ("before", self.before.is_some()),
            ("state", filter.state.is_some()),
            ("queue", filter.queue.is_some()),
            ("within", filter.within.is_some()),
            ("kind", filter.kind.is_some()),
            ("input", filter.input.is_some()),
            ("concurrency_key", filter.concurrency_key.is_some()),
        ];
        let wanted = common.iter().chain(own).filter(|(_, wanted)| *wanted);
        wanted.map(|(name, _)| *name).collect()
    }
}

/// Returns the newest jobs. A job that ended between the searches of the two tables was found
/// twice.
pub(crate) fn paged(mut jobs: Vec<JobRow>, limit: u32) -> Page {
    jobs.sort_by(|a, b| b.id.cmp(&a.id).then(b.state.cmp(&a.state)));
    jobs.dedup_by_key(|job| job.id);
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let more = jobs.len() >= limit;
    jobs.truncate(limit);
    let next = jobs.last().map(|job| job.id).filter(|_| more);
    Page { jobs, next }
}

/// Returns the ids in ascending order, each of them once.
pub(crate) fn sorted(ids: &[JobId]) -> BTreeSet<JobId> {
    ids.iter().copied().collect()
}
