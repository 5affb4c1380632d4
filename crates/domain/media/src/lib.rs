#![doc = include_str!("../README.md")]

mod color;
mod decode;
pub mod demo;
mod encode;
mod error;
mod key;
mod limits;
mod model;
mod pipeline;
mod probe;
mod raster;
mod recipe;
mod resize;
mod scale;

pub use error::{ErrorClass, MediaError};
pub use key::{ContentHash, Hasher, InvalidKey, Key};
pub use limits::ImageLimits;
pub use model::{
    Channels, EncodedRendition, Extent, Format, ImageInfo, Orientation, RenderTask, Size,
};
pub use pipeline::Pipeline;
pub use probe::PREFIX_BYTES;
pub use recipe::{Encoding, JpegCodec, Recipe, Rendition};
