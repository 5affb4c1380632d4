//! Which file each image of a product comes from, and where it belongs in the gallery. No I/O.

use stanchion_catalog::{Image, InboxImage, InboxOrigin};
use stanchion_kernel::Uuid;

use super::names::natural_order;

/// All images of a product, also those that have no file in the inbox.
pub(super) struct Folder(pub(super) Vec<InboxImage>);

impl Folder {
    /// Returns the id of the last import of a file.
    pub(super) fn last_import(&self, key: &str) -> Option<Uuid> {
        let mut images = self.0.iter();
        images.find_map(|it| it.origin.files.get(key).copied())
    }

    /// Returns the files that have the same bytes, unless `key` is one of them already. It is a copy of those, or has been renamed.
    pub(super) fn former_names(&self, key: &str, content_hash: [u8; 32]) -> Vec<String> {
        let same = self.0.iter().filter(|it| it.content_hash == content_hash);
        let same = same.filter(|it| !it.origin.files.contains_key(key));
        same.flat_map(|it| it.origin.files.keys().cloned())
            .collect()
    }

    /// Stops sorting the present images if a client has moved any of them. Later files are sorted among themselves.
    pub(super) fn keep_chosen_order(&mut self) {
        let was_moved =
            |it: &InboxImage| (it.origin.sorted_position).is_some_and(|at| at != it.position);
        if self.0.iter().any(was_moved) {
            for image in &mut self.0 {
                image.origin.sorted_position = None;
            }
        }
    }

    /// Takes a file with new bytes from its image. Returns that image if no other file has its bytes, so that it must be removed.
    pub(super) fn overwrite(&mut self, key: &str, content_hash: [u8; 32]) -> Option<InboxImage> {
        let is_outdated =
            |it: &InboxImage| it.content_hash != content_hash && it.origin.files.contains_key(key);
        let index = self.0.iter().position(is_outdated)?;
        let files = &mut self.0[index].origin.files;
        files.remove(key);
        files.is_empty().then(|| self.0.remove(index))
    }

    /// Returns the origin of the image with these bytes, after adding the image if it is new.
    pub(super) fn origin(
        &mut self,
        id: Uuid,
        content_hash: [u8; 32],
        is_sorted: bool,
    ) -> &mut InboxOrigin {
        let index = self.0.iter().position(|it| it.id == id);
        let index = index.unwrap_or(self.0.len());
        if index == self.0.len() {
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
            let current = gallery.iter().find(|it| it.id == image.id);
            image.position = current.map_or(image.position, |it| it.position);
        }
        let images = self.0.iter_mut();
        let mut sorted: Vec<_> =
            (images.filter(|it| it.origin.sorted_position.is_some())).collect();
        let mut positions: Vec<_> = sorted.iter().map(|it| it.position).collect();
        positions.sort_unstable();
        sorted.sort_by_cached_key(|it| it.origin.files.keys().map(|key| natural_order(key)).min());
        for (image, position) in sorted.into_iter().zip(positions) {
            (image.position, image.origin.sorted_position) = (position, Some(position));
        }
    }
}
