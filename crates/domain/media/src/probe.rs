//! Check of an image by its header, without decoding it.
//!
//! Bytes after the end of the image are ignored.

mod cursor;
mod exif;
mod gif;
mod jpeg;
mod memory;
mod png;
mod unsupported;
mod webp;

use crate::{Extent, Format, ImageInfo, ImageLimits, MediaError, Orientation, Recipe, Size};
use cursor::Cursor;
pub(crate) use jpeg::color_transform;
use memory::DecoderMemory;

/// Length of a prefix that contains the header of nearly every image, including a large color
/// profile.
pub const PREFIX_BYTES: usize = 1 << 20;

/// Result of the reader for one format.
struct Header {
    size: Size,
    channels: crate::Channels,
    progressive: bool,
    orientation: Orientation,
    decoder_memory: DecoderMemory,
}

/// Detects the format, reads the header and checks the limits.
pub(crate) fn probe(
    bytes: &[u8],
    extent: Extent,
    limits: &ImageLimits,
    recipe: &Recipe,
) -> Result<ImageInfo, MediaError> {
    recipe.check()?;
    if bytes.len() as u64 > limits.bytes {
        return Err(MediaError::TooManyBytes {
            max_bytes: limits.bytes,
        });
    }
    let format = detect_format(bytes, extent)?;
    let cursor = Cursor::new(bytes, extent, format);
    let header = match format {
        Format::Jpeg => jpeg::read(cursor, limits)?,
        Format::Png => png::read(cursor, limits)?,
        Format::Webp => webp::read(cursor, limits)?,
        Format::Gif => gif::read(cursor, limits)?,
    };
    let mut probed = ImageInfo {
        format,
        width: header.size.width,
        height: header.size.height,
        channels: header.channels,
        progressive: header.progressive,
        orientation: header.orientation,
        memory_bytes: 0,
    };
    let need_bytes = memory::needed(&probed, &header.decoder_memory, recipe, bytes.len() as u64);
    let max_bytes = limits.memory_bytes;
    if need_bytes > max_bytes {
        return Err(MediaError::TooMuchMemory {
            format,
            need_bytes,
            max_bytes,
        });
    }
    probed.memory_bytes = need_bytes;
    Ok(probed)
}

/// Rejects a size beyond the limits. Call it before any calculation with the size.
fn check_size(size: Size, limits: &ImageLimits) -> Result<Size, MediaError> {
    let Size { width, height } = size;
    let side = 1..=limits.side;
    if !side.contains(&width) || !side.contains(&height) {
        return Err(MediaError::SideLength {
            width,
            height,
            max: limits.side,
        });
    }
    if size.pixels() > limits.pixels {
        return Err(MediaError::TooManyPixels {
            width,
            height,
            max: limits.pixels,
        });
    }
    Ok(size)
}

fn detect_format(bytes: &[u8], extent: Extent) -> Result<Format, MediaError> {
    if bytes.starts_with(&[0xff, 0xd8, 0xff]) {
        return Ok(Format::Jpeg);
    }
    if bytes.starts_with(b"\x89PNG\r\n\x1a\n") {
        return Ok(Format::Png);
    }
    if bytes.starts_with(b"RIFF") && bytes.get(8..12) == Some(b"WEBP") {
        return Ok(Format::Webp);
    }
    if bytes.starts_with(b"GIF87a") || bytes.starts_with(b"GIF89a") {
        return Ok(Format::Gif);
    }
    if bytes.len() < 12 && extent == Extent::Prefix {
        return Err(MediaError::PrefixTooShort);
    }
    Err(unsupported::error(bytes))
}
