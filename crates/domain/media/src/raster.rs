use std::borrow::Cow;

use crate::{Channels, MediaError, Orientation, Size};

/// Decoded pixels with 8 bits for each channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Raster {
    pub(crate) size: Size,
    pub(crate) channels: Channels,
    pub(crate) pixels: Vec<u8>,
}

impl Raster {
    /// Returns `None` if the number of bytes does not match the size.
    pub(crate) fn new(size: Size, channels: Channels, pixels: Vec<u8>) -> Option<Self> {
        let bytes = usize::try_from(size.pixels()).ok()?;
        (bytes.checked_mul(channels.count())? == pixels.len()).then_some(Self {
            size,
            channels,
            pixels,
        })
    }

    /// Turns the image upright.
    pub(crate) fn upright(self, orientation: Orientation) -> Self {
        if orientation == Orientation::Upright {
            return self;
        }
        match self.channels.count() {
            1 => self.turned::<1>(orientation),
            2 => self.turned::<2>(orientation),
            3 => self.turned::<3>(orientation),
            _ => self.turned::<4>(orientation),
        }
    }

    fn turned<const N: usize>(self, orientation: Orientation) -> Self {
        let columns = self.size.width as usize;
        let rows = self.size.height as usize;
        let (source, _) = self.pixels.as_chunks::<N>();
        let index = |at, length, is_reversed| if is_reversed { length - 1 - at } else { at };
        let column = |x: usize| index(x, columns, orientation.reads_leftwards());
        let row = |y: usize| index(y, rows, orientation.reads_upwards());
        let mut pixels = Vec::with_capacity(self.pixels.len());
        if orientation.transposes() {
            for x in (0..columns).map(column) {
                for y in (0..rows).map(row) {
                    pixels.extend_from_slice(&source[y * columns + x]);
                }
            }
            return Self {
                size: self.size.transposed(),
                pixels,
                ..self
            };
        }
        for y in (0..rows).map(row) {
            for x in (0..columns).map(column) {
                pixels.extend_from_slice(&source[y * columns + x]);
            }
        }
        Self { pixels, ..self }
    }

    /// Removes opacity by drawing the image on a background.
    pub(crate) fn flattened(&self, background: [u8; 3]) -> Cow<'_, Self> {
        if self.channels != Channels::Rgba {
            return Cow::Borrowed(self);
        }
        let (source, _) = self.pixels.as_chunks::<4>();
        let mut pixels = vec![0; source.len() * 3];
        let (flat, _) = pixels.as_chunks_mut::<3>();
        for (flat, &[red, green, blue, alpha]) in flat.iter_mut().zip(source) {
            let over = |front: u8, back: u8| {
                let front = u32::from(front);
                let back = u32::from(back);
                let alpha = u32::from(alpha);
                u8::try_from((front * alpha + back * (255 - alpha) + 127) / 255).unwrap_or(u8::MAX)
            };
            *flat = [
                over(red, background[0]),
                over(green, background[1]),
                over(blue, background[2]),
            ];
        }
        Cow::Owned(Self {
            size: self.size,
            channels: Channels::Rgb,
            pixels,
        })
    }
}

/// Scales an image down row by row, so that it is never completely in memory. Each result is the
/// mean of a square of pixels.
///
/// Colors are weighted with their opacity, so that transparent pixels do not tint their neighbors.
pub(crate) struct Downscaler {
    stored: Size,
    divisor: u32,
    channels: Channels,
    sums: Vec<u32>,
    rows: u32,
    pixels: Vec<u8>,
}

impl Downscaler {
    /// Scales images of the size `stored` down by a divisor of 1 to 32.
    pub(crate) fn new(stored: Size, divisor: u32, channels: Channels) -> Self {
        let size = crate::scale::scaled(stored, divisor);
        // A sum fits into 32 bits: a square has at most 1,024 pixels, and a weighted value is at
        // most 255 × 255.
        let cells = size.width as usize * channels.count();
        Self {
            stored,
            divisor,
            channels,
            sums: if divisor == 1 {
                Vec::new()
            } else {
                vec![0; cells]
            },
            rows: 0,
            pixels: Vec::with_capacity(cells * size.height as usize),
        }
    }

    /// Adds the next row. Rows after the last one are ignored.
    pub(crate) fn push(&mut self, row: &[u8]) {
        if self.rows == self.stored.height {
            return;
        }
        self.rows += 1;
        if self.divisor == 1 {
            self.pixels.extend_from_slice(row);
            return;
        }
        self.add(row);
        if self.rows.is_multiple_of(self.divisor) || self.rows == self.stored.height {
            self.flush();
        }
    }

    /// Adds all rows of a decoded image.
    pub(crate) fn push_all(&mut self, pixels: &[u8]) {
        let row_bytes = self.stored.width as usize * self.channels.count();
        pixels
            .chunks_exact(row_bytes)
            .for_each(|row| self.push(row));
    }

    fn add(&mut self, row: &[u8]) {
        let count = self.channels.count();
        let square = self.divisor as usize * count;
        for (sums, cell) in self.sums.chunks_exact_mut(count).zip(row.chunks(square)) {
            for pixel in cell.chunks_exact(count) {
                if self.channels.has_alpha() {
                    let alpha = u32::from(pixel[count - 1]);
                    for (sum, &value) in sums.iter_mut().zip(&pixel[..count - 1]) {
                        *sum += u32::from(value) * alpha;
                    }
                    sums[count - 1] += alpha;
                } else {
                    for (sum, &value) in sums.iter_mut().zip(pixel) {
                        *sum += u32::from(value);
                    }
                }
            }
        }
    }

    fn flush(&mut self) {
        let count = self.channels.count();
        let high = match self.rows % self.divisor {
            0 => self.divisor,
            rest => rest,
        };
        for (index, sums) in self.sums.chunks_exact_mut(count).enumerate() {
            let left = index as u32 * self.divisor;
            let square = high * self.divisor.min(self.stored.width - left);
            let alpha = sums[count - 1];
            for (channel, sum) in sums.iter_mut().enumerate() {
                let weight = if self.channels.has_alpha() && channel + 1 < count {
                    alpha
                } else {
                    square
                };
                let mean = (*sum + weight / 2).checked_div(weight).unwrap_or(0);
                self.pixels.push(u8::try_from(mean).unwrap_or(u8::MAX));
                *sum = 0;
            }
        }
    }

    /// Returns the image, or [`MediaError::Truncated`] if rows are missing.
    pub(crate) fn finish(self, format: crate::Format) -> Result<Raster, MediaError> {
        let size = crate::scale::scaled(self.stored, self.divisor);
        Raster::new(size, self.channels, self.pixels).ok_or(MediaError::Truncated { format })
    }
}
