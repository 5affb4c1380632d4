//! The final removal of deleted products.

use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::query::Query;
use stanchion_store::{Statement, StoreError};

use crate::Catalog;
use crate::sql::{json, statement};

/// Time for which a deleted product can be restored.
pub(crate) const RESTORABLE: Duration = Duration::from_hours(30 * 24);
/// Time for which it keeps its row and its images. The margin lets a restore finish that began at
/// the last moment.
pub(crate) const RETENTION: Duration = RESTORABLE.saturating_add(Duration::from_mins(10));

const NAME: &str = "product_prune";
pub(crate) static PRODUCTS: Statement = statement(NAME, include_str!("retention/products.sql"));
pub(crate) static IMAGES: Statement = statement(NAME, include_str!("retention/images.sql"));
pub(crate) static PREVIOUS_SLUGS: Statement = statement(
    NAME,
    "DELETE FROM stanchion_catalog.former_slugs WHERE product_id {in ids $1}",
);
pub(crate) static IMAGE_LISTS: Statement = statement(
    NAME,
    "DELETE FROM stanchion_catalog.image_lists WHERE product_id {in ids $1}",
);
pub(crate) static VIEWS: Statement = statement(
    NAME,
    "DELETE FROM stanchion_catalog.views WHERE product_id {in ids $1}",
);

impl Catalog {
    /// Turns the images of up to `limit` products that can no longer be restored into
    /// [orphans](Catalog::orphaned_images). Returns the number of images.
    pub async fn orphan_expired_images(&self, limit: u32) -> Result<usize, StoreError> {
        let images = IMAGES
            .query()
            .bind_duration(RETENTION)
            .bind(i64::from(limit));
        self.clean_up(images).await
    }

    /// Runs a statement that returns the rows that it changes, and counts them.
    pub(crate) async fn clean_up(&self, query: Query) -> Result<usize, StoreError> {
        let mut tx = self.store.begin().await?;
        let rows = query.run_in(&mut tx, |_| Ok(())).await?.len();
        if rows == 0 {
            // An empty commit would count as the end of a disk fault.
            tx.rollback().await?;
        } else {
            tx.commit().await?;
        }
        Ok(rows)
    }

    /// Removes up to `limit` products that were deleted more than 30 days ago, and returns their
    /// number. Their previous prices and their history remain.
    ///
    /// The change feed gets no entry, because it has already reported the deletion. Several servers
    /// can call this at the same time.
    pub async fn prune_deleted(&self, limit: u32) -> Result<usize, StoreError> {
        let mut tx = self.store.begin().await?;
        let products = PRODUCTS
            .query()
            .bind_duration(RETENTION)
            .bind(i64::from(limit));
        let ids: Vec<Uuid> = products.run_in(&mut tx, |row| row.get("id")).await?;
        if ids.is_empty() {
            // An empty commit would count as the end of a disk fault.
            tx.rollback().await?;
            return Ok(0);
        }
        for sql in [&PREVIOUS_SLUGS, &IMAGE_LISTS, &VIEWS] {
            let query = sql.query().bind(json(&ids));
            query.run_in(&mut tx, |_| Ok(())).await?;
        }
        tx.commit().await?;
        Ok(ids.len())
    }
}
