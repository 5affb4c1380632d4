//! Keeps the originals of deleted images, and brings the images back for an undo.

use std::time::Duration;

use stanchion_catalog::history::DeletedImage;
use stanchion_catalog::{ImageEdit, ImagePatch, ImageState, LockedImages, Original};
use stanchion_jobs::{JobId, Jobs, JobsError, NewJob};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Key, Recipe, RenderTask};
use stanchion_shop::{Shop, ShopError};
use stanchion_store::Tx;
use stanchion_store::objects::Objects;

use super::render::render_job;
use super::{Images, object_key};

impl Images {
    /// Keeps an image that is about to be deleted, if an undo can ask for it.
    pub(super) async fn keep_for_undo(
        &self,
        tx: &mut Tx,
        locked: &mut LockedImages,
        image: Uuid,
    ) -> Result<(), ShopError> {
        let image = locked.get_mut(image)?.clone();
        if !self.catalog.is_acting() || image.state == ImageState::Failed {
            return Ok(());
        }
        let owner = self
            .catalog
            .keep_deleted_image(tx, locked.product(), &image)
            .await?;
        hold_original(tx, owner, &image.original).await
    }
}

/// Adds deleted images to their product again, as if they were uploaded. Unlike [`Images`], it
/// needs no object store.
///
/// # Errors
/// [`ShopError::TooManyImages`], a conflict if one is already back, and errors of the database.
pub async fn restore_images(
    shop: &Shop,
    tx: &mut Tx,
    product: Uuid,
    images: &[DeletedImage],
) -> Result<(), ShopError> {
    let host = shop.host();
    let media = &shop.settings().media;
    let jobs = Jobs::new(stanchion_jobs::open(&host.store), host.ids.clone());
    let mut locked = shop.catalog().lock_images(tx, product).await?;
    for deleted in images {
        shop.catalog().mark_image_restored(tx, deleted.id).await?;
        let JobId(new_id) = jobs.next_id();
        // The product may have the same bytes again.
        let id = locked.add(new_id, deleted.original.clone(), false).id;
        for variant in &deleted.variants {
            locked.link(*variant, id);
        }
        if id != new_id {
            continue;
        }
        let max = media.max_per_product;
        if locked.images.len() > max {
            return Err(ShopError::TooManyImages { max });
        }
        let place = ImagePatch {
            alt: deleted.alt.clone(),
            position: Some(deleted.position),
        };
        locked.edit(id, &ImageEdit::new(place)?)?;
        hold_original(tx, id, &deleted.original).await?;
        // The worker uses its own recipe.
        let task = RenderTask {
            original: ContentHash(deleted.original.content_hash),
            encoding: Encoding::Jpeg,
            recipe: Recipe::default(),
        };
        let timeout = Duration::from_millis(media.render_timeout_ms);
        let job = NewJob {
            id: JobId(id),
            ..render_job(&jobs, id, task, timeout).map_err(JobsError::from)?
        };
        jobs.enqueue_all(Some(tx), vec![job]).await?;
    }
    Ok(shop.catalog().save_images(tx, locked).await?)
}

async fn hold_original(tx: &mut Tx, owner: Uuid, original: &Original) -> Result<(), ShopError> {
    let key = object_key(Key::Original(ContentHash(original.content_hash)))?;
    Ok(Objects::hold(tx, owner, &[key]).await?)
}
