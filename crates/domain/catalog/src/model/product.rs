use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use crate::CatalogError;
use crate::error::corrupt;

use super::price::amount_at;
use super::{
    Attributes, AttributesJson, Component, Image, Price, PrivateAttributes, ProductInput, Sale,
};

/// A stored product.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Product {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Stock keeping unit. No other product has the same one, except for deleted products.
    pub sku: String,
    /// Name.
    pub name: String,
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
    /// Name of the category.
    pub category: String,
    /// Price without a sale, in minor units.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub regular_price: i64,
    /// The sale as it is stored. It is private unless it is in effect.
    #[serde(skip)]
    pub sale: Option<Sale>,
    /// The sale that is in effect. Wherever callers with `catalog:write` get `private_attributes`, they also get a sale that has not
    /// started, has ended, or is not below the regular price.
    #[serde(default, rename = "sale", skip_serializing_if = "Option::is_none")]
    pub current_sale: Option<Sale>,
    /// The price that a shopper pays. It follows the start or end of a sale within about a second.
    pub price: Price,
    /// The shop's cost for one unit, in minor units. It is returned only to callers with `catalog:write`.
    #[serde(default, skip_serializing_if = "always")]
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 2150)]
    pub cost: Option<i64>,
    /// Further properties by name.
    #[schema(value_type = Attributes)]
    pub attributes: AttributesJson,
    /// Status; only active products are public.
    pub status: Status,
    /// Whether stock is tracked. If not, the product is always available.
    pub track_stock: bool,
    /// Barcode: a GTIN with 8, 12, 13 or 14 digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "4006381333931")]
    pub barcode: Option<String>,
    /// Weight in grams.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2350)]
    pub weight_grams: Option<i64>,
    /// URL name. Products with the same slug are variants of each other.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "two-person-tent")]
    pub slug: Option<String>,
    /// Names of the attributes that distinguish the variants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<String>,
    /// Position among the variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<i64>,
    /// Names of further categories.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collections: Vec<String>,
    /// Attributes that are returned only to callers with `catalog:write`.
    #[serde(default, skip_serializing_if = "always")]
    #[schema(value_type = Option<Attributes>)]
    pub private_attributes: PrivateAttributes,
    /// The contents of a bundle. They are returned only to callers with `catalog:write`, because a component can be a draft. `GET
    /// /v1/availability` lists the public ones.
    #[serde(default, skip_serializing_if = "always")]
    pub components: Vec<Component>,
    /// Images in order.
    pub images: Vec<Image>,
    /// Number of views in the last 30 days with two significant digits. It is not part of the JSON document, because it changes without
    /// a new version.
    #[serde(skip)]
    pub popularity: i64,
    /// Fields whose stored values cannot be read. They contain placeholders, so check this in products that come from a
    /// [backend](crate::backend) before you show them.
    #[serde(skip)]
    pub unreadable: Vec<String>,
    /// Version; 1 for a new product, increased by each change, and also when a sale starts or ends.
    pub version: i64,
    /// The version that the last edit of the fields has made.
    #[serde(skip)]
    pub edited_version: i64,
    /// Time of creation.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Time of the last change, not counting the start or end of a sale.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
}

/// Skips a field but, unlike `skip_serializing`, keeps it in the OpenAPI document.
fn always<T>(_: &T) -> bool {
    true
}

/// Status of a product.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// Not public yet.
    #[default]
    Draft,
    /// Public.
    Active,
    /// Not public any more.
    Archived,
}

/// One state of a product. It becomes the `ETag`.
///
/// It contains the time, because a version can occur twice with different content after an older backup is restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Revision {
    /// Version of the product.
    pub version: i64,
    /// Time of the change to this version.
    pub updated_at: Timestamp,
}

impl Product {
    /// Revision of this product.
    pub fn revision(&self) -> Revision {
        Revision {
            version: self.version,
            updated_at: self.updated_at,
        }
    }

    /// Whether an editor that has read this version knows the present fields. A sale that has started or ended since makes no difference.
    pub fn is_unedited_since(&self, version: i64) -> bool {
        (self.edited_version..=self.version).contains(&version)
    }

    /// Returns the price that a shopper pays at a time.
    pub fn price_at(&self, now: Timestamp) -> Price {
        let amount = amount_at(self.regular_price, self.sale, now);
        Price::new(amount, self.regular_price, self.price.currency.clone())
    }

    /// Whether the product has private attributes, components, a cost, or a sale that is not in effect.
    pub fn has_private_fields(&self) -> bool {
        self.private_attributes.reveal().is_some()
            || !self.components.is_empty()
            || self.cost.is_some()
            || self.sale != self.current_sale
    }

    /// Returns the product in a form whose JSON contains its [private fields](Product::has_private_fields). Only callers with
    /// `catalog:write` may get it.
    pub fn with_private_fields(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Revealed<'a> {
            #[serde(flatten)]
            product: &'a Product,
            #[serde(skip_serializing_if = "Option::is_none")]
            private_attributes: Option<&'a AttributesJson>,
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            components: &'a [Component],
            #[serde(skip_serializing_if = "Option::is_none")]
            sale: Option<Sale>,
            #[serde(skip_serializing_if = "Option::is_none")]
            cost: Option<i64>,
        }
        Revealed {
            product: self,
            private_attributes: self.private_attributes.reveal(),
            components: &self.components,
            sale: self.sale.filter(|_| self.current_sale.is_none()),
            cost: self.cost,
        }
    }

    /// Approximate size as JSON, in bytes.
    pub(crate) fn json_bytes(&self) -> usize {
        /// Size of a product without its strings and lists.
        const PRODUCT: usize = 400;
        const IMAGE: usize = 200;
        const RENDITION: usize = 160;
        let renditions = self.images.iter().map(|image| image.renditions.len());
        PRODUCT
            + self.description.len()
            + [
                &self.description_html,
                &self.seo_title,
                &self.seo_description,
            ]
            .into_iter()
            .flatten()
            .map(String::len)
            .sum::<usize>()
            + self.attributes.bytes()
            + self
                .private_attributes
                .reveal()
                .map_or(0, AttributesJson::bytes)
            + self.collections.iter().map(String::len).sum::<usize>()
            + self
                .components
                .iter()
                .map(|component| component.sku.len())
                .sum::<usize>()
            + self.images.len() * IMAGE
            + renditions.sum::<usize>() * RENDITION
    }

    /// Fields that clients set, as in an import.
    ///
    /// # Errors
    /// [`CatalogError::Store`] if the stored attributes are damaged.
    pub fn to_input(&self) -> Result<ProductInput, CatalogError> {
        let parse = |json: &AttributesJson| json.parse().map_err(|error| corrupt(&error));
        let private = self.private_attributes.reveal().map(parse).transpose()?;
        Ok(self.input_with(parse(&self.attributes)?, private))
    }

    /// Like [`Product::to_input`], but the attributes are not parsed.
    pub(crate) fn input(&self) -> ProductInput<&AttributesJson> {
        self.input_with(&self.attributes, self.private_attributes.reveal())
    }

    /// Fields that clients set, with attributes in any form.
    pub(crate) fn input_with<A>(
        &self,
        attributes: A,
        private_attributes: Option<A>,
    ) -> ProductInput<A> {
        ProductInput {
            sku: self.sku.clone(),
            name: self.name.clone(),
            description: self.description.clone(),
            description_html: self.description_html.clone(),
            seo_title: self.seo_title.clone(),
            seo_description: self.seo_description.clone(),
            category: self.category.clone(),
            regular_price: self.regular_price,
            sale: self.sale,
            cost: self.cost,
            currency: Some(self.price.currency.clone()),
            attributes,
            status: self.status,
            track_stock: self.track_stock,
            barcode: self.barcode.clone(),
            weight_grams: self.weight_grams,
            slug: self.slug.clone(),
            options: self.options.clone(),
            position: self.position,
            collections: self.collections.clone(),
            private_attributes,
            components: self.components.clone(),
        }
    }
}

impl Status {
    /// All statuses.
    pub const ALL: [Self; 3] = [Self::Draft, Self::Active, Self::Archived];

    /// Name of the status.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Draft => "draft",
            Self::Active => "active",
            Self::Archived => "archived",
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Status {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL
            .into_iter()
            .find(|status| status.as_str() == text)
            .ok_or(())
    }
}
