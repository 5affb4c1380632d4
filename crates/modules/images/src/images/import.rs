//! The job `image.import`, which adds a file from the inbox or from a URL to the product of a
//! variant.

use stanchion_catalog::{ImageEdit, ImagePatch, LockedImages, Variant, check_sku, normalize_sku};
use stanchion_jobs::{Context, Failure};
use stanchion_jobs_api::image_import::{ImportArgs, ImportFile, is_ignored};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;

use super::{Images, source_of};

impl Images {
    pub(super) async fn import(&self, args: ImportArgs, context: &Context) -> Result<(), Failure> {
        let ImportArgs {
            sku,
            file,
            alt,
            position,
            if_exists,
        } = args;
        if matches!(&file, ImportFile::Key(key) if is_ignored(key)) {
            return Ok(());
        }
        if if_exists
            && let (ImportFile::Key(key), Some(inbox)) = (&file, &self.settings.inbox)
            && !inbox.contains(key).await?
        {
            return Ok(());
        }
        let edit = ImageEdit::new(ImagePatch { alt, position }).map_err(|_| {
            Failure::permanent("`alt` must have at most 1,000 printable characters, and `position` must be from 0 to 1,000,000")
        })?;
        let sku = normalize_sku(sku);
        if check_sku(&sku).is_err() {
            return Err(Failure::permanent(format!("{sku:?} is not a valid SKU")));
        }
        let mut found = self.catalog.variants_by_sku(&[&sku], false).await?;
        let Some(found) = found.pop().flatten() else {
            let reason = format!("no variant has the SKU {sku:?} yet");
            return Err(Failure::Error(reason.into()));
        };
        let variant = &found.variant;
        match file {
            ImportFile::Key(key) => self.import_file(variant, &key, &edit, context).await,
            ImportFile::Url(url) => self.import_url(variant, &url, &edit, context).await,
        }
    }

    async fn import_url(
        &self,
        variant: &Variant,
        url: &str,
        edit: &ImageEdit,
        context: &Context,
    ) -> Result<(), Failure> {
        let product = variant.product_id;
        let (slot, _lock) = self.take_turn(url, context).await?;
        let rendered = match self.find_rendered(&source_of(url)).await? {
            Some(known) => known,
            None => self.store_url(product, url, slot, context).await?,
        };
        let add = async {
            let mut tx = self.store.begin().await?;
            let mut locked = self.catalog.lock_images(&mut tx, product).await?;
            check_variant(&locked, variant)?;
            let image = self
                .add_rendered(&mut tx, &mut locked, &rendered, false)
                .await?;
            locked.edit(image, edit)?;
            link_if_several(&mut locked, variant.id, image);
            self.commit(tx, locked).await
        };
        let added = self.cache.write(add, |()| Some(product));
        added.await.map_err(failure)
    }
}

/// Fails if a variant has been removed while its image was loading. Shoppers would see an image
/// without variants, even if that one was disabled.
pub(super) fn check_variant(locked: &LockedImages, variant: &Variant) -> Result<(), ShopError> {
    match locked.product().variant(variant.id) {
        Some(_) => Ok(()),
        None => Err(ShopError::UnknownSkus(vec![variant.fields.sku.clone()])),
    }
}

/// Links an image to a variant, unless that is the only one: the image then shows the product as a
/// whole.
pub(super) fn link_if_several(locked: &mut LockedImages, variant: Uuid, image: Uuid) {
    if locked.product().variants.len() > 1 {
        locked.link(variant, image);
    }
}

/// Decides whether and when a job that adds an image runs again.
pub(super) fn failure(error: ShopError) -> Failure {
    match error {
        ShopError::HostBusy(turn) | ShopError::HostPaused(turn) => Failure::Snooze(turn),
        ShopError::BadUrl(_)
        | ShopError::Media(_)
        | ShopError::Undecodable(_)
        | ShopError::TooManyImages { .. } => Failure::permanent(error),
        error => error.into(),
    }
}
