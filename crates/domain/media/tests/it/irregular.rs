//! Files that deviate from their format, and that other viewers show.

use std::path::PathBuf;

use jpeg_encoder::{Encoder, ImageBuffer, JpegColorType};
use stanchion_media::{Encoding, Extent};

use crate::renditions::assert_shows_scene;
use crate::samples::*;

fn position(image: &[u8], marker: u8) -> usize {
    find(image, &[0xff, marker]).unwrap()
}

/// The scene with red, green and blue as its three components.
struct Unconverted;

impl ImageBuffer for Unconverted {
    fn get_jpeg_color_type(&self) -> JpegColorType {
        JpegColorType::Ycbcr
    }

    fn width(&self) -> u16 {
        300
    }

    fn height(&self) -> u16 {
        200
    }

    fn fill_buffers(&self, y: u16, buffers: &mut [Vec<u8>; 4]) {
        for (channel, buffer) in buffers.iter_mut().take(3).enumerate() {
            buffer.extend((0..300).map(|x| color(x, y.into(), 300, 200)[channel]));
        }
    }
}

/// Replaces the JFIF segment by the marker of Adobe, and renames the components.
fn with_adobe(image: &[u8], transform: u8, ids: [u8; 3]) -> Vec<u8> {
    let marker = b"\xff\xd8\xff\xee\0\x0eAdobe\0\x64\0\0\0\0";
    let mut image = [marker, &[transform][..], &image[20..]].concat();
    let frame = position(&image, 0xc0);
    let scan = position(&image, 0xda);
    for (n, id) in ids.into_iter().enumerate() {
        image[frame + 10 + 3 * n] = id;
        image[scan + 5 + 2 * n] = id;
    }
    image
}

#[test]
fn the_marker_of_adobe_decides_the_colors_with_any_component_ids() {
    let mut rgb = Vec::new();
    Encoder::new(&mut rgb, 95)
        .encode_image(Unconverted)
        .unwrap();
    for ids in [[1, 2, 3], *b"RGB"] {
        assert_shows_scene(&with_adobe(&rgb, 0, ids), 5.0);
        assert_shows_scene(&with_adobe(&jpeg(300, 200), 1, ids), 5.0);
    }
}

#[test]
fn stray_bytes_between_segments_are_skipped() {
    let image = jpeg(300, 200);
    for marker in [0xdb, 0xc0, 0xda, 0xd9] {
        let (before, after) = image.split_at(position(&image, marker));
        assert_shows_scene(&[before, b"\0some stray\xff\0bytes", after].concat(), 5.0);
    }
}

#[test]
fn a_png_needs_nothing_after_its_pixels() {
    for image in [png(300, 200), interlaced_png(300, 200)] {
        for missing in [1, 6, 12] {
            assert_shows_scene(&image[..image.len() - missing], 5.0);
        }
        let mut late = image[..image.len() - 12].to_vec();
        push_chunk(&mut late, b"tRNS", &[0; 6]);
        assert_shows_scene(&late, 5.0);
    }
}

#[test]
fn a_png_can_have_a_chunk_for_each_row() {
    let pixels = zlib(&[0, 9].repeat(12_000));
    let chunks: Vec<_> = pixels
        .chunks(2)
        .map(|row| (b"IDAT", row.to_vec()))
        .collect();
    let image = png_by_hand(1, 12_000, [8, 0, 0, 0, 0], &chunks);
    renditions(&image, Encoding::Jpeg);
}

#[test]
fn a_gif_needs_only_its_first_frame() {
    let render = |image: &[u8]| renditions(image, Encoding::Jpeg);
    let still = gif(60, 40, 1);
    let animated = gif(60, 40, 2);
    let without_trailer = &still[..still.len() - 1];
    let on_canvas = |side| [&still[..6], &[side, 0, side, 0], &still[10..]].concat();
    for image in [
        without_trailer,
        &[without_trailer, b"\0\0"].concat(),
        &animated[..animated.len() - 9],
        &on_canvas(10),
        &on_canvas(0),
    ] {
        assert_eq!(render(image), render(&still));
    }
}

#[test]
fn a_webp_can_declare_more_bytes_than_its_chunks_have() {
    let mut image = webp(300, 200);
    let length = u32::try_from(image.len()).unwrap();
    image[4..8].copy_from_slice(&length.to_le_bytes());
    assert_shows_scene(&image, 5.0);
}

#[test]
fn a_still_webp_needs_nothing_after_its_pixels() {
    let chunks = [(b"VP8 ", coded(&webp(300, 200))), (b"XMP ", vec![b'x'; 32])];
    for (flags, missing) in [(0x04, 10), (0, 37)] {
        let image = extended_webp(flags, 300, 200, &chunks);
        assert_shows_scene(&image[..image.len() - missing], 5.0);
    }
}

/// Uses the images in `STANCHION_DATA` in addition to a generated one.
#[test]
fn images_with_two_known_halves_keep_their_colors() {
    let halves = [[200, 120, 40], [40, 120, 200]];
    let pixels = halves.map(|half| half.repeat(32)).concat().repeat(32);
    let mut images = vec![(PathBuf::new(), jpeg_with(&pixels, 64, 32, |_| {}))];
    let directory =
        std::env::var_os("STANCHION_DATA").map(|data| PathBuf::from(data).join("images/odd"));
    for entry in directory.into_iter().flat_map(std::fs::read_dir).flatten() {
        let path = entry.unwrap().path();
        if !path.ends_with("index.json") {
            images.push((path.clone(), std::fs::read(path).unwrap()));
        }
    }
    for (path, image) in images {
        for mut pipeline in pipelines() {
            let codec = pipeline.recipe.jpeg_codec;
            pipeline.probe(&image, Extent::Whole).unwrap();
            pipeline.recipe.widths = vec![64];
            let decoded = DecodedImage::of(&pipeline.render(&image, Encoding::Jpeg).unwrap()[0]);
            for (quarter, half) in [1, 3].into_iter().zip(halves) {
                let found = decoded.at(decoded.width * quarter / 4, decoded.height / 2);
                assert!(
                    distance(found, &half) < 6.0,
                    "{path:?}, {codec:?}: {found:?}"
                );
            }
        }
    }
}
