//! Products that a manual change has made unreadable.

use std::collections::BTreeSet;
use std::time::Duration;

use metrics::gauge;
use stanchion_catalog::{Catalog, CatalogError};
use stanchion_kernel::Uuid;
use stanchion_store::Store;
use stanchion_web::FailureLog;

use crate::CatalogCache;

/// Interval at which the known unreadable products are read again. Without any, the task sends no
/// query.
const INTERVAL: Duration = Duration::from_secs(2);

/// Counts the unreadable products that this server has met, and purges each one when it is found
/// and when it is repaired.
///
/// A manual change is not in the change feed. Without the purge, the caches and search indexes of
/// all servers would keep the old state.
pub(crate) async fn watch((store, catalog): (Store, Catalog)) {
    let count = gauge!("stanchion_catalog_unreadable_products");
    let mut purged = BTreeSet::new();
    let mut log = FailureLog::new("purge unreadable products");
    loop {
        count.set(catalog.known_unreadable().len() as f64);
        log.record(purge_changes(&store, &catalog, &mut purged).await);
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn purge_changes(
    store: &Store,
    catalog: &Catalog,
    purged: &mut BTreeSet<Uuid>,
) -> Result<(), CatalogError> {
    let found: Vec<_> = catalog
        .known_unreadable()
        .difference(purged)
        .copied()
        .collect();
    for id in found {
        CatalogCache::purge(store, Some(id)).await?;
        purged.insert(id);
    }
    catalog.forget_repaired().await?;
    let repaired: Vec<_> = purged
        .difference(&catalog.known_unreadable())
        .copied()
        .collect();
    for id in repaired {
        CatalogCache::purge(store, Some(id)).await?;
        purged.remove(&id);
    }
    Ok(())
}
