use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

/// An image of a product, as the import from the inbox sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InboxImage {
    /// Id of the image.
    pub id: Uuid,
    /// BLAKE3 hash of the original.
    pub content_hash: [u8; 32],
    /// Position among the images of the product.
    pub position: i64,
    /// Its files in the inbox.
    pub origin: InboxOrigin,
}

/// The files in the inbox that have the bytes of an image. The default is that of an image from anywhere else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxOrigin {
    /// Object key of each file, with an id that is new after each import of the file.
    pub files: BTreeMap<String, Uuid>,
    /// The position that the image has got for its file name; `None` if a client has chosen its position.
    pub sorted_position: Option<i64>,
    /// Whether the product had the image before any file had its bytes. No file replaces it then.
    pub is_upload: bool,
    /// The former places of those files that have lost their own image by being overwritten with the bytes of this one. That is the first
    /// half of a swap of two files, or of a renumbering.
    pub displaced: BTreeMap<String, InboxPlace>,
}

/// What the image of a file passes on to the image of its next content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxPlace {
    /// Alternative text.
    pub alt: Option<String>,
    /// Position among the images of the product.
    pub position: i64,
    /// Whether the file name has decided the position, and not a client.
    pub is_sorted: bool,
}

impl InboxImage {
    /// Reads a row. An image with an unreadable origin counts as an upload, so that no file replaces or moves it.
    pub(crate) fn from_row(
        (id, content_hash, position, origin): (Uuid, [u8; 32], i64, Option<String>),
    ) -> Self {
        let origin = origin.and_then(|json| serde_json::from_str(&json).ok());
        Self {
            id,
            content_hash,
            position,
            origin: origin.unwrap_or_default(),
        }
    }
}
