use super::cursor::{Counter, Cursor};
use super::memory::DecoderMemory;
use super::{Header, check_size, exif};
use crate::{Channels, Format, ImageLimits, MediaError, Orientation, Size};

const SIGNATURE_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 4;

/// Largest compression ratio of deflate: 258 bytes for two bits, rounded up.
const MAX_RATIO: u64 = 1040;

struct Chunks {
    size: Size,
    bit_depth: u8,
    color: u8,
    interlaced: bool,
    transparent: bool,
    orientation: Option<Orientation>,
    pixel_bytes: u64,
}

pub(super) fn read(mut cursor: Cursor<'_>, limits: &ImageLimits) -> Result<Header, MediaError> {
    cursor.skip(SIGNATURE_BYTES)?;
    let mut chunks = first(&mut cursor, limits)?;
    let mut parts = Counter::parts(Format::Png, "chunks", limits.parts);
    loop {
        let before = chunks.pixel_bytes;
        match next(&mut cursor, &mut chunks, limits) {
            // Some encoders write a chunk for each row.
            Ok(false) if chunks.pixel_bytes > before => {}
            Ok(false) => parts.count()?,
            Ok(true) => break,
            // All required chunks precede the pixels, so a prefix can end here.
            Err(MediaError::PrefixTooShort) if chunks.pixel_bytes > 0 => break,
            // The decoder needs nothing after the pixels, and detects missing rows.
            Err(MediaError::Truncated { .. }) if before > 0 && chunks.pixel_bytes == before => {
                break;
            }
            Err(error) => return Err(error),
        }
    }
    if chunks.pixel_bytes == 0 {
        return Err(cursor.malformed("it has no pixels"));
    }
    chunks.header(&cursor)
}

fn first(cursor: &mut Cursor<'_>, limits: &ImageLimits) -> Result<Chunks, MediaError> {
    let length = cursor.be32()?;
    let kind = cursor.array()?;
    if length != 13 || &kind != b"IHDR" {
        return Err(cursor.malformed("the first chunk is not its header"));
    }
    let size = Size {
        width: cursor.be32()?,
        height: cursor.be32()?,
    };
    let [bit_depth, color, compression, filter, interlace] = cursor.array()?;
    cursor.skip(CHECKSUM_BYTES)?;
    if !depths(color).contains(&bit_depth) || compression != 0 || filter != 0 || interlace > 1 {
        return Err(cursor.malformed("its header is invalid"));
    }
    Ok(Chunks {
        size: check_size(size, limits)?,
        bit_depth,
        color,
        interlaced: interlace == 1,
        transparent: false,
        orientation: None,
        pixel_bytes: 0,
    })
}

/// Returns the valid bit depths of a color type.
fn depths(color: u8) -> &'static [u8] {
    match color {
        0 => &[1, 2, 4, 8, 16],
        3 => &[1, 2, 4, 8],
        2 | 4 | 6 => &[8, 16],
        _ => &[],
    }
}

/// Reads a chunk, and returns whether it was the last one.
fn next(
    cursor: &mut Cursor<'_>,
    chunks: &mut Chunks,
    limits: &ImageLimits,
) -> Result<bool, MediaError> {
    let length = cursor.be32()?;
    let kind = cursor.array()?;
    if &kind == b"IDAT" {
        chunks.pixel_bytes += u64::from(length);
    }
    let length =
        usize::try_from(length).map_err(|_huge| cursor.malformed("a chunk is too long"))?;
    let body = cursor.take(length)?;
    cursor.skip(CHECKSUM_BYTES)?;
    match &kind {
        b"IEND" => return Ok(true),
        b"tRNS" if chunks.pixel_bytes == 0 => chunks.transparent = true,
        b"eXIf" if chunks.orientation.is_none() => {
            chunks.orientation = Some(exif::orientation(body));
        }
        b"acTL" => {
            let frames = body
                .first_chunk()
                .map_or(0, |&count| u32::from_be_bytes(count));
            if frames > limits.frames {
                return Err(MediaError::TooManyFrames { max: limits.frames });
            }
        }
        _ => {}
    }
    Ok(false)
}

impl Chunks {
    fn header(self, cursor: &Cursor<'_>) -> Result<Header, MediaError> {
        let channels = match (self.color, self.transparent) {
            (0, false) => Channels::Gray,
            (0, true) | (4, _) => Channels::GrayAlpha,
            (2 | 3, false) => Channels::Rgb,
            _ => Channels::Rgba,
        };
        let stored_channels = match self.color {
            2 => 3,
            4 => 2,
            6 => 4,
            _ => 1,
        };
        let raw_bytes = self.size.pixels() * stored_channels * u64::from(self.bit_depth) / 8;
        if !cursor.is_prefix() && raw_bytes / MAX_RATIO > self.pixel_bytes {
            return Err(MediaError::TooFewBytes {
                format: Format::Png,
                width: self.size.width,
                height: self.size.height,
            });
        }
        Ok(Header {
            size: self.size,
            channels,
            progressive: self.interlaced,
            orientation: self.orientation.unwrap_or_default(),
            decoder_memory: if self.interlaced {
                DecoderMemory::Pixels(channels.count() as u64)
            } else {
                DecoderMemory::Row
            },
        })
    }
}
