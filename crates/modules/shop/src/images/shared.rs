//! An image of the server itself that many products share.

use bytes::Bytes;
use stanchion_catalog::{ImageState, NewImage, Rendition};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Extent, Key};
use stanchion_store::objects::{ObjectKey, Objects};

use super::render::published;
use super::{Images, object_key};
use crate::ShopError;

impl Images {
    /// Renders an image once, as JPEG only, and adds it to all `products` in one transaction, ready for use.
    ///
    /// It needs no job, so that it delays no upload. It is decoded outside the sandbox, so `original` must never come from a client.
    ///
    /// # Errors
    /// As for [`Images::upload`].
    pub async fn add_trusted(&self, products: &[Uuid], original: Bytes) -> Result<(), ShopError> {
        let add = async {
            let (image, renditions, keys) = self.store_trusted(original).await?;
            let mut tx = self.store.begin().await?;
            for &product_id in products {
                let new = NewImage {
                    id: self.jobs.next_id().0,
                    product_id,
                    ..image.clone()
                };
                let id = self.catalog.add_image(Some(&mut tx), new).await?.id;
                // The files were staged a moment ago, so the grace period still protects them.
                Objects::hold(&mut tx, id, &keys).await?;
                self.catalog
                    .settle_image(Some(&mut tx), id, ImageState::Ready, renditions.clone())
                    .await?;
            }
            Ok(tx.commit().await?)
        };
        self.products.write(add, |()| None).await
    }

    /// Stores an original and its renditions. Returns the image without ids, its renditions and the keys of all files.
    async fn store_trusted(
        &self,
        original: Bytes,
    ) -> Result<(NewImage, Vec<Rendition>, Vec<ObjectKey>), ShopError> {
        let pipeline = &self.settings.pipeline;
        let (probed, hash) = (
            pipeline.probe(&original, Extent::Whole)?,
            ContentHash::of(&original),
        );
        let image = NewImage {
            id: Uuid::nil(),
            product_id: Uuid::nil(),
            content_hash: *hash.as_bytes(),
            media_type: probed.format.media_type().to_owned(),
            bytes: i64::try_from(original.len()).unwrap_or(i64::MAX),
            width: probed.upright().width.into(),
            height: probed.upright().height.into(),
        };
        let (renderer, bytes) = (pipeline.clone(), original.clone());
        let render = tokio::task::spawn_blocking(move || renderer.render(&bytes, Encoding::Jpeg));
        let (mut files, mut renditions) = (
            vec![(object_key(Key::Original(hash))?, original)],
            Vec::new(),
        );
        for file in render.await.map_err(std::io::Error::from)?? {
            let key = object_key(pipeline.recipe.key(&hash, &file.rendition))?;
            renditions.push(published(file.rendition, file.bytes.len() as u64, &key));
            files.push((key, file.bytes.into()));
        }
        let puts = files.into_iter().map(|(key, bytes)| async move {
            self.objects.stage(&key).await?;
            self.objects.put(&key, bytes).await?;
            Ok::<_, ShopError>(key)
        });
        let keys = futures_util::future::try_join_all(puts).await?;
        Ok((image, renditions, keys))
    }
}
