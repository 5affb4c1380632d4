//! Products, categories and images.

mod attributes;
pub(crate) mod barcode;
mod category;
pub mod currency;
mod document;
pub(crate) mod html;
mod image;
mod inbox;
pub(crate) mod input;
pub(crate) mod price;
mod product;

pub use attributes::{AttributeValue, Attributes, AttributesJson, PrivateAttributes, Scalar};
pub use category::{Category, CategoryEdit, CategoryInput, CategoryLink, SavedCategory};
pub use image::{
    AddedImage, Image, ImageEdit, ImageList, ImagePatch, ImageState, ImportedImages, ListedImage,
    NewImage, Rendition,
};
pub use inbox::{InboxImage, InboxOrigin, InboxPlace};
pub use input::{
    ATTRIBUTE_NAME_RULE, Component, FieldError, NewProduct, ProductInput, check_sku,
    is_attribute_name, is_slug, normalize_sku,
};
pub(crate) use input::{MAX_CATEGORY, MAX_DESCRIPTION, check_line, check_text, reject};
pub use price::{Money, Price, Sale};
pub use product::{Product, Revision, Status};
