use super::cursor::{Counter, Cursor};
use super::memory::DecoderMemory;
use super::{Header, check_size, exif};
use crate::{Channels, Format, ImageLimits, MediaError, Orientation, Size};

const ANIMATED: u8 = 0x02;
const ALPHA: u8 = 0x10;

/// Memory of the decoder for each pixel of a still image: luma, chroma, opacity and colors.
/// Lossless colors are kept twice.
const STILL_BYTES: u64 = 7;

/// Memory of the decoder for each pixel of an animation, which also needs its canvas and its frame.
const ANIMATED_BYTES: u64 = 14;

struct Chunks {
    size: Size,
    alpha: bool,
    animated: bool,
    orientation: Option<Orientation>,
    /// `true` after the encoded pixels of the first frame.
    has_pixels: bool,
}

pub(super) fn read(mut cursor: Cursor<'_>, limits: &ImageLimits) -> Result<Header, MediaError> {
    cursor.skip(4)?;
    let length = u64::from(cursor.le32()?);
    cursor.skip(4)?;
    let end = length + 8;
    let (kind, body) = chunk(&mut cursor)?;
    let chunks = match &kind {
        b"VP8X" => extended(cursor, body, end, limits)?,
        _ => simple(&cursor, kind, body, limits)?,
    };
    Ok(Header {
        size: chunks.size,
        channels: if chunks.alpha {
            Channels::Rgba
        } else {
            Channels::Rgb
        },
        progressive: false,
        orientation: chunks.orientation.unwrap_or_default(),
        decoder_memory: DecoderMemory::Pixels(if chunks.animated {
            ANIMATED_BYTES
        } else {
            STILL_BYTES
        }),
    })
}

/// Reads the next chunk. The pixels can be incomplete in a prefix.
fn chunk<'a>(cursor: &mut Cursor<'a>) -> Result<([u8; 4], &'a [u8]), MediaError> {
    let kind = cursor.array()?;
    let length = cursor.le32()? as usize;
    let body = match cursor.take(length) {
        Err(MediaError::PrefixTooShort) if is_pixels(kind) || &kind == b"ANMF" => {
            cursor.take(cursor.left())?
        }
        body => body?,
    };
    if length % 2 == 1 && cursor.left() > 0 {
        cursor.skip(1)?;
    }
    Ok((kind, body))
}

fn is_pixels(kind: [u8; 4]) -> bool {
    matches!(&kind, b"VP8 " | b"VP8L")
}

/// Reads an image without extensions, which is a single chunk.
fn simple(
    cursor: &Cursor<'_>,
    kind: [u8; 4],
    body: &[u8],
    limits: &ImageLimits,
) -> Result<Chunks, MediaError> {
    let (size, alpha) = frame(cursor, kind, body)?;
    Ok(Chunks {
        size: check_size(size, limits)?,
        alpha,
        animated: false,
        orientation: None,
        has_pixels: true,
    })
}

/// Reads the size and the presence of opacity from the encoded pixels.
fn frame(cursor: &Cursor<'_>, kind: [u8; 4], body: &[u8]) -> Result<(Size, bool), MediaError> {
    match (&kind, body) {
        (b"VP8 ", &[tag, _, _, 0x9d, 0x01, 0x2a, w1, w2, h1, h2, ..]) if tag & 1 == 0 => {
            let side = |low, high| u32::from(u16::from_le_bytes([low, high]) & 0x3fff);
            let size = Size {
                width: side(w1, w2),
                height: side(h1, h2),
            };
            Ok((size, false))
        }
        (b"VP8L", &[0x2f, b1, b2, b3, b4, ..]) => {
            let bits = u32::from_le_bytes([b1, b2, b3, b4]);
            let size = Size {
                width: (bits & 0x3fff) + 1,
                height: (bits >> 14 & 0x3fff) + 1,
            };
            Ok((size, bits >> 28 & 1 == 1))
        }
        _ if cursor.is_prefix() && body.len() < 10 => Err(cursor.too_short()),
        _ => Err(cursor.malformed("its pixels have no valid header")),
    }
}

fn extended(
    mut cursor: Cursor<'_>,
    header: &[u8],
    end: u64,
    limits: &ImageLimits,
) -> Result<Chunks, MediaError> {
    let &[flags, _, _, _, w1, w2, w3, h1, h2, h3, ..] = header else {
        return Err(cursor.malformed("its header is too short"));
    };
    let side = |a, b, c| u32::from_le_bytes([a, b, c, 0]) + 1;
    let size = Size {
        width: side(w1, w2, w3),
        height: side(h1, h2, h3),
    };
    let mut chunks = Chunks {
        size: check_size(size, limits)?,
        alpha: flags & ALPHA != 0,
        animated: flags & ANIMATED != 0,
        orientation: None,
        has_pixels: false,
    };
    let mut parts = Counter::parts(Format::Webp, "chunks", limits.parts);
    let mut frames = Counter::frames(limits.frames);
    while cursor.left() > 0 && cursor.at() < end {
        parts.count()?;
        match chunk(&mut cursor) {
            Ok((kind, body)) => chunks.take(&cursor, kind, body, &mut frames)?,
            Err(MediaError::PrefixTooShort) if chunks.has_pixels => break,
            // The decoder needs nothing after the pixels of a still image.
            Err(MediaError::Truncated { .. }) if chunks.has_pixels && !chunks.animated => break,
            Err(error) => return Err(error),
        }
    }
    match (chunks.has_pixels, cursor.is_prefix()) {
        (true, _) => Ok(chunks),
        (false, true) => Err(cursor.too_short()),
        (false, false) => Err(cursor.malformed("it has no pixels")),
    }
}

impl Chunks {
    fn take(
        &mut self,
        cursor: &Cursor<'_>,
        kind: [u8; 4],
        body: &[u8],
        frames: &mut Counter,
    ) -> Result<(), MediaError> {
        match &kind {
            b"EXIF" if self.orientation.is_none() => {
                self.orientation = Some(exif::orientation(body));
            }
            b"VP8 " | b"VP8L" if !self.animated && !self.has_pixels => {
                self.check_pixels(cursor, frame(cursor, kind, body)?.0, self.size)?;
            }
            b"ANMF" if self.animated => {
                frames.count()?;
                if !self.has_pixels {
                    self.first_frame(cursor, body)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Rejects encoded pixels with another size than the header, because the decoder would use
    /// their size.
    fn check_pixels(
        &mut self,
        cursor: &Cursor<'_>,
        encoded: Size,
        declared: Size,
    ) -> Result<(), MediaError> {
        if encoded != declared {
            return Err(cursor.malformed("its header and its pixels have different sizes"));
        }
        self.has_pixels = true;
        Ok(())
    }

    fn first_frame(&mut self, cursor: &Cursor<'_>, body: &[u8]) -> Result<(), MediaError> {
        let mut inside = cursor.within(body);
        let x = inside.le24()? * 2;
        let y = inside.le24()? * 2;
        let declared = Size {
            width: inside.le24()? + 1,
            height: inside.le24()? + 1,
        };
        inside.skip(4)?;
        if x + declared.width > self.size.width || y + declared.height > self.size.height {
            return Err(cursor.malformed("its first frame is not inside its canvas"));
        }
        let (mut kind, mut pixels) = chunk(&mut inside)?;
        if &kind == b"ALPH" {
            (kind, pixels) = chunk(&mut inside)?;
        }
        self.check_pixels(cursor, frame(cursor, kind, pixels)?.0, declared)
    }
}
