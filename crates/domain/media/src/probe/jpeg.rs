use jpeg_decoder::ColorTransform;

use super::cursor::{Counter, Cursor};
use super::memory::DecoderMemory;
use super::{Header, check_size, exif};
use crate::{Channels, Extent, Format, ImageLimits, MediaError, Orientation, Size};

const TEMPORARY: u8 = 0x01;
const FRAMES: std::ops::RangeInclusive<u8> = 0xc0..=0xcf;
const HUFFMAN: u8 = 0xc4;
const ARITHMETIC: u8 = 0xcc;
const RESTARTS: std::ops::RangeInclusive<u8> = 0xd0..=0xd7;
const END: u8 = 0xd9;
const SCAN: u8 = 0xda;
const HIERARCHY: u8 = 0xde;
const JFIF: u8 = 0xe0;
const EXIF: u8 = 0xe1;
const ADOBE: u8 = 0xee;

/// Cost of visiting a block in a scan, relative to that of decoding one of its 64 coefficients.
const BLOCK_COST: u64 = 8;
/// Maximum cost of all scans, multiplied by the pixels. A baseline color image costs 216, which
/// allows 237 megapixels. The 18 scans that libjpeg writes for CMYK cost 956, which allows 53.
const MAX_SCAN_COST: u64 = 51_200_000_000;

#[derive(Default)]
struct Segments {
    frame: Option<Frame>,
    orientation: Option<Orientation>,
    jfif: bool,
    /// Color transform in the marker of Adobe.
    adobe: Option<u8>,
    /// Sum of [`Frame::scan_cost`] over all scans.
    scan_cost: u64,
    ended: bool,
}

struct Frame {
    size: Size,
    channels: Channels,
    progressive: bool,
    /// Horizontal and vertical sampling of each component.
    sampling: Vec<(u64, u64)>,
}

pub(super) fn read(cursor: Cursor<'_>, limits: &ImageLimits) -> Result<Header, MediaError> {
    let segments = read_segments(cursor, limits)?;
    let Some(frame) = segments.frame else {
        return Err(cursor.malformed("it has no frame"));
    };
    if segments.scan_cost == 0 && segments.ended {
        return Err(cursor.malformed("it has no scan"));
    }
    let Size { width, height } = frame.size;
    let cost = frame.size.pixels().saturating_mul(segments.scan_cost);
    if cost > MAX_SCAN_COST {
        return Err(MediaError::TooManyScans { width, height });
    }
    if !cursor.is_prefix() && !frame.progressive && frame.least_bytes() > cursor.len() {
        return Err(MediaError::TooFewBytes {
            format: Format::Jpeg,
            width,
            height,
        });
    }
    Ok(Header {
        size: frame.size,
        channels: frame.channels,
        progressive: frame.progressive,
        orientation: segments.orientation.unwrap_or_default(),
        decoder_memory: DecoderMemory::Planes {
            bytes: frame.plane_bytes(),
            coefficients: frame.progressive,
        },
    })
}

/// Returns the color space that the markers declare for three components. As in libjpeg, JFIF
/// precedes the marker of Adobe, and both precede the ids of the components.
pub(crate) fn color_transform(bytes: &[u8]) -> Option<ColorTransform> {
    let cursor = Cursor::new(bytes, Extent::Prefix, Format::Jpeg);
    // The probe has applied the configured limits.
    let unlimited = ImageLimits {
        pixels: u64::MAX,
        side: u32::MAX,
        scans: u32::MAX,
        parts: u32::MAX,
        ..ImageLimits::default()
    };
    let segments = read_segments(cursor, &unlimited).ok()?;
    match (segments.jfif, segments.adobe) {
        (false, None) => None,
        (false, Some(0)) => Some(ColorTransform::RGB),
        _ => Some(ColorTransform::YCbCr),
    }
}

/// Reads all segments. A prefix can end anywhere after the header of the frame.
fn read_segments(mut cursor: Cursor<'_>, limits: &ImageLimits) -> Result<Segments, MediaError> {
    let mut segments = Segments::default();
    let mut parts = Counter::parts(Format::Jpeg, "segments", limits.parts);
    let mut scans = Counter::parts(Format::Jpeg, "scans", limits.scans);
    cursor.skip(2)?;
    while !segments.ended {
        let marker = match marker(&mut cursor) {
            Err(MediaError::PrefixTooShort) if segments.frame.is_some() => break,
            marker => marker?,
        };
        if marker == SCAN {
            scans.count()?;
        }
        parts.count()?;
        match segment(&mut cursor, marker, &mut segments, limits) {
            Err(MediaError::PrefixTooShort) if segments.frame.is_some() => break,
            done => done?,
        }
    }
    Ok(segments)
}

/// Returns the next marker. Encoded pixels are skipped, and so are stray bytes, which some cameras
/// write between segments.
fn marker(cursor: &mut Cursor<'_>) -> Result<u8, MediaError> {
    loop {
        cursor.skip_past(0xff)?;
        let mut marker = cursor.byte()?;
        while marker == 0xff {
            marker = cursor.byte()?;
        }
        if marker != 0 && !RESTARTS.contains(&marker) {
            return Ok(marker);
        }
    }
}

fn segment(
    cursor: &mut Cursor<'_>,
    marker: u8,
    segments: &mut Segments,
    limits: &ImageLimits,
) -> Result<(), MediaError> {
    if marker == END {
        segments.ended = true;
        return Ok(());
    }
    if marker == TEMPORARY {
        return Ok(());
    }
    let length = usize::from(cursor.be16()?);
    let Some(length) = length.checked_sub(2) else {
        return Err(cursor.malformed("a segment length is invalid"));
    };
    let body = cursor.take(length)?;
    match marker {
        HUFFMAN => {}
        ARITHMETIC => return Err(cursor.unsupported("arithmetic coding")),
        HIERARCHY => return Err(cursor.unsupported("hierarchical")),
        SCAN => match &segments.frame {
            Some(frame) => segments.scan_cost += frame.scan_cost(body),
            None => return Err(cursor.malformed("a scan precedes the frame")),
        },
        marker if FRAMES.contains(&marker) => {
            if segments.frame.is_some() {
                return Err(cursor.malformed("it has two frames"));
            }
            segments.frame = Some(Frame::read(cursor, marker, body, limits)?);
        }
        EXIF if segments.orientation.is_none() && body.starts_with(b"Exif\0\0") => {
            segments.orientation = Some(exif::orientation(body));
        }
        ADOBE if body.starts_with(b"Adobe") => segments.adobe = body.get(11).copied(),
        JFIF if body.starts_with(b"JFIF\0") => segments.jfif = true,
        _ => {}
    }
    Ok(())
}

impl Frame {
    fn read(
        cursor: &Cursor<'_>,
        marker: u8,
        body: &[u8],
        limits: &ImageLimits,
    ) -> Result<Self, MediaError> {
        let progressive = match marker {
            0xc0 | 0xc1 => false,
            0xc2 => true,
            0xc3 => return Err(cursor.unsupported("lossless")),
            _ => return Err(cursor.unsupported("hierarchical or arithmetic coding")),
        };
        let Some((&[precision, h1, h2, w1, w2, count], components)) = body.split_first_chunk()
        else {
            return Err(cursor.malformed("the frame header is too short"));
        };
        if precision != 8 {
            return Err(cursor.unsupported(format_args!("{precision} bits per channel")));
        }
        let channels = match count {
            1 => Channels::Gray,
            3 => Channels::Rgb,
            4 => Channels::Cmyk,
            _ => return Err(cursor.unsupported(format_args!("{count} channels"))),
        };
        let (components, rest) = components.as_chunks::<3>();
        if components.len() != usize::from(count) || !rest.is_empty() {
            return Err(cursor.malformed("the frame header has the wrong length"));
        }
        let sampling: Vec<(u64, u64)> = components
            .iter()
            .map(|&[_, factors, _]| (u64::from(factors >> 4), u64::from(factors & 15)))
            .collect();
        let usual = 1..=4;
        if !sampling
            .iter()
            .all(|(h, v)| usual.contains(h) && usual.contains(v))
        {
            return Err(cursor.malformed("a sampling factor is not 1 to 4"));
        }
        let size = Size {
            width: u16::from_be_bytes([w1, w2]).into(),
            height: u16::from_be_bytes([h1, h2]).into(),
        };
        Ok(Self {
            size: check_size(size, limits)?,
            channels,
            progressive,
            sampling,
        })
    }

    /// Estimates the CPU time for each block from the header of a scan. The length of a scan is no
    /// bound, because a few bytes can stand for all blocks, and decoders fill up a short scan with
    /// zeros.
    fn scan_cost(&self, header: &[u8]) -> u64 {
        let coefficients = match header {
            [.., first, last, _bits] if self.progressive => last.saturating_sub(*first).min(63) + 1,
            _ => 64,
        };
        let components = header.first().map_or(1, |count| (*count).max(1));
        u64::from(components) * (BLOCK_COST + u64::from(coefficients))
    }

    /// Returns the largest sampling factors of all components.
    fn largest(&self) -> (u64, u64) {
        let largest =
            |(h, v): (u64, u64), &(other_h, other_v): &(u64, u64)| (h.max(other_h), v.max(other_v));
        self.sampling.iter().fold((1, 1), largest)
    }

    /// Returns the size of all components at full scale, padded to complete blocks.
    fn plane_bytes(&self) -> u64 {
        let (h, v) = self.largest();
        let columns = u64::from(self.size.width).div_ceil(8 * h);
        let rows = u64::from(self.size.height).div_ceil(8 * v);
        let blocks: u64 = self
            .sampling
            .iter()
            .map(|(h, v)| columns * h * rows * v)
            .sum();
        blocks * 64
    }

    /// Returns the smallest possible file size of a sequential image: two bits for each complete
    /// block.
    fn least_bytes(&self) -> u64 {
        let (largest_h, largest_v) = self.largest();
        let blocks = |length: u32, factor: u64, largest: u64| {
            (u64::from(length) * factor).div_ceil(largest) / 8
        };
        let all: u64 = self
            .sampling
            .iter()
            .map(|&(h, v)| {
                blocks(self.size.width, h, largest_h) * blocks(self.size.height, v, largest_v)
            })
            .sum();
        all / 4
    }
}
