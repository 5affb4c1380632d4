//! Products in responses. Only the fields that are listed here leave the server, so a new field is
//! private until someone adds it.
//!
//! Other crates cannot construct these types. They get them from
//! [`Product::shown_to`](crate::Product::shown_to), or decode a cached one.

mod cached;
mod indexed;
mod localized;
mod shown;
mod translations;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

pub use self::cached::ViewInputs;
pub use self::indexed::{IndexedItem, ItemRecords};
pub use self::shown::{Audience, ShownProduct, ShownVariant, StandaloneVariant, ViewContext};
pub use self::translations::{CategoryView, TranslationView};
use crate::PriorPrices;
use crate::model::{
    Attributes, Component, Image, LabelGroup, Money, OptionValues, Price, PriceRange,
    ProductOption, Sale, Status,
};

/// The fields that a product has both on its page and in a list.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ProductSummary {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Unique name for URLs.
    #[schema(example = "two-person-tent")]
    pub slug: String,
    /// Name.
    pub name: String,
    /// Status; only active products are public.
    pub status: Status,
    /// Key of the requested market, whose currency all amounts are in. Writes reject this field,
    /// because such a view must not be saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub market: Option<String>,
    /// With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    /// if all texts are originals. Writes reject this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub locale: Option<String>,
    /// Keys of its categories. The first one is the main category.
    pub categories: Vec<String>,
    /// The options that tell its variants apart, in order.
    pub options: Vec<ProductOption>,
    /// Further properties by name.
    pub attributes: Attributes,
    /// With the parameter `locale`: translations of the options and attributes in this response, by
    /// their names. Show the original of anything that is missing here.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub labels: Option<BTreeMap<String, LabelGroup>>,
    /// Attributes that only callers with `catalog:write` get.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub private_attributes: Option<Attributes>,
    /// Version: 1 for a new product. It rises with every change of the product, its variants or its
    /// images, and when a sale starts or ends. Of the changes of its stock, only a quantity that is
    /// saved with the product counts.
    pub version: i64,
    /// Time of creation.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Time of the change to this version.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
}

/// A product without its variants.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ProductDetails {
    /// The fields that lists have too.
    #[serde(flatten)]
    pub summary: ProductSummary,
    /// Description as plain text; can be empty. Escape it before you insert it into a page.
    pub description: String,
    /// Formatted description. It is sanitized, so that a page can insert it as it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description_html: Option<String>,
    /// Title for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seo_title: Option<String>,
    /// Summary for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seo_description: Option<String>,
    /// Translated texts by the tag of their locale. Only callers with `catalog:write` get them,
    /// with `details=true` or in an export.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub translations: BTreeMap<String, TranslationView>,
    /// Images in order. One that is not ready has no `url`.
    pub images: Vec<Image>,
}

/// A product with its variants.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Product)]
#[non_exhaustive]
pub struct ProductView {
    /// The product's own fields.
    #[serde(flatten)]
    pub details: ProductDetails,
    /// Variants by position, at most 2,048.
    pub variants: Vec<VariantView>,
}

/// A product in a list.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[non_exhaustive]
pub struct ProductItem {
    /// The product's own fields.
    #[serde(flatten)]
    pub summary: ProductSummary,
    /// Up to two ready images, starting with those that show `variant`.
    pub images: Vec<Image>,
    /// Number of variants.
    pub variant_count: usize,
    /// The first variant, or in a search the best match. It has no `description`.
    pub variant: VariantView,
    /// Prices of the variants.
    pub price_range: PriceRange,
}

/// One thing that a shopper can buy.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Variant)]
#[non_exhaustive]
pub struct VariantView {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Id of its product.
    pub product_id: Uuid,
    /// Key of the requested market, whose currency all amounts are in. Writes reject this field,
    /// because such a view must not be saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub market: Option<String>,
    /// With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    /// if all texts are originals. Writes reject this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub locale: Option<String>,
    /// Stock keeping unit, unique in the shop.
    pub sku: String,
    /// Its value for each option.
    #[schema(value_type = std::collections::BTreeMap<String, String>, example = json!({"Size": "M"}))]
    pub options: OptionValues,
    /// Position among the variants.
    pub position: i64,
    /// Whether it is for sale while its product is active. Only callers with `catalog:write` get
    /// disabled variants.
    pub enabled: bool,
    /// Plain text that adds to the product's description.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub description: Option<String>,
    /// Price without a sale, in minor units.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub regular_price: i64,
    /// The sale that is in effect. Callers with `catalog:write` also get one that has not started,
    /// has ended, or is not below the regular price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// The price that a shopper pays. It follows the start or end of a sale within about a second.
    pub price: Price,
    /// During a sale: the lowest price of the 30 days before it began, which can be below `price`.
    /// It is missing unless the variant has been public since the start of those days. Only product
    /// pages, product lists and search results have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub lowest_prior_price: Option<Money>,
    /// Its own prices, and whether it is for sale, by the key of a market. Only callers with
    /// `catalog:write` get them, with `details=true` or in an export.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub markets: BTreeMap<String, MarketEntryView>,
    /// The shop's cost for one unit, in minor units. Only callers with `catalog:write` get it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 2150)]
    pub cost: Option<i64>,
    /// Barcode: a GTIN with 8, 12, 13 or 14 digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "4006381333931")]
    pub barcode: Option<String>,
    /// Weight in grams.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2350)]
    pub weight_grams: Option<i64>,
    /// Whether stock is tracked. If not, the variant is always available.
    pub track_stock: bool,
    /// The contents of a bundle. Only callers with `catalog:write` get them, because a component
    /// can be a draft. `GET /v1/availability` lists the public ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub components: Option<Vec<Component>>,
    /// Ids of the product's images that show this variant.
    pub image_ids: Vec<Uuid>,
    /// Properties that add to the product's `attributes`.
    pub attributes: Attributes,
    /// Attributes that only callers with `catalog:write` get.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub private_attributes: Option<Attributes>,
    /// The version of the product in which this variant was last edited. Send it back with a change
    /// of the variant.
    pub version: i64,
}

/// What a variant has of its own in one market. Amounts are in minor units of that market's
/// currency.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = MarketEntry)]
#[non_exhaustive]
pub struct MarketEntryView {
    /// Price without a sale, 0 to 10^15. Without it, the shop's price is converted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 3500)]
    pub regular_price: Option<i64>,
    /// A reduced price. While it is in effect, it replaces the shop's sale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// Whether the variant is for sale in this market; the default is `true`.
    #[schema(required = false)]
    pub enabled: bool,
    /// ISO 4217 code of the market's currency. Exports state it, and a write fails if it is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[A-Z]{3}$", example = "USD")]
    pub currency: Option<String>,
}

impl VariantView {
    /// Adds `lowest_prior_price`, which needs a query of its own.
    #[must_use]
    pub fn with_prior_price(self, prices: &PriorPrices) -> Self {
        Self {
            lowest_prior_price: prices.complete(self.id),
            ..self
        }
    }
}
