//! Announces the SKUs whose quantity may have changed, at most about once a second each.
//!
//! The stock and the catalog note the SKUs that they write. This task adds the bundles that contain
//! them, because a sale would need another round trip to look those up.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use stanchion_stock::QUANTITY_TOPIC;
use stanchion_store::feed::{Change, Kind, Pending};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

/// Interval at which each server looks for changes.
pub(super) const INTERVAL: Duration = Duration::from_millis(500);
/// Time for which a change waits for further ones. Together with the interval, this makes one
/// announcement a second.
const MERGE_DELAY: Duration = Duration::from_millis(750);

const COMPONENTS: &str =
    "SELECT sku FROM stanchion_stock.stock WHERE sku {in texts $1} AND bundle_count > 0";
const BUNDLES: &str = include_str!("quantities/bundles.sql");

/// Announces the changes that are due, and returns the number of their notes.
pub(super) async fn announce(store: Store) -> Result<usize, StoreError> {
    let Some(pending) = Pending::read(&store, MERGE_DELAY).await? else {
        return Ok(0);
    };
    let bundles = bundles_of(&store, &pending.keys).await?;
    let change = |sku: &String| Change {
        topic: QUANTITY_TOPIC.into(),
        key: sku.clone(),
        // The stock's version would stay the same when a component sells, or when the product is
        // archived.
        version: pending.read_at.as_micros(),
        kind: Kind::Updated,
        state: None,
    };
    let changes = pending.keys.union(&bundles).map(change).collect();
    pending.replace(&store, changes).await
}

/// Finds the bundles that contain one of the SKUs now. A bundle whose components change in the
/// meantime gets a note of its own.
async fn bundles_of(
    store: &Store,
    skus: &BTreeSet<String>,
) -> Result<BTreeSet<String>, StoreError> {
    let components = Query::new("quantity_components", COMPONENTS)
        .bind(json!(skus).to_string())
        .read(store, read_sku)
        .await?;
    if components.is_empty() {
        return Ok(BTreeSet::new());
    }
    let bundles = Query::new("quantity_bundles", BUNDLES)
        .bind(json!(components).to_string())
        .read(store, read_sku)
        .await?;
    Ok(bundles.into_iter().collect())
}

fn read_sku(row: &Row<'_>) -> Result<String, StoreError> {
    row.lossy_text("sku")
}
