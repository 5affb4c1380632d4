//! Decoding of originals into small, upright sRGB pixels.

mod gif;
mod jpeg;
mod png;
#[cfg(feature = "turbojpeg")]
mod turbojpeg;
mod webp;

use crate::raster::Raster;
use crate::{Format, ImageInfo, MediaError, Recipe, color, scale};

/// Stored pixels and their color profile.
struct Decoded {
    raster: Raster,
    profile: Option<Vec<u8>>,
}

/// Decodes an image at the smallest scale that the recipe allows.
pub(crate) fn decode(
    bytes: &[u8],
    probed: &ImageInfo,
    recipe: &Recipe,
) -> Result<Raster, MediaError> {
    let divisor = scale::divisor(probed.format, probed.upright(), recipe);
    let Decoded { raster, profile } = match probed.format {
        Format::Jpeg => jpeg::decode(bytes, probed, divisor, recipe.jpeg_codec)?,
        Format::Png => png::decode(bytes, probed, divisor)?,
        Format::Webp => webp::decode(bytes, probed, divisor)?,
        Format::Gif => gif::decode(bytes, probed, divisor)?,
    };
    Ok(color::to_srgb(raster, profile.as_deref()).upright(probed.orientation))
}
