//! Loads the stored products that drafts name.

use std::collections::{HashMap, HashSet};

use stanchion_catalog::{Catalog, CatalogError};
use stanchion_kernel::Uuid;

use crate::plan::{Keys, Stored};

/// Size of the stored products that are read and written at once.
const MAX_BYTES: usize = 1 << 20;
/// Largest size of the products that are loaded for one draft. If it names more, the database still
/// refuses to give their SKUs away.
const MAX_DRAFT_BYTES: usize = 48 << 20;

/// Returns for each draft the ids of the products that have one of its keys.
pub(super) async fn owners(
    catalog: &Catalog,
    drafts: &[&Keys],
) -> Result<Vec<Vec<Uuid>>, CatalogError> {
    let mut slugs = Vec::new();
    let mut skus = Vec::new();
    for keys in drafts {
        slugs.extend(keys.slugs.iter().map(String::as_str));
        skus.extend(keys.skus.iter().map(String::as_str));
    }
    let by_slug = if slugs.is_empty() {
        HashMap::new()
    } else {
        catalog.ids_of_slugs(&slugs).await?
    };
    let by_sku = catalog.ids_of_skus(&skus).await?;
    let owners = |keys: &&Keys| {
        let of_slugs = keys.slugs.iter().filter_map(|slug| by_slug.get(slug));
        let of_skus = keys.skus.iter().filter_map(|sku| by_sku.get(sku));
        let mut ids = Vec::new();
        for id in keys.ids.iter().chain(of_slugs).chain(of_skus) {
            if !ids.contains(id) {
                ids.push(*id);
            }
        }
        ids
    };
    Ok(drafts.iter().map(owners).collect())
}

/// Loads the [`owners`] of as many drafts as fit, and at least those of the first. Returns them
/// with the number of these drafts.
pub(super) async fn load(
    catalog: &Catalog,
    owners: &[Vec<Uuid>],
) -> Result<(Stored, usize), CatalogError> {
    let mut seen = HashSet::new();
    let mut ids: Vec<Uuid> = Vec::new();
    let mut ends = Vec::new();
    for own in owners {
        ids.extend(own.iter().copied().filter(|id| seen.insert(*id)));
        ends.push(ids.len());
    }
    let of_first = owners.first().map_or(0, Vec::len);
    let needed = of_first.max(1).min(ids.len());
    let mut stored = Stored::default();
    let mut loaded = 0;
    let mut bytes = 0;
    while loaded < needed && bytes < MAX_DRAFT_BYTES {
        let products = catalog.stored_products(&ids[loaded..], MAX_BYTES).await?;
        loaded += products.len();
        for product in products.into_iter().flatten() {
            bytes += product.json_bytes();
            stored.insert(product);
        }
    }
    let complete = ends.partition_point(|end| *end <= loaded.max(of_first));
    Ok((stored, complete))
}
