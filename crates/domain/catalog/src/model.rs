//! Products, categories and images.

mod attributes;
mod barcode;
mod category;
mod currency;
mod document;
mod image;
mod input;
mod product;

pub use attributes::{AttributeValue, Attributes, AttributesJson, PrivateAttributes, Scalar};
pub use category::Category;
pub use image::{AddedImage, Image, ImageState, NewImage, Rendition};
pub(crate) use input::check_sku;
pub use input::{FieldError, NewProduct, PriceInput, ProductInput};
pub use product::{Price, Product, Revision, Status};
