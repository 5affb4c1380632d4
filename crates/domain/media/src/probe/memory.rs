//! Upper bound of the memory for rendering, calculated from the known buffers.

use crate::{Format, ImageInfo, Recipe, scale};

/// Memory that does not depend on the size of the image: tables of decoders and encoders, and a
/// color profile.
const FIXED_BYTES: u64 = 12_000_000;
/// Memory of an encoder for each pixel. Noise needs the most.
const ENCODER_BYTES: u64 = 20;
/// The same with opacity, which WebP compresses without loss.
const ALPHA_ENCODER_BYTES: u64 = 44;

/// Memory of a decoder, in addition to its output.
pub(super) enum DecoderMemory {
    /// Components of a JPEG. `bytes` is their size at full scale. A progressive image also needs
    /// its coefficients.
    Planes { bytes: u64, coefficients: bool },
    /// A few rows.
    Row,
    /// This number of bytes for each pixel.
    Pixels(u64),
}

/// Returns the upper bound in bytes: the original and the largest step. It never falls when an
/// image is enlarged.
pub(super) fn needed(
    probed: &ImageInfo,
    decoder: &DecoderMemory,
    recipe: &Recipe,
    file_bytes: u64,
) -> u64 {
    let upright = probed.upright();
    let base = scale::max_pixels(probed.format, upright, recipe);
    let rendition = recipe.widest(upright).pixels();

    let decoded = base * probed.channels.count() as u64;
    let decoder = match *decoder {
        DecoderMemory::Planes {
            bytes,
            coefficients,
        } => decoded + if coefficients { bytes * 2 } else { 0 },
        DecoderMemory::Row => u64::from(probed.width) * 8 * 4,
        DecoderMemory::Pixels(each) => upright.pixels() * each,
    };
    // A PNG without its end is completed in a copy.
    let copy = if probed.format == Format::Png {
        file_bytes
    } else {
        0
    };
    let decoding = decoded + decoder + copy;

    let has_alpha = probed.channels.has_alpha();
    let (colors, encoder) = if has_alpha {
        (4, ALPHA_ENCODER_BYTES)
    } else {
        (3, ENCODER_BYTES)
    };
    // A color profile and a turn each write a copy.
    let converting = base * colors + decoded.max(base * colors);

    // The filter resizes one direction after the other. It multiplies colors with their opacity in
    // a copy.
    let filtered = base.saturating_mul(rendition).isqrt() + if has_alpha { base } else { 0 };
    let resizing = filtered * colors;
    let rendering = (base + rendition) * colors + resizing.max(rendition * encoder);
    FIXED_BYTES + file_bytes + decoding.max(converting).max(rendering)
}
