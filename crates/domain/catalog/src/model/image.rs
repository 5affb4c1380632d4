use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::Product;

/// An image of a product. The image files are in the object store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Image {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// State of the renditions.
    pub state: ImageState,
    /// Position among the images of the product, from 0.
    pub position: i64,
    /// Media type of the original.
    pub media_type: String,
    /// Width of the upright original in pixels.
    pub width: i64,
    /// Height of the upright original in pixels.
    pub height: i64,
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
    /// URL of the file.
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

impl ImageState {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Ready => "ready",
            Self::Failed => "failed",
        }
    }
}

/// Result of adding an image.
#[derive(Clone, Debug, PartialEq)]
pub struct AddedImage {
    /// Id of the new image, or of an earlier image with the same bytes.
    pub id: Uuid,
    /// The product with the image.
    pub product: Product,
}

/// A new image whose original is in the object store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewImage {
    /// Id of the image.
    pub id: Uuid,
    /// Id of the product.
    pub product_id: Uuid,
    /// BLAKE3 hash of the original.
    pub content_hash: [u8; 32],
    /// Media type of the original.
    pub media_type: String,
    /// Size of the original in bytes, more than 0.
    pub bytes: i64,
    /// Width of the upright original in pixels, more than 0.
    pub width: i64,
    /// Height of the upright original in pixels, more than 0.
    pub height: i64,
}
