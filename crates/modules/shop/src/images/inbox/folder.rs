//! Which file each image of a product comes from, and where it belongs in the gallery. No I/O.

use stanchion_catalog::{Image, InboxImage, InboxOrigin, InboxPlace};
use stanchion_kernel::Uuid;

use super::names::natural_order;

/// All images of a product, also those that have no file in the inbox.
pub(super) struct Folder(pub(super) Vec<InboxImage>);

/// What becomes of the image of an overwritten file.
pub(super) enum OldImage {
    Stays,
    Removed(Uuid),
    /// It goes to the former place of another file with its bytes.
    Moved(Uuid, InboxPlace),
}

impl Folder {
    /// Returns the id of the last import of a file.
    pub(super) fn last_import(&self, key: &str) -> Option<Uuid> {
        let mut images = self.0.iter();
        images.find_map(|image| image.origin.files.get(key).copied())
    }

    /// Returns the files that have the same bytes, unless `key` is one of them already. It is a copy of those, or has been renamed.
    pub(super) fn former_names(&self, key: &str, content_hash: [u8; 32]) -> Vec<String> {
        let same = self
            .0
            .iter()
            .filter(|image| image.content_hash == content_hash);
        let same = same.filter(|image| !image.origin.files.contains_key(key));
        same.flat_map(|image| image.origin.files.keys().cloned())
            .collect()
    }

    /// Stops sorting the present images if a client has moved any of them. Later files are sorted among themselves.
    pub(super) fn keep_chosen_order(&mut self) {
        let was_moved = |image: &InboxImage| {
            image
                .origin
                .sorted_position
                .is_some_and(|at| at != image.position)
        };
        if self.0.iter().any(was_moved) {
            for image in &mut self.0 {
                image.origin.sorted_position = None;
            }
        }
    }

    /// Takes a file with new bytes from its image. Returns the fate of that image, and the place that the file keeps.
    pub(super) fn overwrite(
        &mut self,
        key: &str,
        content_hash: [u8; 32],
        gallery: &[Image],
    ) -> (OldImage, Option<InboxPlace>) {
        let is_outdated = |image: &InboxImage| {
            image.content_hash != content_hash && image.origin.files.contains_key(key)
        };
        let Some(index) = self.0.iter().position(is_outdated) else {
            return (OldImage::Stays, None);
        };
        let InboxImage { id, origin, .. } = &mut self.0[index];
        let id = *id;
        let present = gallery
            .iter()
            .find(|image| image.id == id)
            .map(|image| InboxPlace {
                alt: image.alt.clone(),
                position: image.position,
                is_sorted: origin.sorted_position.is_some(),
            });
        origin.files.remove(key);
        let former = origin.displaced.remove(key);
        if origin.is_upload {
            return (OldImage::Stays, former);
        }
        if origin.files.is_empty() {
            self.0.remove(index);
            return (OldImage::Removed(id), former.or(present));
        }
        // The image belongs to the next file only if this one has owned it, and no plain copy is left.
        if former.is_none()
            && origin.files.len() == origin.displaced.len()
            && let Some((_, place)) = origin.displaced.pop_first()
        {
            origin.sorted_position = place.is_sorted.then_some(place.position);
            return (OldImage::Moved(id, place), present);
        }
        (OldImage::Stays, former)
    }

    /// Returns the origin of the image with these bytes, after adding the image if it is new.
    pub(super) fn origin(
        &mut self,
        id: Uuid,
        content_hash: [u8; 32],
        is_sorted: bool,
    ) -> &mut InboxOrigin {
        let index = self.0.iter().position(|image| image.id == id);
        let index = index.unwrap_or(self.0.len());
        if let Some(known) = self.0.get_mut(index) {
            known.origin.is_upload |= known.origin.files.is_empty();
        } else {
            // `sort` sets both positions.
            self.0.push(InboxImage {
                id,
                content_hash,
                position: 0,
                origin: InboxOrigin {
                    sorted_position: is_sorted.then_some(0),
                    ..InboxOrigin::default()
                },
            });
        }
        &mut self.0[index].origin
    }

    /// Lets the sorted images exchange the positions that they have in `gallery`, so that all other images keep theirs.
    pub(super) fn sort(&mut self, gallery: &[Image]) {
        for image in &mut self.0 {
            let current = gallery.iter().find(|other| other.id == image.id);
            image.position = current.map_or(image.position, |other| other.position);
        }
        let images = self.0.iter_mut();
        let mut sorted: Vec<_> = images
            .filter(|image| image.origin.sorted_position.is_some())
            .collect();
        let mut positions: Vec<_> = sorted.iter().map(|image| image.position).collect();
        positions.sort_unstable();
        sorted.sort_by_cached_key(|image| {
            image
                .origin
                .files
                .keys()
                .map(|key| natural_order(key))
                .min()
        });
        for (image, position) in sorted.into_iter().zip(positions) {
            image.position = position;
            image.origin.sorted_position = Some(position);
        }
    }
}
