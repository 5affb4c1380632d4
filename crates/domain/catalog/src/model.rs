//! Products, categories and pictures.

mod attributes;
mod barcode;
mod category;
mod currency;
mod document;
mod input;
mod picture;
mod product;

pub use attributes::{AttributeValue, Attributes, AttributesJson, Scalar};
pub use category::Category;
pub(crate) use input::{ATTRIBUTE_NAME_RULE, check_sku, is_attribute_name};
pub use input::{FieldError, NewProduct, PriceInput, ProductInput};
pub use picture::{AddedPicture, NewPicture, Picture, PictureState, Rendition};
pub use product::{Price, Product, Revision, Status};
