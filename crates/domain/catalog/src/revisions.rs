//! Revisions that write no fields: the deletion of a product, and a change of its images, of the
//! price that is paid, or of a quantity that is saved with it.

use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind, append};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError, Tx};

use crate::history::ChangeKind;
use crate::history::diff::Diff;
use crate::row::read_revision;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, IMAGE_TOPIC, Precondition, Product, ProductState, Revision};

pub(crate) static TOUCH: Statement =
    statement("product_touch", include_str!("revisions/touch.sql"));
pub(crate) static LEAVE_CATEGORIES: Statement = statement(
    "product_leave_categories",
    include_str!("revisions/leave_categories.sql"),
);
pub(crate) static DELETE_VARIANTS: Statement = statement(
    "product_delete",
    "DELETE FROM stanchion_catalog.variants WHERE product_id = $1",
);
static SAVE_QUANTITIES: Statement = statement(
    "product_save_quantities",
    include_str!("revisions/save_quantities.sql"),
);
static ORPHAN_IMAGES: Statement = statement(
    "image_orphan",
    "UPDATE stanchion_catalog.images SET state = 'orphaned' WHERE product_id = $1 AND NOT ($2 AND state = 'ready')",
);

impl Catalog {
    /// Deletes a product that the transaction has [locked](Catalog::lock_product). Its slug and its
    /// SKUs can be used again.
    ///
    /// If an action records the deletion, the product keeps its ready images for as long as it can
    /// be restored. The records of other images remain as orphans, so that their files can be
    /// deleted first.
    pub async fn delete(&self, tx: &mut Tx, product: &Product) -> Result<(), CatalogError> {
        let ids = json(&[product.id]);
        let touch = TOUCH.query_with(&["delete"]).bind(ids.clone());
        let revision = touch.run_in(tx, read_revision).await?.pop();
        let version = revision.ok_or(CatalogError::NotFound)?.version;
        for query in [
            DELETE_VARIANTS.query().bind(product.id),
            LEAVE_CATEGORIES.query().bind(ids),
            ORPHAN_IMAGES
                .query()
                .bind(product.id)
                .bind(self.action.is_some()),
        ] {
            query.run_in(tx, |_| Ok(())).await?;
        }
        let diff = Diff::of_deletion(product);
        self.record_product(tx, product, version, ChangeKind::Deleted, diff)
            .await?;
        let state = ProductState::deleted(product);
        let mut changes = vec![state.to_change(product.id, version, Kind::Deleted)];
        changes.extend(product.images.iter().map(|image| Change {
            topic: IMAGE_TOPIC.into(),
            key: image.id.to_string(),
            version,
            kind: Kind::Deleted,
            state: None,
        }));
        Ok(append(tx, changes).await?)
    }

    /// Notes that a save changes the quantities of these variants at these locations. `product` is
    /// locked, and has the save's new revision.
    ///
    /// A save sets 0 tents to 8, all of them ship, and its request is repeated. The stock is as
    /// expected again, so only the revision that the caller has read can tell the repetition from a
    /// new delivery.
    ///
    /// # Errors
    /// [`CatalogError::Changed`] if one of the quantities was saved after the caller's read. Roll
    /// back then.
    pub async fn note_saved_quantities(
        &self,
        tx: &mut Tx,
        product: &Product,
        quantities: &[(Uuid, String)],
        precondition: &Precondition,
    ) -> Result<(), CatalogError> {
        let query = SAVE_QUANTITIES
            .query()
            .bind(json(quantities))
            .bind(product.revision.version)
            .bind(precondition.read_version(product));
        if query.run_in(tx, |_| Ok(())).await?.len() == quantities.len() {
            return Ok(());
        }
        let version = product.revision.version - 1;
        Err(CatalogError::Changed { version })
    }

    /// Gives a locked product its next revision, and appends its entry to the change feed.
    pub async fn touch(&self, tx: &mut Tx, product: &Product) -> Result<Revision, CatalogError> {
        let revision = self.touch_all(tx, &[product.id]).await?.pop();
        revision.ok_or(CatalogError::NotFound)
    }

    /// Like [`Catalog::touch`], for several products. Returns one revision for each, in any order.
    pub(crate) async fn touch_all(
        &self,
        tx: &mut Tx,
        ids: &[Uuid],
    ) -> Result<Vec<Revision>, CatalogError> {
        let touch = TOUCH.query().bind(json(ids));
        let touched = touch.run_in(tx, read_touched).await?;
        let (revisions, changes): (Vec<Revision>, Vec<Change>) = touched.into_iter().unzip();
        append(tx, changes).await?;
        Ok(revisions)
    }
}

fn read_touched(row: &Row<'_>) -> Result<(Revision, Change), StoreError> {
    let revision = read_revision(row)?;
    let state = ProductState::kept(row.lossy_text("slug")?, row.get("is_public")?);
    let change = state.to_change(row.get("id")?, revision.version, Kind::Updated);
    Ok((revision, change))
}
