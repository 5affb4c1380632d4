//! Orientation of images by EXIF.

use std::path::Path;

use stanchion_media::{Encoding, Orientation};

use crate::samples::*;

/// Returns the stored position of a pixel for its position in the upright image, by the definition
/// in the standard.
fn stored(orientation: u16, (x, y): (u32, u32), (width, height): (u32, u32)) -> (u32, u32) {
    let right = width - 1 - x;
    let bottom = height - 1 - y;
    match orientation {
        1 => (x, y),
        2 => (right, y),
        3 => (right, bottom),
        4 => (x, bottom),
        5 => (y, x),
        6 => (y, right),
        7 => (bottom, right),
        _ => (bottom, x),
    }
}

/// Returns the pixels of a scene that is upright with this orientation.
fn turned(orientation: u16, width: u32, height: u32) -> (Vec<u8>, u32, u32) {
    let (wide, high) = if orientation < 5 {
        (width, height)
    } else {
        (height, width)
    };
    let mut pixels = vec![0; (width * height * 3) as usize];
    for y in 0..height {
        for x in 0..width {
            let (stored_x, stored_y) = stored(orientation, (x, y), (width, height));
            let start = ((stored_y * wide + stored_x) * 3) as usize;
            pixels[start..start + 3].copy_from_slice(&color(x, y, width, height));
        }
    }
    (pixels, wide, high)
}

/// Returns a JPEG that is upright with one orientation, and declares the orientation `tag`.
fn tagged(orientation: u16, tag: u16) -> Vec<u8> {
    let (pixels, width, height) = turned(orientation, 600, 450);
    jpeg_with(&pixels, width, height, |encoder| {
        encoder.add_exif_metadata(&exif(tag)).unwrap();
    })
}

fn generated() -> Vec<Vec<u8>> {
    (1..=8).map(|tag| tagged(tag, tag)).collect()
}

/// Returns a landscape in all orientations, from the data set or generated.
fn landscapes() -> Vec<Vec<u8>> {
    let Some(data) = std::env::var_os("STANCHION_DATA") else {
        eprintln!("orientations: generated, because STANCHION_DATA is not set");
        return generated();
    };
    let directory = Path::new(&data).join("images/exif-orientation");
    eprintln!("orientations: {}", directory.display());
    (1..=8)
        .map(|orientation| {
            std::fs::read(directory.join(format!("Landscape_{orientation}.jpg"))).unwrap()
        })
        .collect()
}

fn assert_equal_renditions(images: &[Vec<u8>]) {
    let narrowest =
        |image: &[u8]| DecodedImage::of(renditions(image, Encoding::Jpeg).last().unwrap());
    let first = narrowest(&images[0]);
    for (tag, image) in (1..).zip(images) {
        assert_eq!(probed(image).orientation as u8, tag);
        let decoded = narrowest(image);
        assert_eq!((decoded.width, decoded.height), (first.width, first.height));
        let distance = distance(&decoded.pixels, &first.pixels);
        assert!(distance < 4.0, "orientation {tag}: {distance}");
    }
}

#[test]
fn all_eight_orientations_give_the_same_upright_image() {
    assert_equal_renditions(&landscapes());
}

#[test]
fn generated_orientations_show_the_scene() {
    let images = generated();
    assert_equal_renditions(&images);
    for image in &images {
        assert!(widest(image).distance_from_scene() < 4.0);
    }
}

#[test]
#[should_panic(expected = "orientation 2")]
fn a_wrong_orientation_is_detected() {
    let mut images = generated();
    images[1] = tagged(4, 2);
    assert_equal_renditions(&images);
}

#[test]
fn the_orientation_of_png_and_webp_is_applied() {
    let (pixels, width, height) = turned(6, 300, 200);
    let png = png_of(&pixels, width, height, png::ColorType::Rgb, |_| {});
    let png = with_chunk(&png, b"eXIf", &exif(6));
    let webp = coded(&webp_of(&pixels, width, height));
    let webp = extended_webp(0x08, width, height, &[(b"VP8 ", webp), (b"EXIF", exif(6))]);
    for image in [&png, &webp] {
        let probed = probed(image);
        assert_eq!(probed.orientation, Orientation::Clockwise);
        assert_eq!(
            (probed.upright().width, probed.upright().height),
            (300, 200)
        );
        assert!(widest(image).distance_from_scene() < 6.0);
    }
}

#[test]
fn an_invalid_orientation_is_ignored() {
    for tag in [0, 9, 0xffff] {
        assert_eq!(probed(&tagged(1, tag)).orientation, Orientation::Upright);
    }
}
