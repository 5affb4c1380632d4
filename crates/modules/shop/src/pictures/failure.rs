//! Reasons and restarts of failed pictures.

use stanchion_catalog::PictureState;
use stanchion_jobs::{JobId, NewJob, Reason, State};
use stanchion_kernel::Uuid;

use super::Pictures;
use crate::AppError;

impl Pictures {
    /// Returns the reason why a picture has failed. Messages of transient errors are left out, because they can name servers.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn failure(&self, picture: Uuid) -> Result<String, AppError> {
        let Some(job) = self.jobs.ledger().job(JobId(picture)).await? else {
            return Ok("the job of the picture ended without a result and was deleted".to_owned());
        };
        let reason = match (job.state, job.reason, job.message) {
            (State::Dead, Some(Reason::Permanent), Some(message)) => return Ok(message),
            (State::Dead, Some(Reason::Timeout), _) => "rendering took too long",
            (State::Dead, Some(Reason::OutOfMemory), _) => "rendering needed too much memory",
            (State::Dead, Some(Reason::Crash | Reason::Poison | Reason::Panic), _) => {
                "rendering crashed"
            }
            (State::Dead, ..) => {
                "all attempts failed with errors of the server; the job has the details"
            }
            (State::Cancelled, ..) => "the job of the picture was cancelled",
            (State::Completed, ..) => "the job of the picture was completed without a rendition",
            _ => "an earlier attempt failed; the job was started again",
        };
        Ok(reason.to_owned())
    }

    /// Starts the job of a picture without renditions again if it has ended. `job` replaces a deleted one.
    ///
    /// Returns `false` for a cancelled or completed job, which cannot run again.
    pub(super) async fn restart(&self, picture: Uuid, job: NewJob) -> Result<bool, AppError> {
        let state = self.jobs.ledger().job(job.id).await?.map(|job| job.state);
        if state == Some(State::Dead) {
            self.jobs.requeue_paced(&[job.id], None, 1).await?;
        }
        let mut tx = self.store.begin().await?;
        let current = self.catalog.lock_picture(&mut tx, picture).await?;
        let is_stuck = current.state != PictureState::Ready
            && matches!(state, Some(State::Cancelled | State::Completed));
        if current.state == PictureState::Failed && !is_stuck {
            let pending = PictureState::Pending;
            self.catalog
                .settle_picture(Some(&mut tx), picture, pending, current.renditions)
                .await?;
            if state.is_none() {
                self.jobs.enqueue_all(Some(&mut tx), vec![job]).await?;
            }
        }
        tx.commit().await?;
        Ok(!is_stuck)
    }
}
