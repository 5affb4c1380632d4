use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::check::{check_attributes, check_identifier};
use super::check_texts::{TextOwner, check_description, check_translations, translated_bytes};
use super::limits::{
    MAX_CATEGORY, MAX_NAME, MAX_OPTIONS, MAX_PRODUCT_CATEGORIES, MAX_SEO_DESCRIPTION,
};
use super::{
    Attributes, FieldError, Image, MarketEntries, MarketEntry, Private, ProductOption,
    Translations, Variant, check_line, is_slug, reject,
};

/// What an importer remembers about the source of a product or a variant, such as its id in the old
/// shop. Clients never see it.
pub type Origin = BTreeMap<String, String>;

/// A stored product with everything that belongs to it. It has private data, so responses use a
/// [`ProductView`](crate::ProductView).
#[derive(Clone, Debug, PartialEq)]
pub struct Product {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// The fields that clients set.
    pub fields: ProductFields,
    /// Variants by position and id, at least one.
    pub variants: Vec<Variant>,
    /// Images in order.
    pub images: Vec<Image>,
    /// Number of views in the last 30 days with two significant digits. It changes without a new
    /// revision.
    pub popularity: i64,
    /// Fields whose stored values cannot be read and have placeholders: `FIELD`,
    /// `variants/ID/FIELD` or `images/ID`.
    pub unreadable: Vec<String>,
    /// The last change of anything: the fields, a variant, an image, or a price at the start or end
    /// of a sale.
    pub revision: Revision,
    /// The last edit of [`Product::fields`].
    pub edited: Revision,
    /// Time of creation.
    pub created_at: Timestamp,
}

/// The fields that a product has once for all its variants.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProductFields {
    /// Name: 1 to 200 characters.
    #[schema(min_length = 1, max_length = 200, example = "Two-person tent")]
    pub name: String,
    /// Unique name for URLs: up to 200 letters and digits of any script, `-`, `_`, `.` and `~`. It
    /// cannot be a UUID. If it is missing or empty, it is derived from the name. Earlier slugs keep
    /// working until another product takes them.
    #[serde(default)]
    #[schema(max_length = 200, example = "two-person-tent")]
    pub slug: String,
    /// Description as plain text: at most 50,000 characters. If it is empty, it is derived from
    /// `description_html`.
    #[serde(default)]
    #[schema(max_length = 50_000)]
    pub description: String,
    /// Formatted description: at most 100,000 characters and 10,000 tags. Scripts, styles, frames
    /// and forms are removed. Changing only `description` removes it, and changing only this field
    /// replaces `description`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(
        max_length = 100_000,
        example = "<p>Pitched in <b>five</b> minutes.</p>"
    )]
    pub description_html: Option<String>,
    /// Title for search engines: 1 to 200 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 200)]
    pub seo_title: Option<String>,
    /// Summary for search engines: 1 to 1,000 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 1_000)]
    pub seo_description: Option<String>,
    /// Status; the default is `draft`.
    #[serde(default)]
    pub status: Status,
    /// Keys of at most 32 categories, each with 1 to 200 characters. The first one is the main
    /// category. A missing category is created, and `Men/Tops` also creates its parent `Men`.
    #[serde(default)]
    #[schema(max_items = 32, example = json!(["camping"]))]
    pub categories: Vec<String>,
    /// The order of at most 8 options and of their values. Names and values that no variant has are
    /// dropped, and missing ones are added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 8)]
    pub options: Vec<ProductOption>,
    /// At most 64 further properties. Names have 1 to 64 characters and no `:`. Values are strings,
    /// numbers, booleans or lists.
    #[serde(default)]
    pub attributes: Attributes,
    /// Attributes that only callers with `catalog:write` can see, with the bounds of `attributes`.
    /// They cannot be searched.
    #[serde(default, skip_serializing_if = "Private::is_default")]
    #[schema(value_type = Attributes)]
    pub private_attributes: Private<Attributes>,
    /// Translated texts. Documents and responses have them in other forms, without the hashes of
    /// the originals.
    #[serde(skip)]
    pub translations: Translations,
    /// The importer's notes.
    #[serde(skip)]
    pub origin: Origin,
}

/// The fields needed to name a product and link to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProductLink {
    /// Id of the product.
    pub id: Uuid,
    /// Its slug.
    pub slug: String,
    /// Its name.
    pub name: String,
    /// Its status.
    pub status: Status,
}

/// Status of a product.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ProductStatus)]
pub enum Status {
    /// Not public yet.
    #[default]
    Draft,
    /// Public.
    Active,
    /// Not public any more.
    Archived,
}

/// One change in the life of a product. Its variants use the same numbers: each has the revision
/// that last edited it.
///
/// It contains the time, because a version can occur twice with different content after an older
/// backup is restored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Revision {
    /// Version of the product, from 1.
    pub version: i64,
    /// Time of the change, which rises with the version.
    pub updated_at: Timestamp,
}

impl Revision {
    /// Whether this revision has the changes of `other`.
    pub fn includes(self, other: Self) -> bool {
        self.version >= other.version && self.updated_at >= other.updated_at
    }
}

impl Product {
    /// Drops these images and their links to variants, as a read after their deletion would.
    pub fn drop_images(&mut self, ids: &[Uuid]) {
        self.images.retain(|image| !ids.contains(&image.id));
        for variant in &mut self.variants {
            variant.fields.image_ids.retain(|id| !ids.contains(id));
        }
    }

    /// Whether shoppers can see the product: it is active, and has a variant that is enabled.
    pub fn is_public(&self) -> bool {
        let is_enabled = |variant: &Variant| variant.fields.enabled;
        self.fields.status == Status::Active && self.variants.iter().any(is_enabled)
    }

    /// Whether an editor sees more of the product than a shopper would.
    pub fn has_private_parts(&self) -> bool {
        !self.fields.private_attributes.is_default()
            || self.variants.iter().any(Variant::has_private_parts)
    }

    /// ISO 4217 code of the currency of its prices.
    pub fn currency(&self) -> &str {
        let first = self.variants.first();
        first.map_or("", |variant| &variant.price.currency)
    }

    /// Returns the entries with which a new variant starts: an exclusion from each market that all
    /// variants are excluded from. Adding a size would otherwise put a withdrawn product back on
    /// sale there.
    pub fn inherited_entries(&self) -> MarketEntries {
        let is_withdrawn = |key: &&String| {
            self.variants.iter().all(|variant| {
                let entry = variant.fields.markets.get(*key);
                entry.is_some_and(|entry| !entry.enabled)
            })
        };
        let exclusion = MarketEntry {
            enabled: false,
            ..MarketEntry::default()
        };
        self.variants
            .iter()
            .take(1)
            .flat_map(|first| first.fields.markets.keys())
            .filter(is_withdrawn)
            .map(|key| (key.clone(), exclusion))
            .collect()
    }

    /// Finds a variant by its id.
    pub fn variant(&self, id: Uuid) -> Option<&Variant> {
        self.variants.iter().find(|variant| variant.id == id)
    }

    /// Finds a variant by its normalized SKU.
    pub fn variant_with_sku(&self, sku: &str) -> Option<&Variant> {
        let mut variants = self.variants.iter();
        variants.find(|variant| variant.fields.sku == sku)
    }

    /// Returns the fields for a link to this product.
    pub fn link(&self) -> ProductLink {
        ProductLink {
            id: self.id,
            slug: self.fields.slug.clone(),
            name: self.fields.name.clone(),
            status: self.fields.status,
        }
    }

    /// Approximate size as JSON, in bytes.
    pub fn json_bytes(&self) -> usize {
        const IMAGE: usize = 300;
        const RENDITION: usize = 160;
        let image = |image: &Image| IMAGE + image.renditions.len() * RENDITION;
        let variant = |variant: &Variant| variant.fields.json_bytes();
        self.fields.json_bytes()
            + self.variants.iter().map(variant).sum::<usize>()
            + self.images.iter().map(image).sum::<usize>()
    }
}

impl ProductFields {
    /// Key of the main category.
    pub fn main_category(&self) -> Option<&str> {
        self.categories.first().map(String::as_str)
    }

    /// Approximate size as JSON, in bytes.
    pub(crate) fn json_bytes(&self) -> usize {
        const SHORT_FIELDS: usize = 400;
        let optional = [&self.description_html, &self.seo_description];
        let texts = optional.into_iter().flatten().chain(&self.categories);
        SHORT_FIELDS
            + self.description.len()
            + texts.map(String::len).sum::<usize>()
            + self.attributes.json_bytes()
            + self.private_attributes.json_bytes()
            + translated_bytes(&self.translations)
    }

    /// Checks all fields, sanitizes HTML that is not the `stored` one, and derives a missing
    /// description from it.
    pub(crate) fn check(&mut self, errors: &mut Vec<FieldError>, stored: Option<&Self>) {
        check_line(errors, "/name", &self.name, MAX_NAME);
        if !self.slug.is_empty() && !is_slug(&self.slug) {
            let rule = "must have 1 to 200 letters and digits, optionally separated by `-`, `_`, `.` or `~`, and must not be a UUID";
            reject(errors, "/slug", rule);
        }
        let stored_html = stored.and_then(|stored| stored.description_html.as_deref());
        check_description(
            errors,
            &mut self.description,
            &mut self.description_html,
            stored_html,
        );
        if let Some(title) = &self.seo_title {
            check_line(errors, "/seo_title", title, MAX_NAME);
        }
        if let Some(summary) = &self.seo_description {
            check_line(errors, "/seo_description", summary, MAX_SEO_DESCRIPTION);
        }
        let stored_translations = stored.map(|stored| &stored.translations);
        check_translations(
            errors,
            &mut self.translations,
            TextOwner::Product,
            stored_translations,
        );
        self.check_categories(errors);
        if self.options.len() > MAX_OPTIONS {
            self.options.clear();
            reject(errors, "/options", "must have at most 8 items");
        }
        check_attributes(errors, "/attributes", &self.attributes);
        check_attributes(errors, "/private_attributes", &self.private_attributes);
    }

    fn check_categories(&self, errors: &mut Vec<FieldError>) {
        let keys = &self.categories;
        if keys.len() > MAX_PRODUCT_CATEGORIES {
            return reject(errors, "/categories", "must have at most 32 items");
        }
        if (1..keys.len()).any(|at| keys[..at].contains(&keys[at])) {
            reject(errors, "/categories", "must not contain a category twice");
        }
        for (at, key) in keys.iter().enumerate() {
            check_identifier(errors, &format!("/categories/{at}"), key, MAX_CATEGORY);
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
