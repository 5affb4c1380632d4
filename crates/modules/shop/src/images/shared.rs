//! An image that many products share. It is rendered once, before it is added to them.

use std::time::Duration;

use bytes::Bytes;
use stanchion_catalog::{ImageState::Ready, NewImage, Rendition};
use stanchion_jobs::Failure;
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Extent, Key, RenderTask};
use stanchion_store::Tx;
use stanchion_store::objects::Objects;

use super::import::failure;
use super::lists::source_of;
use super::render::{USUAL_MEMORY_BYTES, published};
use super::sandbox::{self, ORIGINAL};
use super::upload::new_image;
use super::{IMPORT_QUEUE, Images, Upload, object_key};
use crate::ShopError;

/// An image without ids whose files are in the object store.
pub(super) struct Shared {
    pub(super) image: NewImage,
    pub(super) renditions: Vec<Rendition>,
}

impl Images {
    /// Renders an image once, as JPEG only, and adds it to all `products` in one transaction, ready for use.
    ///
    /// It needs no job, so that it delays no upload. It is decoded outside the sandbox, so `original` must never come from a client.
    pub async fn add_trusted(&self, products: &[Uuid], original: Bytes) -> Result<(), ShopError> {
        let add = async {
            let shared = self.store_trusted(original).await?;
            let mut tx = self.store.begin().await?;
            for &product in products {
                self.add_shared(&mut tx, product, &shared, false).await?;
            }
            Ok(tx.commit().await?)
        };
        self.products.write(add, |()| products.to_vec()).await
    }

    /// Gives a product the image in the state `ready`. Returns its id, which is an old one if the product has the same bytes already.
    ///
    /// The caller checks `max_per_product` for a listed image, because that may replace another.
    pub(super) async fn add_shared(
        &self,
        tx: &mut Tx,
        product_id: Uuid,
        shared: &Shared,
        is_listed: bool,
    ) -> Result<Uuid, ShopError> {
        let catalog = &self.catalog;
        let id = self.jobs.next_id().0;
        let mut new = shared.image.clone();
        new.id = id;
        new.product_id = product_id;
        new.is_listed = is_listed;
        let original = Key::Original(ContentHash(new.content_hash)).to_string();
        let added = catalog.add_image(Some(tx), new).await?;
        let images = added.product.images;
        let max = self.settings.max_per_product;
        if images
            .iter()
            .any(|image| image.id == added.id && image.state == Ready)
        {
            return Ok(added.id);
        } else if added.id == id && !is_listed && images.len() > max {
            return Err(ShopError::TooManyImages { max });
        }
        let urls = shared.renditions.iter().map(|rendition| &rendition.url);
        for key in urls.chain([&original]) {
            let key = object_key(key.trim_start_matches("/media/"))?;
            if !Objects::adopt(tx, added.id, &key).await? {
                return Err(ShopError::OriginalDeleted);
            }
        }
        let settle = catalog.settle_image(Some(tx), added.id, Ready, shared.renditions.clone());
        Ok(settle.await.map(|_| added.id)?)
    }

    /// Finds the image from `url` in any product. Keep the guard until the image is added: it is the slot and the lock of the URL.
    pub(super) async fn known(&self, url: &str) -> Result<(impl Send, Option<Shared>), Failure> {
        let slot = self.slot(IMPORT_QUEUE, url).map_err(failure)?;
        let source = source_of(url);
        let guard = (slot, self.downloads.sources.lock(&source).await);
        Ok((guard, self.find_shared(&source).await?))
    }

    /// Finds a ready image with this source in any product.
    pub(super) async fn find_shared(&self, source: &str) -> Result<Option<Shared>, Failure> {
        let Some((id, content_hash, bytes)) = self.catalog.image_of_source(source).await? else {
            return Ok(None);
        };
        // The backend returns the stored URLs of the renditions, without `media.public_url`.
        let product = (*self.catalog).product_of_image(id).await?.into_iter();
        let found = product
            .flat_map(|product| product.images)
            .find(|image| image.id == id);
        // The placeholder for an unreadable image has no renditions to share.
        let shared = found
            .filter(|image| image.state == Ready)
            .map(|image| Shared {
                image: NewImage {
                    content_hash,
                    media_type: image.media_type,
                    bytes,
                    width: image.width,
                    height: image.height,
                    source: Some(source.to_owned()),
                    ..NewImage::default()
                },
                renditions: image.renditions,
            });
        Ok(shared)
    }

    /// Downloads an image for `product`, and stores it with its renditions.
    pub(super) async fn store_url(&self, product: Uuid, url: &str) -> Result<Shared, Failure> {
        let upload = self.download(IMPORT_QUEUE, product, url).await;
        let upload = upload.inspect_err(|error| self.log_failure(url, error));
        let upload = upload.map_err(|error| match error {
            // The other jobs of the host go first. Otherwise one URL that always asks for a pause would keep all of them waiting.
            ShopError::HostPaused(wait) => {
                Failure::Snooze(wait + Duration::from_secs(1).max(wait / 10))
            }
            error => failure(error),
        })?;
        self.store_rendered(&upload, source_of(url)).await
    }

    /// Renders an image in all encodings in the sandbox, and stores it with its renditions.
    pub(super) async fn store_rendered(
        &self,
        upload: &Upload,
        source: String,
    ) -> Result<Shared, Failure> {
        let mut renditions = Vec::new();
        let original = upload.hash;
        let directory = upload.directory.path();
        let mut files = vec![(object_key(Key::Original(original))?, ORIGINAL.to_owned())];
        for &encoding in &self.settings.encodings {
            let recipe = self.settings.pipeline.recipe.clone();
            let task = RenderTask {
                original,
                encoding,
                recipe,
            };
            // The worker has planned nothing for this job, so the reservation also bounds the number of processes.
            let needed = upload.probed.memory_bytes.max(USUAL_MEMORY_BYTES);
            let reserved = self.renderings.reserve(IMPORT_QUEUE, needed).await;
            let render = sandbox::render(&self.settings, &task, directory);
            for file in self.measured(encoding, render).await? {
                let key = object_key(file.key())?;
                renditions.push(published(file.rendition, file.bytes, &key));
                files.push((key, file.name));
            }
            drop(reserved);
            // The next encoding uses the same file names.
            for (key, name) in std::mem::take(&mut files) {
                self.objects.stage(&key).await?;
                self.objects.put_file(&key, &directory.join(name)).await?;
            }
        }
        let mut image = new_image(original, upload.bytes, &upload.probed);
        image.source = Some(source);
        Ok(Shared { image, renditions })
    }

    /// Stores an original and its renditions.
    async fn store_trusted(&self, original: Bytes) -> Result<Shared, ShopError> {
        let pipeline = &self.settings.pipeline;
        let probed = pipeline.probe(&original, Extent::Whole)?;
        let hash = ContentHash::of(&original);
        let image = new_image(hash, original.len() as u64, &probed);
        let renderer = pipeline.clone();
        let bytes = original.clone();
        let render = tokio::task::spawn_blocking(move || renderer.render(&bytes, Encoding::Jpeg));
        let mut files = vec![(object_key(Key::Original(hash))?, original)];
        let mut renditions = Vec::new();
        for file in render.await.map_err(std::io::Error::from)?? {
            let key = object_key(Key::Rendition(ContentHash::of(&file.bytes), Encoding::Jpeg))?;
            renditions.push(published(file.rendition, file.bytes.len() as u64, &key));
            files.push((key, file.bytes.into()));
        }
        let puts = files.into_iter().map(|(key, bytes)| async move {
            self.objects.stage(&key).await?;
            Ok::<_, ShopError>(self.objects.put(&key, bytes).await?)
        });
        futures_util::future::try_join_all(puts).await?;
        Ok(Shared { image, renditions })
    }
}
