use std::io::{Cursor, ErrorKind};

use image_webp::{DecodingError, WebPDecoder};

use super::Decoded;
use crate::raster::Downscaler;
use crate::{Channels, Format, ImageInfo, MediaError};

/// Size limit for color profiles. Larger profiles are ignored.
const PROFILE_BYTES: usize = 4_000_000;

/// Decodes the whole image, then scales it down.
pub(super) fn decode(
    bytes: &[u8],
    probed: &ImageInfo,
    divisor: u32,
) -> Result<Decoded, MediaError> {
    let mut decoder = WebPDecoder::new(Cursor::new(bytes)).map_err(decode_error)?;
    let channels = if decoder.has_alpha() {
        Channels::Rgba
    } else {
        Channels::Rgb
    };
    if channels != probed.channels || decoder.dimensions() != (probed.width, probed.height) {
        return Err(MediaError::malformed(
            Format::Webp,
            "its headers contradict each other",
        ));
    }
    let mut pixels = vec![0; probed.stored().pixels() as usize * channels.count()];
    decoder.read_image(&mut pixels).map_err(decode_error)?;
    let mut downscaler = Downscaler::new(probed.stored(), divisor, channels);
    downscaler.push_all(&pixels);
    drop(pixels);
    decoder.set_memory_limit(PROFILE_BYTES);
    Ok(Decoded {
        raster: downscaler.finish(Format::Webp)?,
        profile: decoder.icc_profile().ok().flatten(),
    })
}

fn decode_error(error: DecodingError) -> MediaError {
    let format = Format::Webp;
    match error {
        DecodingError::IoError(error) if error.kind() == ErrorKind::UnexpectedEof => {
            MediaError::Truncated { format }
        }
        DecodingError::UnsupportedFeature(reason) => MediaError::unsupported(format, reason),
        error => MediaError::malformed(format, error),
    }
}
