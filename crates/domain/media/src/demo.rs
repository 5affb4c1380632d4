//! Illustrations of the demo products.
//!
//! Each drawing is an SVG file in `demo/`, so that a browser can show it. The files use a small
//! subset of SVG: a list of `path` elements, each with `fill` or with `stroke` and `stroke-width`,
//! and optionally with `opacity` and `clip-path`. A paint is `#rrggbb`, or `currentColor` for the
//! color of the product. All files have the same `viewBox`, and round ends of lines.

use roxmltree::{Document, Node};
use zeno::{Cap, Join, Mask, Placement, Stroke, Transform};

use crate::raster::Raster;
use crate::{Channels, Encoding, MediaError, Recipe, Size, encode};

/// Size of the images. The product lies within the central square.
pub const SIZE: Size = Size {
    width: 800,
    height: 600,
};
/// Maps the `viewBox` of the files to pixels.
const TO_PIXELS: Transform = Transform {
    xx: 2.0,
    xy: 0.0,
    yx: 0.0,
    yy: 2.0,
    x: 100.0,
    y: 0.0,
};
const JPEG_QUALITY: u8 = 92;
const BACKGROUND: &str = include_str!("demo/background.svg");

macro_rules! drawings {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("demo/", $name, ".svg")))),*] };
}

/// Names and SVG of the drawings.
const DRAWINGS: &[(&str, &str)] = drawings!(
    "armchair" "backpack" "beanie" "bicycle" "bottle" "bowl" "camera" "cardigan" "cushion" "guitar" "headphones" "jacket"
    "kite" "lamp" "mug" "notebook" "planter" "saucepan" "shirt" "shoe" "teapot" "tent" "watch" "watering-can"
);

/// Returns a JPEG of a drawing, such as `mug`, in a color of red, green and blue.
///
/// # Errors
/// [`MediaError::Failed`] if there is no such drawing, or the encoder fails.
pub fn illustration(name: &str, color: [u8; 3]) -> Result<Vec<u8>, MediaError> {
    let mut raster = Raster {
        size: SIZE,
        channels: Channels::Rgb,
        pixels: vec![u8::MAX; 3 * SIZE.width as usize * SIZE.height as usize],
    };
    DRAWINGS
        .iter()
        .find(|(other, _)| *other == name)
        .and_then(|(_, svg)| {
            [BACKGROUND, svg]
                .iter()
                .try_for_each(|svg| draw(svg, color, &mut raster.pixels))
        })
        .ok_or_else(|| MediaError::failed(format!("the drawing `{name}` is missing or invalid")))?;
    let recipe = Recipe {
        jpeg_quality: JPEG_QUALITY,
        ..Recipe::default()
    };
    encode::encode(&raster, Encoding::Jpeg, &recipe)
}

/// Returns an illustration for tests. Its drawing and its color depend on the seed.
///
/// # Errors
/// [`MediaError::Failed`] if the encoder fails.
pub fn product_image(seed: u64) -> Result<Vec<u8>, MediaError> {
    let [red, green, blue, ..] = *blake3::hash(&seed.to_le_bytes()).as_bytes();
    illustration(
        DRAWINGS[seed as usize % DRAWINGS.len()].0,
        [red, green, blue],
    )
}

/// Paints the paths of a file; `None` if it is invalid.
fn draw(svg: &str, current: [u8; 3], pixels: &mut [u8]) -> Option<()> {
    let document = Document::parse(svg).ok()?;
    let elements = document.root_element().children();
    for path in elements
        .clone()
        .filter(|element| element.has_tag_name("path"))
    {
        let color = match path.attribute("fill").or(path.attribute("stroke"))? {
            "currentColor" => current,
            hex => *u32::from_str_radix(hex.strip_prefix('#')?, 16)
                .ok()?
                .to_be_bytes()
                .last_chunk()?,
        };
        let opacity: f32 = path.attribute("opacity").unwrap_or("1").parse().ok()?;
        let clip = match path.attribute("clip-path") {
            Some(url) => {
                let id = url.strip_prefix("url(#")?.strip_suffix(')');
                let clip = elements
                    .clone()
                    .find(|element| element.attribute("id") == id)?;
                Some(Coverage::of(clip.first_element_child()?)?)
            }
            None => None,
        };
        Coverage::of(path)?.paint(color, opacity, clip.as_ref(), pixels);
    }
    Some(())
}

/// The share of each pixel that a path covers, within its bounding box.
struct Coverage {
    shares: Vec<u8>,
    bounds: Placement,
}

impl Coverage {
    fn of(path: Node<'_, '_>) -> Option<Self> {
        let mut mask = Mask::new(path.attribute("d")?);
        if let Some(width) = path.attribute("stroke-width") {
            mask.style(
                *Stroke::new(width.parse().ok()?)
                    .cap(Cap::Round)
                    .join(Join::Round),
            );
        }
        let (shares, bounds) = mask.transform(Some(TO_PIXELS)).render();
        Some(Self { shares, bounds })
    }

    /// Returns the share of a pixel of the image, from 0 to 1.
    fn at(&self, x: i32, y: i32) -> f32 {
        let column = (x - self.bounds.left) as u32;
        let row = (y - self.bounds.top) as u32;
        if column < self.bounds.width && row < self.bounds.height {
            f32::from(self.shares[(row * self.bounds.width + column) as usize]) / 255.0
        } else {
            0.0
        }
    }

    fn paint(&self, color: [u8; 3], opacity: f32, clip: Option<&Self>, pixels: &mut [u8]) {
        let Placement {
            left,
            top,
            width,
            height,
        } = self.bounds;
        for y in top.max(0)..(top + height as i32).min(SIZE.height as i32) {
            for x in left.max(0)..(left + width as i32).min(SIZE.width as i32) {
                let alpha = opacity * self.at(x, y) * clip.map_or(1.0, |clip| clip.at(x, y));
                if alpha > 0.0 {
                    let start = 3 * (y * SIZE.width as i32 + x) as usize;
                    for (old, new) in pixels[start..start + 3].iter_mut().zip(color) {
                        *old =
                            (f32::from(*old) * (1.0 - alpha) + f32::from(new) * alpha + 0.5) as u8;
                    }
                }
            }
        }
    }
}
