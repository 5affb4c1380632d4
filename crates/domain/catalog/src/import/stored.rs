//! Reads the stored products that the rows of a batch can describe.

use std::collections::{BTreeSet, HashMap};

use serde_json::{Value, json};

use crate::shop_file::{ORIGINAL_SKU, OptionValues, Pricing, SHOP_ID, Variant};
use crate::{Catalog, CatalogError, Product};

/// The fields of a stored product that rows are compared with.
pub(super) struct Stored {
    pub sku: String,
    pub name: String,
    pub slug: Option<String>,
    /// Names of the options in their order.
    pub names: Vec<String>,
    pub options: OptionValues,
    pub position: i64,
    pub pricing: Pricing,
    pub original_sku: Option<String>,
    pub shop_id: Option<String>,
    /// Whether the row with its `shop_id` has another SKU.
    pub is_renamed: bool,
}

impl Stored {
    pub(super) fn new(product: &Product) -> Self {
        let attributes = json!(product.attributes);
        let private = json!(product.private_attributes.reveal());
        let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
        let option = |name: &String| (name.clone(), text(&attributes[name]));
        Self {
            sku: product.sku.clone(),
            name: product.name.clone(),
            slug: product.slug.clone(),
            names: product.options.clone(),
            options: product.options.iter().map(option).collect(),
            position: product.position.unwrap_or(0),
            pricing: Pricing::of(product),
            original_sku: attributes.get(ORIGINAL_SKU).map(text),
            shop_id: private.get(SHOP_ID).map(text),
            is_renamed: false,
        }
    }
}

/// Stored products by SKU.
pub(super) type Owners = HashMap<String, Stored>;
/// Stored products by slug.
pub(super) type Groups = HashMap<String, Vec<Product>>;

/// Reads the owners of all SKUs that the rows can get.
pub(super) async fn owners(catalog: &Catalog, rows: &[Variant]) -> Result<Owners, CatalogError> {
    let skus = rows
        .iter()
        .flat_map(|row| row.identity.derived.iter().chain([&row.sku]));
    let unique_skus: BTreeSet<_> = skus.map(String::as_str).collect();
    let skus: Vec<_> = unique_skus.into_iter().collect();
    catalog
        .pick_by_sku(&skus, |product| Some(Stored::new(&product)))
        .await
}

/// Reads the variants of all slugs that the rows can get.
pub(super) async fn groups(catalog: &Catalog, rows: &[Variant]) -> Result<Groups, CatalogError> {
    let slugs = rows.iter().map(|row| &row.identity.slug);
    let slugs = slugs.flat_map(|slug| slug.plain.iter().chain(&slug.second).chain([&slug.text]));
    let unique_slugs: BTreeSet<_> = slugs.map(String::as_str).collect();
    let slugs: Vec<_> = unique_slugs.into_iter().collect();
    let mut groups = Groups::new();
    // The backend includes unreadable variants, which would otherwise be created a second time.
    for product in catalog.backend().variants(&slugs).await? {
        let slug = product.slug.clone().unwrap_or_default();
        groups.entry(slug).or_default().push(product);
    }
    Ok(groups)
}
