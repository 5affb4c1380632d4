//! Orientation of images by EXIF.

use std::path::Path;

use stanchion_media::{Encoding, Extent, Orientation, Pipeline};

use crate::samples::{
    DecodedImage, coded, color, distance, exif, extended_webp, jpeg_with, plain_png, renditions,
    scene, with_chunk,
};

/// Returns the stored position of a pixel for its position in the upright image, by the definition in the standard.
fn stored(orientation: u16, (x, y): (u32, u32), (width, height): (u32, u32)) -> (u32, u32) {
    let (right, bottom) = (width - 1 - x, height - 1 - y);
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

fn generated() -> Vec<Vec<u8>> {
    let one = |orientation| {
        let (pixels, width, height) = turned(orientation, 600, 450);
        jpeg_with(&pixels, width, height, |encoder| {
            encoder.add_exif_metadata(&exif(orientation)).unwrap();
        })
    };
    (1..=8).map(one).collect()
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
    let pipeline = Pipeline::default();
    let mut first: Option<DecodedImage> = None;
    for (index, image) in images.iter().enumerate() {
        let probed = pipeline.probe(image, Extent::Whole).unwrap();
        assert_eq!(usize::from(u8::from(probed.orientation)), index + 1);
        let rendered = pipeline.render(image, Encoding::Jpeg).unwrap();
        let decoded = DecodedImage::of(rendered.last().unwrap());
        if let Some(first) = &first {
            assert_eq!((decoded.width, decoded.height), (first.width, first.height));
            let distance = distance(&decoded.pixels, &first.pixels);
            assert!(distance < 4.0, "orientation {}: {distance}", index + 1);
        } else {
            first = Some(decoded);
        }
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
        let rendered = renditions(image, Encoding::Jpeg);
        assert!(DecodedImage::of(&rendered[0]).distance_from_scene() < 4.0);
    }
}

#[test]
#[should_panic(expected = "orientation 2")]
fn a_wrong_orientation_is_detected() {
    let mut images = generated();
    let (pixels, width, height) = turned(4, 600, 450);
    images[1] = jpeg_with(&pixels, width, height, |encoder| {
        encoder.add_exif_metadata(&exif(2)).unwrap();
    });
    assert_equal_renditions(&images);
}

#[test]
fn the_orientation_of_png_and_webp_is_applied() {
    let (pixels, width, height) = turned(6, 300, 200);
    let png = plain_png(&pixels, width, height, png::ColorType::Rgb);
    let png = with_chunk(&png, b"eXIf", &exif(6));
    let webp = webp::Encoder::from_rgb(&pixels, width, height)
        .encode(90.0)
        .to_vec();
    let webp = extended_webp(
        0x08,
        width,
        height,
        &[(b"VP8 ", coded(&webp)), (b"EXIF", exif(6))],
    );
    let pipeline = Pipeline::default();
    for image in [&png, &webp] {
        let probed = pipeline.probe(image, Extent::Whole).unwrap();
        assert_eq!(probed.orientation, Orientation::Clockwise);
        assert_eq!(
            (probed.upright().width, probed.upright().height),
            (300, 200)
        );
        let rendered = pipeline.render(image, Encoding::Jpeg).unwrap();
        assert!(DecodedImage::of(&rendered[0]).distance_from_scene() < 6.0);
    }
}

#[test]
fn an_invalid_orientation_is_ignored() {
    let pipeline = Pipeline::default();
    for tag in [0, 9, 0xffff] {
        let image = jpeg_with(&scene(64, 48), 64, 48, |encoder| {
            encoder.add_exif_metadata(&exif(tag)).unwrap();
        });
        let probed = pipeline.probe(&image, Extent::Whole).unwrap();
        assert_eq!(probed.orientation, Orientation::Upright);
    }
}
