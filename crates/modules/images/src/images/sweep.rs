use std::time::Duration;

use metrics::counter;
use stanchion_catalog::{CatalogError, ImageState};
use stanchion_jobs::{JobId, JobsError};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_store::objects::{Objects, ObjectsError};

use super::Images;

/// Largest number of rows of each kind that one round handles.
const BATCH: u32 = 200;
/// Number of failures after which a round ends. The next round continues behind them.
const MAX_FAILURES: usize = 10;

impl Images {
    /// Cleans up at this interval, forever. Any number of servers can do so at the same time.
    ///
    /// A round deletes images of deleted products, marks images as failed if their job has ended
    /// without a result, and deletes unused files.
    pub async fn sweep(&self, interval: Duration) {
        let mut ticks = tokio::time::interval(interval);
        let mut orphan = None;
        let mut expired = None;
        let mut pending = None;
        let mut is_owner = true;
        // The first server of a new store claims it before a copy of the database can do so.
        self.report(self.claim().await, &mut is_owner);
        loop {
            ticks.tick().await;
            for result in [
                self.delete_orphans(&mut orphan).await,
                self.release_expired(&mut expired).await,
                self.fail_abandoned(&mut pending).await,
                self.collect().await,
            ] {
                self.report(result, &mut is_owner);
            }
        }
    }

    /// Logs an error. `is_owner` prevents that a foreign store is reported in every round.
    fn report(&self, result: Result<(), ShopError>, is_owner: &mut bool) {
        match result {
            Err(ShopError::Objects(
                error @ (ObjectsError::NotOwner { .. } | ObjectsError::OtherStore),
            )) => {
                if std::mem::take(is_owner) {
                    tracing::warn!(%error, "unused images are not deleted");
                }
            }
            Err(error) => tracing::warn!(%error, "cannot clean up images"),
            Ok(()) => {}
        }
    }

    /// Deletes the records of images whose product was deleted. `cursor` is the last image of the
    /// previous round.
    async fn delete_orphans(&self, cursor: &mut Option<Uuid>) -> Result<(), ShopError> {
        let orphans = self.catalog.orphaned_images(*cursor, BATCH).await?;
        each(orphans, cursor, |image| self.delete_orphan(image)).await;
        Ok(())
    }

    async fn delete_orphan(&self, image: Uuid) -> Result<(), ShopError> {
        let mut tx = self.store.begin().await?;
        self.catalog.forget_image(&mut tx, image).await?;
        Objects::release(&mut tx, image).await?;
        Ok(tx.commit().await?)
    }

    /// Gives up the originals of deleted images that can no longer be restored. `cursor` is the
    /// last one of the previous round.
    async fn release_expired(&self, cursor: &mut Option<Uuid>) -> Result<(), ShopError> {
        let expired = self.catalog.expired_images(*cursor, BATCH).await?;
        let release = |id| async move {
            let mut tx = self.store.begin().await?;
            self.catalog.forget_expired_image(&mut tx, id).await?;
            Objects::release(&mut tx, id).await?;
            Ok(tx.commit().await?)
        };
        each(expired, cursor, release).await;
        Ok(())
    }

    /// Marks pending images as failed if their job has ended. `cursor` is the last image of the
    /// previous round.
    async fn fail_abandoned(&self, cursor: &mut Option<Uuid>) -> Result<(), ShopError> {
        let pending = self.catalog.pending_images(*cursor, BATCH).await?;
        each(pending, cursor, |image| self.fail_if_ended(image)).await;
        Ok(())
    }

    async fn fail_if_ended(&self, image: Uuid) -> Result<(), ShopError> {
        if self.has_ended(image).await? {
            self.fail(image).await?;
        }
        Ok(())
    }

    /// Returns whether the job of an image has ended.
    ///
    /// Rendering updates the image in the transaction that completes the job. A completed job with
    /// a pending image was therefore completed by another worker, for example over HTTP.
    async fn has_ended(&self, image: Uuid) -> Result<bool, ShopError> {
        match self.jobs.get(JobId(image)).await {
            Ok(job) => Ok(job.state.is_final()),
            Err(JobsError::NoJob(_)) => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    async fn fail(&self, image: Uuid) -> Result<(), ShopError> {
        let mut tx = self.store.begin().await?;
        let mut locked = match self.catalog.lock_images_with(&mut tx, image).await {
            Err(CatalogError::NotFound) => return Ok(()),
            locked => locked?,
        };
        let current = locked.get_mut(image)?;
        if current.state != ImageState::Pending {
            return Ok(());
        }
        current.state = ImageState::Failed;
        self.commit(tx, locked).await?;
        tracing::warn!(%image, "an image has failed because its job ended without a result");
        Ok(())
    }

    async fn collect(&self) -> Result<(), ShopError> {
        if !self.settings.collect {
            return Ok(());
        }
        let collected = self.objects.collect(self.settings.grace, BATCH).await?;
        counter!("stanchion_images_objects_collected_total").increment(collected.deleted);
        Ok(())
    }
}

/// Handles the images of a page one after another, and moves the cursor. A failure does not stop
/// the others.
async fn each<F: Future<Output = Result<(), ShopError>>>(
    page: Vec<Uuid>,
    cursor: &mut Option<Uuid>,
    handle: impl Fn(Uuid) -> F,
) {
    let is_last = page.len() < BATCH as usize;
    let mut failures = 0;
    for image in page {
        *cursor = Some(image);
        if let Err(error) = handle(image).await {
            tracing::warn!(%error, %image, "cannot clean up an image");
            failures += 1;
            if failures == MAX_FAILURES {
                return;
            }
        }
    }
    if is_last {
        *cursor = None;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test]
    async fn failed_images_do_not_stop_the_others() {
        let failing = 15;
        let handled = RefCell::new(Vec::new());
        let handle = |image: Uuid| {
            let number = image.as_u128();
            let result = if number > failing {
                handled.borrow_mut().push(number);
                Ok(())
            } else {
                Err(ShopError::OriginalDeleted)
            };
            std::future::ready(result)
        };
        let mut cursor = None;
        for _ in 0..2 {
            let after = cursor.map_or(0, |last: Uuid| last.as_u128());
            let page = (after + 1..=20).map(Uuid::from_u128).collect();
            each(page, &mut cursor, handle).await;
        }
        assert_eq!(*handled.borrow(), [16, 17, 18, 19, 20]);
        assert_eq!(cursor, None, "the next round begins at the start");
    }
}
