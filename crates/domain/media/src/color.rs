//! Conversion of decoded pixels to sRGB.

use moxcms::{ColorProfile, DataColorSpace, Layout, TransformOptions};

use crate::Channels;
use crate::raster::Raster;

/// Converts pixels to sRGB. Opacity is kept.
///
/// Without a valid profile for these channels, the values are taken as sRGB or as plain inks.
pub(crate) fn to_srgb(raster: Raster, profile: Option<&[u8]>) -> Raster {
    if let Some(converted) = profile.and_then(|profile| apply_profile(&raster, profile)) {
        return converted;
    }
    match raster.channels {
        Channels::Rgb | Channels::Rgba => raster,
        Channels::Gray => convert::<1, 3>(&raster, Channels::Rgb, |[gray]| [gray; 3]),
        Channels::GrayAlpha => convert::<2, 4>(&raster, Channels::Rgba, |[gray, alpha]| {
            [gray, gray, gray, alpha]
        }),
        Channels::Cmyk => {
            convert::<4, 3>(&raster, Channels::Rgb, |[cyan, magenta, yellow, black]| {
                [cyan, magenta, yellow].map(|ink| reflected(ink, black))
            })
        }
    }
}

/// Returns the light that white paper reflects through an ink and black.
fn reflected(ink: u8, black: u8) -> u8 {
    let light = u32::from(255 - ink) * u32::from(255 - black);
    u8::try_from((light + 127) / 255).unwrap_or(u8::MAX)
}

fn convert<const FROM: usize, const TO: usize>(
    raster: &Raster,
    channels: Channels,
    pixel: impl Fn([u8; FROM]) -> [u8; TO],
) -> Raster {
    let (source, _) = raster.pixels.as_chunks::<FROM>();
    let mut pixels = vec![0; source.len() * TO];
    for (to, &from) in pixels.as_chunks_mut::<TO>().0.iter_mut().zip(source) {
        *to = pixel(from);
    }
    Raster {
        size: raster.size,
        channels,
        pixels,
    }
}

fn apply_profile(raster: &Raster, profile: &[u8]) -> Option<Raster> {
    let profile = ColorProfile::new_from_slice(profile).ok()?;
    let (space, from) = match raster.channels {
        Channels::Gray => (DataColorSpace::Gray, Layout::Gray),
        Channels::GrayAlpha => (DataColorSpace::Gray, Layout::GrayAlpha),
        Channels::Rgb => (DataColorSpace::Rgb, Layout::Rgb),
        Channels::Rgba => (DataColorSpace::Rgb, Layout::Rgba),
        Channels::Cmyk => (DataColorSpace::Cmyk, Layout::Rgba),
    };
    let (to, channels) = if raster.channels.has_alpha() {
        (Layout::Rgba, Channels::Rgba)
    } else {
        (Layout::Rgb, Channels::Rgb)
    };
    if profile.color_space != space {
        return None;
    }
    let srgb = ColorProfile::new_srgb();
    let transform = profile
        .create_transform_8bit(from, &srgb, to, TransformOptions::default())
        .ok()?;
    let count = raster.pixels.len() / raster.channels.count();
    let mut pixels = vec![0; count * channels.count()];
    transform.transform(&raster.pixels, &mut pixels).ok()?;
    Raster::new(raster.size, channels, pixels)
}
