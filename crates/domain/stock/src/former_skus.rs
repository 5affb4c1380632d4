//! The statements for [`FormerSku`]s, which both databases share.
//!
//! Deleting a tent ends the epoch of `TENT`, so that the next product with this SKU does not get
//! its orders. If the tent is restored, it continues in the current epoch as if it had been renamed
//! from `TENT` to `TENT`. The epochs in between stay with their own products.

use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

use crate::model::FormerSku;
use crate::{Stock, StockRow};

/// Finds the current names of a SKU.
pub(crate) const CURRENT: &str =
    "SELECT sku, epoch, last_version, present_sku, present_epoch FROM stanchion_stock.former_skus
    WHERE sku = $1";
/// Lists the previous SKUs of the product that has a SKU now, the latest first.
pub(crate) const PREVIOUS: &str = "SELECT f.sku, f.epoch, f.last_version, f.present_sku, f.present_epoch
    FROM stanchion_stock.stock AS s JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch
    WHERE s.sku = $1 ORDER BY f.position DESC LIMIT 100";
/// Adds a SKU to the previous ones of its product.
pub(crate) const ADD: &str = "INSERT INTO stanchion_stock.former_skus (sku, epoch, last_version, present_sku, present_epoch, position)
    SELECT $1, $2, $3, $1, $2, count(*) FROM stanchion_stock.former_skus WHERE present_sku = $1 AND present_epoch = $2";
/// Points all previous SKUs of a product to its new one, so that no reader has to follow a chain.
pub(crate) const REDIRECT: &str =
    "UPDATE stanchion_stock.former_skus SET present_sku = $1, present_epoch = $2
    WHERE present_sku = $3 AND present_epoch = $4";
/// Replaces the note on a variant that has come back without a call of [`Stock::restore`].
const NOTE_DELETED: &str = "INSERT INTO stanchion_stock.deleted_skus (variant_id, sku, epoch, last_version) VALUES ($1, $2, $3, $4)
    ON CONFLICT (variant_id) DO UPDATE SET sku = excluded.sku, epoch = excluded.epoch, last_version = excluded.last_version";
/// Removes the note on a variant, and returns it as a previous name of the SKU $2.
pub(crate) const TAKE_DELETED: &str = "DELETE FROM stanchion_stock.deleted_skus WHERE variant_id = $1
    RETURNING sku, epoch, last_version, CAST($2 AS text) AS present_sku,
        coalesce((SELECT s.epoch FROM stanchion_stock.stock AS s WHERE s.sku = $2), 0) AS present_epoch";

/// A variant whose stock [`Stock::write_off`] ends.
#[derive(Clone, Debug)]
pub struct DeletedVariant {
    /// The id by which [`Stock::restore`] finds its stock again.
    pub id: Uuid,
    /// Its SKU.
    pub sku: String,
    /// The SKUs of its components, if it is a bundle. A wrong list only costs round trips.
    pub components: Vec<String>,
}

impl Stock {
    /// Reconnects restored variants with their orders, sales and history. Their units are not
    /// restored.
    ///
    /// Call it in the transaction that restores them, with the id and the current SKU of each. It
    /// skips a variant whose deletion was not recorded by [`Stock::write_off`].
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn restore(&self, variants: &[(Uuid, &str)], tx: &mut Tx) -> Result<(), StoreError> {
        let takes = variants
            .iter()
            .map(|&(id, sku)| {
                Query::new("stock_restore", TAKE_DELETED)
                    .bind(id)
                    .bind(sku.to_owned())
            })
            .collect();
        let names = Query::run_all_in(takes, tx, former_sku).await?;
        let mut writes = Vec::new();
        for name in names.into_iter().flatten() {
            let add = Query::new("stock_restore", ADD)
                .bind(name.sku.clone())
                .bind(name.epoch)
                .bind(name.last_version);
            let redirect = Query::new("stock_restore", REDIRECT)
                .bind(name.present_sku)
                .bind(name.present_epoch)
                .bind(name.sku)
                .bind(name.epoch);
            writes.extend([add, redirect]);
        }
        Query::run_all_in(writes, tx, |_| Ok(())).await?;
        Ok(())
    }
}

/// Returns the statement that records which stock belonged to a deleted variant. `before` is its
/// row before the write-off.
pub(crate) fn note_deleted(variant_id: Uuid, before: &StockRow) -> Query {
    // The write-off comes after this version. No unit has moved in it, so late reports must not
    // take it for a loss.
    Query::new("stock_note_deleted", NOTE_DELETED)
        .bind(variant_id)
        .bind(before.sku.clone())
        .bind(before.epoch)
        .bind(before.version)
}

pub(crate) async fn of(store: &Store, sku: &str) -> Result<Vec<FormerSku>, StoreError> {
    let query = Query::new("stock_former_skus", PREVIOUS).bind(sku.to_owned());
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
