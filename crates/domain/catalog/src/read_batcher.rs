//! Reads by id and by SKU, for which concurrent callers share a query.

use std::collections::HashMap;
use std::sync::Arc;

use metrics::histogram;
use stanchion_kernel::Uuid;
use stanchion_store::{SharedReads, StoreError};

use crate::CatalogError;
use crate::backend::CatalogStore;
use crate::model::{Product, Status};

#[derive(Debug)]
pub(crate) struct ReadBatcher {
    pub(crate) products: SharedReads<Uuid, Option<Product>, CatalogError>,
    pub(crate) statuses: SharedReads<String, Option<Status>, CatalogError>,
}

impl ReadBatcher {
    pub(crate) fn new(backend: Arc<dyn CatalogStore>) -> Self {
        let shared = Arc::clone(&backend);
        let by_id = move |ids| products(Arc::clone(&shared), ids);
        let by_sku = move |skus| statuses(Arc::clone(&backend), skus);
        Self {
            products: SharedReads::new("product_get", by_id, store_error),
            statuses: SharedReads::new("product_statuses", by_sku, store_error),
        }
    }
}

fn store_error(error: &CatalogError) -> Option<&StoreError> {
    match error {
        CatalogError::Store(error) => Some(error),
        _ => None,
    }
}

async fn statuses(
    backend: Arc<dyn CatalogStore>,
    skus: Vec<String>,
) -> Result<Vec<Option<Status>>, CatalogError> {
    let skus: Vec<&str> = skus.iter().map(String::as_str).collect();
    backend.statuses(&skus).await
}

/// Returns a product for each id.
async fn products(
    backend: Arc<dyn CatalogStore>,
    ids: Vec<Uuid>,
) -> Result<Vec<Option<Product>>, CatalogError> {
    histogram!("stanchion_catalog_gathered_ids")
        .record(f64::from(u32::try_from(ids.len()).unwrap_or(u32::MAX)));
    let mut left: HashMap<Uuid, usize> = HashMap::with_capacity(ids.len());
    for id in &ids {
        *left.entry(*id).or_default() += 1;
    }
    let different: Vec<Uuid> = left.keys().copied().collect();
    let found = backend.products(&different).await?;
    let found = found.into_iter().map(|product| (product.id, product));
    let mut found: HashMap<Uuid, Product> = found.collect();
    let mut next = |id: Uuid| {
        let left = left.get_mut(&id)?;
        *left -= 1;
        // The last request for a product needs no copy.
        if *left == 0 {
            found.remove(&id)
        } else {
            found.get(&id).cloned()
        }
    };
    Ok(ids.into_iter().map(&mut next).collect())
}
