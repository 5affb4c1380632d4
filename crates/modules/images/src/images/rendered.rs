//! Images that are rendered before they are added to a product, as downloads and files from the
//! inbox are.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use stanchion_catalog::{CatalogError, ImageState::Ready, LockedImages, Original, Rendition};
use stanchion_jobs::{Context, Failure};
use stanchion_jobs_api::image_import::{IMPORT_QUEUE, RENDER_WEIGHT};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Extent, Key, RenderTask};
use stanchion_shop::ShopError;
use stanchion_store::Tx;
use stanchion_store::objects::Objects;
use tokio::sync::OwnedMutexGuard;

use super::download::Slot;
use super::import::failure;
use super::lists::source_of;
use super::render::published;
use super::sandbox::{self, ORIGINAL};
use super::upload::describe;
use super::{Images, Upload, object_key};

/// Time after which a job that waits for a host lets its worker start other jobs. Without this
/// delay, a worker would claim jobs for all its download slots at once, and an urgent job would
/// wait until they are rendered.
const SLOW_DOWNLOAD: Duration = Duration::from_millis(250);

/// An image whose files are all in the object store.
pub struct Rendered {
    original: Original,
    renditions: Vec<Rendition>,
}

/// An image for [`Images::add_trusted`].
pub struct TrustedImage<'a> {
    /// The result of [`Images::store_trusted`].
    pub rendered: &'a Rendered,
    /// The ids of the variants that it shows.
    pub variants: Vec<Uuid>,
}

impl Images {
    /// Gives products their images in one transaction, ready for use. It needs no job, so that it
    /// delays no upload. Products that have been deleted are skipped.
    pub async fn add_trusted(
        &self,
        products: &[(Uuid, Vec<TrustedImage<'_>>)],
    ) -> Result<(), ShopError> {
        let add = async {
            let mut tx = self.store.begin().await?;
            for (product, images) in products {
                let mut locked = match self.catalog.lock_images(&mut tx, *product).await {
                    Err(CatalogError::NotFound) => continue,
                    locked => locked?,
                };
                for image in images {
                    let added = self.add_rendered(&mut tx, &mut locked, image.rendered, false);
                    let id = added.await?;
                    for variant in &image.variants {
                        locked.link(*variant, id);
                    }
                }
                self.catalog.save_images(&mut tx, locked).await?;
            }
            Ok(tx.commit().await?)
        };
        let ids: Vec<Uuid> = products.iter().map(|(id, _)| *id).collect();
        self.cache.write(add, |()| ids).await
    }

    /// Gives a product the image in the state `ready`. Returns its id, which is an old one if the
    /// product has the same bytes already.
    ///
    /// The caller checks `max_per_product` for a listed image, because that may replace another.
    pub(super) async fn add_rendered(
        &self,
        tx: &mut Tx,
        locked: &mut LockedImages,
        rendered: &Rendered,
        is_listed: bool,
    ) -> Result<Uuid, ShopError> {
        let max = self.settings.max_per_product;
        let is_full = locked.images.len() >= max;
        let new_id = self.jobs.next_id().0;
        let image = locked.add(new_id, rendered.original.clone(), is_listed);
        if image.state == Ready {
            return Ok(image.id);
        }
        if image.id == new_id && is_full && !is_listed {
            return Err(ShopError::TooManyImages { max });
        }
        let original = Key::Original(ContentHash(rendered.original.content_hash)).to_string();
        let urls = rendered.renditions.iter().map(|rendition| &rendition.url);
        for key in urls.chain([&original]) {
            let key = object_key(key.trim_start_matches("/media/"))?;
            if !Objects::adopt(tx, image.id, &key).await? {
                return Err(ShopError::OriginalDeleted);
            }
        }
        image.state = Ready;
        image.renditions.clone_from(&rendered.renditions);
        Ok(image.id)
    }

    /// Takes a download slot for a job, and locks its URL. Keep the lock until the image is added.
    pub(super) async fn take_turn(
        &self,
        url: &str,
        context: &Context,
    ) -> Result<(Slot, OwnedMutexGuard<()>), Failure> {
        let priority = context.claimed().priority;
        let slot = self.slot(IMPORT_QUEUE, url, priority).await;
        let slot = slot.map_err(failure)?;
        let lock = wait_for_host(context, self.downloads.sources.lock(&source_of(url))).await;
        Ok((slot, lock))
    }

    /// Finds a ready image with this source in any product.
    pub(super) async fn find_rendered(&self, source: &str) -> Result<Option<Rendered>, Failure> {
        let found = self.catalog.image_of_source(source).await?;
        Ok(found.map(|image| Rendered {
            original: image.original,
            renditions: image.renditions,
        }))
    }

    /// Downloads an image for `product`, and stores it with its renditions. The slot is free again
    /// before the image is decoded.
    pub(super) async fn store_url(
        &self,
        product: Uuid,
        url: &str,
        slot: Slot,
        context: &Context,
    ) -> Result<Rendered, Failure> {
        // Otherwise, each retry during an outage would download the file again.
        self.check_store().await?;
        let file = wait_for_host(context, self.download(product, url)).await;
        drop(slot);
        let upload = match file {
            Ok(file) => self.accept(IMPORT_QUEUE, file).await,
            Err(error) => Err(error),
        };
        let upload = upload.inspect_err(|error| self.log_failure(url, error));
        let upload = upload.map_err(|error| match error {
            // The other jobs of the host go first. Otherwise one URL that always asks for a pause
            // would keep all of them waiting.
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
    ) -> Result<Rendered, Failure> {
        let mut renditions = Vec::new();
        let original = upload.hash;
        let directory = upload.directory.path();
        // The original goes first, so that the retries during an outage of the store render
        // nothing.
        let key = object_key(Key::Original(original))?;
        self.stage(&key).await?;
        self.objects
            .put_file(&key, &directory.join(ORIGINAL))
            .await?;
        for &encoding in &self.settings.encodings {
            let recipe = self.settings.pipeline.recipe.clone();
            let task = RenderTask {
                original,
                encoding,
                recipe,
            };
            // Several slow downloads can end together, so the reservation also bounds the number of
            // processes.
            let needed = upload.probed.memory_bytes.max(RENDER_WEIGHT.memory_bytes);
            let reserved = self.renderings.reserve(IMPORT_QUEUE, needed).await;
            let render = sandbox::render(&self.settings, &task, directory);
            let files = self.measured(encoding, render).await?;
            drop(reserved);
            for file in files {
                let key = object_key(file.key())?;
                renditions.push(published(file.rendition, file.bytes.len() as u64, &key));
                self.stage(&key).await?;
                self.objects.put(&key, file.bytes).await?;
            }
        }
        let original = Original {
            source: Some(source),
            ..describe(original, upload.bytes, &upload.probed)
        };
        Ok(Rendered {
            original,
            renditions,
        })
    }

    /// Renders an image as JPEG only, and stores its files. It is decoded outside the sandbox, so
    /// `original` must never come from a client.
    pub async fn store_trusted(&self, original: Bytes) -> Result<Rendered, ShopError> {
        let pipeline = &self.settings.pipeline;
        let probed = pipeline.probe(&original, Extent::Whole)?;
        let hash = ContentHash::of(&original);
        let described = describe(hash, original.len() as u64, &probed);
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
            self.stage(&key).await?;
            Ok::<_, ShopError>(self.objects.put(&key, bytes).await?)
        });
        futures_util::future::try_join_all(puts).await?;
        Ok(Rendered {
            original: described,
            renditions,
        })
    }
}

/// Waits for a download. If it is slow, the worker renders other images in the meantime.
async fn wait_for_host<T>(context: &Context, download: impl Future<Output = T>) -> T {
    let mut download = pin!(download);
    match tokio::time::timeout(SLOW_DOWNLOAD, &mut download).await {
        Ok(result) => result,
        Err(_elapsed) => context.without_weight(download).await,
    }
}
