//! Which file each image of a product comes from, and where it belongs in the gallery. No I/O.
//!
//! The functions get all images of a product, also those that have no file in the inbox.

use std::collections::BTreeSet;

use stanchion_catalog::{InboxPlace, StoredImage};
use stanchion_kernel::Uuid;

use super::names::natural_order;

/// What becomes of the image of an overwritten file.
pub(super) enum OldImage {
    Stays,
    Removed(Uuid),
    /// It goes to the previous place of another file with its bytes.
    Moved(Uuid, InboxPlace),
}

/// Returns the id of the last import of a file.
pub(super) fn last_import(images: &[StoredImage], key: &str) -> Option<Uuid> {
    let file = images.iter().find_map(|image| image.inbox.files.get(key));
    file.map(|file| file.import)
}

/// Returns the variant's files that have the same bytes, unless `key` has them already. It is a
/// copy of those, or has been renamed.
///
/// The files of other variants do not count. A lifecycle rule may have deleted them, and those
/// variants must keep the image.
pub(super) fn previous_names(
    images: &[StoredImage],
    key: &str,
    variant: Uuid,
    content_hash: [u8; 32],
) -> Vec<String> {
    images
        .iter()
        .filter(|image| image.original.content_hash == content_hash)
        .filter(|image| !image.inbox.files.contains_key(key))
        .flat_map(|image| &image.inbox.files)
        .filter(|(_, file)| file.variant == variant)
        .map(|(key, _)| key.clone())
        .collect()
}

/// Returns the pairs of a variant and an image that comes from one of its files.
pub(super) fn links(images: &[StoredImage]) -> BTreeSet<(Uuid, Uuid)> {
    let mut links = BTreeSet::new();
    for image in images.iter().filter(|image| !image.inbox.is_upload) {
        let files = image.inbox.files.values();
        links.extend(files.map(|file| (file.variant, image.id)));
    }
    links
}

/// Stops sorting the current images if a client has moved any of them. Later files are sorted among
/// themselves.
pub(super) fn keep_chosen_order(images: &mut [StoredImage]) {
    let was_moved = |image: &StoredImage| {
        let sorted = image.inbox.sorted_position;
        sorted.is_some_and(|at| at != image.position)
    };
    if images.iter().any(was_moved) {
        for image in images {
            image.inbox.sorted_position = None;
        }
    }
}

/// Takes a file with new bytes from its image. Returns the fate of that image, and the place that
/// the file keeps.
pub(super) fn overwrite(
    images: &mut [StoredImage],
    key: &str,
    content_hash: [u8; 32],
) -> (OldImage, Option<InboxPlace>) {
    let outdated = images.iter_mut().find(|image| {
        image.original.content_hash != content_hash && image.inbox.files.contains_key(key)
    });
    let Some(image) = outdated else {
        return (OldImage::Stays, None);
    };
    let origin = &mut image.inbox;
    let current = InboxPlace {
        alt: image.alt.clone(),
        position: image.position,
        is_sorted: origin.sorted_position.is_some(),
    };
    origin.files.remove(key);
    let previous = origin.displaced.remove(key);
    if origin.is_upload {
        return (OldImage::Stays, previous);
    }
    if origin.files.is_empty() {
        return (OldImage::Removed(image.id), previous.or(Some(current)));
    }
    // The image belongs to the next file only if this one has owned it, and no plain copy is left.
    if previous.is_none()
        && origin.files.len() == origin.displaced.len()
        && let Some((_, place)) = origin.displaced.pop_first()
    {
        origin.sorted_position = place.is_sorted.then_some(place.position);
        return (OldImage::Moved(image.id, place), Some(current));
    }
    (OldImage::Stays, previous)
}

/// Lets the sorted images exchange their positions, so that all other images keep theirs.
///
/// The file name counts before the directory. Each variant's first photo then stays ahead of a
/// later one that it shares with others.
pub(super) fn sort(images: &mut [StoredImage]) {
    let mut sorted: Vec<_> = images
        .iter_mut()
        .filter(|image| image.inbox.sorted_position.is_some())
        .collect();
    let mut positions: Vec<_> = sorted.iter().map(|image| image.position).collect();
    positions.sort_unstable();
    sorted.sort_by_cached_key(|image| {
        let keys = image.inbox.files.keys();
        keys.map(|key| natural_order(key)).min()
    });
    for (image, position) in sorted.into_iter().zip(positions) {
        image.position = position;
        image.inbox.sorted_position = Some(position);
    }
}
