//! The import of a file from the inbox, which behaves like a folder: the object key identifies the image.
//!
//! Notifications arrive in any order, so a job ignores what its notification says about the content, and reads the file as it is now.
//! That leaves one race: a job reads the old bytes, the file is overwritten, and the job for the new bytes finishes first. Modification
//! times cannot decide it, because S3 has whole seconds and sync tools preserve old times. Instead, each import of a file stores a new
//! id. A job that finds another id than before it read the file writes nothing, and starts again.

mod folder;
mod names;

use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _};
use stanchion_catalog::ImageEdit;
use stanchion_jobs::{Context, Failure, Job as _};
use stanchion_kernel::Uuid;
use stanchion_store::Tx;
use stanchion_store::objects::{Inbox, Objects, ObjectsError};

use self::folder::{Folder, OldImage};
pub use self::names::is_ignored;
use super::import::failure;
use super::shared::Shared;
use super::{Images, ImportImage, source_of};
use crate::ShopError;

/// Largest number of files of a product that have the same bytes.
const MAX_COPIES: usize = 100;

/// A file that has been read and rendered.
struct File<'a> {
    key: &'a str,
    content_hash: [u8; 32],
    shared: Shared,
    /// Id of the last import of this key before the file was read.
    last_import: Option<Uuid>,
    /// Files with the same bytes that have left the inbox. Their image would otherwise keep its old place after a rename.
    renamed: Vec<String>,
}

impl Images {
    /// Gives a product the present content of a file. An earlier image of that file stays until the new one is rendered.
    pub(super) async fn import_file(
        &self,
        product: Uuid,
        key: &str,
        edit: ImageEdit,
        context: &Context,
    ) -> Result<(), Failure> {
        let Some(inbox) = &self.settings.inbox else {
            let reason = "this worker has no `media.inbox`: set it";
            return Err(Failure::Error(reason.into()));
        };
        let _slot = self.slot("inbox", "").map_err(failure)?;
        let folder = Folder(self.catalog.inbox_images(None, product).await?);
        let bytes = match inbox.read(key).await {
            Err(ObjectsError::NotFound) => {
                let reason = format!("`media.inbox` has no file {key:?}");
                return Err(Failure::permanent(reason));
            }
            bytes => bytes?.map_err(ShopError::from).boxed(),
        };
        let upload = self.receive(ImportImage::KIND, product, bytes).await;
        let upload = upload.map_err(failure)?;
        let content_hash = *upload.hash.as_bytes();
        let renamed = renamed(inbox, folder.former_names(key, content_hash)).await?;
        // Sync tools upload unchanged files again, and variants share their photos. Neither is rendered twice.
        let source = source_of(&format!("inbox:{}", upload.hash));
        let _lock = self.downloads.sources.lock(&source).await;
        let shared = match self.find_shared(&source).await? {
            Some(shared) => shared,
            None => self.store_rendered(&upload, source).await?,
        };
        let file = File {
            key,
            content_hash,
            shared,
            last_import: folder.last_import(key),
            renamed,
        };
        let write = async {
            let mut tx = self.store.begin().await?;
            let is_current = self.record_file(&mut tx, product, &file, edit).await?;
            if is_current {
                context.complete(&mut tx).await?;
                tx.commit().await?;
            }
            Ok(is_current)
        };
        let is_current = self.products.write(write, |_| Some(product)).await;
        if is_current.map_err(failure)? {
            Ok(())
        } else {
            Err(Failure::Snooze(Duration::ZERO))
        }
    }

    /// Adds or replaces the image of a file, and sorts the gallery. Returns `false` if another job has imported the file meanwhile.
    async fn record_file(
        &self,
        tx: &mut Tx,
        product: Uuid,
        file: &File<'_>,
        edit: ImageEdit,
    ) -> Result<bool, ShopError> {
        let catalog = &self.catalog;
        let before = catalog.lock_product(tx, product).await?.images;
        let stored = catalog.inbox_images(Some(tx), product).await?;
        let mut folder = Folder(stored.clone());
        if folder.last_import(file.key) != file.last_import {
            return Ok(false);
        }
        folder.keep_chosen_order();
        let (old, place) = folder.overwrite(file.key, file.content_hash, &before);
        // The old image goes first, to make room in a full gallery.
        match old {
            OldImage::Stays => {}
            OldImage::Removed(old) => {
                catalog.remove_image(Some(tx), old).await?;
                Objects::release(tx, old).await?;
            }
            OldImage::Moved(old, to) => {
                catalog
                    .edit_image(Some(tx), old, ImageEdit::moving_to(&to))
                    .await?;
            }
        }
        let id = self.add_shared(tx, product, &file.shared, false).await?;
        let is_sorted = place.as_ref().is_none_or(|place| place.is_sorted);
        let origin = folder.origin(id, file.content_hash, is_sorted);
        if let Some(place) = place {
            if before.iter().all(|image| image.id != id) {
                catalog
                    .edit_image(Some(tx), id, ImageEdit::moving_to(&place))
                    .await?;
            } else {
                origin.displaced.insert(file.key.to_owned(), place);
            }
        }
        for key in &file.renamed {
            origin.files.remove(key);
            origin.displaced.remove(key);
        }
        origin
            .files
            .insert(file.key.to_owned(), self.jobs.next_id().0);
        if edit.has_position() {
            origin.sorted_position = None;
        }
        folder.sort(&catalog.edit_image(Some(tx), id, edit).await?.images);
        let mut changed = folder.0;
        changed.retain(|image| !stored.contains(image));
        catalog.put_inbox_images(tx, product, changed).await?;
        Ok(true)
    }
}

/// Returns those of the files with the bytes of a new file that no longer exist.
async fn renamed(inbox: &Inbox, former_names: Vec<String>) -> Result<Vec<String>, Failure> {
    let mut renamed = Vec::new();
    let mut copies = 0;
    for key in former_names {
        if inbox.contains(&key).await? {
            copies += 1;
        } else {
            renamed.push(key);
        }
    }
    if copies >= MAX_COPIES {
        let reason = format!("the product already has {MAX_COPIES} copies of this file");
        return Err(Failure::permanent(reason));
    }
    Ok(renamed)
}
