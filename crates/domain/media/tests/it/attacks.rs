//! Rejection of harmful, damaged and unsupported files.

use flate2::Compression;
use stanchion_media::{Encoding, ErrorClass, Extent, Format, JpegCodec, MediaError, Pipeline};
use stanchion_testkit::assert_matches;

use crate::samples::*;

fn rejected(image: &[u8]) -> MediaError {
    Pipeline::default().probe(image, Extent::Whole).unwrap_err()
}

/// Returns a small baseline JPEG with other bytes at an offset in its frame header.
fn jpeg_declaring(offset: usize, bytes: &[u8]) -> Vec<u8> {
    let mut image = jpeg(16, 16);
    let start = find(&image, &[0xff, 0xc0]).unwrap() + offset;
    image[start..][..bytes.len()].copy_from_slice(bytes);
    image
}

fn samples() -> Vec<(Format, Vec<u8>)> {
    vec![
        (Format::Jpeg, jpeg(300, 200)),
        (Format::Jpeg, progressive_jpeg(300, 200)),
        (Format::Png, png(300, 200)),
        (Format::Png, interlaced_png(30, 20)),
        (Format::Webp, webp(300, 200)),
        (Format::Webp, transparent_webp(300, 200)),
        (Format::Webp, animated_webp(30, 20, 2)),
        (Format::Gif, gif(300, 200, 1)),
    ]
}

#[test]
fn a_truncated_image_is_rejected() {
    for (format, image) in samples() {
        for eighths in (1..8).filter(|eighths| image.len() * eighths / 8 >= 12) {
            let cut = &image[..image.len() * eighths / 8];
            let error = rejected(cut);
            assert_eq!(error, MediaError::Truncated { format }, "{eighths}/8");
            assert_eq!(error.class(), ErrorClass::Unprocessable);
        }
        // The last chunk of a PNG contains no pixels.
        let end = if format == Format::Png { 12 } else { 0 };
        let shorter = &image[..image.len() - end - 3];
        rejected(shorter);
    }
}

#[test]
fn a_truncated_image_with_an_end_marker_is_rejected_or_partly_rendered() {
    let image = jpeg(300, 200);
    let closed = [&image[..image.len() / 2], &[0xff, 0xd9]].concat();
    for codec in [JpegCodec::Rust, JpegCodec::Turbojpeg] {
        match with_codec(codec).render(&closed, Encoding::Jpeg) {
            Ok(rendered) => assert_eq!(rendered.len(), 2),
            Err(MediaError::InvalidRecipe { .. }) => assert!(!codec.is_built()),
            Err(error) => assert_eq!(error.class(), ErrorClass::Unprocessable),
        }
    }
    let pixels = [&[0][..], &[9; 900]].concat();
    let few = png_declaring(300, 200, &pixels.repeat(100));
    assert!(Pipeline::default().render(&few, Encoding::Jpeg).is_err());
}

#[test]
fn a_small_file_that_declares_60000_by_60000_pixels_is_rejected_by_its_header() {
    let lying_jpeg = jpeg_declaring(5, &[0xea, 0x60, 0xea, 0x60]);
    let lying_png = png_declaring(60_000, 60_000, &[]);
    let lying_webp = extended_webp(0, 60_000, 60_000, &[(b"VP8 ", coded(&webp(16, 16)))]);
    let mut lying_gif = gif(16, 16, 1);
    lying_gif[6..10].copy_from_slice(&[0x60, 0xea, 0x60, 0xea]);
    for image in [lying_jpeg, lying_png, lying_webp, lying_gif] {
        for extent in [Extent::Prefix, Extent::Whole] {
            let error = Pipeline::default().probe(&image, extent).unwrap_err();
            let width = 60_000;
            let height = 60_000;
            let max = 220_000_000;
            assert_eq!(error, MediaError::TooManyPixels { width, height, max });
        }
    }
}

#[test]
fn a_side_of_zero_pixels_is_rejected() {
    let empty = png_declaring(0, 10, &[]);
    assert_matches!(rejected(&empty), MediaError::SideLength { width: 0, .. });
    let error = rejected(&jpeg_declaring(5, &[0, 0]));
    assert_matches!(error, MediaError::SideLength { height: 0, .. });
}

#[test]
fn more_than_220_megapixels_are_rejected() {
    let width = 16_000;
    let height = 16_000;
    let max = 220_000_000;
    let error = rejected(&png_declaring(width, height, &[]));
    assert_eq!(error, MediaError::TooManyPixels { width, height, max });
}

#[test]
fn more_than_25_megabytes_are_rejected_as_too_large() {
    let mut image = jpeg(16, 16);
    image.resize(25_000_001, 0);
    let error = rejected(&image);
    assert_matches!(
        error,
        MediaError::TooManyBytes {
            max_bytes: 25_000_000
        }
    );
    assert_eq!(error.class(), ErrorClass::TooLarge);
}

#[test]
fn a_file_that_is_too_small_for_its_pixels_is_rejected() {
    let small = jpeg_declaring(5, &[0x17, 0x70, 0x1f, 0x40]);
    let small_png = png_declaring(8000, 6000, &[0; 100]);
    for image in [small, small_png] {
        assert_matches!(
            rejected(&image),
            MediaError::TooFewBytes {
                width: 8000,
                height: 6000,
                ..
            }
        );
    }
}

#[test]
fn too_many_text_chunks_are_rejected_and_others_are_not_decompressed() {
    let mut chunks = vec![(b"tEXt", b"Comment\0x".to_vec()); 10_001];
    chunks.push((b"IDAT", zlib(&[0; 4])));
    let deep = png_by_hand(1, 1, [8, 2, 0, 0, 0], &chunks);
    assert_matches!(
        rejected(&deep),
        MediaError::TooManyParts { max: 10_000, .. }
    );

    // Text chunks that become a thousand times larger when they are decompressed.
    let bomb = [&b"Comment\0\0"[..], &deflated_zeros(40_000_000)].concat();
    let image = with_chunk(&png_declaring(1, 1, &[0; 4]), b"iTXt", &bomb);
    let image = with_chunk(&image, b"zTXt", &bomb);
    assert_eq!(renditions(&image, Encoding::Jpeg).len(), 1);
}

fn deflated_zeros(count: usize) -> Vec<u8> {
    deflated(&vec![0; count], Compression::best())
}

#[test]
fn a_color_profile_that_is_too_large_when_decompressed_is_ignored() {
    let bomb = [&b"profile\0\0"[..], &deflated_zeros(100_000_000)].concat();
    let image = with_chunk(&png(30, 20), b"iCCP", &bomb);
    assert!(widest(&image).distance_from_scene() < 6.0);
}

#[test]
fn a_gif_with_too_many_frames_or_extensions_is_rejected() {
    let many = gif(4, 4, 1_001);
    assert_matches!(rejected(&many), MediaError::TooManyFrames { max: 1_000 });
    let mut endless = gif(4, 4, 1);
    endless.pop();
    let comment = [0x21, 0xfe, 3, b'a', b'b', b'c', 0];
    while endless.len() < 60_000 {
        endless.extend(comment);
    }
    assert!(Pipeline::default().probe(&endless, Extent::Whole).is_ok());
    endless.extend(comment.repeat(10_000));
    assert_matches!(
        rejected(&endless),
        MediaError::TooManyParts { max: 10_000, .. }
    );
    assert_eq!(renditions(&gif(4, 4, 1_000), Encoding::Jpeg).len(), 1);
}

#[test]
fn an_animation_with_too_many_frames_is_rejected() {
    let announced = with_chunk(&png(30, 20), b"acTL", &[0, 1, 0, 0, 0, 0, 0, 0]);
    assert_matches!(rejected(&announced), MediaError::TooManyFrames { .. });
    let mut pipeline = Pipeline::default();
    pipeline.limits.frames = 3;
    let error = pipeline
        .probe(&animated_webp(30, 20, 4), Extent::Whole)
        .unwrap_err();
    assert_matches!(error, MediaError::TooManyFrames { max: 3 });
}

#[test]
fn a_jpeg_with_too_many_scans_is_rejected() {
    let image = jpeg_with(&scene(64, 64), 64, 64, |encoder| {
        encoder.set_progressive_scans(8);
    });
    let last = image
        .windows(2)
        .rposition(|window| window == [0xff, 0xda])
        .unwrap();
    let (before, scan) = image[..image.len() - 2].split_at(last);
    let bomb = [before, &scan.repeat(200), &[0xff, 0xd9]].concat();
    assert_matches!(rejected(&bomb), MediaError::TooManyParts { max: 100, .. });
}

#[test]
fn a_large_jpeg_can_have_only_the_scans_of_ordinary_encoders() {
    let bands = [[1, 1, 5], [1, 6, 63], [1, 1, 63], [1, 1, 63]];
    let libjpeg = [[[4, 0, 0]; 2].to_vec(), bands.repeat(4)].concat();
    for (side, components, scans, is_accepted) in [
        (7_071, 4, libjpeg, true),
        (7_071, 1, vec![[1, 1, 63]; 15], false),
        (7_071, 4, vec![[4, 0, 0]; 30], false),
        (2_600, 1, vec![[1, 1, 63]; 100], true),
    ] {
        let image = empty_scans(side, components, &scans);
        let error = Pipeline::default().probe(&image, Extent::Whole).err();
        let width = side.into();
        let height = side.into();
        let expected = (!is_accepted).then_some(MediaError::TooManyScans { width, height });
        assert_eq!(error, expected, "{side} {scans:?}");
    }
    let mut sequential = empty_scans(7_071, 1, &[[1, 0, 0]; 15]);
    let frame = find(&sequential, &[0xff, 0xc2]).unwrap();
    sequential[frame + 1] = 0xc0;
    assert_matches!(rejected(&sequential), MediaError::TooManyScans { .. });
}

#[test]
fn pixels_with_another_size_than_the_header_are_rejected() {
    let inner = coded(&webp(64, 64));
    let lying = extended_webp(0, 10, 10, &[(b"VP8 ", inner.clone())]);
    assert_matches!(rejected(&lying), MediaError::Malformed { .. });
    let mut frame = vec![0; 6];
    frame.extend([9, 0, 0, 9, 0, 0, 100, 0, 0, 0]);
    frame.extend(b"VP8 ");
    frame.extend(u32::try_from(inner.len()).unwrap().to_le_bytes());
    frame.extend(&inner);
    let lying = extended_webp(2, 10, 10, &[(b"ANIM", vec![0; 6]), (b"ANMF", frame)]);
    assert_matches!(rejected(&lying), MediaError::Malformed { .. });
}

#[test]
fn a_frame_cannot_enlarge_its_canvas_beyond_the_limits() {
    let image = gif_of(2, 2, &[0; 4], 1, |frame| frame.left = u16::MAX);
    assert_matches!(
        rejected(&image),
        MediaError::SideLength { width: 65_537, .. }
    );
}

#[test]
fn an_unsupported_format_is_rejected_with_its_name() {
    let named: [(&str, &[u8]); 14] = [
        (
            "SVG",
            b"<?xml version='1.0'?>\n<!-- --><svg onload='alert(1)'/>",
        ),
        (
            "SVG",
            b"\xef\xbb\xbf  \n<SVG xmlns='http://www.w3.org/2000/svg'></SVG>",
        ),
        ("XML or HTML", b"<!doctype html><script>alert(1)</script>"),
        (
            "PostScript",
            b"%!PS-Adobe-3.0 EPSF-3.0\n(/etc/passwd) (r) file",
        ),
        ("PostScript", b"\xc5\xd0\xd3\xc6aaaaaaaaaa"),
        ("PDF", b"%PDF-1.7 ...."),
        ("TIFF", b"II*\0aaaaaaaaaa"),
        ("BMP", b"BMaaaaaaaaaaaa"),
        ("HEIC", b"\0\0\0\x18ftypheic\0\0\0\0mif1heic"),
        ("AVIF", b"\0\0\0\x1cftypavif\0\0\0\0avifmif1miaf"),
        ("AVIF", b"\0\0\0\x1cftypmif1\0\0\0\0mif1avifmiaf"),
        ("video", b"\0\0\0\x18ftypisom\0\0\0\0isomavc1"),
        ("JPEG XL", b"\xff\x0aaaaaaaaaaaa"),
        ("ZIP", b"PK\x03\x04aaaaaaaaa"),
    ];
    for (name, bytes) in named {
        let name = name.to_owned();
        let error = rejected(bytes);
        assert_eq!(error, MediaError::UnsupportedFormat { name });
        assert_eq!(error.class(), ErrorClass::UnsupportedType);
    }
    assert_eq!(rejected(b"hello, this is text"), MediaError::UnknownFormat);
    assert_eq!(rejected(b""), MediaError::UnknownFormat);
}

#[test]
fn an_unsupported_feature_of_jpeg_is_rejected_with_its_name() {
    for (marker, precision, expected) in [
        (0xc3, 8, "lossless"),
        (0xc9, 8, "arithmetic"),
        (0xc5, 8, "hierarchical"),
        (0xc1, 12, "12 bits"),
    ] {
        let error = rejected(&jpeg_declaring(1, &[marker, 0, 17, precision]));
        assert!(
            matches!(&error, MediaError::Unsupported { reason, .. } if reason.contains(expected)),
            "{error}"
        );
    }
}

#[test]
fn a_file_with_two_formats_is_treated_as_the_format_of_its_first_bytes() {
    // A script that is also a GIF, and a PNG that is followed by an archive.
    let script = [b"GIF89a/*\0\0\0".as_slice(), b"*/=1;alert(1)"].concat();
    assert_matches!(
        rejected(&script),
        MediaError::Malformed { .. } | MediaError::SideLength { .. } | MediaError::Truncated { .. }
    );
    let mut both = png(300, 200);
    push_chunk(&mut both, b"IDAT", b"PK\x03\x04");
    both.extend(b"PK\x05\x06");
    for rendered in renditions(&both, Encoding::Jpeg) {
        assert_eq!(find(&rendered.bytes, b"PK"), None);
    }
}

#[test]
fn error_messages_name_the_reason() {
    let errors = [
        rejected(b"%PDF-1.7 ...."),
        rejected(&jpeg(16, 16)[..100]),
        rejected(&png_by_hand(0, 1, [8, 2, 0, 0, 0], &[])),
    ];
    let lines: Vec<String> = errors.iter().map(MediaError::to_string).collect();
    insta::assert_snapshot!(lines.join("\n"), @r#"
    PDF is not accepted; send JPEG, PNG, WebP or GIF
    the JPEG image is incomplete
    the image has 0 × 1 pixels; each side must be from 1 to 65535
    "#);
}
