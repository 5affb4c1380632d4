use std::collections::BTreeSet;

use super::{Filter, Page, Range, Scan};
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

    /// Whether unfinished jobs can match. They have no reason.
    pub(crate) fn includes_unfinished(&self) -> bool {
        self.filter.reason.is_none() && self.filter.state.is_none_or(|state| !state.is_final())
    }

    /// Whether ended jobs can match.
    pub(crate) fn includes_ended(&self) -> bool {
        self.filter.blocked != Some(true) && self.filter.state.is_none_or(State::is_final)
    }

    /// Returns the features of the statements.
    pub(crate) fn features(&self) -> Vec<&'static str> {
        let filter = &self.filter;
        let wanted = [
            ("id", self.id.is_some()),
            ("before", self.before.is_some()),
            ("state", filter.state.is_some()),
            ("done", filter.state == Some(State::Completed)),
            ("queue", filter.queue.is_some()),
            ("within", filter.within.is_some()),
            ("kind", filter.kind.is_some()),
            ("reason", filter.reason.is_some()),
            ("input", filter.input.is_some()),
            ("concurrency_key", filter.concurrency_key.is_some()),
            ("blocked", filter.blocked == Some(true)),
            ("unblocked", filter.blocked == Some(false)),
        ];
        let wanted = wanted.into_iter().filter(|(_, wanted)| *wanted);
        wanted.map(|(name, _)| name).collect()
    }
}

impl Scan {
    /// Returns the features of the statement.
    pub(crate) fn features(&self) -> Vec<&'static str> {
        let ids = matches!(self.range, Range::Ids(_)).then_some("ids");
        self.dead.then_some("dead").into_iter().chain(ids).collect()
    }
}

/// Returns the newest jobs. A job that ended between the searches of the two tables was found twice.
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
