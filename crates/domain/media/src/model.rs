//! Properties of images and of their renditions.

mod format;
mod info;
mod orientation;
mod task;

pub use format::{Channels, Extent, Format};
pub use info::{ImageInfo, Size};
pub use orientation::Orientation;
pub use task::{EncodedRendition, RenderTask};
