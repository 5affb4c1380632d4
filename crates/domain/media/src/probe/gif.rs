use super::cursor::{Counter, Cursor};
use super::memory::DecoderMemory;
use super::{Header, check_size};
use crate::{Channels, Format, ImageLimits, MediaError, Orientation, Size};

const SIGNATURE_BYTES: usize = 6;
const IMAGE: u8 = 0x2c;
const EXTENSION: u8 = 0x21;
const TRAILER: u8 = 0x3b;
const HAS_TABLE: u8 = 0x80;
const INTERLACED: u8 = 0x40;

#[derive(Default)]
struct Blocks {
    frames: u32,
    interlaced: bool,
}

pub(super) fn read(mut cursor: Cursor<'_>, limits: &ImageLimits) -> Result<Header, MediaError> {
    cursor.skip(SIGNATURE_BYTES)?;
    let mut size = Size {
        width: cursor.le16()?.into(),
        height: cursor.le16()?.into(),
    };
    let [packed, _background, _ratio] = cursor.array()?;
    cursor.skip(table_bytes(packed))?;
    let mut blocks = Blocks::default();
    let mut parts = Counter::parts(Format::Gif, "extensions", limits.parts);
    let mut frames = Counter::frames(limits.frames);
    loop {
        let has_frame = blocks.frames > 0;
        match block(&mut cursor, &mut size, &mut blocks, &mut parts, &mut frames) {
            Ok(false) => {}
            Ok(true) => break,
            Err(MediaError::PrefixTooShort) if blocks.frames > 0 => break,
            // The decoder reads only the first frame.
            Err(MediaError::Truncated { .. } | MediaError::Malformed { .. }) if has_frame => break,
            Err(error) => return Err(error),
        }
    }
    if blocks.frames == 0 {
        return Err(cursor.malformed("it has no frame"));
    }
    Ok(Header {
        size: check_size(size, limits)?,
        channels: Channels::Rgba,
        progressive: blocks.interlaced,
        orientation: Orientation::Upright,
        decoder_memory: DecoderMemory::Pixels(1),
    })
}

/// Reads a block, and returns whether it was the last one.
fn block(
    cursor: &mut Cursor<'_>,
    canvas: &mut Size,
    blocks: &mut Blocks,
    parts: &mut Counter,
    frames: &mut Counter,
) -> Result<bool, MediaError> {
    match cursor.byte()? {
        TRAILER => return Ok(true),
        EXTENSION => {
            parts.count()?;
            cursor.skip(1)?;
        }
        IMAGE => {
            frames.count()?;
            let packed = image(cursor, canvas, blocks.frames == 0)?;
            if blocks.frames == 0 {
                blocks.interlaced = packed & INTERLACED != 0;
            }
            blocks.frames += 1;
            cursor.skip(table_bytes(packed) + 1)?;
        }
        _ => return Err(cursor.malformed("a block has an unknown type")),
    }
    loop {
        match cursor.byte()? {
            0 => return Ok(false),
            length => cursor.skip(length.into())?,
        }
    }
}

/// Reads the descriptor of a frame and returns its flags. The canvas grows to contain the first
/// frame.
fn image(cursor: &mut Cursor<'_>, canvas: &mut Size, first: bool) -> Result<u8, MediaError> {
    let mut side = || Ok::<u32, MediaError>(cursor.le16()?.into());
    let left = side()?;
    let top = side()?;
    let width = side()?;
    let height = side()?;
    if first {
        if width == 0 || height == 0 {
            return Err(cursor.malformed("its first frame is empty"));
        }
        canvas.width = canvas.width.max(left + width);
        canvas.height = canvas.height.max(top + height);
    }
    cursor.byte()
}

/// Returns the size of a color table in bytes. `packed` contains its flags.
fn table_bytes(packed: u8) -> usize {
    if packed & HAS_TABLE == 0 {
        0
    } else {
        3 << ((packed & 7) + 1)
    }
}
