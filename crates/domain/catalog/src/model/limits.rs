//! Bounds of products and variants. Lengths are in characters.

/// Largest number of variants of a product.
pub const MAX_VARIANTS: usize = 2_048;
/// Largest size of a product with all its variants, in bytes of JSON. The other bounds alone would
/// allow gigabytes.
pub const MAX_PRODUCT_BYTES: usize = 16 << 20;
/// Largest length of a SKU.
pub const MAX_SKU: usize = 64;
/// Largest length of a name.
pub const MAX_NAME: usize = 200;
/// Largest length of a slug.
pub const MAX_SLUG: usize = 200;
/// Largest length of a description.
pub const MAX_DESCRIPTION: usize = 50_000;
/// Largest length of a formatted description.
pub const MAX_DESCRIPTION_HTML: usize = 100_000;
/// Largest size in bytes of a description in a file, before it is sanitized and shortened.
pub const MAX_RAW_DESCRIPTION_BYTES: usize = 1 << 20;
/// Largest length of a description for search engines.
pub const MAX_SEO_DESCRIPTION: usize = 1_000;
/// Largest length of a category's key.
pub const MAX_CATEGORY: usize = 200;
/// Largest length of a category's description.
pub const MAX_CATEGORY_DESCRIPTION: usize = 10_000;
/// Largest number of categories of a product.
pub const MAX_PRODUCT_CATEGORIES: usize = 32;
/// Largest number of conditions in a category's rule.
pub const MAX_CONDITIONS: usize = 16;
/// Largest length of a condition.
pub const MAX_CONDITION: usize = 300;
/// Largest weight in grams: 1,000 tonnes.
pub const MAX_WEIGHT: i64 = 1_000_000_000;
/// Largest number of options of a product.
pub const MAX_OPTIONS: usize = 8;
/// Largest position of a variant.
pub const MAX_POSITION: i64 = 1_000_000_000;
/// Largest number of components of a bundle.
pub const MAX_COMPONENTS: usize = 16;
/// Largest number of units of a component.
pub const MAX_COMPONENT_QUANTITY: i64 = 1_000_000_000;
/// Largest number of attributes.
pub const MAX_ATTRIBUTES: usize = 64;
/// Largest length of the name of an attribute or an option.
pub const MAX_ATTRIBUTE_NAME: usize = 64;
/// Largest length of a string in an attribute, and of an option's value.
pub const MAX_ATTRIBUTE_TEXT: usize = 1_000;
/// Largest number of values in an attribute.
pub const MAX_LIST: usize = 64;
/// Largest number of locales, including drafts.
pub const MAX_LOCALES: usize = 32;
/// Largest number of public locales. Each has a search index on every server.
pub const MAX_PUBLIC_LOCALES: usize = 16;
/// Largest number of labels in a locale, for names and values together.
pub const MAX_LABELS: usize = 20_000;
/// Largest size of a locale's labels, in bytes of JSON.
pub const MAX_LABEL_BYTES: usize = 4 << 20;
