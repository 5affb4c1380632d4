//! Reads by id and by SKU, for which concurrent callers share a query.

use std::collections::HashMap;

use metrics::histogram;
use stanchion_kernel::Uuid;
use stanchion_store::{SharedReads, Store, StoreError};

use crate::model::{Product, Status};
use crate::{reads, variants};

#[derive(Debug)]
pub(crate) struct ReadBatcher {
    pub(crate) products: SharedReads<Uuid, Option<Product>, StoreError>,
    pub(crate) statuses: SharedReads<String, Option<Status>, StoreError>,
}

impl ReadBatcher {
    pub(crate) fn new(store: &Store) -> Self {
        let for_products = store.clone();
        let for_statuses = store.clone();
        let by_id = move |ids| products(for_products.clone(), ids);
        let by_sku = move |skus| variants::statuses(for_statuses.clone(), skus);
        Self {
            products: SharedReads::new("product_get", by_id, |error| Some(error)),
            statuses: SharedReads::new("product_statuses", by_sku, |error| Some(error)),
        }
    }
}

/// Returns a product for each id.
async fn products(store: Store, ids: Vec<Uuid>) -> Result<Vec<Option<Product>>, StoreError> {
    histogram!("stanchion_catalog_gathered_ids")
        .record(f64::from(u32::try_from(ids.len()).unwrap_or(u32::MAX)));
    let mut left: HashMap<Uuid, usize> = HashMap::with_capacity(ids.len());
    for id in &ids {
        *left.entry(*id).or_default() += 1;
    }
    let different: Vec<Uuid> = left.keys().copied().collect();
    let found = reads::read(&store, "product_get", &different, usize::MAX).await?;
    let found = found.into_iter().flatten();
    let mut found: HashMap<Uuid, Product> = found.map(|product| (product.id, product)).collect();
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
