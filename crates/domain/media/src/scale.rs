//! Scale at which an image is decoded.
//!
//! It depends only on the image and the recipe, so that a rendition has the same bytes on every
//! machine.

use crate::{Format, Recipe, Size};

/// Number of decoded pixels above which the headroom of the recipe is ignored.
const MAX_PIXELS_WITH_HEADROOM: u64 = 16_000_000;

/// Returns the divisor for both sides: 1, 2, 4 or 8 for JPEG, and 1 to 32 for other formats.
pub(crate) fn divisor(format: Format, upright: Size, recipe: &Recipe) -> u32 {
    let largest = recipe.largest();
    let wanted = recipe.with_headroom(largest);
    let fitting = |least: u32| {
        let mut divisors = (1..=32_u32).rev();
        divisors.find(|&divisor| {
            let allowed = format != Format::Jpeg || [1, 2, 4, 8].contains(&divisor);
            allowed && upright.width.div_ceil(divisor) >= least
        })
    };
    let chosen = fitting(wanted).unwrap_or(1);
    if scaled(upright, chosen).pixels() > MAX_PIXELS_WITH_HEADROOM {
        fitting(largest).unwrap_or(1)
    } else {
        chosen
    }
}

/// Returns the most pixels that are decoded of this image or of a smaller one with the same
/// proportions.
///
/// The divisor grows in steps, so a smaller image can have more decoded pixels.
pub(crate) fn max_pixels(format: Format, upright: Size, recipe: &Recipe) -> u64 {
    // An image of twice the needed width gets the next divisor.
    let below_twice = |needed: u32| {
        let width = upright.width.min(2 * needed);
        u64::from(width) * u64::from(proportional(upright, width))
    };
    let with_headroom =
        below_twice(recipe.with_headroom(recipe.largest())).min(MAX_PIXELS_WITH_HEADROOM);
    let decoded = scaled(upright, divisor(format, upright, recipe)).pixels();
    decoded
        .max(with_headroom)
        .max(below_twice(recipe.largest()))
}

/// Returns the size after division, rounded up.
pub(crate) fn scaled(size: Size, divisor: u32) -> Size {
    Size {
        width: size.width.div_ceil(divisor),
        height: size.height.div_ceil(divisor),
    }
}

/// Returns the height that keeps the proportions at this width, at least 1.
pub(crate) fn proportional(size: Size, width: u32) -> u32 {
    let width = u64::from(width);
    let full = u64::from(size.width.max(1));
    let height = (u64::from(size.height) * width + full / 2) / full;
    u32::try_from(height).unwrap_or(u32::MAX).max(1)
}
