//! Images for the tests, made by independent encoders or byte by byte.

use std::borrow::Cow;
use std::io::{Cursor, Write as _};

use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use jpeg_encoder::{ColorType, Encoder, SamplingFactor};
use png::ColorType::Rgb;
use stanchion_media::{EncodedRendition, Encoding, Extent, ImageInfo, JpegCodec, Pipeline};

/// Pixels of a scene without symmetry: red increases to the right, green increases downwards, and
/// one corner is blue.
pub(crate) fn scene(width: u32, height: u32) -> Vec<u8> {
    let mut pixels = Vec::new();
    let mut row = Vec::new();
    for y in 0..height {
        // A large image has only a few hundred different rows, and their first pixel tells them
        // apart.
        if !row.starts_with(&color(0, y, width, height)) {
            row = (0..width)
                .flat_map(|x| color(x, y, width, height))
                .collect();
        }
        pixels.extend_from_slice(&row);
    }
    pixels
}

pub(crate) fn color(x: u32, y: u32, width: u32, height: u32) -> [u8; 3] {
    let part = |at: u32, of: u32| u8::try_from(at * 255 / of.max(1)).unwrap();
    let corner = x < width / 4 && y < height / 4;
    [
        part(x, width),
        part(y, height),
        if corner { 255 } else { 40 },
    ]
}

pub(crate) fn jpeg(width: u32, height: u32) -> Vec<u8> {
    jpeg_with(&scene(width, height), width, height, |_| {})
}

pub(crate) fn progressive_jpeg(width: u32, height: u32) -> Vec<u8> {
    let pixels = scene(width, height);
    jpeg_with(&pixels, width, height, |encoder| {
        encoder.set_progressive(true);
    })
}

/// Returns a progressive square JPEG whose scans have no data. Each scan has its number of
/// components, and its first and last coefficient.
pub(crate) fn empty_scans(side: u16, components: u8, scans: &[[u8; 3]]) -> Vec<u8> {
    let segment = |marker: u8, parts: &[&[u8]]| {
        let body = parts.concat();
        [vec![0xff, marker, 0, body.len() as u8 + 2], body].concat()
    };
    let frame: Vec<u8> = (1..=components).flat_map(|id| [id, 0x11, 0]).collect();
    let side = side.to_be_bytes();
    let mut image = vec![0xff, 0xd8];
    image.extend(segment(0xdb, &[&[0], &[1; 64]]));
    image.extend(segment(0xc2, &[&[8], &side, &side, &[components], &frame]));
    image.extend(segment(0xc4, &[&[0x00, 1], &[0; 16], &[0x10, 1], &[0; 16]]));
    for &[count, first, last] in scans {
        let ids: Vec<u8> = (1..=count).flat_map(|id| [id, 0]).collect();
        image.extend(segment(0xda, &[&[count], &ids, &[first, last, 0]]));
    }
    [image, vec![0xff, 0xd9]].concat()
}

pub(crate) fn jpeg_with(
    pixels: &[u8],
    width: u32,
    height: u32,
    set: impl FnOnce(&mut Encoder<&mut Vec<u8>>),
) -> Vec<u8> {
    jpeg_of(pixels, width, height, ColorType::Rgb, set)
}

pub(crate) fn jpeg_of(
    pixels: &[u8],
    width: u32,
    height: u32,
    colors: ColorType,
    set: impl FnOnce(&mut Encoder<&mut Vec<u8>>),
) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut encoder = Encoder::new(&mut bytes, 92);
    encoder.set_sampling_factor(SamplingFactor::R_4_2_0);
    set(&mut encoder);
    let width = width.try_into().unwrap();
    let height = height.try_into().unwrap();
    encoder.encode(pixels, width, height, colors).unwrap();
    bytes
}

/// Returns EXIF metadata with an orientation and a location.
pub(crate) fn exif(orientation: u16) -> Vec<u8> {
    let mut block = b"MM\0*\0\0\0\x08\0\x02".to_vec();
    block.extend([0x01, 0x12, 0, 3, 0, 0, 0, 1]);
    block.extend(orientation.to_be_bytes());
    block.extend([0, 0]);
    block.extend([0x88, 0x25, 0, 4, 0, 0, 0, 1, 0, 0, 0, 38]);
    block.extend([0; 4]);
    block.extend([0, 1, 0, 1, 0, 2, 0, 0, 0, 2]);
    block.extend(b"GPS!");
    block.extend([0; 4]);
    block
}

pub(crate) fn png(width: u32, height: u32) -> Vec<u8> {
    png_of(&scene(width, height), width, height, Rgb, |_| {})
}

/// Encodes a PNG. It has eight bits for each channel, unless `set` changes that.
pub(crate) fn png_of(
    data: &[u8],
    width: u32,
    height: u32,
    colors: png::ColorType,
    set: impl FnOnce(&mut png::Encoder<'_, &mut Vec<u8>>),
) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut encoder = png::Encoder::new(&mut bytes, width, height);
    encoder.set_color(colors);
    set(&mut encoder);
    encoder
        .write_header()
        .unwrap()
        .write_image_data(data)
        .unwrap();
    bytes
}

/// Returns a PNG with this header and these chunks, valid or not.
pub(crate) fn png_by_hand(
    width: u32,
    height: u32,
    format: [u8; 5],
    chunks: &[(&[u8; 4], Vec<u8>)],
) -> Vec<u8> {
    let mut bytes = b"\x89PNG\r\n\x1a\n".to_vec();
    let mut header = [width.to_be_bytes(), height.to_be_bytes()].concat();
    header.extend(format);
    push_chunk(&mut bytes, b"IHDR", &header);
    for (kind, body) in chunks {
        push_chunk(&mut bytes, kind, body);
    }
    push_chunk(&mut bytes, b"IEND", &[]);
    bytes
}

/// Returns an RGB image whose header need not match its rows.
pub(crate) fn png_declaring(width: u32, height: u32, rows: &[u8]) -> Vec<u8> {
    png_by_hand(width, height, [8, 2, 0, 0, 0], &[(b"IDAT", zlib(rows))])
}

/// Inserts a chunk after the header of a PNG.
pub(crate) fn with_chunk(png: &[u8], kind: &[u8; 4], body: &[u8]) -> Vec<u8> {
    let (header, rest) = png.split_at(33);
    let mut bytes = header.to_vec();
    push_chunk(&mut bytes, kind, body);
    bytes.extend(rest);
    bytes
}

pub(crate) fn push_chunk(bytes: &mut Vec<u8>, kind: &[u8; 4], body: &[u8]) {
    bytes.extend(u32::try_from(body.len()).unwrap().to_be_bytes());
    let start = bytes.len();
    bytes.extend(kind);
    bytes.extend(body);
    let mut checksum = Crc::new();
    checksum.update(&bytes[start..]);
    bytes.extend(checksum.sum().to_be_bytes());
}

/// Returns a valid zlib stream without compression.
pub(crate) fn zlib(data: &[u8]) -> Vec<u8> {
    deflated(data, Compression::none())
}

pub(crate) fn deflated(data: &[u8], level: Compression) -> Vec<u8> {
    let mut encoder = ZlibEncoder::new(Vec::new(), level);
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

/// Returns the scene as a PNG with seven passes.
pub(crate) fn interlaced_png(width: u32, height: u32) -> Vec<u8> {
    let passes = [
        (0, 0, 8, 8),
        (4, 0, 8, 8),
        (0, 4, 4, 8),
        (2, 0, 4, 4),
        (0, 2, 2, 4),
        (1, 0, 2, 2),
        (0, 1, 1, 2),
    ];
    let mut data = Vec::new();
    for (left, top, across, down) in passes {
        for y in (top..height).step_by(down) {
            data.push(0);
            for x in (left..width).step_by(across) {
                data.extend(color(x, y, width, height));
            }
        }
    }
    png_by_hand(width, height, [8, 2, 0, 0, 1], &[(b"IDAT", zlib(&data))])
}

pub(crate) fn webp(width: u32, height: u32) -> Vec<u8> {
    webp_of(&scene(width, height), width, height)
}

pub(crate) fn webp_of(pixels: &[u8], width: u32, height: u32) -> Vec<u8> {
    let encoder = webp::Encoder::from_rgb(pixels, width, height);
    encoder.encode(90.0).to_vec()
}

/// Returns a lossless WebP of [`half_invisible`].
pub(crate) fn transparent_webp(width: u32, height: u32) -> Vec<u8> {
    webp::Encoder::from_rgba(&half_invisible(width, height), width, height)
        .encode_lossless()
        .to_vec()
}

/// Pixels with an invisible green left half and a visible red right half.
pub(crate) fn half_invisible(width: u32, height: u32) -> Vec<u8> {
    let pixel = |x| {
        if x < width / 2 {
            [0, 255, 0, 0]
        } else {
            [200, 0, 0, 255]
        }
    };
    (0..height)
        .flat_map(|_| (0..width).flat_map(pixel))
        .collect()
}

/// Returns a WebP with extensions.
pub(crate) fn extended_webp(
    flags: u8,
    width: u32,
    height: u32,
    chunks: &[(&[u8; 4], Vec<u8>)],
) -> Vec<u8> {
    let mut body = b"WEBP".to_vec();
    let canvas = [
        &[flags, 0, 0, 0][..],
        &(width - 1).to_le_bytes()[..3],
        &(height - 1).to_le_bytes()[..3],
    ]
    .concat();
    push_riff(&mut body, b"VP8X", &canvas);
    for (kind, chunk) in chunks {
        push_riff(&mut body, kind, chunk);
    }
    let mut bytes = Vec::new();
    push_riff(&mut bytes, b"RIFF", &body);
    bytes
}

fn push_riff(bytes: &mut Vec<u8>, kind: &[u8; 4], body: &[u8]) {
    bytes.extend(kind);
    bytes.extend(u32::try_from(body.len()).unwrap().to_le_bytes());
    bytes.extend(body);
    if body.len() % 2 == 1 {
        bytes.push(0);
    }
}

/// Returns the encoded pixels of a WebP without extensions.
pub(crate) fn coded(webp: &[u8]) -> Vec<u8> {
    assert_eq!(&webp[12..16], b"VP8 ");
    let length = u32::from_le_bytes(webp[16..20].try_into().unwrap()) as usize;
    webp[20..20 + length].to_vec()
}

/// Returns an animation. The first frame shows the scene, the others are black.
pub(crate) fn animated_webp(width: u32, height: u32, frames: usize) -> Vec<u8> {
    let frame = |pixels: &[u8]| {
        let mut body = vec![0; 6];
        body.extend(&(width - 1).to_le_bytes()[..3]);
        body.extend(&(height - 1).to_le_bytes()[..3]);
        body.extend([100, 0, 0, 0]);
        push_riff(&mut body, b"VP8 ", &coded(&webp_of(pixels, width, height)));
        body
    };
    let black = vec![0; scene(width, height).len()];
    let mut chunks: Vec<(&[u8; 4], Vec<u8>)> = vec![
        (b"ANIM", vec![0; 6]),
        (b"ANMF", frame(&scene(width, height))),
    ];
    chunks.extend((1..frames).map(|_| (b"ANMF", frame(&black))));
    extended_webp(0x02, width, height, &chunks)
}

/// Returns an animation. The first frame shows the scene in six levels of each color, the others
/// are black.
pub(crate) fn gif(width: u32, height: u32, frames: usize) -> Vec<u8> {
    let level = |value: u8| value / 43;
    let indices: Vec<u8> = scene(width, height)
        .as_chunks::<3>()
        .0
        .iter()
        .map(|&[r, g, b]| level(r) * 36 + level(g) * 6 + level(b))
        .collect();
    gif_of(width, height, &indices, frames, |_| {})
}

pub(crate) fn gif_of(
    width: u32,
    height: u32,
    indices: &[u8],
    frames: usize,
    set: impl FnOnce(&mut gif::Frame<'_>),
) -> Vec<u8> {
    let palette: Vec<u8> = (0..216_u8)
        .flat_map(|index| [index / 36, index / 6 % 6, index % 6])
        .map(|level| level * 43 + 20)
        .collect();
    let [wide, high] = [width, height].map(|side| u16::try_from(side).unwrap());
    let mut bytes = Vec::new();
    let mut encoder = gif::Encoder::new(&mut bytes, wide, high, &palette).unwrap();
    let mut frame = gif::Frame {
        width: wide,
        height: high,
        buffer: Cow::Borrowed(indices),
        ..gif::Frame::default()
    };
    set(&mut frame);
    encoder.write_frame(&frame).unwrap();
    frame.buffer.to_mut().fill(0);
    for _ in 1..frames {
        encoder.write_frame(&frame).unwrap();
    }
    drop(encoder);
    bytes
}

/// Pixels of a rendition, decoded by independent libraries.
pub(crate) struct DecodedImage {
    pub(crate) width: u32,
    pub(crate) height: u32,
    pub(crate) channels: usize,
    pub(crate) pixels: Vec<u8>,
}

impl DecodedImage {
    pub(crate) fn of(rendered: &EncodedRendition) -> Self {
        let decoded = if rendered.bytes.starts_with(b"RIFF") {
            Self::webp(&rendered.bytes)
        } else {
            Self::jpeg(&rendered.bytes)
        };
        assert_eq!(
            (decoded.width, decoded.height),
            (rendered.rendition.width, rendered.rendition.height)
        );
        decoded
    }

    pub(crate) fn jpeg(bytes: &[u8]) -> Self {
        let mut decoder = jpeg_decoder::Decoder::new(bytes);
        let pixels = decoder.decode().unwrap();
        let info = decoder.info().unwrap();
        assert_eq!(info.pixel_format, jpeg_decoder::PixelFormat::RGB24);
        Self {
            width: info.width.into(),
            height: info.height.into(),
            channels: 3,
            pixels,
        }
    }

    fn webp(bytes: &[u8]) -> Self {
        let mut decoder = image_webp::WebPDecoder::new(Cursor::new(bytes)).unwrap();
        let mut pixels = vec![0; decoder.output_buffer_size().unwrap()];
        decoder.read_image(&mut pixels).unwrap();
        let (width, height) = decoder.dimensions();
        let channels = if decoder.has_alpha() { 4 } else { 3 };
        Self {
            width,
            height,
            channels,
            pixels,
        }
    }

    pub(crate) fn at(&self, x: u32, y: u32) -> &[u8] {
        let start = (y * self.width + x) as usize * self.channels;
        &self.pixels[start..start + self.channels]
    }

    /// Returns the mean difference from the scene, 0 to 255. Opacity is ignored.
    pub(crate) fn distance_from_scene(&self) -> f64 {
        let colors = self
            .pixels
            .chunks(self.channels)
            .flat_map(|pixel| &pixel[..3]);
        let colors: Vec<u8> = colors.copied().collect();
        distance(&colors, &scene(self.width, self.height))
    }
}

/// Returns the mean difference between two images, 0 to 255.
pub(crate) fn distance(a: &[u8], b: &[u8]) -> f64 {
    assert_eq!(a.len(), b.len());
    let sum: u64 = a
        .iter()
        .zip(b)
        .map(|(&a, &b)| u64::from(a.abs_diff(b)))
        .sum();
    sum as f64 / a.len() as f64
}

/// Returns a default pipeline for each JPEG library of this build.
pub(crate) fn pipelines() -> impl Iterator<Item = Pipeline> {
    let codecs = [JpegCodec::Rust, JpegCodec::Turbojpeg].into_iter();
    codecs.filter(|codec| codec.is_built()).map(with_codec)
}

pub(crate) fn with_codec(codec: JpegCodec) -> Pipeline {
    let mut pipeline = Pipeline::default();
    pipeline.recipe.jpeg_codec = codec;
    pipeline
}

/// Returns the position of the first occurrence of `part`.
pub(crate) fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

/// Returns the widest JPEG rendition of the default recipe.
pub(crate) fn widest(image: &[u8]) -> DecodedImage {
    DecodedImage::of(&renditions(image, Encoding::Jpeg)[0])
}

/// Asserts that no rendition of an image contains one of the marks.
pub(crate) fn assert_removed(image: &[u8], marks: &[&[u8]]) {
    for rendered in Encoding::ALL
        .iter()
        .flat_map(|encoding| renditions(image, *encoding))
    {
        for mark in marks {
            assert_eq!(find(&rendered.bytes, mark), None, "{mark:?}");
        }
    }
}

/// Renders an image with the default recipe.
pub(crate) fn renditions(image: &[u8], encoding: Encoding) -> Vec<EncodedRendition> {
    Pipeline::default().render(image, encoding).unwrap()
}

/// Probes a whole image with the default limits.
pub(crate) fn probed(image: &[u8]) -> ImageInfo {
    Pipeline::default().probe(image, Extent::Whole).unwrap()
}

/// Asserts that no channel of a color differs by more than `tolerance`.
#[track_caller]
pub(crate) fn assert_near(actual: &[u8], expected: &[u8], tolerance: u8) {
    let mut differences = actual.iter().zip(expected).map(|(a, b)| a.abs_diff(*b));
    assert!(
        differences.all(|difference| difference <= tolerance),
        "{actual:?} is not {expected:?}"
    );
}
