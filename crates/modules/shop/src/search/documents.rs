//! Products as documents of the index.

use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    Attributes, AttributesJson, Image, ImageState, Price, Product, Scalar, sort_key,
};
use stanchion_kernel::Uuid;
use stanchion_search::{Attribute, SearchError, Snapshot, Variant, Writer};
use utoipa::ToSchema;

use crate::availability::Availability;

/// The meaning of each availability in the index.
pub(crate) const LEVELS: [Availability; 4] = [
    Availability::SoldOut,
    Availability::Backorder,
    Availability::Low,
    Availability::InStock,
];

/// The fields of a variant that a listing shows.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchVariant {
    /// Id of the variant.
    id: Uuid,
    /// Its SKU.
    sku: String,
    /// Slug of its group, for `GET /v1/groups/{slug}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    slug: Option<String>,
    /// Its name.
    name: String,
    /// Name of its category.
    category: String,
    /// The price that a shopper pays now.
    price: Price,
    /// Names of the attributes that distinguish it from the other variants.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    options: Vec<String>,
    /// Its attributes.
    #[schema(value_type = Attributes)]
    attributes: AttributesJson,
    /// Its first image that is ready, or else that of another active variant.
    #[serde(skip_serializing_if = "Option::is_none")]
    image: Option<Image>,
}

/// Lists those of these products that have a slug in the index, with that slug.
pub(super) fn slugs(snapshot: &Snapshot, ids: &[Uuid]) -> Result<Vec<(Uuid, String)>, SearchError> {
    #[derive(Deserialize)]
    struct Grouped {
        id: Uuid,
        slug: String,
    }
    let items = snapshot.items(ids)?.into_iter();
    let grouped = items.filter_map(|item| serde_json::from_str::<Grouped>(&item).ok());
    Ok(grouped.map(|product| (product.id, product.slug)).collect())
}

/// Adds whole groups, whose variants follow each other, and products without a slug.
pub(super) fn add(writer: &mut Writer, products: &[Product]) -> Result<(), SearchError> {
    for group in products.chunk_by(|one, other| one.slug.is_some() && one.slug == other.slug) {
        let mut active = group
            .iter()
            .filter(|product| product.status == stanchion_catalog::Status::Active);
        let shared = active.find_map(image);
        let variants: Vec<_> = group
            .iter()
            .zip(0..)
            .map(|(product, position)| variant(product, position, shared))
            .collect();
        writer.add(group[0].slug.as_deref(), &variants)?;
    }
    Ok(())
}

fn image(product: &Product) -> Option<&Image> {
    product
        .images
        .iter()
        .find(|image| image.state == ImageState::Ready)
}

impl SearchVariant {
    pub(crate) fn new(product: &Product, shared_image: Option<&Image>) -> Self {
        Self {
            id: product.id,
            sku: product.sku.clone(),
            slug: product.slug.clone(),
            name: product.name.clone(),
            category: product.category.clone(),
            price: product.price.clone(),
            options: product.options.clone(),
            attributes: product.attributes.clone(),
            image: image(product).or(shared_image).cloned(),
        }
    }
}

fn variant(product: &Product, position: i64, shared_image: Option<&Image>) -> Variant {
    let item = SearchVariant::new(product, shared_image);
    let attributes = product.attributes.parse().unwrap_or_default();
    let attributes = attributes.iter().flat_map(|(name, value)| {
        value.scalars().iter().map(move |scalar| Attribute {
            name: name.to_owned(),
            value: scalar.to_string(),
            is_text: matches!(scalar, Scalar::Text(_)),
        })
    });
    Variant {
        item: serde_json::to_string(&item).unwrap_or_default(),
        has_image: item.image.is_some(),
        id: item.id,
        sku: item.sku,
        barcode: product.barcode.clone(),
        name_key: sort_key(&item.name),
        name: item.name,
        description: product.description.clone(),
        categories: [&[item.category][..], &product.collections].concat(),
        attributes: attributes.collect(),
        price: item.price.amount,
        status: product.status.to_string(),
        is_always_available: !product.track_stock && product.components.is_empty(),
        position,
    }
}
