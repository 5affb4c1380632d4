use serde::{Deserialize, Serialize};

/// Limits for originals. An image beyond a limit is rejected before it is decoded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ImageLimits {
    /// Bytes of the file. Default: 25 MB.
    pub bytes: u64,
    /// Pixels. Default: 220 million. It only bounds the time for decoding; below it, `memory_bytes`
    /// decides.
    pub pixels: u64,
    /// Pixels of the longer side. Default: 65,535, the limit of JPEG.
    pub side: u32,
    /// Frames of an animation. Default: 1,000.
    pub frames: u32,
    /// Scans of a JPEG. Default: 100. A scan can be a few bytes long, but a decoder processes the
    /// whole image for it. A large image can have fewer, because pixels × scans is limited too.
    pub scans: u32,
    /// Segments, chunks without pixels, or extensions. Default: 10,000.
    pub parts: u32,
    /// Memory for one rendering. Default: 1.3 GB, which is enough for any image of 50 megapixels.
    pub memory_bytes: u64,
}

impl Default for ImageLimits {
    fn default() -> Self {
        Self {
            bytes: 25_000_000,
            pixels: 220_000_000,
            side: 65_535,
            frames: 1_000,
            scans: 100,
            parts: 10_000,
            memory_bytes: 1_300_000_000,
        }
    }
}
