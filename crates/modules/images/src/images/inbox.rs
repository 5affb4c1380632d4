//! The import of a file from the inbox, which behaves like a folder: the object key identifies the
//! image.
//!
//! Notifications arrive in any order, so a job ignores what its notification says about the
//! content, and reads the file as it is now. That leaves one race: a job reads the old bytes, the
//! file is overwritten, and the job for the new bytes finishes first. Modification times cannot
//! decide it, because S3 has whole seconds and sync tools preserve old times. Instead, each import
//! of a file stores a new id. A job that finds another id than before it read the file writes
//! nothing, and starts again.

mod folder;
mod names;

use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _};
use stanchion_catalog::{ImageEdit, InboxFile, LockedImages, Variant};
use stanchion_jobs::{Context, Failure, Job as _};
use stanchion_jobs_api::image_import::ImportImage;
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_store::Tx;
use stanchion_store::objects::{Inbox, ObjectsError};

use self::folder::OldImage;
use super::import::{check_variant, failure, link_if_several};
use super::rendered::Rendered;
use super::{Images, source_of};

/// Largest number of files of a variant that have the same bytes.
const MAX_COPIES: usize = 100;

/// A file that has been read and rendered.
struct File<'a> {
    key: &'a str,
    variant: Uuid,
    content_hash: [u8; 32],
    rendered: Rendered,
    /// Id of the last import of this key before the file was read.
    last_import: Option<Uuid>,
    /// Files of the variant with the same bytes that have left the inbox. Their image would
    /// otherwise keep its old place after a rename.
    renamed: Vec<String>,
}

impl Images {
    /// Gives a variant's product the current content of a file. An earlier image of that file stays
    /// until the new one is rendered.
    pub(super) async fn import_file(
        &self,
        variant: &Variant,
        key: &str,
        edit: &ImageEdit,
        context: &Context,
    ) -> Result<(), Failure> {
        let Some(inbox) = &self.settings.inbox else {
            let reason = "this worker has no `media.inbox`: set it";
            return Err(Failure::Error(reason.into()));
        };
        let product = variant.product_id;
        let before = self.catalog.stored_images(product).await?;
        let bytes = match inbox.read(key).await {
            Err(ObjectsError::NotFound) => {
                let reason = format!("`media.inbox` has no file {key:?}");
                return Err(Failure::permanent(reason));
            }
            // If the inbox responds, it is this file's fault and no outage. Its name may be too
            // long, for example.
            Err(ObjectsError::Unavailable(why)) => {
                inbox.probe().await?;
                let reason = format!("cannot read {key:?} from `media.inbox`: {why}");
                return Err(Failure::Error(reason.into()));
            }
            bytes => bytes?.map_err(ShopError::from).boxed(),
        };
        let upload = self.receive(ImportImage::KIND, product, bytes).await;
        let upload = upload.map_err(failure)?;
        let content_hash = *upload.hash.as_bytes();
        let previous_names = folder::previous_names(&before, key, variant.id, content_hash);
        let renamed = renamed(inbox, previous_names).await?;
        // Sync tools upload unchanged files again, and variants share their photos. Neither is
        // rendered twice.
        let source = source_of(&format!("inbox:{}", upload.hash));
        let _lock = self.downloads.sources.lock(&source).await;
        let rendered = if let Some(rendered) = self.find_rendered(&source).await? {
            rendered
        } else {
            self.check_store().await?;
            self.store_rendered(&upload, source).await?
        };
        let file = File {
            key,
            variant: variant.id,
            content_hash,
            rendered,
            last_import: folder::last_import(&before, key),
            renamed,
        };
        let write = async {
            let mut tx = self.store.begin().await?;
            let mut locked = self.catalog.lock_images(&mut tx, product).await?;
            if folder::last_import(&locked.images, key) != file.last_import {
                return Ok(false);
            }
            check_variant(&locked, variant)?;
            self.record_file(&mut tx, &mut locked, &file, edit).await?;
            context.complete(&mut tx).await?;
            self.commit(tx, locked).await?;
            Ok(true)
        };
        let is_current = self.cache.write(write, |_| Some(product)).await;
        if is_current.map_err(failure)? {
            Ok(())
        } else {
            Err(Failure::Snooze(Duration::ZERO))
        }
    }

    /// Adds or replaces the image of a file, and sorts the gallery.
    async fn record_file(
        &self,
        tx: &mut Tx,
        locked: &mut LockedImages,
        file: &File<'_>,
        edit: &ImageEdit,
    ) -> Result<(), ShopError> {
        folder::keep_chosen_order(&mut locked.images);
        let previous_links = folder::links(&locked.images);
        let (old, place) = folder::overwrite(&mut locked.images, file.key, file.content_hash);
        // The old image goes first, to make room in a full gallery.
        match &old {
            OldImage::Stays => {}
            OldImage::Removed(old) => locked.remove(*old),
            OldImage::Moved(old, to) => locked.edit(*old, &ImageEdit::moving_to(to))?,
        }
        let count = locked.images.len();
        let id = self.add_rendered(tx, locked, &file.rendered, false).await?;
        let is_new = locked.images.len() > count;
        if is_new && let Some(place) = &place {
            locked.edit(id, &ImageEdit::moving_to(place))?;
        }
        let origin = &mut locked.get_mut(id)?.inbox;
        if is_new {
            // `sort` sets the real position.
            origin.sorted_position = place.is_none_or(|place| place.is_sorted).then_some(0);
        } else {
            origin.is_upload |= origin.files.is_empty();
            if let Some(place) = place {
                origin.displaced.insert(file.key.to_owned(), place);
            }
        }
        for key in &file.renamed {
            origin.files.remove(key);
            origin.displaced.remove(key);
        }
        let imported = InboxFile {
            import: self.jobs.next_id().0,
            variant: file.variant,
        };
        origin.files.insert(file.key.to_owned(), imported);
        if edit.has_position() {
            origin.sorted_position = None;
        }
        locked.edit(id, edit)?;
        folder::sort(&mut locked.images);

        if let OldImage::Removed(old) = old {
            locked.pass_links(old, id);
        }
        // An old image that stays for the files of other variants no longer shows this one.
        for &(variant, image) in previous_links.difference(&folder::links(&locked.images)) {
            if image != id {
                locked.unlink(variant, image);
            }
        }
        link_if_several(locked, file.variant, id);
        Ok(())
    }
}

/// Returns those of the files with the bytes of a new file that no longer exist.
async fn renamed(inbox: &Inbox, previous_names: Vec<String>) -> Result<Vec<String>, Failure> {
    let mut renamed = Vec::new();
    let mut copies = 0;
    for key in previous_names {
        if inbox.contains(&key).await? {
            copies += 1;
        } else {
            renamed.push(key);
        }
    }
    if copies >= MAX_COPIES {
        let reason = format!("the variant already has {MAX_COPIES} copies of this file");
        return Err(Failure::permanent(reason));
    }
    Ok(renamed)
}
