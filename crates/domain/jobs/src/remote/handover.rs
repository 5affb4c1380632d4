//! Completes a worker's jobs and gives it the next ones, in one commit.

use stanchion_store::StoreError;
use tokio::sync::oneshot;
use tracing::Instrument as _;

use super::reports::observe_completed;
use super::{ClaimRequest, Completion, MAX_CLAIM, RemoteWorkers};
use crate::backend::{CompletionReport, is_rejection};
use crate::error::JobsError;
use crate::model::Claimed;

/// One result for each completion, and the claimed jobs.
type Handover = (Vec<Result<(), JobsError>>, Vec<Claimed>);

impl RemoteWorkers {
    /// Completes jobs like [`RemoteWorkers::complete`], and claims others in the same commit.
    ///
    /// The claim never waits, and never fails the completions. It gets no jobs unless this call has
    /// completed all of `jobs`, so a repeated call claims nothing. It also leaves suspects and
    /// parked jobs to [`RemoteWorkers::claim`]. If the future is dropped, claimed jobs return to
    /// the queue.
    pub async fn complete_and_claim(&self, jobs: Vec<Completion>, next: ClaimRequest) -> Handover {
        let count = jobs.len();
        let (response, handover) = oneshot::channel();
        let remote = self.clone();
        let work = async move {
            if let Err((_, not_delivered)) = response.send(remote.hand_over(jobs, &next).await) {
                remote.give_back(not_delivered).await;
            }
            if next.kinds.is_empty() {
                let _a_claim_reports_it = remote.unpark_all_kinds(&next.queue).await;
            }
        };
        tokio::spawn(work.in_current_span());
        handover.await.unwrap_or_else(|_| {
            let lost = StoreError::CommitUnknown("the report ended early".to_owned());
            (vec![Err(lost.into()); count], Vec::new())
        })
    }

    async fn hand_over(&self, jobs: Vec<Completion>, next: &ClaimRequest) -> Handover {
        let report = |job: &Completion| CompletionReport {
            fence: job.fence,
            result: job.result.clone(),
            within: self.1.0.clone(),
        };
        let reports = jobs.iter().map(report).collect();
        let state = self.state(&next.queue);
        let queues = self.unpaused(&next.queue);
        let max_jobs = next.max_jobs.min(MAX_CLAIM);
        let tried = self
            .claims(&state, &queues)
            .try_claim_after(reports, max_jobs, &next.kinds, self.holder(next))
            .await;
        let (attempts, claimed) = match tried {
            Ok(done) => done,
            Err(error) if is_rejection(&error) => (Vec::new(), Vec::new()),
            Err(error) => return (vec![Err(error.into()); jobs.len()], Vec::new()),
        };
        observe_completed(&attempts, self.0.clock.now());
        if attempts.len() == jobs.len() {
            return (vec![Ok(()); jobs.len()], claimed);
        }
        // This finds out what has become of each job. Completing one again has no effect.
        (self.complete(jobs).await, claimed)
    }
}
