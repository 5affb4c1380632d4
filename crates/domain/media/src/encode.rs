mod jpeg;
#[cfg(feature = "turbojpeg")]
mod turbojpeg;
mod webp;

use crate::raster::Raster;
use crate::{Encoding, MediaError, Recipe};

/// Encodes sRGB pixels without metadata.
pub(crate) fn encode(
    raster: &Raster,
    encoding: Encoding,
    recipe: &Recipe,
) -> Result<Vec<u8>, MediaError> {
    match (encoding, recipe.jpeg_codec) {
        #[cfg(feature = "turbojpeg")]
        (Encoding::Jpeg, crate::JpegCodec::Turbojpeg) => {
            turbojpeg::encode(&raster.flattened(recipe.background), recipe.jpeg_quality)
        }
        (Encoding::Jpeg, _) => {
            jpeg::encode(&raster.flattened(recipe.background), recipe.jpeg_quality)
        }
        (Encoding::Webp, _) => webp::encode(raster, recipe.webp_quality),
    }
}
