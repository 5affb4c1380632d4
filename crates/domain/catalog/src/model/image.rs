use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Uuid, json};
use utoipa::ToSchema;

use super::{InboxOrigin, Product, check_text, reject};
use crate::CatalogError;

/// Largest length of an alternative text, in characters.
const MAX_ALT: usize = 1_000;
const MAX_POSITION: i64 = 1_000_000;

/// An image of a product. The image files are in the object store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Image {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// State of the renditions.
    pub state: ImageState,
    /// Position among the images of the product, from 0. Positions can have gaps.
    pub position: i64,
    /// Alternative text for screen readers and search engines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alt: Option<String>,
    /// Media type of the original.
    pub media_type: String,
    /// Width of the original in pixels, after rotating it upright.
    pub width: i64,
    /// Height of the original in pixels, after rotating it upright.
    pub height: i64,
    /// URL of the largest JPEG or PNG rendition, or of the largest rendition if there is neither.
    /// It is missing while the image has no renditions, and is relative to the server unless
    /// `media.public_url` is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Available sizes and formats.
    pub renditions: Vec<Rendition>,
    /// Reason for the state `failed`. Only `GET /v1/images/{id}` returns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

/// An image in one size and format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Rendition {
    /// Width in pixels.
    pub width: i64,
    /// Height in pixels.
    pub height: i64,
    /// File format, for example `jpeg` or `webp`.
    pub format: String,
    /// Size in bytes.
    pub bytes: i64,
    /// URL of the file. It is relative to the server unless `media.public_url` is set.
    pub url: String,
}

/// State of the renditions of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ImageState {
    /// The renditions are not ready yet.
    Pending,
    /// The renditions are available.
    Ready,
    /// The image could not be rendered.
    Failed,
}

impl Image {
    /// Stands in for an image whose row cannot be read.
    pub(crate) fn placeholder(id: Uuid, position: i64) -> Self {
        Self {
            id,
            state: ImageState::Failed,
            position,
            alt: None,
            media_type: String::new(),
            width: 0,
            height: 0,
            url: None,
            renditions: Vec::new(),
            failure: None,
        }
    }

    /// Derives `url` from the renditions. JPEG and PNG are preferred, because emails, product feeds
    /// and link previews all accept them.
    pub(crate) fn with_url(mut self) -> Self {
        let best = self.renditions.iter().max_by_key(|rendition| {
            let is_widely_supported = matches!(rendition.format.as_str(), "jpeg" | "png");
            (is_widely_supported, rendition.width, rendition.height)
        });
        self.url = best.map(|rendition| rendition.url.clone());
        self
    }
}

impl ImageState {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Ready => "ready",
            Self::Failed => "failed",
        }
    }
}

/// An image with the data that only the server needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredImage {
    /// Id of the image.
    pub id: Uuid,
    /// State of the renditions. It is `failed` if they cannot be read.
    pub state: ImageState,
    /// Position among the images of the product.
    pub position: i64,
    /// Alternative text.
    pub alt: Option<String>,
    /// The file that was uploaded or downloaded.
    pub original: Original,
    /// Renditions with relative URLs.
    pub renditions: Vec<Rendition>,
    /// Whether it belongs to the [`ImageList`] of its product, so that a later import can remove
    /// it.
    pub is_listed: bool,
    /// Its files in the inbox.
    pub inbox: InboxOrigin,
}

/// The file from which the renditions of an image are made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Original {
    /// BLAKE3 hash of its bytes.
    pub content_hash: [u8; 32],
    /// Media type.
    pub media_type: String,
    /// Size in bytes, more than 0.
    pub bytes: i64,
    /// Width in pixels when it is upright, more than 0.
    pub width: i64,
    /// Height in pixels when it is upright, more than 0.
    pub height: i64,
    /// The [`ListedImage::source`] of a downloaded image, or a hash of a file from the inbox;
    /// `None` for an upload.
    pub source: Option<String>,
}

/// The images that imports have listed for a product.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageList {
    /// Id of the product.
    pub product: Uuid,
    /// The images in their order.
    pub listed: Vec<ListedImage>,
    /// What jobs have made of it so far.
    pub applied: AppliedList,
    /// All images of the product, each with its [`StoredImage::is_listed`].
    pub images: BTreeMap<Uuid, bool>,
}

impl ImageList {
    /// Returns the list of a product for which no import has listed an image.
    pub fn empty(product: Uuid) -> Self {
        Self {
            product,
            ..Self::default()
        }
    }
}

/// The part of an [`ImageList`] that jobs write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AppliedList {
    /// The image with the bytes of each downloaded source. Several sources can have the same image,
    /// and a client may have deleted it.
    pub downloaded: BTreeMap<String, Uuid>,
    /// The pairs of a variant and an image that jobs have linked. A client may have undone that.
    pub links: BTreeSet<(Uuid, Uuid)>,
}

/// An entry of an [`ImageList`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedImage {
    /// Hash of the URL, which itself can contain a secret.
    pub source: String,
    /// Alternative text.
    pub alt: Option<String>,
    /// Ids of the variants that it shows.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub variants: BTreeSet<Uuid>,
    /// The latest job that downloads it.
    pub job: Option<Uuid>,
    /// Whether the first list of the product had this file already, so that it is no replacement
    /// for another file.
    pub is_initial: bool,
}

impl ListedImage {
    /// Whether all variants that it shows have been removed. Without them, shoppers would see the
    /// photo of a disabled variant.
    pub fn has_lost_its_variants(&self, product: &Product) -> bool {
        !self.variants.is_empty()
            && self
                .variants
                .iter()
                .all(|id| product.variant(*id).is_none())
    }
}

/// Image counts by state at the time of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportedImages {
    /// Images in the file that their products already have.
    pub present: u64,
    /// Images in the file that a job will download.
    pub waiting: u64,
    /// Images in the file whose last download failed or was cancelled. The import retries them.
    pub failed: u64,
    /// Images from earlier imports that a job now removes, and images in the file that a client has
    /// deleted.
    pub removed: u64,
    /// Images from earlier imports that are no longer in the file. They stay until their
    /// replacements are ready.
    pub kept: u64,
}

impl std::ops::AddAssign for ImportedImages {
    fn add_assign(&mut self, other: Self) {
        self.present += other.present;
        self.waiting += other.waiting;
        self.failed += other.failed;
        self.removed += other.removed;
        self.kept += other.kept;
    }
}

/// A valid change of an image. The default changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageEdit {
    has_alt: bool,
    fields: ImagePatch,
}

/// Fields of an image that clients set. Missing fields keep their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImagePatch {
    /// Alternative text, at most 1,000 characters; `null` removes it.
    #[schema(max_length = 1_000)]
    pub alt: Option<String>,
    /// Position, 0 to 1,000,000. If another image has it, the images between the old and the new
    /// position move by one.
    #[schema(minimum = 0, maximum = 1_000_000)]
    pub position: Option<i64>,
}

impl ImageEdit {
    /// Checks an edit that sets the given fields and removes none.
    pub fn new(fields: ImagePatch) -> Result<Self, CatalogError> {
        let mut errors = Vec::new();
        if let Some(alt) = &fields.alt {
            check_text(&mut errors, "/alt", alt, MAX_ALT);
        }
        if !(0..=MAX_POSITION).contains(&fields.position.unwrap_or_default()) {
            reject(&mut errors, "/position", "must be from 0 to 1,000,000");
        }
        if !errors.is_empty() {
            return Err(CatalogError::Invalid(errors));
        }
        let has_alt = fields.alt.is_some();
        Ok(Self { has_alt, fields })
    }

    /// Creates an edit that gives an image the position and the text of a place, also if that has
    /// none. The position can be beyond those that clients may choose.
    pub fn moving_to(place: &super::InboxPlace) -> Self {
        let alt = place.alt.clone();
        let position = Some(place.position);
        let fields = ImagePatch { alt, position };
        Self {
            has_alt: true,
            fields,
        }
    }

    /// Whether the edit sets the position.
    pub fn has_position(&self) -> bool {
        self.fields.position.is_some()
    }

    /// Reads and checks a JSON Merge Patch with the fields of [`ImagePatch`].
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], or [`CatalogError::InvalidPatch`] if the patch is not an object.
    pub fn from_json(patch: &serde_json::Value) -> Result<Self, CatalogError> {
        Ok(Self {
            has_alt: patch.get("alt").is_some(),
            ..Self::new(json::from_value(patch)?)?
        })
    }

    /// Applies the edit to the image `id` among those of its product.
    ///
    /// A free position moves no other image, so that imports give the same order whichever of them
    /// finishes first.
    pub(crate) fn apply(&self, images: &mut [StoredImage], id: Uuid) -> Result<(), CatalogError> {
        let edited = images.iter().find(|image| image.id == id);
        let from = edited.ok_or(CatalogError::NotFound)?.position;
        let to = self.fields.position.unwrap_or(from);
        let is_taken = images.iter().any(|image| image.position == to);
        for image in images {
            if image.id == id {
                image.position = to;
                if self.has_alt {
                    image.alt.clone_from(&self.fields.alt);
                }
            } else if is_taken && (from.min(to)..=from.max(to)).contains(&image.position) {
                image.position += (from - to).signum();
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(renditions: &[(&str, i64)]) -> Option<String> {
        let renditions = renditions.iter().map(|&(format, width)| Rendition {
            width,
            height: width,
            format: format.to_owned(),
            bytes: 1,
            url: format!("/{width}.{format}"),
        });
        let image = Image {
            renditions: renditions.collect(),
            ..Image::placeholder(Uuid::nil(), 0)
        };
        image.with_url().url
    }

    #[test]
    fn the_url_is_that_of_the_largest_widely_supported_rendition() {
        let mixed = [("jpeg", 200), ("jpeg", 800), ("png", 400), ("webp", 1600)];
        assert_eq!(url(&mixed).unwrap(), "/800.jpeg");
        assert_eq!(url(&[("png", 400), ("jpeg", 200)]).unwrap(), "/400.png");
        assert_eq!(url(&[("webp", 800), ("webp", 200)]).unwrap(), "/800.webp");
        assert_eq!(url(&[]), None);
    }
}
