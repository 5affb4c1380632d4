//! Combines concurrent reads by id into one query. A query starts after all requests that it serves, so that a result is never
//! older than its request.

use std::collections::HashMap;
use std::sync::Arc;

use metrics::histogram;
use stanchion_kernel::Uuid;
use stanchion_kernel::calls::{self, CallKind};
use stanchion_store::Batcher;

use crate::CatalogError;
use crate::backend::CatalogStore;
use crate::model::Product;

/// Largest number of requests that one query serves.
const MAX_BATCH: usize = 100;

/// Reads products by id for concurrent callers.
#[derive(Debug)]
pub(crate) struct ReadBatcher {
    backend: Arc<dyn CatalogStore>,
    reads: Batcher<Uuid, Option<Product>>,
}

impl ReadBatcher {
    pub(crate) fn new(backend: Arc<dyn CatalogStore>) -> Self {
        let shared = Arc::clone(&backend);
        let read = move |ids| read(Arc::clone(&shared), ids);
        Self {
            backend,
            reads: Batcher::new(MAX_BATCH, read),
        }
    }

    /// Reads a product; `None` if it does not exist or is deleted.
    pub(crate) async fn product(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let _call = calls::begin(CallKind::Statement, "product_get");
        if let Some(found) = self.reads.call(vec![id]).await {
            return Ok(found.into_iter().next().flatten());
        }
        // The shared query failed. This caller repeats the read alone, to get its own result or error.
        Ok(self.backend.products(&[id]).await?.pop())
    }
}

/// Returns a product for each id, and nothing after an error.
async fn read(backend: Arc<dyn CatalogStore>, ids: Vec<Uuid>) -> Vec<Option<Product>> {
    histogram!("stanchion_catalog_gathered_ids")
        .record(f64::from(u32::try_from(ids.len()).unwrap_or(u32::MAX)));
    let mut left: HashMap<Uuid, usize> = HashMap::with_capacity(ids.len());
    for id in &ids {
        *left.entry(*id).or_default() += 1;
    }
    let different: Vec<Uuid> = left.keys().copied().collect();
    let Ok(found) = backend.products(&different).await else {
        return Vec::new();
    };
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
    ids.into_iter().map(&mut next).collect()
}
