//! The states of the images in an import, for its report.

use std::collections::{BTreeSet, HashMap};

use stanchion_catalog::{ImageList, ImportedImages};
use stanchion_jobs::{JobId, Jobs, State};
use stanchion_kernel::Uuid;

use super::outdated::{Disposition, outdated};
use crate::ShopError;

/// In ascending order of precedence, for a URL that has different states in the variants that share it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    Removed,
    Kept,
    Present,
    Waiting,
    Failed,
}

/// Findings about the lists of a batch.
#[derive(Default)]
pub(super) struct Tally {
    sources: HashMap<String, Status>,
    /// `None` for a job that has been deleted.
    jobs: HashMap<Uuid, Option<State>>,
    /// Dead letters of the lists that get no new jobs.
    pub(super) dead: BTreeSet<JobId>,
}

impl Tally {
    /// Counts the images of a list. Returns whether it needs new jobs, because it has changed or its jobs cannot run again.
    pub(super) async fn add(
        &mut self,
        jobs: &Jobs,
        list: &ImageList,
        has_changed: bool,
    ) -> Result<bool, ShopError> {
        let mut needs_jobs = has_changed;
        let mut has_removals = false;
        let mut dead = Vec::new();
        for old in outdated(list) {
            has_removals |= old.fate == Disposition::Remove;
            match old.fate {
                Disposition::Remove => self.note(&old.source, Status::Removed),
                Disposition::AwaitsVersion | Disposition::AwaitsAny => {
                    self.note(&old.source, Status::Kept);
                }
            }
        }
        for listed in &list.listed {
            let image = list.downloaded.get(&listed.source);
            let mut has_failed = false;
            if let Some(job) = listed.job.filter(|_| image.is_none() || has_removals) {
                let state = self.state(jobs, job).await?;
                // A completed job has added its image after the list was read.
                has_failed = matches!(state, None | Some(State::Cancelled | State::Dead));
                match state {
                    Some(State::Dead) => dead.push(JobId(job)),
                    _ => needs_jobs |= has_failed,
                }
            }
            let status = match image {
                Some(image) if list.images.contains_key(image) => Status::Present,
                Some(_deleted_by_a_client) => Status::Removed,
                None if has_failed => Status::Failed,
                None => Status::Waiting,
            };
            self.note(&listed.source, status);
        }
        if !needs_jobs {
            self.dead.extend(dead);
        }
        Ok(needs_jobs)
    }

    async fn state(&mut self, jobs: &Jobs, job: Uuid) -> Result<Option<State>, ShopError> {
        if let Some(known) = self.jobs.get(&job) {
            return Ok(*known);
        }
        let state = jobs.job_store().job(JobId(job)).await?.map(|job| job.state);
        self.jobs.insert(job, state);
        Ok(state)
    }

    fn note(&mut self, source: &str, status: Status) {
        let known = self.sources.entry(source.to_owned()).or_insert(status);
        *known = status.max(*known);
    }

    pub(super) fn counts(&self) -> ImportedImages {
        let count = |status| {
            self.sources
                .values()
                .filter(|other| **other == status)
                .count() as u64
        };
        ImportedImages {
            present: count(Status::Present),
            waiting: count(Status::Waiting),
            failed: count(Status::Failed),
            removed: count(Status::Removed),
            kept: count(Status::Kept),
        }
    }
}
