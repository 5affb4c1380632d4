//! Changes of a product's images in memory.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind};

use crate::CatalogError;
use crate::event::IMAGE_TOPIC;
use crate::model::{ImageEdit, ImageState, InboxOrigin, Original, Product, StoredImage};

/// The images of a locked product. No change is stored until
/// [`Catalog::save_images`](crate::Catalog::save_images).
#[derive(Debug)]
pub struct LockedImages {
    /// The images as they should be, in any order.
    pub images: Vec<StoredImage>,
    product: Product,
    stored: BTreeMap<Uuid, StoredImage>,
    /// The `image_ids` of each variant.
    links: BTreeMap<Uuid, Vec<Uuid>>,
    /// The images that were edited on purpose. Those that only make room for them get no entry in
    /// the change feed.
    edited: BTreeSet<Uuid>,
}

impl LockedImages {
    pub(super) fn new(product: Product, images: Vec<StoredImage>) -> Self {
        let variants = product.variants.iter();
        let links = variants.map(|variant| (variant.id, variant.fields.image_ids.clone()));
        let links = links.collect();
        let stored = images.iter().map(|image| (image.id, image.clone()));
        let stored = stored.collect();
        Self {
            images,
            product,
            stored,
            links,
            edited: BTreeSet::new(),
        }
    }

    /// Returns the product as it was when it was locked.
    pub fn product(&self) -> &Product {
        &self.product
    }

    /// Finds an image.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`].
    pub fn get_mut(&mut self, id: Uuid) -> Result<&mut StoredImage, CatalogError> {
        let found = self.images.iter_mut().find(|image| image.id == id);
        found.ok_or(CatalogError::NotFound)
    }

    /// Adds a pending image after the others, and returns it. If the product has the same bytes
    /// already, it returns that image instead.
    pub fn add(&mut self, id: Uuid, original: Original, is_listed: bool) -> &mut StoredImage {
        let is_same = |image: &StoredImage| image.original.content_hash == original.content_hash;
        if let Some(index) = self.images.iter().position(is_same) {
            let known = &mut self.images[index];
            // An upload takes a downloaded image over, so that no import removes it. A listed image
            // follows its URL.
            known.is_listed &= is_listed;
            if known.is_listed {
                known.original.source = original.source;
            }
            return known;
        }
        let last = self.images.iter().map(|image| image.position).max();
        let index = self.images.len();
        self.images.push(StoredImage {
            id,
            state: ImageState::Pending,
            position: last.map_or(0, |last| last + 1),
            alt: None,
            original,
            renditions: Vec::new(),
            is_listed,
            inbox: InboxOrigin::default(),
        });
        &mut self.images[index]
    }

    /// Changes the alternative text or the position of an image.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`].
    pub fn edit(&mut self, id: Uuid, edit: &ImageEdit) -> Result<(), CatalogError> {
        self.edited.insert(id);
        edit.apply(&mut self.images, id)
    }

    /// Removes an image. Its variants are not rewritten, because reads drop the ids of missing
    /// images.
    pub fn remove(&mut self, id: Uuid) {
        self.images.retain(|image| image.id != id);
    }

    /// Lists the stored images that have been removed.
    pub fn removed(&self) -> Vec<Uuid> {
        let mut removed: BTreeSet<Uuid> = self.stored.keys().copied().collect();
        for image in &self.images {
            removed.remove(&image.id);
        }
        removed.into_iter().collect()
    }

    /// Adds an image to the `image_ids` of a variant. Nothing happens if either of them is missing.
    pub fn link(&mut self, variant: Uuid, image: Uuid) {
        if let Some(ids) = self.links.get_mut(&variant)
            && !ids.contains(&image)
            && self.images.iter().any(|known| known.id == image)
        {
            ids.push(image);
        }
    }

    /// Takes an image out of the `image_ids` of a variant.
    pub fn unlink(&mut self, variant: Uuid, image: Uuid) {
        if let Some(ids) = self.links.get_mut(&variant) {
            ids.retain(|id| *id != image);
        }
    }

    /// Links the image `new` in place of `old` to all variants that have the latter.
    pub fn pass_links(&mut self, old: Uuid, new: Uuid) {
        for ids in self.links.values_mut().filter(|ids| ids.contains(&old)) {
            ids.retain(|id| *id != old && *id != new);
            ids.push(new);
        }
    }

    pub(super) fn stored(&self, id: Uuid) -> Option<&StoredImage> {
        self.stored.get(&id)
    }

    /// Returns the variants whose `image_ids` have changed, grouped by the new ones.
    pub(super) fn changed_links(&self) -> BTreeMap<Vec<Uuid>, Vec<Uuid>> {
        let mut changed: BTreeMap<Vec<Uuid>, Vec<Uuid>> = BTreeMap::new();
        for variant in &self.product.variants {
            let ids = &self.links[&variant.id];
            if *ids != variant.fields.image_ids {
                changed.entry(ids.clone()).or_default().push(variant.id);
            }
        }
        changed
    }

    /// Whether clients will see other `images` in the product.
    pub(super) fn has_changed_gallery(&self) -> bool {
        let has_changed = |image: &StoredImage| {
            let stored = self.stored(image.id);
            stored.is_none_or(|stored| is_settled(stored, image) || is_edited(stored, image))
        };
        self.images.len() != self.stored.len() || self.images.iter().any(has_changed)
    }

    /// Returns the entries for the images that were removed, settled or edited. A new image has
    /// none while it is pending.
    pub(super) fn feed_entries(&self, version: i64) -> Vec<Change> {
        let entry = |id: Uuid, kind: Kind, state: Option<ImageState>| Change {
            topic: IMAGE_TOPIC.into(),
            key: id.to_string(),
            version,
            kind,
            state: state.map(|state| state.as_str().into()),
        };
        let removed = self.removed().into_iter();
        let mut entries: Vec<_> = removed.map(|id| entry(id, Kind::Deleted, None)).collect();
        for image in &self.images {
            let state = match self.stored(image.id) {
                None if image.state != ImageState::Pending => Some(image.state),
                Some(stored) if is_settled(stored, image) => Some(image.state),
                Some(stored) if is_edited(stored, image) && self.edited.contains(&image.id) => None,
                _ => continue,
            };
            entries.push(entry(image.id, Kind::Updated, state));
        }
        entries
    }
}

/// Whether an image has got another state or other renditions.
pub(super) fn is_settled(stored: &StoredImage, image: &StoredImage) -> bool {
    stored.state != image.state || stored.renditions != image.renditions
}

fn is_edited(stored: &StoredImage, image: &StoredImage) -> bool {
    stored.position != image.position || stored.alt != image.alt
}
