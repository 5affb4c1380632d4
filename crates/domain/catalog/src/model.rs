//! Products with their variants, categories and images.

mod attributes;
pub mod barcode;
mod category;
pub(crate) mod check;
pub(crate) mod check_texts;
pub mod currency;
pub mod html;
mod image;
mod inbox;
pub mod limits;
mod locale;
mod market;
mod options;
pub(crate) mod price;
mod product;
mod rule;
mod translation;
mod variant;

pub use attributes::{AttributeValue, Attributes, Private, Scalar};
pub use category::{Category, CategoryEdit, CategoryInput, CategoryLink, SavedCategory};
pub use check::{
    ATTRIBUTE_NAME_RULE, FieldError, check_sku, is_attribute_name, is_slug, normalize_sku,
    pointer_to,
};
pub(crate) use check::{check_line, check_text, reject};
pub use check_texts::TextOwner;
pub use image::{
    AppliedList, Image, ImageEdit, ImageList, ImagePatch, ImageState, ImportedImages, ListedImage,
    Original, Rendition, StoredImage,
};
pub use inbox::{InboxFile, InboxOrigin, InboxPlace};
pub use locale::{
    Fallbacks, InvalidLanguageTag, LabelGroup, LabelMap, Labels, LanguageTag, Locale, LocaleStatus,
    Locales, label_key,
};
pub(crate) use market::always_converts;
pub use market::{
    Market, MarketEntries, MarketEntry, MarketFields, MarketPrice, MarketStatus, PreviousMarket,
    Rate, Rounding, ShopPrice,
};
pub use options::{OptionValues, ProductOption, arrange_options};
pub use price::{LAST_TIME, Money, Price, PriceRange, Sale, amount_at};
pub use product::{Origin, Product, ProductFields, ProductLink, Revision, Status};
pub use rule::{CategoryRule, Condition};
pub use translation::{Originals, TextField, Texts, Translation, Translations};
pub(crate) use variant::next_sale_date;
pub use variant::{Component, FoundVariant, Variant, VariantFields};
