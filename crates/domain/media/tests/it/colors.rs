//! Conversion of color profiles to sRGB.

use jpeg_encoder::ColorType;
use moxcms::ColorProfile;

use crate::samples::{assert_near, assert_removed, jpeg_of, jpeg_with, widest};

/// Renders an image of one color with a profile, and returns the resulting color.
fn rendered(color: [u8; 3], profile: &[u8]) -> Vec<u8> {
    let image = jpeg_with(&color.repeat(64 * 64), 64, 64, |encoder| {
        encoder.add_icc_profile(profile).unwrap();
    });
    widest(&image).at(32, 32).to_vec()
}

#[test]
fn display_p3_is_converted_to_srgb() {
    let profile = ColorProfile::new_display_p3().encode().unwrap();
    // A medium orange, converted with the matrices of both color spaces. Their transfer functions
    // are equal.
    assert_near(&rendered([200, 120, 60], &profile), &[212, 117, 45], 4);
    assert_near(&rendered([128, 128, 128], &profile), &[128, 128, 128], 4);
}

#[test]
fn srgb_is_not_changed() {
    let profile = ColorProfile::new_srgb().encode().unwrap();
    assert_near(&rendered([200, 120, 60], &profile), &[200, 120, 60], 4);
}

#[test]
fn a_grey_profile_is_applied_to_a_grey_image() {
    let profile = ColorProfile::new_gray_with_gamma(1.0).encode().unwrap();
    let image = jpeg_of(&[55; 64 * 64], 64, 64, ColorType::Luma, |encoder| {
        encoder.add_icc_profile(&profile).unwrap();
    });
    // 55 / 255 is 0.216 in linear light, which is 128 in sRGB.
    assert_near(widest(&image).at(32, 32), &[128, 128, 128], 4);
}

#[test]
fn a_damaged_profile_or_one_for_other_channels_is_ignored() {
    let grey = ColorProfile::new_gray_with_gamma(1.0).encode().unwrap();
    assert_near(&rendered([200, 120, 60], &grey), &[200, 120, 60], 4);
    let cut = &ColorProfile::new_display_p3().encode().unwrap()[..200];
    assert_near(&rendered([200, 120, 60], cut), &[200, 120, 60], 4);
    assert_near(&rendered([200, 120, 60], &[0xff; 4000]), &[200, 120, 60], 4);
}

#[test]
fn no_rendition_has_a_profile() {
    let profile = ColorProfile::new_display_p3().encode().unwrap();
    let image = jpeg_with(&[99; 64 * 64 * 3], 64, 64, |encoder| {
        encoder.add_icc_profile(&profile).unwrap();
    });
    assert_removed(&image, &[b"ICC_PROFILE", b"ICCP"]);
}
