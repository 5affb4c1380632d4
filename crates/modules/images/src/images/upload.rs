use std::os::unix::fs::OpenOptionsExt as _;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use stanchion_catalog::{
    CatalogError, FieldError, Image, ImageEdit, ImageState, LockedImages, Original,
};
use stanchion_jobs::{JobId, Traceparent};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Extent, Hasher, ImageInfo, Key, MediaError, PREFIX_BYTES};
use stanchion_shop::ShopError;
use stanchion_store::Tx;
use stanchion_store::objects::Objects;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt as _;

use super::leftovers::UPLOAD_PREFIX;
use super::sandbox::ORIGINAL;
use super::{Images, object_key};

/// A checked image in the working directory. It is deleted on drop.
#[derive(Debug)]
pub struct Upload {
    /// Alternative text and position, which also apply if the product has the image already.
    pub edit: ImageEdit,
    /// Id of a variant that the image shows.
    pub variant: Option<Uuid>,
    pub(super) directory: TempDir,
    pub(super) hash: ContentHash,
    pub(super) bytes: u64,
    pub(super) probed: ImageInfo,
}

/// A file in the working directory that has not been checked yet. It is deleted on drop.
pub(crate) struct SavedFile {
    directory: TempDir,
    hash: ContentHash,
    bytes: u64,
}

/// Describes an original that has no source.
pub(super) fn describe(hash: ContentHash, bytes: u64, probed: &ImageInfo) -> Original {
    Original {
        content_hash: *hash.as_bytes(),
        media_type: probed.format.media_type().to_owned(),
        bytes: i64::try_from(bytes).unwrap_or(i64::MAX),
        width: probed.upright().width.into(),
        height: probed.upright().height.into(),
        source: None,
    }
}

impl Images {
    /// Writes an image to the working directory and checks it. A wrong header ends the upload after
    /// the first megabyte. While checks wait for memory, they take turns by `sender`, so that one
    /// API key cannot block the others.
    ///
    /// # Errors
    /// `NotFound` for an unknown product, [`ShopError::SwitchedOff`], [`ShopError::Media`],
    /// [`ShopError::Undecodable`], [`ShopError::File`], and errors of `bytes`.
    pub async fn receive<E: From<ShopError>>(
        &self,
        sender: &str,
        product: Uuid,
        bytes: BoxStream<'_, Result<Bytes, E>>,
    ) -> Result<Upload, E> {
        // Checked first, so that a client with a wrong id does not have to send the whole file.
        self.cache.require_writable(product).await?;
        let file = self.save(bytes).await?;
        Ok(self.accept(sender, file).await?)
    }

    /// Writes a file to the working directory, and checks only its size and its header.
    pub(super) async fn save<E: From<ShopError>>(
        &self,
        mut bytes: BoxStream<'_, Result<Bytes, E>>,
    ) -> Result<SavedFile, E> {
        let pipeline = &self.settings.pipeline;
        let (mut file, directory) = self.create_file().await.map_err(ShopError::from)?;
        let mut hasher = Hasher::default();
        let mut prefix = Vec::new();
        let mut length = 0_u64;
        while let Some(chunk) = bytes.next().await {
            let chunk = chunk?;
            length += chunk.len() as u64;
            if length > pipeline.limits.bytes {
                let max_bytes = pipeline.limits.bytes;
                return Err(ShopError::from(MediaError::TooManyBytes { max_bytes }).into());
            }
            hasher.update(&chunk);
            let room = PREFIX_BYTES.saturating_sub(prefix.len());
            prefix.extend_from_slice(&chunk[..room.min(chunk.len())]);
            if room > 0 && prefix.len() == PREFIX_BYTES {
                match pipeline.probe(&prefix, Extent::Prefix) {
                    Ok(_) | Err(MediaError::PrefixTooShort) => {}
                    Err(error) => return Err(ShopError::from(error).into()),
                }
            }
            file.write_all(&chunk).await.map_err(ShopError::from)?;
        }
        file.flush().await.map_err(ShopError::from)?;
        Ok(SavedFile {
            directory,
            hash: hasher.finish(),
            bytes: length,
        })
    }

    /// Checks that a file is an acceptable image.
    pub(crate) async fn accept(&self, sender: &str, file: SavedFile) -> Result<Upload, ShopError> {
        let SavedFile {
            directory,
            hash,
            bytes,
        } = file;
        let probed = self.check(sender, directory.path(), hash, bytes).await?;
        Ok(Upload {
            edit: ImageEdit::default(),
            variant: None,
            directory,
            hash,
            bytes,
            probed,
        })
    }

    async fn create_file(&self) -> std::io::Result<(tokio::fs::File, TempDir)> {
        let parent = self.settings.directory.clone();
        let create = move || {
            let directory = TempDir::with_prefix_in(UPLOAD_PREFIX, parent)?;
            let file = std::fs::File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(directory.path().join(ORIGINAL))?;
            Ok((file.into(), directory))
        };
        tokio::task::spawn_blocking(create).await?
    }

    /// Stores the originals, then adds all images to the product in one transaction. Returns their
    /// ids in the same order.
    ///
    /// A known image keeps its id, and starts again if it has failed. It is replaced if its job was
    /// cancelled or completed. The job that renders an image has the image's id.
    ///
    /// # Errors
    /// [`ShopError::TooManyImages`], [`ShopError::OriginalDeleted`], and errors of the object store
    /// and of the database.
    pub async fn add(
        &self,
        product: Uuid,
        uploads: &[Upload],
        trace: Option<Traceparent>,
    ) -> Result<Vec<Uuid>, ShopError> {
        let add = self.store_and_record(product, uploads, trace);
        self.cache.write(add, |_| Some(product)).await
    }

    async fn store_and_record(
        &self,
        product: Uuid,
        uploads: &[Upload],
        trace: Option<Traceparent>,
    ) -> Result<Vec<Uuid>, ShopError> {
        for upload in uploads {
            let original = object_key(Key::Original(upload.hash))?;
            self.stage(&original).await?;
            self.objects
                .put_file(&original, &upload.directory.path().join(ORIGINAL))
                .await?;
        }
        let mut tx = self.store.begin().await?;
        let mut locked = self.catalog.lock_images(&mut tx, product).await?;
        let mut recorded = Vec::new();
        for upload in uploads {
            let record = self.record(&mut tx, &mut locked, upload, trace.clone());
            recorded.push(record.await?);
        }
        self.commit(tx, locked).await?;
        let mut ids = Vec::new();
        for (upload, (mut id, may_have_failed)) in uploads.iter().zip(recorded) {
            // An earlier copy in the same call may have replaced the image.
            if let Some(copy) = uploads[..ids.len()]
                .iter()
                .position(|other| other.hash == upload.hash)
            {
                id = ids[copy];
            } else if may_have_failed
                && !self
                    .restart(id, self.first_job(id, upload.hash, trace.clone())?)
                    .await?
            {
                id = self.replace(id, upload, trace.clone()).await?;
            }
            ids.push(id);
        }
        Ok(ids)
    }

    /// Replaces an image whose job cannot run again. The new one shows the same variants.
    async fn replace(
        &self,
        old: Uuid,
        upload: &Upload,
        trace: Option<Traceparent>,
    ) -> Result<Uuid, ShopError> {
        let mut tx = self.store.begin().await?;
        let mut locked = self.catalog.lock_images_with(&mut tx, old).await?;
        locked.remove(old);
        let (new, _) = self.record(&mut tx, &mut locked, upload, trace).await?;
        locked.pass_links(old, new);
        self.commit(tx, locked).await?;
        Ok(new)
    }

    /// Adds an image with the reference to its original and its job. Returns its id, and whether it
    /// is known and not ready.
    async fn record(
        &self,
        tx: &mut Tx,
        locked: &mut LockedImages,
        upload: &Upload,
        trace: Option<Traceparent>,
    ) -> Result<(Uuid, bool), ShopError> {
        let JobId(new_id) = self.jobs.next_id();
        let original = describe(upload.hash, upload.bytes, &upload.probed);
        let image = locked.add(new_id, original, false);
        let id = image.id;
        let is_ready = image.state == ImageState::Ready;
        locked.edit(id, &upload.edit)?;
        if let Some(variant) = upload.variant {
            if locked.product().variant(variant).is_none() {
                let message = "must be the id of one of this product's variants";
                return Err(CatalogError::from(FieldError::new("/variant", message)).into());
            }
            locked.link(variant, id);
        }
        if id != new_id {
            return Ok((id, !is_ready));
        }
        let max = self.settings.max_per_product;
        if locked.images.len() > max {
            return Err(ShopError::TooManyImages { max });
        }
        if !Objects::adopt(tx, id, &object_key(Key::Original(upload.hash))?).await? {
            return Err(ShopError::OriginalDeleted);
        }
        let job = self.first_job(id, upload.hash, trace)?;
        self.jobs.enqueue_all(Some(tx), vec![job]).await?;
        Ok((id, false))
    }

    /// Changes the alternative text or the position of an image.
    ///
    /// # Errors
    /// `NotFound`, [`ShopError::SwitchedOff`], errors of the database.
    pub async fn edit(&self, image: Uuid, edit: ImageEdit) -> Result<Image, ShopError> {
        let write = async {
            let mut tx = self.store.begin().await?;
            let mut locked = self.catalog.lock_images_with(&mut tx, image).await?;
            let product = locked.product().id;
            locked.edit(image, &edit)?;
            self.commit(tx, locked).await?;
            Ok(product)
        };
        let product = self.cache.write(write, |product| Some(*product)).await?;
        let product = self.catalog.stored_product(product).await?;
        let mut images = product.into_iter().flat_map(|product| product.images);
        let edited = images.find(|other| other.id == image);
        Ok(edited.ok_or(CatalogError::NotFound)?)
    }

    /// Deletes an image and returns the id of its product. Its renditions can be read until they
    /// are collected.
    ///
    /// # Errors
    /// `NotFound`, [`ShopError::SwitchedOff`], errors of the database.
    pub async fn delete(&self, image: Uuid) -> Result<Uuid, ShopError> {
        self.cache
            .write(self.remove(image), |product| Some(*product))
            .await
    }

    async fn remove(&self, image: Uuid) -> Result<Uuid, ShopError> {
        let mut tx = self.store.begin().await?;
        let locked = self.catalog.lock_images_with(&mut tx, image).await?;
        let product = locked.product().id;
        super::delete_images(&self.catalog, &mut tx, locked, &[image]).await?;
        tx.commit().await?;
        // A failure is harmless: the job finds no image and ends.
        if let Err(error) = self.jobs.job_store().cancel(JobId(image)).await {
            tracing::debug!(%error, %image, "cannot cancel the job of a deleted image");
        }
        Ok(product)
    }
}
