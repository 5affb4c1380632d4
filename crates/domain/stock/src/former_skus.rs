//! The statements for [`FormerSku`]s, which both databases share.

use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

use crate::model::FormerSku;

/// Finds the present names of a SKU.
pub(crate) const PRESENT: &str =
    "SELECT sku, epoch, last_version, present_sku, present_epoch FROM stanchion_stock.former_skus
    WHERE sku = $1";
/// Lists the former SKUs of the product that has a SKU now, the latest first.
pub(crate) const FORMER: &str = "SELECT f.sku, f.epoch, f.last_version, f.present_sku, f.present_epoch
    FROM stanchion_stock.stock AS s JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch
    WHERE s.sku = $1 ORDER BY f.position DESC LIMIT 100";
/// Adds a SKU to the former ones of its product.
pub(crate) const ADD: &str = "INSERT INTO stanchion_stock.former_skus (sku, epoch, last_version, present_sku, present_epoch, position)
    SELECT $1, $2, $3, $1, $2, count(*) FROM stanchion_stock.former_skus WHERE present_sku = $1 AND present_epoch = $2";
/// Points all former SKUs of a product to its new one, so that no reader has to follow a chain.
pub(crate) const REDIRECT: &str =
    "UPDATE stanchion_stock.former_skus SET present_sku = $1, present_epoch = $2
    WHERE present_sku = $3 AND present_epoch = $4";

pub(crate) async fn of(store: &Store, sku: &str) -> Result<Vec<FormerSku>, StoreError> {
    let query = Query::new("stock_former_skus", FORMER).bind(sku.to_owned());
    query.read(store, former_sku).await
}

pub(crate) fn former_sku(row: &Row<'_>) -> Result<FormerSku, StoreError> {
    Ok(FormerSku {
        sku: row.get("sku")?,
        epoch: row.get("epoch")?,
        last_version: row.get("last_version")?,
        present_sku: row.get("present_sku")?,
        present_epoch: row.get("present_epoch")?,
    })
}
