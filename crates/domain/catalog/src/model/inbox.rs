use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

/// The files in the inbox that have the bytes of an image. The default is that of an image from
/// anywhere else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxOrigin {
    /// The files by their object keys.
    pub files: BTreeMap<String, InboxFile>,
    /// The position that the image has got for its file name; `None` if a client has chosen its
    /// position.
    pub sorted_position: Option<i64>,
    /// Whether the product had the image before any file had its bytes. No file replaces it then.
    pub is_upload: bool,
    /// The previous places of those files that have lost their own image by being overwritten with
    /// the bytes of this one. That is the first half of a swap of two files, or of a renumbering.
    pub displaced: BTreeMap<String, InboxPlace>,
}

/// A file in the inbox that has been imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxFile {
    /// An id that is new after each import of the file.
    pub import: Uuid,
    /// Id of the variant for which it was imported.
    pub variant: Uuid,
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
