use super::{Channels, Format, Orientation};

/// Width and height in pixels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Size {
    /// Pixels in a row.
    pub width: u32,
    /// Rows.
    pub height: u32,
}

impl Size {
    /// Returns the number of pixels.
    pub fn pixels(self) -> u64 {
        u64::from(self.width) * u64::from(self.height)
    }

    /// Exchanges width and height.
    #[must_use]
    pub fn transposed(self) -> Self {
        Self {
            width: self.height,
            height: self.width,
        }
    }
}

/// Properties of an image, read from its header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageInfo {
    /// Format, detected by the first bytes.
    pub format: Format,
    /// Pixels in a stored row.
    pub width: u32,
    /// Stored rows.
    pub height: u32,
    /// Channels of a decoded pixel.
    pub channels: Channels,
    /// `true` for a progressive JPEG, an interlaced PNG and an interlaced GIF.
    pub progressive: bool,
    /// Orientation. It can be wrong if only a prefix was probed.
    pub orientation: Orientation,
    /// Upper bound of the memory for rendering, including the original.
    pub memory_bytes: u64,
}

impl ImageInfo {
    /// Returns the size of the stored image.
    pub fn stored(&self) -> Size {
        Size {
            width: self.width,
            height: self.height,
        }
    }

    /// Returns the size of the upright image.
    pub fn upright(&self) -> Size {
        if self.orientation.transposes() {
            self.stored().transposed()
        } else {
            self.stored()
        }
    }
}
