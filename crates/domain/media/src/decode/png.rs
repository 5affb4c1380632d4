use std::borrow::Cow;
use std::io::{Cursor, ErrorKind};

use png::{Decoder, DecodingError, Limits, Transformations};

use super::Decoded;
use crate::raster::Downscaler;
use crate::{Channels, Format, ImageInfo, MediaError};

/// Memory limit of the decoder for rows and the decompressed color profile.
const LIMIT_BYTES: usize = 8_000_000;
/// Last chunk of every image.
const END: &[u8] = b"\0\0\0\0IEND\xae\x42\x60\x82";

/// Decodes and scales down row by row. An interlaced image is decoded as a whole first.
pub(super) fn decode(
    bytes: &[u8],
    probed: &ImageInfo,
    divisor: u32,
) -> Result<Decoded, MediaError> {
    let bytes = with_end(bytes);
    let limits = Limits { bytes: LIMIT_BYTES };
    let mut decoder = Decoder::new_with_limits(Cursor::new(&*bytes), limits);
    decoder.set_ignore_text_chunk(true);
    decoder.set_transformations(Transformations::normalize_to_color8());
    let mut reader = decoder.read_info().map_err(decode_error)?;
    let channels = match reader.output_color_type().0 {
        png::ColorType::Grayscale => Channels::Gray,
        png::ColorType::GrayscaleAlpha => Channels::GrayAlpha,
        png::ColorType::Rgba => Channels::Rgba,
        _ => Channels::Rgb,
    };
    if channels != probed.channels || reader.info().size() != (probed.width, probed.height) {
        return Err(MediaError::malformed(
            Format::Png,
            "its headers contradict each other",
        ));
    }
    let profile = reader
        .info()
        .icc_profile
        .as_ref()
        .map(|profile| profile.to_vec());
    let mut downscaler = Downscaler::new(probed.stored(), divisor, channels);
    if probed.progressive {
        let mut pixels = vec![0; probed.stored().pixels() as usize * channels.count()];
        reader.next_frame(&mut pixels).map_err(decode_error)?;
        downscaler.push_all(&pixels);
    } else {
        while let Some(row) = reader.next_row().map_err(decode_error)? {
            downscaler.push(row.data());
        }
    }
    let raster = downscaler.finish(Format::Png)?;
    Ok(Decoded { raster, profile })
}

/// Adds a missing end after the last complete chunk, because the decoder reads the start of the
/// chunk after the pixels.
fn with_end(bytes: &[u8]) -> Cow<'_, [u8]> {
    let mut rest = bytes.get(8..).unwrap_or_default();
    while let Some((length, chunk)) = rest.split_first_chunk() {
        if chunk.starts_with(b"IEND") {
            return bytes.into();
        }
        // The type and the checksum are not part of the length.
        match chunk.get((u32::from_be_bytes(*length) as usize).saturating_add(8)..) {
            Some(next) => rest = next,
            None => break,
        }
    }
    [&bytes[..bytes.len() - rest.len()], END].concat().into()
}

fn decode_error(error: DecodingError) -> MediaError {
    let format = Format::Png;
    match error {
        DecodingError::IoError(error) if error.kind() == ErrorKind::UnexpectedEof => {
            MediaError::Truncated { format }
        }
        error => MediaError::malformed(format, error),
    }
}
