#![doc = include_str!("../README.md")]

pub mod backend;
mod catalog;
#[cfg(feature = "conformance")]
pub mod conformance;
mod cursor;
mod error;
mod export;
mod featured;
mod groups;
mod import;
mod migrations;
mod model;
mod patch;
mod popularity;
mod prices;
mod public_url;
mod query;
mod read_batcher;
mod row;
pub mod shop_file;
mod tree;
mod unreadable;
mod upsert;

pub use backend::{Edit, Precondition, RowState, TOPIC, Upserted, View};
pub use catalog::Catalog;
pub use error::CatalogError;
pub use export::ExportOptions;
pub use groups::{GroupPage, GroupSummary, MAX_VARIANTS, group_revision};
pub use import::{
    BACKORDER_LIMIT, BadLine, EarlierLine, FieldChange, ImportError, ImportEvent, ImportFailure,
    ImportOptions, ImportReport, ImportSummary, ImportTarget, ImportedStock, Line, Lines, Preview,
    ProductChange, Reason, StatedQuantity, StatedStock, parse_line,
};
pub use migrations::MIGRATIONS;
pub use model::{
    ATTRIBUTE_NAME_RULE, AddedImage, AttributeValue, Attributes, AttributesJson, Category,
    CategoryEdit, CategoryInput, CategoryLink, Component, FieldError, Image, ImageEdit, ImageList,
    ImagePatch, ImageState, ImportedImages, InboxImage, InboxOrigin, InboxPlace, ListedImage,
    Money, NewImage, NewProduct, Price, PrivateAttributes, Product, ProductInput, Rendition,
    Revision, Sale, SavedCategory, Scalar, Status, check_sku, currency, is_attribute_name, is_slug,
    normalize_sku,
};
pub use prices::{PriceChange, PriceHistory};
pub use query::{DEFAULT_LIMIT, ListQuery, MAX_LIMIT, MAX_PAGE_BYTES, Page, Sort, sort_key};
pub use tree::{MAX_CATEGORIES, MAX_CATEGORY_DEPTH, MAX_FEATURED};
pub use unreadable::Unreadable;
