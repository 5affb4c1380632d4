//! Products, categories and images.

mod attributes;
mod barcode;
mod category;
mod currency;
mod document;
mod image;
mod input;
mod product;

pub use attributes::{AttributeValue, Attributes, AttributesJson, Scalar};
pub use category::Category;
pub use image::{AddedImage, Image, ImageState, NewImage, Rendition};
pub(crate) use input::{ATTRIBUTE_NAME_RULE, check_sku, is_attribute_name};
pub use input::{FieldError, NewProduct, PriceInput, ProductInput};
pub use product::{Price, Product, Revision, Status};
