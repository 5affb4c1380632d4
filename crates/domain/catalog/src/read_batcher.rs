//! Reads by a key, for which concurrent callers share a query.

use std::collections::HashMap;

use metrics::histogram;
use stanchion_kernel::Uuid;
use stanchion_store::{SharedReads, Store, StoreError};

use crate::find::Finder;
use crate::model::{Product, Status};
use crate::pages::Breadcrumb;
use crate::{categories, owners, reads, variants};

#[derive(Debug)]
pub(crate) struct ReadBatcher {
    pub(crate) products: SharedReads<Uuid, Option<Product>, StoreError>,
    pub(crate) finder: Option<Finder>,
    pub(crate) statuses: SharedReads<String, Option<Status>, StoreError>,
    pub(crate) slug_owners: SharedReads<String, Option<Uuid>, StoreError>,
    pub(crate) variant_owners: SharedReads<Uuid, Option<Uuid>, StoreError>,
    pub(crate) category_paths: SharedReads<String, Vec<Breadcrumb>, StoreError>,
}

impl ReadBatcher {
    pub(crate) fn new(store: &Store) -> Self {
        Self {
            products: share(store, "product_get", products),
            finder: Finder::new(store),
            statuses: share(store, "product_statuses", variants::statuses),
            slug_owners: share(store, "product_owners", owners::resolve_slugs),
            variant_owners: share(store, "variant_product", variants::product_ids),
            category_paths: share(store, "category_path", categories::paths),
        }
    }
}

pub(crate) fn share<S, K, V, F>(
    store: &S,
    name: &'static str,
    read: fn(S, Vec<K>) -> F,
) -> SharedReads<K, V, StoreError>
where
    S: Clone + Send + Sync + 'static,
    K: Clone + Send + 'static,
    V: Send + 'static,
    F: Future<Output = Result<Vec<V>, StoreError>> + Send + 'static,
{
    let store = store.clone();
    let read = move |keys| read(store.clone(), keys);
    SharedReads::new(name, read, |error| Some(error))
}

/// Records how many reads of products share a query.
pub(crate) fn record_size(ids: &[Uuid]) {
    histogram!("stanchion_catalog_gathered_ids")
        .record(f64::from(u32::try_from(ids.len()).unwrap_or(u32::MAX)));
}

/// Returns a product for each id.
async fn products(store: Store, ids: Vec<Uuid>) -> Result<Vec<Option<Product>>, StoreError> {
    record_size(&ids);
    let mut different = ids.clone();
    different.sort_unstable();
    different.dedup();
    let found = reads::read(&store, "product_get", &different, usize::MAX).await?;
    Ok(distribute(found, ids.into_iter().map(Some).collect()))
}

/// Gives each request the product with its id.
pub(crate) fn distribute(
    found: Vec<Option<Product>>,
    ids: Vec<Option<Uuid>>,
) -> Vec<Option<Product>> {
    let mut left: HashMap<Uuid, usize> = HashMap::with_capacity(ids.len());
    for id in ids.iter().flatten() {
        *left.entry(*id).or_default() += 1;
    }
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
    ids.into_iter().map(|id| next(id?)).collect()
}
