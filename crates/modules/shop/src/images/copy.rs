//! Gives a product an image that another product has, without a second upload.

use stanchion_catalog::backend::original_of;
use stanchion_catalog::{ImageEdit, ImagePatch, ImageState, NewImage};
use stanchion_kernel::Uuid;
use stanchion_store::Tx;

use super::Images;
use super::shared::Shared;
use crate::ShopError;

/// An image that was read for [`Images::copy`].
pub(crate) struct ImageCopy {
    files: Shared,
    /// Whether it has all its renditions. Otherwise each copy gets a job that renders them.
    is_complete: bool,
    edit: ImageEdit,
}

impl Images {
    /// Reads an image; `None` if it does not exist or its product is deleted.
    pub(crate) async fn find_copy(&self, id: Uuid) -> Result<Option<ImageCopy>, ShopError> {
        // The backend returns the stored URLs of the renditions, without `media.public_url`.
        let product = (*self.catalog).product_of_image(id).await?.into_iter();
        let found = product
            .flat_map(|product| product.images)
            .find(|image| image.id == id);
        // The placeholder for an unreadable image has no size.
        let found = found.filter(|image| image.width > 0);
        let Some((image, (content_hash, bytes))) = found.zip(original_of(&self.store, id).await?)
        else {
            return Ok(None);
        };
        let has_format = |extension: &str| {
            let suffix = format!(".{extension}");
            image
                .renditions
                .iter()
                .any(|rendition| rendition.url.ends_with(&suffix))
        };
        let has_all_formats = self
            .settings
            .encodings
            .iter()
            .all(|encoding| has_format(encoding.extension()));
        let alt = image.alt;
        let position = None;
        Ok(Some(ImageCopy {
            is_complete: image.state == ImageState::Ready && has_all_formats,
            edit: ImageEdit::new(ImagePatch { alt, position })?,
            files: Shared {
                image: NewImage {
                    content_hash,
                    media_type: image.media_type,
                    bytes,
                    width: image.width,
                    height: image.height,
                    ..NewImage::default()
                },
                renditions: image.renditions,
            },
        }))
    }

    /// Adds the image after those of a product, unless the product has it already.
    pub(crate) async fn copy(
        &self,
        tx: &mut Tx,
        copy: &ImageCopy,
        product: Uuid,
    ) -> Result<(), ShopError> {
        if !copy.is_complete {
            let image = copy.files.image.clone();
            let record = self.record_original(tx, product, image, &copy.edit, None);
            return record.await.map(drop);
        }
        let id = self.add_shared(tx, product, &copy.files, false).await?;
        if copy.edit != ImageEdit::default() {
            let edit = copy.edit.clone();
            self.catalog.edit_image(Some(tx), id, edit).await?;
        }
        Ok(())
    }
}
