//! Properties of an image in its header.

use jpeg_encoder::ColorType;
use stanchion_media::{
    Channels, Extent, Format, ImageInfo, MediaError, Orientation, PREFIX_BYTES, Pipeline,
};
use stanchion_testkit::assert_matches;

use crate::samples::*;

#[test]
fn each_format_is_detected() {
    let images = [
        (jpeg(40, 30), Format::Jpeg),
        (png(40, 30), Format::Png),
        (webp(40, 30), Format::Webp),
        (transparent_webp(40, 30), Format::Webp),
        (gif(40, 30, 1), Format::Gif),
    ];
    for (image, format) in images {
        let probed = probed(&image);
        assert_eq!(
            (probed.format, probed.width, probed.height),
            (format, 40, 30)
        );
        assert!(!probed.progressive);
    }
}

#[test]
fn the_probe_returns_the_channels_of_the_decoded_image() {
    let inks = vec![9; 40 * 30 * 4];
    let eight = |colors, count: usize| png_of(&inks[..40 * 30 * count], 40, 30, colors, |_| {});
    let palette = |opacities: Option<Vec<u8>>| {
        png_of(&[0; 20 * 30], 40, 30, png::ColorType::Indexed, |encoder| {
            encoder.set_depth(png::BitDepth::Four);
            encoder.set_palette(vec![1, 2, 3, 4, 5, 6]);
            if let Some(opacities) = opacities {
                encoder.set_trns(opacities);
            }
        })
    };
    let images = [
        (jpeg(40, 30), Channels::Rgb),
        (
            jpeg_of(&inks[..1200], 40, 30, ColorType::Luma, |_| {}),
            Channels::Gray,
        ),
        (
            jpeg_of(&inks, 40, 30, ColorType::Cmyk, |_| {}),
            Channels::Cmyk,
        ),
        (eight(png::ColorType::Grayscale, 1), Channels::Gray),
        (
            eight(png::ColorType::GrayscaleAlpha, 2),
            Channels::GrayAlpha,
        ),
        (eight(png::ColorType::Rgba, 4), Channels::Rgba),
        (palette(None), Channels::Rgb),
        (palette(Some(vec![0, 255])), Channels::Rgba),
        (webp(40, 30), Channels::Rgb),
        (transparent_webp(40, 30), Channels::Rgba),
    ];
    for (image, channels) in images {
        assert_eq!(probed(&image).channels, channels);
        renditions(&image, stanchion_media::Encoding::Jpeg);
    }
}

#[test]
fn progressive_and_interlaced_images_are_detected() {
    assert!(probed(&progressive_jpeg(40, 30)).progressive);
    assert!(probed(&interlaced_png(40, 30)).progressive);
}

#[test]
fn an_animated_png_is_accepted() {
    let animated = with_chunk(&png(40, 30), b"acTL", &[0, 0, 0, 2, 0, 0, 0, 0]);
    assert_eq!(probed(&animated).format, Format::Png);
}

#[test]
fn a_prefix_gives_the_result_of_the_whole_or_is_too_short() {
    let pipeline = Pipeline::default();
    for image in [
        jpeg(400, 300),
        png(400, 300),
        webp(400, 300),
        animated_webp(40, 30, 1),
        transparent_webp(400, 300),
        gif(40, 30, 1),
    ] {
        let whole = probed(&image);
        let mut known = false;
        for length in 0..image.len().min(2000) {
            match pipeline.probe(&image[..length], Extent::Prefix) {
                Ok(mut probed) => {
                    known = true;
                    assert!(probed.memory_bytes <= whole.memory_bytes);
                    probed.memory_bytes = whole.memory_bytes;
                    assert_eq!(probed, whole, "{length} bytes");
                }
                Err(MediaError::PrefixTooShort) => assert!(!known, "{length} bytes"),
                Err(error) => panic!("{length} bytes: {error}"),
            }
        }
        assert!(known, "{:?}", whole.format);
    }
}

#[test]
fn a_large_color_profile_fits_into_the_prefix() {
    let profile = vec![7; 600_000];
    let image = jpeg_with(&scene(400, 300), 400, 300, |encoder| {
        encoder.add_icc_profile(&profile).unwrap();
    });
    let pipeline = Pipeline::default();
    let early = pipeline.probe(&image[..500_000], Extent::Prefix);
    assert_matches!(early, Err(MediaError::PrefixTooShort));
    let prefix = &image[..image.len().min(PREFIX_BYTES)];
    assert_eq!(pipeline.probe(prefix, Extent::Prefix).unwrap().width, 400);
}

#[test]
fn bytes_after_the_end_of_an_image_are_ignored() {
    let mut image = jpeg(40, 30);
    image.extend(b"PK\x03\x04 and a whole archive");
    assert_eq!(probed(&image).format, Format::Jpeg);
    let mut image = png(40, 30);
    image.extend(b"<script>alert(1)</script>");
    assert_eq!(probed(&image).format, Format::Png);
}

#[test]
fn the_probe_returns_all_properties() {
    let expected = ImageInfo {
        format: Format::Jpeg,
        width: 40,
        height: 30,
        channels: Channels::Rgb,
        progressive: false,
        orientation: Orientation::Upright,
        memory_bytes: 12_032_157,
    };
    assert_eq!(probed(&jpeg(40, 30)), expected);
}

#[test]
fn png_of_every_depth_is_supported() {
    for (depth, row_bytes) in [(1, 5), (2, 10), (4, 20)] {
        let rows = [&[0][..], &vec![0b0101_0101; row_bytes]]
            .concat()
            .repeat(30);
        let image = png_by_hand(40, 30, [depth, 0, 0, 0, 0], &[(b"IDAT", zlib(&rows))]);
        renditions(&image, stanchion_media::Encoding::Jpeg);
    }
}
