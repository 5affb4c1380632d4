//! The JSON form of a group.

use std::collections::HashSet;

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use stanchion_catalog::{
    AttributeValue, CatalogError, CategoryLink, Image, Product, Status, group_revision,
};
use stanchion_stock::{StockRow, Units};
use stanchion_store::StoreError;
use stanchion_web::auth::{Caller, Scope};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::availability::Supply;
use crate::routes::search::SearchItem;
use crate::{Availability, Products};

/// Decides what a group contains.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reader {
    /// Gets only active variants.
    Public,
    /// Gets all variants.
    Writer,
    /// Also gets their private fields, so the group must not be cached.
    Editor { sees_stock: bool },
}

impl Reader {
    pub(super) fn editor(caller: &Caller) -> Self {
        let sees_stock = caller.scopes.allows(Scope::StockRead);
        Self::Editor { sees_stock }
    }
}

/// The variants that share a slug, with everything that a product page shows.
#[derive(Serialize, ToSchema)]
pub(crate) struct Group {
    /// Slug of the variants.
    slug: String,
    /// Revision of the variants, not counting their stock or the start and end of sales. Send it in `If-Match`, in quotes, to update the
    /// group.
    revision: String,
    /// Best availability of any variant.
    availability: Availability,
    /// Name of the first variant.
    name: String,
    #[serde(flatten)]
    texts: Texts,
    /// The category of the first variant with its ancestors, from the top level down, for breadcrumbs.
    categories: Vec<CategoryLink>,
    /// Options with their values, in the order of the variants.
    options: Vec<GroupOption>,
    /// Ready images of all variants, in order. An image that several variants share appears once.
    images: Vec<Image>,
    /// Variants by position, at most 2,048.
    variants: Vec<Variant>,
    /// Other products in the same category, featured ones first; only with the parameter `related`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<SearchItem<'static>>>)]
    related: Option<Vec<Box<RawValue>>>,
}

/// The texts of the first variant. The others usually share them.
#[derive(Clone, PartialEq, Serialize, ToSchema)]
#[schema(as = GroupTexts)]
struct Texts {
    /// Description as plain text.
    description: String,
    /// Formatted description, which is sanitized.
    #[serde(skip_serializing_if = "Option::is_none")]
    description_html: Option<String>,
    /// Title for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    seo_title: Option<String>,
    /// Summary for search engines.
    #[serde(skip_serializing_if = "Option::is_none")]
    seo_description: Option<String>,
}

impl Texts {
    fn of(product: &Product) -> Self {
        Self {
            description: product.description.clone(),
            description_html: product.description_html.clone(),
            seo_title: product.seo_title.clone(),
            seo_description: product.seo_description.clone(),
        }
    }
}

/// The JSON of a product, without the texts that it shares with its group.
#[derive(Serialize)]
struct GroupProduct(Value);

impl GroupProduct {
    fn new(product: &Product, shared: &Texts, reader: Reader) -> Self {
        let mut document = match reader {
            Reader::Editor { .. } => json!(product.with_private_fields()),
            Reader::Public | Reader::Writer => json!(product),
        };
        if let (Value::Object(fields), true) = (&mut document, Texts::of(product) == *shared) {
            fields.retain(|name, _| !name.starts_with("description") && !name.starts_with("seo_"));
        }
        Self(document)
    }
}

impl PartialSchema for GroupProduct {
    fn schema() -> RefOr<Schema> {
        let mut schema = Product::schema();
        if let RefOr::T(Schema::Object(object)) = &mut schema {
            object.required.retain(|name| name != "description");
            let text = "A product in a group. If `description` is missing, use the group's descriptions and search engine fields.";
            object.description = Some(text.to_owned());
        }
        schema
    }
}

impl ToSchema for GroupProduct {}

/// An attribute that distinguishes variants.
#[derive(Serialize, ToSchema)]
struct GroupOption {
    /// Name of the attribute.
    name: String,
    /// Its values as strings.
    values: Vec<String>,
}

/// A product in a group.
#[derive(Serialize, ToSchema)]
struct Variant {
    availability: Availability,
    product: GroupProduct,
    /// With `details=true` and the scope `stock:read`: the sellable locations that have units.
    #[serde(skip_serializing_if = "Option::is_none")]
    stock: Option<Vec<VariantStock>>,
}

/// The units of a variant at one location.
#[derive(Serialize, ToSchema)]
struct VariantStock {
    /// Code of the location.
    location: String,
    /// Units at the location, including reserved ones.
    on_hand: i64,
    /// Reserved units.
    reserved: i64,
}

impl VariantStock {
    fn of(row: Option<&StockRow>) -> Vec<Self> {
        let level = |(location, units): (&str, Units)| Self {
            location: location.to_owned(),
            on_hand: units.on_hand,
            reserved: units.reserved,
        };
        row.into_iter()
            .flat_map(StockRow::locations)
            .map(level)
            .collect()
    }
}

impl Group {
    /// Reads a group from the database; `None` without variants.
    pub(super) async fn read(
        products: &Products,
        slug: String,
        reader: Reader,
    ) -> Result<Option<Self>, CatalogError> {
        let mut variants = products.catalog().variants(&[&slug]).await?;
        variants.retain(|variant| reader != Reader::Public || variant.status == Status::Active);
        let Some(first) = variants.first() else {
            return Ok(None);
        };
        let texts = Texts::of(first);
        let supply = Supply::of_products(products, &variants).await?;
        let levels: Vec<_> = variants
            .iter()
            .map(|variant| supply.announced(&variant.sku, variant.track_stock))
            .collect();
        let best = levels.iter().max().copied();
        Ok(Some(Self {
            slug,
            revision: group_revision(&variants),
            availability: best.unwrap_or(Availability::SoldOut),
            name: first.name.clone(),
            categories: products.catalog().category_path(&first.category).await?,
            options: options(&variants).map_err(|error| StoreError::Corrupt(error.to_string()))?,
            images: images(&variants),
            variants: variants
                .iter()
                .zip(levels)
                .map(|(product, availability)| Variant {
                    availability,
                    product: GroupProduct::new(product, &texts, reader),
                    stock: (reader == Reader::Editor { sees_stock: true })
                        .then(|| VariantStock::of(supply.row(&product.sku))),
                })
                .collect(),
            texts,
            related: None,
        }))
    }
}

fn options(variants: &[Product]) -> serde_json::Result<Vec<GroupOption>> {
    let mut options = Vec::<GroupOption>::new();
    let mut seen = HashSet::new();
    for variant in variants {
        let attributes = variant.attributes.parse()?;
        for name in &variant.options {
            let Some(AttributeValue::One(value)) = attributes.get(name) else {
                continue;
            };
            if !seen.insert((name, value.to_string())) {
                continue;
            }
            match options.iter_mut().find(|option| option.name == *name) {
                Some(option) => option.values.push(value.to_string()),
                None => options.push(GroupOption {
                    name: name.clone(),
                    values: vec![value.to_string()],
                }),
            }
        }
    }
    Ok(options)
}

/// Lists the images that have renditions. Equal files have the same renditions.
fn images(variants: &[Product]) -> Vec<Image> {
    let mut seen = HashSet::new();
    let all = variants.iter().flat_map(|variant| &variant.images);
    all.filter(|image| {
        image
            .renditions
            .first()
            .is_some_and(|first| seen.insert(&first.url))
    })
    .cloned()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_of_several_variants_occurs_once() {
        let id = stanchion_kernel::Uuid::nil();
        let image = |url| {
            json!({"id": id, "state": "ready", "position": 0, "media_type": "image/png", "width": 1, "height": 1,
                "renditions": [{"width": 1, "height": 1, "format": "webp", "bytes": 1, "url": url}]})
        };
        let variants = [["red", "size chart"], ["size chart", "blue"]].map(|urls| {
            let variant = json!({"id": id, "sku": "A", "name": "Tee", "description": "", "category": "tops", "attributes": {},
                "regular_price": 1, "price": {"amount": 1, "decimal": "0.01", "currency": "EUR"},
                "status": "active", "images": urls.map(image), "version": 1,
                "track_stock": true, "created_at": "2024-01-01T00:00:00Z", "updated_at": "2024-01-01T00:00:00Z"});
            serde_json::from_str(&variant.to_string()).unwrap()
        });
        let urls = images(&variants)
            .into_iter()
            .map(|image| image.renditions[0].url.clone());
        assert_eq!(urls.collect::<Vec<_>>(), ["red", "size chart", "blue"]);
    }
}
