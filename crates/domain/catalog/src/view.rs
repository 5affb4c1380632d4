//! Products in responses. Only the fields that are listed here leave the server, so a new field is private until someone adds it.

use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use crate::PriorPrices;
use crate::model::{
    Attributes, Component, Image, Money, OptionValues, Price, PriceRange, Product, ProductOption,
    Sale, Status, Variant, arrange_options,
};

/// Number of images in an item of a list: one to show, and one for when the pointer is over it.
pub const ITEM_IMAGES: usize = 2;

/// The reader of a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Audience {
    /// Gets neither private fields nor disabled variants. The caller must check [`Product::is_public`] itself.
    Public,
    /// Gets everything. This needs the scope `catalog:write`, and must never be cached.
    Editor,
}

/// The fields that a product has both on its page and in a list.
#[derive(Clone, Debug, Serialize, ToSchema)]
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
    /// Keys of its categories. The first one is the main category.
    pub categories: Vec<String>,
    /// The options that tell its variants apart, in order.
    pub options: Vec<ProductOption>,
    /// Further properties by name.
    pub attributes: Attributes,
    /// Attributes that only callers with `catalog:write` get.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub private_attributes: Option<Attributes>,
    /// Version: 1 for a new product. It rises with every change of the product, its variants or its images, and when a sale starts or
    /// ends, but not with its stock.
    pub version: i64,
    /// Time of creation.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Time of the change to this version.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
}

/// A product without its variants.
#[derive(Clone, Debug, Serialize, ToSchema)]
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
    /// Images in order. One that is not ready has no `url`.
    pub images: Vec<Image>,
}

/// A product with its variants.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Product)]
pub struct ProductView {
    /// The product's own fields.
    #[serde(flatten)]
    pub details: ProductDetails,
    /// Variants by position, at most 2,048.
    pub variants: Vec<VariantView>,
}

/// A product in a list.
#[derive(Clone, Debug, Serialize, ToSchema)]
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
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Variant)]
pub struct VariantView {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Id of its product.
    pub product_id: Uuid,
    /// Stock keeping unit, unique in the shop.
    pub sku: String,
    /// Its value for each option.
    #[schema(value_type = std::collections::BTreeMap<String, String>, example = json!({"Size": "M"}))]
    pub options: OptionValues,
    /// Position among the variants.
    pub position: i64,
    /// Whether it is for sale while its product is active. Only callers with `catalog:write` get disabled variants.
    pub enabled: bool,
    /// Plain text that adds to the product's description.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub description: Option<String>,
    /// Price without a sale, in minor units.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub regular_price: i64,
    /// The sale that is in effect. Callers with `catalog:write` also get one that has not started, has ended, or is not below the regular
    /// price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// The price that a shopper pays. It follows the start or end of a sale within about a second.
    pub price: Price,
    /// During a sale: the lowest price of the 30 days before it began, which can be below `price`. It is missing unless the variant has
    /// been public since the start of those days. Only product pages, product lists and search results have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub lowest_prior_price: Option<Money>,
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
    /// The contents of a bundle. Only callers with `catalog:write` get them, because a component can be a draft. `GET /v1/availability`
    /// lists the public ones.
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
    /// The version of the product in which this variant was last edited. Send it back with a change of the variant.
    pub version: i64,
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

impl Audience {
    /// Returns a private value if this audience may see it, and it is not empty.
    fn private<T: Clone + Default + PartialEq>(self, value: &T) -> Option<T> {
        (self == Self::Editor && *value != T::default()).then(|| value.clone())
    }
}

impl Product {
    /// Iterates over the variants that an audience gets.
    pub fn variants_for(&self, audience: Audience) -> impl Iterator<Item = &Variant> {
        let variants = self.variants.iter();
        variants.filter(move |variant| audience == Audience::Editor || variant.fields.enabled)
    }

    /// Returns the fields that pages and lists share.
    pub fn summary(&self, audience: Audience) -> ProductSummary {
        let fields = &self.fields;
        let variants = self.variants_for(audience);
        ProductSummary {
            id: self.id,
            slug: fields.slug.clone(),
            name: fields.name.clone(),
            status: fields.status,
            categories: fields.categories.clone(),
            options: arrange_options(
                &fields.options,
                variants.map(|variant| &variant.fields.options),
            ),
            attributes: fields.attributes.clone(),
            private_attributes: audience.private(&*fields.private_attributes),
            version: self.revision.version,
            created_at: self.created_at,
            updated_at: self.revision.updated_at,
        }
    }

    /// Returns everything but the variants.
    pub fn details(&self, audience: Audience) -> ProductDetails {
        let fields = &self.fields;
        ProductDetails {
            summary: self.summary(audience),
            description: fields.description.clone(),
            description_html: fields.description_html.clone(),
            seo_title: fields.seo_title.clone(),
            seo_description: fields.seo_description.clone(),
            images: match audience {
                Audience::Public => self.public_images().cloned().collect(),
                Audience::Editor => self.images.clone(),
            },
        }
    }

    /// Returns the product with its variants.
    pub fn view(&self, audience: Audience) -> ProductView {
        let variants = self.variants_for(audience);
        ProductView {
            details: self.details(audience),
            variants: variants.map(|variant| variant.view(audience)).collect(),
        }
    }

    /// Returns the product as an item of a list. Lists are cached, so it never has private fields, and it has disabled variants only if
    /// there are no others. Only editors get such a product.
    pub fn item(&self) -> Option<ProductItem> {
        let mut variants: Vec<_> = self.variants_for(Audience::Public).collect();
        if variants.is_empty() {
            variants.extend(&self.variants);
        }
        let first = *variants.first()?;
        let amounts = variants.iter().map(|variant| variant.price.amount);
        let lowest = amounts.clone().min()?;
        Some(ProductItem {
            summary: self.summary(Audience::Public),
            images: first.pick_images(&self.ready_images(), ITEM_IMAGES),
            variant_count: variants.len(),
            variant: first.item(),
            price_range: PriceRange::new(lowest, amounts.max()?, self.currency()),
        })
    }
}

impl Variant {
    /// Returns the variant as an audience sees it. The caller must check that they may see it at all.
    pub fn view(&self, audience: Audience) -> VariantView {
        let fields = &self.fields;
        VariantView {
            id: self.id,
            product_id: self.product_id,
            sku: fields.sku.clone(),
            options: fields.options.clone(),
            position: fields.position.unwrap_or_default(),
            enabled: fields.enabled,
            description: Some(fields.description.clone()).filter(|text| !text.is_empty()),
            regular_price: fields.regular_price,
            sale: match audience {
                Audience::Public => self.current_sale(),
                Audience::Editor => fields.sale,
            },
            price: self.price.clone(),
            lowest_prior_price: None,
            cost: audience.private(&*fields.cost).flatten(),
            barcode: fields.barcode.clone(),
            weight_grams: fields.weight_grams,
            track_stock: fields.track_stock,
            components: audience.private(&fields.components),
            image_ids: fields.image_ids.clone(),
            attributes: fields.attributes.clone(),
            private_attributes: audience.private(&*fields.private_attributes),
            version: self.edited.version,
        }
    }

    /// Returns the variant as lists and searches show it.
    pub fn item(&self) -> VariantView {
        VariantView {
            description: None,
            ..self.view(Audience::Public)
        }
    }
}
