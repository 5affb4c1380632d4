//! Generated images for demonstrations. The same seed gives the same image on every machine.

use crate::raster::Raster;
use crate::{Channels, Encoding, MediaError, Recipe, Size, encode};

/// Size of the images.
pub const SIZE: Size = Size {
    width: 800,
    height: 600,
};

/// Returns a JPEG with some shapes on a colored background. Images of one category share their colors.
///
/// # Errors
/// [`MediaError::Failed`] if the encoder fails.
pub fn product_image(seed: u64, category: &str) -> Result<Vec<u8>, MediaError> {
    let scene = Scene::new(seed, category);
    let mut pixels = Vec::with_capacity(3 * SIZE.width as usize * SIZE.height as usize);
    for y in 0..SIZE.height {
        for x in 0..SIZE.width {
            pixels.extend_from_slice(&scene.color(x as i32, y as i32));
        }
    }
    let raster = Raster {
        size: SIZE,
        channels: Channels::Rgb,
        pixels,
    };
    encode::encode(&raster, Encoding::Jpeg, &Recipe::default())
}

type Color = [i32; 3];

struct Scene {
    top: Color,
    bottom: Color,
    shapes: Vec<Shape>,
}

struct Shape {
    x: i32,
    y: i32,
    width: i32,
    height: i32,
    round: bool,
    color: Color,
}

/// Random numbers from a hash, which stay the same with every version of our dependencies.
struct HashNumbers(blake3::OutputReader);

impl HashNumbers {
    fn new(parts: &[&[u8]]) -> Self {
        let mut hasher = blake3::Hasher::new();
        for part in parts {
            hasher.update(part);
        }
        Self(hasher.finalize_xof())
    }

    /// Returns a number from `low` to `high`, both included.
    fn between(&mut self, low: i32, high: i32) -> i32 {
        let mut bytes = [0; 2];
        self.0.fill(&mut bytes);
        low + i32::from(u16::from_le_bytes(bytes)) % (high - low + 1)
    }

    fn color(&mut self, low: i32, high: i32) -> Color {
        [(); 3].map(|()| self.between(low, high))
    }
}

impl Scene {
    fn new(seed: u64, category: &str) -> Self {
        let mut shared = HashNumbers::new(&[b"category", category.as_bytes()]);
        let (ground, main) = (shared.color(150, 235), shared.color(40, 200));
        let mut own = HashNumbers::new(&[b"image", &seed.to_le_bytes()]);
        let count = own.between(2, 5);
        let mut shape = |_| {
            let tint = own.between(-45, 45);
            Shape {
                x: own.between(180, 620),
                y: own.between(180, 420),
                width: own.between(50, 180),
                height: own.between(50, 170),
                round: own.between(0, 1) == 1,
                color: main.map(|value| value + tint),
            }
        };
        Self {
            top: ground.map(|value| value + 20),
            bottom: ground.map(|value| value - 50),
            shapes: (0..count).map(&mut shape).collect(),
        }
    }

    /// Returns the color of a pixel. The background becomes darker towards the bottom, and each shape towards its right.
    fn color(&self, x: i32, y: i32) -> [u8; 3] {
        let shape = self.shapes.iter().rev().find(|shape| shape.covers(x, y));
        let color = match shape {
            Some(shape) => {
                let shade = (shape.x - x) * 50 / shape.width;
                shape.color.map(|value| value + shade)
            }
            None => {
                let mix = |channel: usize| {
                    let (top, bottom) = (self.top[channel], self.bottom[channel]);
                    top + (bottom - top) * y / SIZE.height as i32
                };
                [mix(0), mix(1), mix(2)]
            }
        };
        color.map(|value| u8::try_from(value.clamp(0, 255)).unwrap_or_default())
    }
}

impl Shape {
    fn covers(&self, x: i32, y: i32) -> bool {
        let (x, y) = (x - self.x, y - self.y);
        if self.round {
            let (x, y) = (x * self.height, y * self.width);
            let reach = self.width * self.height;
            i64::from(x) * i64::from(x) + i64::from(y) * i64::from(y)
                <= i64::from(reach) * i64::from(reach)
        } else {
            x.abs() <= self.width && y.abs() <= self.height
        }
    }
}
