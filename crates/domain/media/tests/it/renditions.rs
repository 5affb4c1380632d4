//! Content of renditions.

use jpeg_encoder::{ColorType, SamplingFactor};
use stanchion_media::{Encoding, ErrorClass, MediaError, Pipeline, Recipe};

use crate::samples::*;

fn sizes(image: &[u8], encoding: Encoding) -> Vec<(u32, u32)> {
    let rendered = renditions(image, encoding);
    let decoded = rendered.iter().map(DecodedImage::of);
    decoded
        .map(|decoded| (decoded.width, decoded.height))
        .collect()
}

pub(crate) fn assert_shows_scene(image: &[u8], tolerance: f64) {
    for pipeline in pipelines() {
        let jpeg_codec = pipeline.recipe.jpeg_codec;
        for encoding in Encoding::ALL {
            for rendered in pipeline.render(image, encoding).unwrap() {
                let distance = DecodedImage::of(&rendered).distance_from_scene();
                assert!(
                    distance < tolerance,
                    "{jpeg_codec:?} {:?}: {distance}",
                    rendered.rendition
                );
            }
        }
    }
}

#[test]
fn a_wide_image_has_three_renditions_with_its_proportions() {
    let expected = [(1200, 900), (600, 450), (200, 150)];
    for encoding in Encoding::ALL {
        assert_eq!(sizes(&jpeg(1600, 1200), encoding), expected);
    }
}

#[test]
fn an_image_can_be_longer_than_the_limit_of_webp() {
    for encoding in Encoding::ALL {
        let sizes = |image: Vec<u8>| sizes(&image, encoding);
        assert_eq!(sizes(jpeg(40, 20_000)), [(32, 16_000)]);
        assert_eq!(sizes(png(1, 20_000)), [(1, 16_383)]);
        assert_eq!(sizes(png(20_000, 100)), [(1200, 6), (600, 3), (200, 1)]);
    }
}

#[test]
fn a_small_image_is_not_enlarged() {
    assert_eq!(
        sizes(&jpeg(500, 700), Encoding::Jpeg),
        [(500, 700), (200, 280)]
    );
    assert_eq!(sizes(&png(150, 10), Encoding::Jpeg), [(150, 10)]);
    assert_eq!(sizes(&png(1, 1), Encoding::Webp), [(1, 1)]);
}

#[test]
fn an_image_with_one_row_or_column_is_supported() {
    assert_eq!(
        sizes(&jpeg(5000, 1), Encoding::Jpeg),
        [(1200, 1), (600, 1), (200, 1)]
    );
    assert_eq!(sizes(&jpeg(1, 5000), Encoding::Webp), [(1, 5000)]);
}

#[test]
fn every_format_shows_the_scene() {
    assert_shows_scene(&jpeg(900, 700), 4.0);
    assert_shows_scene(&png(900, 700), 4.0);
    assert_shows_scene(&interlaced_png(333, 222), 4.0);
    assert_shows_scene(&webp(900, 700), 5.0);
    assert_shows_scene(&gif(900, 700, 1), 20.0);
}

#[test]
fn every_kind_of_jpeg_shows_the_scene() {
    let pixels = scene(701, 523);
    assert_shows_scene(&progressive_jpeg(701, 523), 4.0);
    for sampling in [
        SamplingFactor::R_4_4_4,
        SamplingFactor::R_4_2_2,
        SamplingFactor::R_4_4_0,
        SamplingFactor::R_4_1_1,
    ] {
        let image = jpeg_with(&pixels, 701, 523, |encoder| {
            encoder.set_sampling_factor(sampling);
        });
        assert_shows_scene(&image, 5.0);
    }
    let restarting = jpeg_with(&pixels, 701, 523, |encoder| encoder.set_restart_interval(7));
    assert_shows_scene(&restarting, 4.0);
}

#[test]
fn a_large_image_that_is_scaled_down_by_its_decoder_shows_the_scene() {
    assert_shows_scene(&jpeg(4801, 3203), 4.0);
    assert_shows_scene(&png(4801, 1203), 4.0);
    assert_shows_scene(&webp(4801, 603), 5.0);
}

#[test]
fn sixteen_bits_are_converted_to_eight() {
    let deep: Vec<u8> = scene(300, 200)
        .iter()
        .flat_map(|&value| [value, 77])
        .collect();
    let image = png_of(&deep, 300, 200, png::ColorType::Rgb, |encoder| {
        encoder.set_depth(png::BitDepth::Sixteen);
    });
    assert_shows_scene(&image, 4.0);
}

#[test]
fn cmyk_with_and_without_the_marker_of_adobe_is_converted() {
    let inks: Vec<u8> = scene(300, 200)
        .as_chunks::<3>()
        .0
        .iter()
        .flat_map(|&[r, g, b]| [255 - r, 255 - g, 255 - b, 0])
        .collect();
    // The encoder writes the marker of Adobe and inverts the values.
    for colors in [ColorType::Cmyk, ColorType::CmykAsYcck] {
        let adobe = jpeg_of(&inks, 300, 200, colors, |_| {});
        assert_eq!(probed(&adobe).channels, stanchion_media::Channels::Cmyk);
        assert_shows_scene(&adobe, 5.0);
    }
    let adobe = jpeg_of(&inks, 300, 200, ColorType::Cmyk, |_| {});
    let marker = find(&adobe, b"Adobe").unwrap();
    let plain = [&adobe[..marker - 4], &adobe[marker + 12..]].concat();
    assert_shows_scene(&plain, 5.0);
}

#[test]
fn an_image_with_one_channel_is_grey() {
    let grey: Vec<u8> = (0..60_000_u32)
        .map(|index| u8::try_from(index % 300 * 255 / 300).unwrap())
        .collect();
    let jpeg = jpeg_of(&grey, 300, 200, ColorType::Luma, |_| {});
    let png = png_of(&grey, 300, 200, png::ColorType::Grayscale, |_| {});
    for image in [jpeg, png] {
        let decoded = widest(&image);
        for (x, expected) in [(10, 8), (150, 127), (290, 246)] {
            assert_near(decoded.at(x, 100), &[expected; 3], 5);
        }
    }
}

#[test]
fn the_first_frame_of_an_animation_is_rendered() {
    assert_shows_scene(&gif(300, 200, 3), 20.0);
    assert_shows_scene(&animated_webp(300, 200, 3), 5.0);
}

#[test]
fn webp_keeps_transparency_and_jpeg_shows_the_background() {
    let mut pipeline = Pipeline::default();
    pipeline.recipe.background = [0, 0, 250];
    let pixels = half_invisible(400, 300);
    let png = png_of(&pixels, 400, 300, png::ColorType::Rgba, |_| {});
    for image in [png, transparent_webp(400, 300)] {
        let jpeg = pipeline.render(&image, Encoding::Jpeg).unwrap();
        let webp = pipeline.render(&image, Encoding::Webp).unwrap();
        let jpeg = DecodedImage::of(&jpeg[1]);
        let webp = DecodedImage::of(&webp[1]);
        assert_near(jpeg.at(20, 75), &[0, 0, 250], 11);
        assert_near(jpeg.at(180, 75), &[200, 0, 0], 11);
        assert_eq!(webp.at(20, 75)[3], 0);
        assert_near(webp.at(180, 75), &[200, 0, 0, 255], 11);
        // The invisible green does not tint the edge.
        assert!(
            (90..110).all(|x| jpeg.at(x, 75)[1] < 40),
            "green shows at the edge"
        );
    }
}

#[test]
fn a_small_frame_has_its_position_on_the_canvas() {
    let indices = vec![5; 100 * 50];
    let mut small = gif_of(100, 50, &indices, 1, |_| {});
    // Change the size of the canvas to 200 × 150 and the position of the frame to 60, 40.
    small[6..10].copy_from_slice(&[200, 0, 150, 0]);
    let frame = small.iter().position(|&byte| byte == 0x2c).unwrap();
    small[frame + 1..frame + 5].copy_from_slice(&[60, 0, 40, 0]);
    let rendered = renditions(&small, Encoding::Webp);
    let decoded = DecodedImage::of(&rendered[0]);
    assert_eq!(decoded.channels, 4);
    let shown = |x, y| decoded.at(x, y)[3] > 128;
    assert!(shown(62, 42) && shown(157, 87));
    assert!(!shown(56, 42) && !shown(62, 36) && !shown(164, 87) && !shown(157, 94));
}

#[test]
fn the_scale_of_the_decoder_hardly_changes_the_result() {
    let image = jpeg(2725, 2225);
    let render = |headroom_percent| {
        let mut pipeline = Pipeline::default();
        pipeline.recipe.widths = vec![720];
        pipeline.recipe.headroom_percent = headroom_percent;
        let rendered = pipeline.render(&image, Encoding::Jpeg).unwrap();
        let decoded = DecodedImage::of(&rendered[0]);
        assert_eq!((decoded.width, decoded.height), (720, 588));
        decoded.pixels
    };
    assert!(distance(&render(175), &render(400)) < 2.0);
}

#[test]
fn renditions_contain_no_metadata() {
    let image = jpeg_with(&scene(300, 200), 300, 200, |encoder| {
        encoder.add_exif_metadata(&exif(1)).unwrap();
        encoder
            .add_app_segment(13, b"Photoshop and a name".to_vec())
            .unwrap();
    });
    assert!(find(&image, b"GPS!").is_some());
    assert_removed(&image, &[b"GPS!", b"Exif", b"EXIF", b"Photoshop", b"http:"]);
}

#[test]
fn rendering_again_gives_the_same_bytes() {
    let image = jpeg(1000, 800);
    for encoding in Encoding::ALL {
        let render = || renditions(&image, encoding);
        assert_eq!(render(), render());
    }
}

#[test]
fn an_invalid_recipe_names_the_field() {
    type Change = fn(&mut Recipe);
    let wrong: [(&str, Change); 4] = [
        ("widths", |recipe| recipe.widths = vec![]),
        ("widths", |recipe| recipe.widths = vec![5000]),
        ("jpeg_quality", |recipe| recipe.jpeg_quality = 0),
        ("headroom_percent", |recipe| recipe.headroom_percent = 90),
    ];
    for (field, change) in wrong {
        let mut pipeline = Pipeline::default();
        change(&mut pipeline.recipe);
        let error = pipeline.render(&jpeg(10, 10), Encoding::Jpeg).unwrap_err();
        assert!(
            matches!(&error, MediaError::InvalidRecipe { reason } if reason.contains(field)),
            "{error}"
        );
        assert_eq!(error.class(), ErrorClass::Internal);
    }
}

#[test]
fn chrominance_is_the_mean_of_neighbouring_pixels() {
    let red = [220, 30, 30];
    let blue = [30, 30, 220];
    let columns: fn(u32, u32) -> u32 = |x, _| x;
    for stripe in [columns, |_, y| y] {
        let width = 101;
        let height = 75;
        let at = |x, y| if stripe(x, y) % 2 == 0 { red } else { blue };
        let rows = (0..height).flat_map(|y| (0..width).map(move |x| (x, y)));
        let pixels: Vec<u8> = rows.flat_map(|(x, y)| at(x, y)).collect();
        let image = png_of(&pixels, width, height, png::ColorType::Rgb, |_| {});
        for pipeline in pipelines() {
            let jpeg_codec = pipeline.recipe.jpeg_codec;
            let rendered = pipeline.render(&image, Encoding::Jpeg).unwrap();
            let decoded = DecodedImage::of(&rendered[0]);
            let sum = |channel: usize| {
                let values = decoded.pixels.iter().skip(channel).step_by(3);
                values.map(|&value| u32::from(value)).sum::<u32>()
            };
            let red = sum(0);
            let blue = sum(2);
            assert!(
                red.abs_diff(blue) < (red + blue) / 20,
                "{jpeg_codec:?}: {red} red, {blue} blue"
            );
        }
    }
}
