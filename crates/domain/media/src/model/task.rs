use serde::{Deserialize, Serialize};

use crate::{ContentHash, Encoding, Recipe, Rendition};

/// Task of a job: to render an original in one encoding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderTask {
    /// Hash of the original.
    pub original: ContentHash,
    /// Encoding of the renditions. Each encoding has its own job, because WebP takes much longer
    /// than JPEG and is less urgent.
    pub encoding: Encoding,
    /// Sizes and qualities of the renditions.
    pub recipe: Recipe,
}

/// Rendition and its bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncodedRendition {
    /// Size and encoding.
    pub rendition: Rendition,
    /// The encoded image, upright, in sRGB and without metadata.
    pub bytes: Vec<u8>,
}
