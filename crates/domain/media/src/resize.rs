use fast_image_resize::images::{TypedImage, TypedImageRef};
use fast_image_resize::pixels::{U8x3, U8x4};
use fast_image_resize::{FilterType, PixelTrait, ResizeAlg, ResizeOptions, Resizer};

use crate::raster::Raster;
use crate::{Channels, MediaError, Size};

/// Resizes sRGB pixels.
///
/// Only the needed pixel types are used, because the library is compiled again for each type.
pub(crate) fn resize(raster: &Raster, size: Size) -> Result<Raster, MediaError> {
    let mut pixels = vec![0; size.pixels() as usize * raster.channels.count()];
    if raster.channels == Channels::Rgba {
        resize_into::<U8x4>(raster, size, &mut pixels)?;
    } else {
        resize_into::<U8x3>(raster, size, &mut pixels)?;
    }
    Raster::new(size, raster.channels, pixels)
        .ok_or_else(|| MediaError::failed("the resized image has the wrong size"))
}

/// Resizes from one buffer into another without a copy.
fn resize_into<P: PixelTrait>(
    raster: &Raster,
    size: Size,
    pixels: &mut [u8],
) -> Result<(), MediaError> {
    let base =
        TypedImageRef::<P>::from_buffer(raster.size.width, raster.size.height, &raster.pixels);
    let image = TypedImage::<P>::from_buffer(size.width, size.height, pixels);
    let base = base.map_err(MediaError::failed)?;
    let mut image = image.map_err(MediaError::failed)?;
    let options = ResizeOptions::new()
        .resize_alg(ResizeAlg::Convolution(FilterType::Lanczos3))
        .use_alpha(raster.channels.has_alpha());
    Resizer::new()
        .resize_typed(&base, &mut image, &options)
        .map_err(MediaError::failed)
}
