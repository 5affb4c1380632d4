//! Products as documents of the index.
//!
//! The index stores each item of a search as JSON, so that a search only has to copy it. The product's part is stored once, each variant's
//! part separately, and a search adds the fields that depend on its filters:
//!
//! ```text
//! {"id":…,"variant_count":3,    "images":[…],"variant":{…},    "price_range":{…},"availability":"low"}
//! ```

use serde::Serialize;
use serde_json::value::RawValue;
use stanchion_catalog::{
    Attributes, Audience, ITEM_IMAGES, Image, PriceRange, PriorPrices, Product, ProductItem,
    ProductSummary, Scalar, Status, Variant, VariantView, sort_key,
};
use stanchion_search::{Attribute, Hit, SearchError, Writer};
use stanchion_shop::Availability;
use utoipa::ToSchema;

/// The meaning of each availability in the index.
pub(super) const LEVELS: [Availability; 4] = [
    Availability::SoldOut,
    Availability::Backorder,
    Availability::Low,
    Availability::InStock,
];
/// Status in the index of a disabled variant of an active product. Every other variant has its product's status.
pub(crate) const DISABLED: &str = "disabled";

/// A product in a search. Its `variant` is the best match, and its `price_range` covers the matching variants.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchItem {
    // The index has the other fields as JSON already.
    #[serde(flatten)]
    #[schema(value_type = ProductItem)]
    item: MatchesPart,
    /// Best availability among the matching variants.
    availability: Availability,
}

#[derive(Serialize)]
struct ProductPart {
    #[serde(flatten)]
    summary: ProductSummary,
    variant_count: usize,
}

#[derive(Serialize)]
struct VariantPart {
    images: Vec<Image>,
    variant: VariantView,
}

#[derive(Serialize)]
struct MatchesPart {
    price_range: PriceRange,
}

/// Writes the fields of an object without its braces, followed by a comma.
fn json_fields(part: &impl Serialize) -> String {
    let object = serde_json::to_string(part).unwrap_or_default();
    let fields = object.get(1..object.len().saturating_sub(1));
    [fields.unwrap_or_default(), ","].concat()
}

impl SearchItem {
    /// Returns the JSON of a hit.
    pub(super) fn json(hit: &Hit, currency: &str) -> Option<Box<RawValue>> {
        let price_range = PriceRange::new(hit.prices.min, hit.prices.max, currency);
        let rest = Self {
            item: MatchesPart { price_range },
            availability: LEVELS[usize::from(hit.availability).min(LEVELS.len() - 1)],
        };
        let rest = serde_json::to_string(&rest).ok()?;
        RawValue::from_string(["{", &*hit.item, &rest[1..]].concat()).ok()
    }
}

/// Adds products with all their variants.
pub(super) fn add(
    writer: &mut Writer,
    products: &[Product],
    prior: &PriorPrices,
) -> Result<(), SearchError> {
    for product in products {
        writer.add(&to_indexed(product, prior))?;
    }
    Ok(())
}

fn to_indexed(product: &Product, prior: &PriorPrices) -> stanchion_search::Product {
    let fields = &product.fields;
    let images = product.ready_images();
    let part = ProductPart {
        summary: product.summary(Audience::Public),
        variant_count: match product.variants_for(Audience::Public).count() {
            // Only editors find such a product.
            0 => product.variants.len(),
            enabled => enabled,
        },
    };
    let variants = product.variants.iter();
    let variants =
        variants.map(|variant| to_indexed_variant(variant, fields.status, &images, prior));
    stanchion_search::Product {
        id: product.id,
        slug: fields.slug.clone(),
        name: fields.name.clone(),
        name_key: sort_key(&fields.name),
        description: fields.description.clone(),
        categories: fields.categories.clone(),
        attributes: values(&fields.attributes).collect(),
        has_image: !images.is_empty(),
        item: json_fields(&part),
        variants: variants.collect(),
    }
}

fn to_indexed_variant(
    variant: &Variant,
    status: Status,
    images: &[&Image],
    prior: &PriorPrices,
) -> stanchion_search::Variant {
    let fields = &variant.fields;
    let options = fields.options.iter().map(|(name, value)| Attribute {
        name: name.clone(),
        value: value.clone(),
        is_text: true,
    });
    let status = match status {
        Status::Active if !fields.enabled => DISABLED,
        status => status.as_str(),
    };
    stanchion_search::Variant {
        sku: fields.sku.clone(),
        barcode: fields.barcode.clone(),
        description: fields.description.clone(),
        attributes: values(&fields.attributes).chain(options).collect(),
        price: variant.price.amount,
        is_on_sale: variant.price.compare_at.is_some(),
        status: status.to_owned(),
        is_always_available: !fields.track_stock && fields.components.is_empty(),
        item: json_fields(&VariantPart {
            images: variant.pick_images(images, ITEM_IMAGES),
            variant: variant.item().with_prior_price(prior),
        }),
    }
}

fn values(attributes: &Attributes) -> impl Iterator<Item = Attribute> {
    attributes.iter().flat_map(|(name, value)| {
        value.scalars().iter().map(move |scalar| Attribute {
            name: name.to_owned(),
            value: scalar.to_string(),
            is_text: matches!(scalar, Scalar::Text(_)),
        })
    })
}
