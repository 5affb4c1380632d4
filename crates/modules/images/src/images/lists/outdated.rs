//! Decides when an image that its list no longer contains can be removed.
//!
//! Shops change the URLs of images far more often than the images: `?v=1` becomes `?v=2`, or all
//! files move to another host. Until a new URL is downloaded, it is unknown whether it has the same
//! bytes, other bytes or none at all.

use stanchion_catalog::{ImageList, ListedImage};
use stanchion_kernel::Uuid;
use stanchion_media::ContentHash;

/// Number of characters at the start of a source that do not depend on the query of its URL.
const FILE_CHARS: usize = 8;

/// Returns the hash under which a URL is stored.
pub fn source_of(url: &str) -> String {
    let hash = |text: &str| ContentHash::of(text.as_bytes()).to_string();
    let file = url.split_once('?').map_or(url, |(file, _)| file);
    [&hash(file)[..FILE_CHARS], &hash(url)[..32]].concat()
}

/// Whether the URLs of two sources differ at most in their query.
pub fn is_same_file(source: &str, other: &str) -> bool {
    source.get(..FILE_CHARS) == other.get(..FILE_CHARS)
}

/// An image that an earlier list has added, and that the current one lacks.
pub(super) struct Outdated {
    pub(super) image: Uuid,
    pub(super) source: String,
    pub(super) fate: Disposition,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Disposition {
    /// Its replacement is ready, or it has none.
    Remove,
    /// Its URL is listed with another query, and is not downloaded yet.
    AwaitsVersion,
    /// Any of the new URLs that are not downloaded yet could be its replacement.
    AwaitsAny,
}

/// Lists the outdated images of a product.
pub(super) fn outdated(list: &ImageList) -> Vec<Outdated> {
    let is_lacking = |listed: &&ListedImage| !list.applied.downloaded.contains_key(&listed.source);
    let lacking: Vec<_> = list.listed.iter().filter(is_lacking).collect();
    let is_version = |source: &str| {
        list.applied
            .downloaded
            .keys()
            .any(|downloaded| is_same_file(downloaded, source))
    };
    let lacks_new_file = lacking
        .iter()
        .any(|listed| !listed.is_initial && !is_version(&listed.source));
    let judge = |image: Uuid| {
        let sources = list
            .applied
            .downloaded
            .iter()
            .filter(|download| *download.1 == image);
        let sources: Vec<&String> = sources.map(|download| download.0).collect();
        let is_related = |new: &ListedImage| {
            sources
                .iter()
                .any(|source| is_same_file(source, &new.source))
        };
        let fate = if list
            .listed
            .iter()
            .any(|listed| sources.contains(&&listed.source))
        {
            return None;
        } else if lacking.iter().copied().any(is_related) {
            Disposition::AwaitsVersion
        } else if lacks_new_file && !list.listed.iter().any(is_related) {
            Disposition::AwaitsAny
        } else {
            Disposition::Remove
        };
        Some(Outdated {
            image,
            source: String::clone(sources.first()?),
            fate,
        })
    };
    let removable = list.images.iter().filter(|(_, is_listed)| **is_listed);
    removable.filter_map(|(image, _)| judge(*image)).collect()
}
