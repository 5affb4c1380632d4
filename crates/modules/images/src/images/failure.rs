//! Reasons and restarts of failed images.

use stanchion_catalog::ImageState;
use stanchion_jobs::{JobId, NewJob, Reason, State};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;

use super::Images;

impl Images {
    /// Returns the reason why an image has failed. Messages of transient errors are left out,
    /// because they can name servers.
    pub async fn failure(&self, image: Uuid) -> Result<String, ShopError> {
        let Some(job) = self.jobs.job_store().job(JobId(image)).await? else {
            return Ok("the image's job ended without a result and was deleted".to_owned());
        };
        // A discarded dead letter is cancelled, but keeps the reason that the merchant needs.
        let is_discarded = job.state == State::Cancelled && job.reason != Some(Reason::Cancelled);
        let state = if is_discarded { State::Dead } else { job.state };
        let reason = match (state, job.reason, job.message) {
            (State::Dead, Some(Reason::Permanent), Some(message)) => return Ok(message),
            (State::Dead, Some(Reason::Timeout), _) => "rendering took too long",
            (State::Dead, Some(Reason::OutOfMemory), _) => "rendering needed too much memory",
            (State::Dead, Some(Reason::Crash | Reason::Poison | Reason::Panic), _) => {
                "rendering crashed"
            }
            (State::Dead, ..) => "all attempts failed with server errors; see the job for details",
            (State::Cancelled, ..) => "the image's job was cancelled",
            (State::Completed, ..) => "the image's job completed without a rendition",
            _ => "an earlier attempt failed; the job was started again",
        };
        Ok(reason.to_owned())
    }

    /// Starts the job of an image without renditions again if it has ended. `job` replaces a
    /// deleted one.
    ///
    /// Returns `false` for a cancelled or completed job, which cannot run again.
    pub(super) async fn restart(&self, image: Uuid, job: NewJob) -> Result<bool, ShopError> {
        let state = self
            .jobs
            .job_store()
            .job(job.id)
            .await?
            .map(|job| job.state);
        if state == Some(State::Dead) {
            self.jobs.requeue(&[job.id], None).await?;
        }
        let mut tx = self.store.begin().await?;
        let mut locked = self.catalog.lock_images_with(&mut tx, image).await?;
        let current = locked.get_mut(image)?;
        let is_stuck = current.state != ImageState::Ready
            && matches!(state, Some(State::Cancelled | State::Completed));
        if current.state == ImageState::Failed && !is_stuck {
            current.state = ImageState::Pending;
            if state.is_none() {
                self.jobs.enqueue_all(Some(&mut tx), vec![job]).await?;
            }
        }
        self.commit(tx, locked).await?;
        Ok(!is_stuck)
    }
}
