//! Products as documents of the index, and hits as items of a response.

use std::collections::HashSet;

use serde::Serialize;
use stanchion_catalog::{
    Attributes, Audience, Fallbacks, IndexedItem, ItemRecords, PriorPrices, Product, ProductItem,
    Scalar, Status, Variant, ViewContext, sort_key,
};
use stanchion_search::{Attribute, Hit, SearchError, Writer, alphabetical_key};
use stanchion_shop::Availability;
use utoipa::ToSchema;

use super::markets::own_prices;

/// The meaning of each availability in the index.
pub(super) const LEVELS: [Availability; 4] = [
    Availability::SoldOut,
    Availability::Backorder,
    Availability::Low,
    Availability::InStock,
];
/// Status in the index of a disabled variant of an active product. Every other variant has its
/// product's status.
pub(crate) const DISABLED: &str = "disabled";

/// A product in a search. Its `variant` is the best match, and its `price_range` covers the
/// matching variants.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchItem<'a> {
    #[serde(flatten)]
    #[schema(value_type = ProductItem)]
    item: IndexedItem<'a>,
    /// Best availability among the matching variants.
    availability: Availability,
}

impl<'a> SearchItem<'a> {
    pub(super) fn new(
        hit: &'a Hit,
        currency: &str,
        context: ViewContext<'a>,
    ) -> serde_json::Result<Self> {
        let prices = hit.prices.min..=hit.prices.max;
        Ok(Self {
            item: IndexedItem::new(&hit.item, prices, &hit.for_sale, currency, context)?,
            availability: LEVELS[usize::from(hit.availability).min(LEVELS.len() - 1)],
        })
    }
}

/// Adds products with all their variants, translated if the index belongs to a locale.
pub(super) fn add(
    writer: &mut Writer,
    products: &[Product],
    prior: &PriorPrices,
    fallbacks: Option<&Fallbacks>,
) -> Result<(), SearchError> {
    for product in products {
        let records = ItemRecords::new(product, prior).map_err(std::io::Error::from)?;
        writer.add(&to_indexed(product, records, fallbacks))?;
    }
    Ok(())
}

fn to_indexed(
    product: &Product,
    records: ItemRecords,
    fallbacks: Option<&Fallbacks>,
) -> stanchion_search::Product {
    let fields = &product.fields;
    let images = product.shown_to(Audience::Public).ready_images();
    let of_variants: HashSet<_> = product
        .variants
        .iter()
        .flat_map(|variant| &variant.fields.image_ids)
        .collect();
    // A market hides an image that shows only variants which it does not sell.
    let has_image = |variant: &Variant| {
        images.iter().any(|image| {
            !of_variants.contains(&image.id) || variant.fields.image_ids.contains(&image.id)
        })
    };
    let variants = product
        .variants
        .iter()
        .zip(records.variants)
        .map(|(variant, record)| {
            to_indexed_variant(variant, fields.status, has_image(variant), record)
        });
    let texts = fallbacks
        .map(|fallbacks| fallbacks.texts(|tag| Some(&fields.translations.get(tag)?.texts)))
        .unwrap_or_default();
    let name = texts.name.unwrap_or_else(|| fields.name.clone());
    let name_key = match fallbacks.and_then(|fallbacks| fallbacks.locales().first()) {
        Some(locale) => alphabetical_key(locale.tag.language(), &name),
        // The original is sorted like the lists from the database.
        None => sort_key(&name),
    };
    stanchion_search::Product {
        id: product.id,
        slug: fields.slug.clone(),
        name_key,
        original_name: (name != fields.name).then(|| fields.name.clone()),
        name,
        description: texts
            .description
            .unwrap_or_else(|| fields.description.clone()),
        categories: fields.categories.clone(),
        attributes: values(&fields.attributes).collect(),
        has_image: !images.is_empty(),
        item: records.product,
        variants: variants.collect(),
    }
}

fn to_indexed_variant(
    variant: &Variant,
    status: Status,
    has_image: bool,
    record: String,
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
        regular_price: fields.regular_price,
        own_prices: own_prices(variant),
        is_disabled: !fields.enabled,
        has_image,
        status: status.to_owned(),
        is_always_available: !fields.track_stock && fields.components.is_empty(),
        item: record,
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
