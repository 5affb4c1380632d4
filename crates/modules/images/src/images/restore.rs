//! Deletes images but keeps their originals, and brings the images back for an undo.

use std::time::Duration;

use stanchion_catalog::history::DeletedImage;
use stanchion_catalog::{Catalog, ImageEdit, ImagePatch, ImageState, LockedImages, Original};
use stanchion_jobs::{JobId, Jobs, JobsError, NewJob};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Key, Recipe, RenderTask};
use stanchion_shop::{Shop, ShopError};
use stanchion_store::objects::Objects;
use stanchion_store::{StoreError, Tx};

use super::object_key;
use super::render::render_job;

/// Deletes images of a product, and keeps them if an undo can ask for them. Unlike
/// [`Images`](super::Images), it needs no object store.
///
/// # Errors
/// `NotFound` if the product lacks one of them, and errors of the database.
pub async fn delete_images(
    catalog: &Catalog,
    tx: &mut Tx,
    mut locked: LockedImages,
    images: &[Uuid],
) -> Result<(), ShopError> {
    for &id in images {
        let image = locked.get_mut(id)?.clone();
        if catalog.is_acting() && image.state != ImageState::Failed {
            let owner = catalog
                .keep_deleted_image(tx, locked.product(), &image)
                .await?;
            hold_original(tx, owner, &image.original).await?;
        }
        locked.remove(id);
        Objects::release(tx, id).await?;
    }
    Ok(catalog.save_images(tx, locked).await?)
}

/// Adds deleted images to their product again, as if they were uploaded. It needs no object store
/// either.
///
/// # Errors
/// [`ShopError::TooManyImages`], a conflict if one is already back or has lost the variant that hid
/// it, and errors of the database.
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
        let variants = locked.product().variants.iter().map(|variant| variant.id);
        if deleted.would_be_exposed(variants) {
            return Err(StoreError::Conflict("the image's variant has been deleted".into()).into());
        }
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
