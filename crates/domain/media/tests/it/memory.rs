//! Peak memory of rendering, measured in a separate process.

use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

use stanchion_media::{Encoding, Extent, JpegCodec, MediaError, Pipeline};
use stanchion_testkit::{Process, assert_matches, small_or_large};

use crate::samples::*;

const IMAGE: &str = "STANCHION_MEDIA_TEST_IMAGE";
const WIDTH: &str = "STANCHION_MEDIA_TEST_WIDTH";
const PEAK: &str = "peak bytes: ";

fn pipeline() -> Pipeline {
    with_codec(JpegCodec::Rust)
}

/// Returns the default pipeline with another largest width.
fn with_width(width: u32) -> Pipeline {
    let mut pipeline = pipeline();
    pipeline.recipe.widths[0] = width;
    pipeline
}

/// Returns the largest resident memory of this process so far.
fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    let kilobytes: u64 = line.trim().trim_end_matches(" kB").parse().unwrap();
    kilobytes * 1024
}

/// Runs in the process that [`measure`] starts, and does nothing otherwise.
#[test]
fn a_child_process_renders_and_prints_its_peak() {
    let Some(path) = std::env::var_os(IMAGE) else {
        return;
    };
    let pipeline = with_width(std::env::var(WIDTH).unwrap().parse().unwrap());
    let before = peak_bytes();
    let image = std::fs::read(path).unwrap();
    for encoding in Encoding::ALL {
        pipeline.render(&image, encoding).unwrap();
    }
    writeln!(std::io::stdout(), "{PEAK}{}", peak_bytes() - before).unwrap();
}

fn measure(image: &Path, width: u32) -> u64 {
    let child = Process::new(std::env::current_exe().unwrap())
        .args([
            "--exact",
            "memory::a_child_process_renders_and_prints_its_peak",
            "--nocapture",
        ])
        .env(IMAGE, image)
        .env(WIDTH, width.to_string())
        // The allocator returns freed memory at once, so that the peak contains no freed memory.
        .env("MALLOC_MMAP_THRESHOLD_", "65536")
        .start();
    let status = child.wait_blocking(Duration::from_secs(300));
    let text = child.stdout();
    assert!(status.success(), "{text}{}", child.stderr());
    let (_, peak) = text.split_once(PEAK).unwrap();
    peak.split_whitespace().next().unwrap().parse().unwrap()
}

fn assert_peak(name: &str, image: &[u8], max_bytes: u64) -> f64 {
    assert_peak_at(pipeline().recipe.widths[0], name, image, max_bytes)
}

fn assert_peak_at(width: u32, name: &str, image: &[u8], max_bytes: u64) -> f64 {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("image");
    std::fs::write(&path, image).unwrap();
    let probed = with_width(width).probe(image, Extent::Whole).unwrap();
    let estimate = probed.memory_bytes;
    let peak = measure(&path, width);
    eprintln!(
        "{name}: estimate {} MB, peak {} MB",
        estimate / 1_000_000,
        peak / 1_000_000
    );
    assert!(estimate <= max_bytes, "{name}: {estimate} of {max_bytes}");
    assert!(peak <= estimate, "{name}: {peak} of {estimate}");
    estimate as f64 / peak as f64
}

#[test]
fn a_baseline_jpeg_of_50_megapixels_needs_less_than_200_megabytes() {
    assert_peak("baseline", &jpeg(8660, 5773), 200_000_000);
}

#[test]
fn no_format_needs_more_memory_than_the_probe_estimates() {
    assert_peak("progressive", &progressive_jpeg(3000, 2000), 120_000_000);
    assert_peak("png", &png(5000, 3000), 130_000_000);
    assert_peak("interlaced", &interlaced_png(1500, 1000), 60_000_000);
    assert_peak("webp", &webp(3000, 2000), 130_000_000);
    assert_peak(
        "transparent webp",
        &transparent_webp(2000, 1500),
        130_000_000,
    );
    assert_peak("animated webp", &animated_webp(2000, 1500, 2), 130_000_000);
    assert_peak("gif", &gif(3000, 2000, 2), 100_000_000);
}

#[test]
fn the_estimate_covers_wider_renditions() {
    let width = small_or_large(2_400, 4_096);
    let photo = jpeg(width * 3 / 2, width);
    assert_peak_at(width, "wide", &photo, 450_000_000);
}

#[test]
fn the_probe_rejects_an_image_that_would_exceed_the_memory_limit() {
    let image = jpeg(1000, 800);
    let mut pipeline = pipeline();
    pipeline.limits.memory_bytes = 5_000_000;
    let error = pipeline.probe(&image, Extent::Whole).unwrap_err();
    assert_matches!(
        error,
        MediaError::TooMuchMemory {
            max_bytes: 5_000_000,
            ..
        }
    );
}

/// Returns pixels that an encoder cannot compress.
fn noise(bytes: usize) -> Vec<u8> {
    let mut pixels = vec![0; bytes];
    blake3::Hasher::new().finalize_xof().fill(&mut pixels);
    pixels
}

#[test]
fn the_estimate_is_close_to_the_peak_of_the_most_demanding_content() {
    let rgba = |pixels: &[u8], width, height| {
        png_of(pixels, width, height, png::ColorType::Rgba, |encoder| {
            encoder.set_compression(png::Compression::Fastest);
        })
    };
    let large = small_or_large(2000, 4000);
    let tall = small_or_large(3000, 6000);
    for (name, image) in [
        (
            "large and transparent",
            rgba(&vec![99; 3000 * large as usize * 4], 3000, large),
        ),
        (
            "transparent noise",
            rgba(&noise(1200 * 2000 * 4), 1200, 2000),
        ),
        (
            "tall noise",
            jpeg_with(&noise(790 * tall as usize * 3), 790, tall, |_| {}),
        ),
    ] {
        let ratio = assert_peak(name, &image, 250_000_000);
        assert!(ratio < 1.6, "{name}: {ratio}");
    }
}

/// Returns the beginning of an image of this size in each format, with the features that need the
/// most memory.
fn headers(width: u16, height: u16) -> Vec<Vec<u8>> {
    let jpeg = |marker, count: u8| {
        let frame = [0xff, 0xd8, 0xff, marker, 0, 8 + 3 * count, 8];
        [
            &frame[..],
            &height.to_be_bytes(),
            &width.to_be_bytes(),
            &[count],
            &[1, 0x11, 0].repeat(count.into()),
        ]
        .concat()
    };
    let png = |color, interlace| {
        png_by_hand(
            width.into(),
            height.into(),
            [8, color, 0, 0, interlace],
            &[(b"IDAT", vec![0])],
        )
    };
    let mut gif = gif(1, 1, 1);
    gif.splice(6..10, [width, height].map(u16::to_le_bytes).concat());
    let mut webp = animated_webp(1, 1, 1);
    webp[20] |= 0x10;
    webp.splice(24..26, (width - 1).to_le_bytes());
    webp.splice(27..29, (height - 1).to_le_bytes());
    vec![
        jpeg(0xc0, 3),
        jpeg(0xc2, 4),
        png(2, 0),
        png(6, 0),
        png(6, 1),
        gif,
        webp,
    ]
}

#[test]
fn every_size_up_to_50_megapixels_is_accepted() {
    let mut pipeline = pipeline();
    // The headers lack the rest of the file, which a PNG can need twice.
    pipeline.limits.memory_bytes -= 2 * pipeline.limits.bytes;
    for width in (1..=16_383)
        .step_by(97)
        .chain([790, 1_200, 2_398, 2_400, 3_051, 16_383])
    {
        let tallest = u16::try_from((50_000_000 / u32::from(width)).min(16_383)).unwrap();
        for header in [tallest, tallest / 2, tallest / 5]
            .into_iter()
            .flat_map(|height| headers(width, height))
        {
            let probed = pipeline.probe(&header, Extent::Prefix);
            assert!(probed.is_ok(), "{width}: {probed:?}");
        }
    }
}

#[test]
fn larger_widths_raise_the_estimate_but_reject_no_image() {
    let mut wide = with_width(4_096);
    let estimate = |pipeline: &Pipeline, header: &[u8]| {
        let probed = pipeline.probe(header, Extent::Prefix);
        probed.unwrap().memory_bytes
    };
    let photo = &headers(6_000, 4_000)[0];
    assert!((2 * estimate(&pipeline(), photo)..425_000_000).contains(&estimate(&wide, photo)));
    for header in headers(4_096, 12_000) {
        estimate(&wide, &header);
    }

    let image = jpeg(1_600, 400);
    let widths = |pipeline: &Pipeline| -> Vec<u32> {
        let files = pipeline.render(&image, Encoding::Jpeg).unwrap();
        files.iter().map(|file| file.rendition.width).collect()
    };
    assert_eq!(widths(&wide), [1_600, 600, 200]);
    wide.limits.memory_bytes = estimate(&pipeline(), &image);
    assert_eq!(widths(&wide), [1_200, 600, 200]);
}

#[test]
fn the_estimate_decides_about_the_photos_of_phones() {
    let probe = |header: &[u8]| pipeline().probe(header, Extent::Prefix);
    for header in headers(8_160, 6_144) {
        probe(&header).unwrap();
    }
    let of_200_megapixels = headers(16_320, 12_240);
    let baseline_jpeg = &of_200_megapixels[0];
    let progressive_cmyk = &of_200_megapixels[1];
    probe(baseline_jpeg).unwrap();
    let error = probe(progressive_cmyk).unwrap_err();
    assert!(matches!(error, MediaError::TooMuchMemory { .. }), "{error}");
}

#[test]
fn long_images_of_50_megapixels_are_accepted() {
    let mut pipeline = pipeline();
    pipeline.limits.memory_bytes -= 2 * pipeline.limits.bytes;
    for long in (16_384..=u16::MAX).step_by(499).chain([u16::MAX]) {
        let short = u16::try_from(50_000_000 / u32::from(long)).unwrap();
        for header in [headers(short, long), headers(long, short)].concat() {
            let probed = pipeline.probe(&header, Extent::Prefix);
            assert!(probed.is_ok(), "{long}: {probed:?}");
        }
    }
}

#[test]
fn the_estimate_never_falls_when_an_image_is_enlarged() {
    for (across, down) in [(100, 100), (80, 120), (120, 80), (40, 200)] {
        let mut before = [0; 7];
        for factor in 1..=70 {
            for (header, before) in headers(across * factor, down * factor)
                .iter()
                .zip(&mut before)
            {
                let probed = pipeline().probe(header, Extent::Prefix).unwrap();
                assert!(probed.memory_bytes >= *before, "{probed:?} after {before}");
                *before = probed.memory_bytes;
            }
        }
    }
}
