use serde::{Deserialize, Serialize};

use crate::{MediaError, Size, scale};

/// Largest height of a rendition, which is the limit of WebP.
const MAX_HEIGHT: u32 = 16_383;

/// Encoding of a rendition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Encoding {
    /// JPEG with 4:2:0 subsampling. Transparent parts show the background.
    Jpeg,
    /// Lossy WebP with transparency.
    Webp,
}

impl Encoding {
    /// All encodings, the most urgent first.
    pub const ALL: [Self; 2] = [Self::Jpeg, Self::Webp];

    /// Returns the file extension.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Jpeg => "jpg",
            Self::Webp => "webp",
        }
    }

    /// Returns the media type.
    pub fn media_type(self) -> &'static str {
        match self {
            Self::Jpeg => "image/jpeg",
            Self::Webp => "image/webp",
        }
    }
}

/// Library that decodes and encodes JPEG.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum JpegCodec {
    /// Memory-safe decoder and encoder in Rust.
    Rust,
    /// libjpeg-turbo, which is faster and written in C. It needs the feature `turbojpeg`.
    Turbojpeg,
}

impl JpegCodec {
    /// Returns whether this build includes the library.
    pub fn is_built(self) -> bool {
        self == Self::Rust || cfg!(feature = "turbojpeg")
    }
}

impl Default for JpegCodec {
    /// Returns the fastest library of this build.
    fn default() -> Self {
        if Self::Turbojpeg.is_built() {
            Self::Turbojpeg
        } else {
            Self::Rust
        }
    }
}

/// Encoding and size of a rendition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rendition {
    /// Encoding.
    pub encoding: Encoding,
    /// Pixels in a row.
    pub width: u32,
    /// Rows.
    pub height: u32,
}

impl Rendition {
    /// Returns the size.
    pub fn size(&self) -> Size {
        Size {
            width: self.width,
            height: self.height,
        }
    }
}

/// Sizes and qualities of all renditions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Recipe {
    /// 1 to 8 widths of 1 to 4,096 pixels. Renditions keep the proportions of the original and are
    /// never wider.
    pub widths: Vec<u32>,
    /// Library for JPEG. Default: the fastest of this build.
    pub jpeg_codec: JpegCodec,
    /// Quality of JPEG, 1 to 100.
    pub jpeg_quality: u8,
    /// Quality of WebP, 1 to 100.
    pub webp_quality: u8,
    /// Red, green and blue behind transparent parts, for encodings without opacity.
    pub background: [u8; 3],
    /// Smallest width of the source of a rendition, in percent of the width of the rendition, 100
    /// to 400.
    ///
    /// A decoder scales down quickly, but with a simple filter. The last step therefore uses a
    /// better filter.
    pub headroom_percent: u32,
}

impl Default for Recipe {
    fn default() -> Self {
        Self {
            widths: vec![1200, 600, 200],
            jpeg_codec: JpegCodec::default(),
            jpeg_quality: 80,
            webp_quality: 75,
            background: [255, 255, 255],
            headroom_percent: 175,
        }
    }
}

impl Recipe {
    /// Checks the ranges of all fields.
    ///
    /// # Errors
    /// [`MediaError::InvalidRecipe`] with the invalid field and its range.
    pub fn check(&self) -> Result<(), MediaError> {
        let qualities = [self.jpeg_quality, self.webp_quality]
            .iter()
            .all(|quality| (1..=100).contains(quality));
        let reason = if !(1..=8).contains(&self.widths.len()) {
            "`widths` must have 1 to 8 entries"
        } else if !self.widths.iter().all(|width| (1..=4096).contains(width)) {
            "each of the `widths` must be 1 to 4096 pixels"
        } else if !qualities {
            "`jpeg_quality` and `webp_quality` must be 1 to 100"
        } else if !(100..=400).contains(&self.headroom_percent) {
            "`headroom_percent` must be 100 to 400"
        } else if !self.jpeg_codec.is_built() {
            "`jpeg_codec` is `turbojpeg`, but this build does not include the feature `turbojpeg`"
        } else {
            return Ok(());
        };
        Err(MediaError::InvalidRecipe {
            reason: reason.to_owned(),
        })
    }

    /// Returns the renditions of an upright image in one encoding, the widest first.
    ///
    /// Widths above the width of the image are replaced by a single rendition in its own width. The
    /// renditions of a very tall image are narrower, so that they have at most 16,383 rows.
    pub fn renditions(&self, upright: Size, encoding: Encoding) -> Vec<Rendition> {
        let widest = self.widest(upright);
        let mut widths: Vec<u32> = self
            .widths
            .iter()
            .map(|&width| width.min(widest.width))
            .collect();
        widths.sort_unstable_by(|a, b| b.cmp(a));
        widths.dedup();
        let rendition = |width| Rendition {
            encoding,
            width,
            height: scale::proportional(upright, width).min(widest.height),
        };
        widths.into_iter().map(rendition).collect()
    }

    /// Returns this recipe with no width above the default's.
    pub(crate) fn narrowed(&self) -> Self {
        let limit = Self::default().largest();
        Self {
            widths: self.widths.iter().map(|&width| width.min(limit)).collect(),
            ..self.clone()
        }
    }

    /// Returns the smallest width of the source for a rendition of this width.
    pub(crate) fn with_headroom(&self, width: u32) -> u32 {
        let wanted = u64::from(width) * u64::from(self.headroom_percent) / 100;
        u32::try_from(wanted).unwrap_or(u32::MAX)
    }

    /// Returns the size of the widest rendition of an upright image.
    pub(crate) fn widest(&self, upright: Size) -> Size {
        let rows = u64::from(upright.height.max(MAX_HEIGHT));
        let fitting = u64::from(upright.width) * u64::from(MAX_HEIGHT) / rows;
        let fitting = u32::try_from(fitting).unwrap_or(u32::MAX).max(1);
        let width = self.largest().min(fitting);
        Size {
            width,
            height: scale::proportional(upright, width).min(MAX_HEIGHT),
        }
    }

    /// Returns the largest width.
    pub(crate) fn largest(&self) -> u32 {
        self.widths.iter().copied().max().unwrap_or(1)
    }
}
