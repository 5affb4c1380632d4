//! Deleted images that an undo can bring back.
//!
//! Only the private original is kept, so the public URLs of a deleted image still end soon. It
//! returns under a new id, and is rendered again.
//!
//! Shoppers see every image that belongs to no variant. So an undo must neither unlink the photo of
//! a disabled variant, nor bring it back without that variant.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError, Tx};

use super::diff::{IMAGES, VARIANT, listed_image, listed_images};
use super::reads::Recorded;
use super::{FieldDiff, Planned, SkipReason, first_id_at};
use crate::retention::{RESTORABLE, RETENTION};
use crate::row::read_id;
use crate::sql::{json, statement};
use crate::{Catalog, Original, Product, ProductInput, StoredImage};

const IMAGE_IDS: &str = "image_ids";

const NAME: &str = "image_deleted";
static KEEP: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.deleted_images (id, image_id, image) VALUES ($1, $2, $3)",
);
pub(crate) static FIND: Statement = statement(
    NAME,
    "SELECT id, image, is_restored FROM stanchion_catalog.deleted_images WHERE image_id {in ids $1}",
);
pub(crate) static MARK_RESTORED: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.deleted_images SET is_restored = true WHERE image_id = $1 AND NOT is_restored RETURNING 1",
);
pub(crate) static EXPIRED: Statement = statement(
    NAME,
    "SELECT id FROM stanchion_catalog.deleted_images WHERE id > $1 AND id < $2 ORDER BY id LIMIT $3",
);
pub(crate) static FORGET: Statement = statement(
    NAME,
    "DELETE FROM stanchion_catalog.deleted_images WHERE id = $1",
);

/// An image as it was when it was deleted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DeletedImage {
    /// Its id.
    pub id: Uuid,
    /// Its original.
    pub original: Original,
    /// Its position.
    pub position: i64,
    /// Its alternative text.
    pub alt: Option<String>,
    /// Ids of the variants that it showed.
    pub variants: Vec<Uuid>,
    /// Whether one of those variants was enabled.
    #[serde(default)]
    had_enabled_variant: bool,
    #[serde(skip)]
    is_restored: bool,
}

impl DeletedImage {
    /// Whether a product with only these variants would show it, although it may have been hidden.
    pub fn would_be_exposed(&self, mut variants: impl Iterator<Item = Uuid>) -> bool {
        !self.had_enabled_variant
            && !self.variants.is_empty()
            && !variants.any(|id| self.variants.contains(&id))
    }
}

impl Catalog {
    /// Keeps an image of a product that the transaction deletes. Returns the id of the record,
    /// which must own a reference to the original.
    pub async fn keep_deleted_image(
        &self,
        tx: &mut Tx,
        product: &Product,
        image: &StoredImage,
    ) -> Result<Uuid, StoreError> {
        let linked: Vec<_> = product
            .variants
            .iter()
            .filter(|variant| variant.fields.image_ids.contains(&image.id))
            .collect();
        let deleted = DeletedImage {
            id: image.id,
            // It returns as an upload, which no import removes.
            original: Original {
                source: None,
                ..image.original.clone()
            },
            position: image.position,
            alt: image.alt.clone(),
            variants: linked.iter().map(|variant| variant.id).collect(),
            had_enabled_variant: linked.iter().any(|variant| variant.fields.enabled),
            is_restored: false,
        };
        let id = self.ids.next();
        let keep = KEEP.query().bind(id).bind(image.id).bind(json(&deleted));
        keep.run_in(tx, |_| Ok(())).await?;
        Ok(id)
    }

    /// Notes that the transaction brings back a deleted image. Its original stays until the
    /// transaction ends.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if it is already back, or has expired.
    pub async fn mark_image_restored(&self, tx: &mut Tx, image: Uuid) -> Result<(), StoreError> {
        let mark = MARK_RESTORED.query().bind(image);
        if mark.run_in(tx, |_| Ok(())).await?.is_empty() {
            return Err(StoreError::Conflict("the image is already restored".into()));
        }
        Ok(())
    }

    /// Lists the ids of up to `limit` records of deleted images that can no longer be restored,
    /// after the id `after`.
    pub async fn expired_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, StoreError> {
        let query = EXPIRED
            .query()
            .bind(after.unwrap_or_default())
            .bind(first_id_at(
                self.store.clock().now().saturating_sub(RETENTION),
            ))
            .bind(i64::from(limit));
        query.read(&self.store, read_id).await
    }

    /// Deletes such a record. A missing one is not an error.
    pub async fn forget_expired_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), StoreError> {
        FORGET.query().bind(id).run_in(tx, |_| Ok(())).await?;
        Ok(())
    }

    /// Reads the images that these changes have deleted, as far as they are kept.
    pub(super) async fn deleted_images(
        &self,
        changes: &[Recorded],
        now: Timestamp,
    ) -> Result<Vec<DeletedImage>, StoreError> {
        let ids: Vec<&Value> = changes
            .iter()
            .flat_map(|change| &change.diff.fields)
            .filter(|diff| diff.field == IMAGES)
            .flat_map(|diff| diff.before.as_array().into_iter().flatten())
            .map(|image| &image["id"])
            .collect();
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let first_kept = first_id_at(now.saturating_sub(RESTORABLE));
        let found = FIND
            .query()
            .bind(json(&ids))
            .read(&self.store, read_deleted)
            .await?;
        let kept = found.into_iter().filter(|(id, _)| *id >= first_kept);
        Ok(kept.filter_map(|(_, image)| image).collect())
    }
}

/// Takes the deletions of `kept` images out of a product's changes, and returns the images that are
/// not back yet.
pub(super) fn take_deletions(
    changes: &mut [Recorded],
    kept: Vec<DeletedImage>,
) -> Vec<DeletedImage> {
    let mut restored = Vec::new();
    for mut image in kept {
        let id = json!(image.id);
        let mut is_deleted = false;
        for diff in changes
            .iter_mut()
            .flat_map(|change| &mut change.diff.fields)
        {
            let links = match diff.field.as_str() {
                IMAGE_IDS => diff.before.as_array(),
                VARIANT => diff.before[IMAGE_IDS].as_array(),
                _ => None,
            };
            // A save can unlink an image, or remove its variant, before it deletes it.
            if links.is_some_and(|ids| ids.contains(&id)) {
                image.variants.extend(diff.variant_id);
            }
            let (Some(before), Some(after)) = (diff.before.as_array_mut(), diff.after.as_array())
            else {
                continue;
            };
            let is_image = |listed: &Value| listed["id"] == id;
            if diff.field == IMAGES && !after.iter().any(is_image) {
                is_deleted |= before.iter().any(is_image);
                before.retain(|listed| !is_image(listed));
            }
        }
        if is_deleted && !image.is_restored {
            restored.push(image);
        }
    }
    for change in changes {
        change
            .diff
            .fields
            .retain(|diff| diff.field != IMAGES || diff.before != diff.after);
    }
    restored.sort_by_key(|image| image.position);
    restored
}

/// Lists the images that a product's changes have added. An undo leaves them in place.
pub(super) fn added(changes: &[Recorded]) -> Vec<Uuid> {
    let ids = |listed: &Value| -> Vec<Uuid> {
        let images = listed.as_array().into_iter().flatten();
        images
            .filter_map(|image| image["id"].as_str()?.parse().ok())
            .collect()
    };
    let mut added = Vec::new();
    for diff in changes.iter().flat_map(|change| &change.diff.fields) {
        if diff.field == IMAGES {
            let before = ids(&diff.before);
            added.extend(
                ids(&diff.after)
                    .into_iter()
                    .filter(|id| !before.contains(id)),
            );
        }
    }
    added
}

/// Lets the disabled variants of an undo's `input` keep the images that the action has `added`. A
/// variant that someone has disabled since keeps all its images.
pub(super) fn keep_hidden(
    product: &Product,
    input: &mut ProductInput,
    added: &[Uuid],
    planned: &mut Planned,
) {
    for variant in input.variants.iter_mut().filter(|new| !new.fields.enabled) {
        let Some(stored) = variant.id.and_then(|id| product.variant(id)) else {
            continue;
        };
        let is_disabled_since = planned.later.is_decided(variant.id, "enabled");
        let links = &mut variant.fields.image_ids;
        let kept: Vec<Uuid> = stored
            .fields
            .image_ids
            .iter()
            .filter(|id| !links.contains(id) && (is_disabled_since || added.contains(id)))
            .copied()
            .collect();
        if !kept.is_empty() {
            links.extend(kept);
            let detail = "The disabled variant keeps its image, or customers would see that.";
            planned.skip_part(
                SkipReason::Changed,
                IMAGE_IDS,
                Some(&stored.fields.sku),
                detail,
            );
        }
    }
}

/// Plans the return of deleted images to the product that an undo's `input` describes.
pub(super) fn plan_return(
    product: &Product,
    input: &ProductInput,
    mut deleted: Vec<DeletedImage>,
    planned: &mut Planned,
) {
    let count = deleted.len();
    deleted.retain(|image| !image.would_be_exposed(input.variants.iter().filter_map(|new| new.id)));
    if deleted.len() < count {
        let detail =
            "The variant that hid this image no longer exists. Restore that variant first.";
        planned.skip_part(SkipReason::Missing, IMAGES, None, detail);
    }
    if !deleted.is_empty() {
        planned.gallery = Some(describe(product, &deleted));
        planned.images = deleted;
    }
}

/// Describes the return of images for a preview.
fn describe(product: &Product, restored: &[DeletedImage]) -> FieldDiff {
    let before = listed_images(product);
    let mut after = before.clone();
    after.extend(
        restored
            .iter()
            .map(|image| listed_image(image.id, image.alt.as_deref())),
    );
    FieldDiff {
        field: IMAGES.to_owned(),
        variant_id: None,
        sku: None,
        before: before.into(),
        after: after.into(),
    }
}

/// Reads the id of a record, and its image unless that is damaged.
fn read_deleted(row: &Row<'_>) -> Result<(Uuid, Option<DeletedImage>), StoreError> {
    let is_restored = row.get("is_restored")?;
    let image = serde_json::from_str(&row.lossy_text("image")?).ok();
    let image = image.map(|image| DeletedImage {
        is_restored,
        ..image
    });
    Ok((row.get("id")?, image))
}
