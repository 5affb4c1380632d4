use serde::{Deserialize, Serialize};

use crate::{
    EncodedRendition, Encoding, Extent, ImageInfo, ImageLimits, MediaError, Recipe, decode, encode,
    probe, resize,
};

/// Settings for the check and the rendering of images.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Pipeline {
    /// Limits for originals.
    pub limits: ImageLimits,
    /// Sizes and qualities of renditions.
    pub recipe: Recipe,
}

impl Pipeline {
    /// Checks the header of an image without decoding it. The time is linear in the number of
    /// bytes, the memory is constant.
    ///
    /// A [prefix](Extent::Prefix) is enough for most checks, but the whole image can still be
    /// rejected afterwards.
    ///
    /// # Errors
    /// The reason for rejecting the image. [`MediaError::PrefixTooShort`] if the header is longer
    /// than the prefix, which is rare with [`PREFIX_BYTES`](crate::PREFIX_BYTES).
    pub fn probe(&self, bytes: &[u8], extent: Extent) -> Result<ImageInfo, MediaError> {
        Ok(self.fit(bytes, extent)?.0)
    }

    /// Probes an image, and returns the recipe with which it fits into the memory limit.
    fn fit(&self, bytes: &[u8], extent: Extent) -> Result<(ImageInfo, Recipe), MediaError> {
        let probe_with = |recipe: Recipe| {
            let probed = probe::probe(bytes, extent, &self.limits, &recipe)?;
            Ok((probed, recipe))
        };
        match probe_with(self.recipe.clone()) {
            Err(MediaError::TooMuchMemory { .. }) => probe_with(self.recipe.narrowed()),
            fitted => fitted,
        }
    }

    /// Decodes an image once and returns all renditions in one encoding, the widest first.
    ///
    /// An image that would exceed the memory limit gets no rendition wider than the default
    /// recipe's. Larger widths thus reject no image.
    ///
    /// Call it in a separate process with limits for memory and time. The probe bounds both, but a
    /// decoder can have errors.
    ///
    /// # Errors
    /// The reason for rejecting the image, or [`MediaError::Failed`].
    ///
    /// # Panics
    /// If a decoder panics.
    pub fn render(
        &self,
        bytes: &[u8],
        encoding: Encoding,
    ) -> Result<Vec<EncodedRendition>, MediaError> {
        let (probed, recipe) = self.fit(bytes, Extent::Whole)?;
        let mut base = decode::decode(bytes, &probed, &recipe)?;
        let mut renditions = recipe
            .renditions(probed.upright(), encoding)
            .into_iter()
            .peekable();
        let mut rendered = Vec::new();
        while let Some(rendition) = renditions.next() {
            let raster = resize::resize(&base, rendition.size())?;
            let bytes = encode::encode(&raster, encoding, &recipe)?;
            rendered.push(EncodedRendition { rendition, bytes });
            // The next rendition is made from this one if it is wide enough, because resizing a
            // smaller image is faster.
            let next = renditions.peek().map_or(u32::MAX, |next| next.width);
            if rendition.width >= recipe.with_headroom(next) {
                base = raster;
            }
        }
        Ok(rendered)
    }
}
