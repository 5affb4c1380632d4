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
/// A variant still has a row here if release 0.3 has restored it.
const NOTE_DELETED: &str = "INSERT INTO stanchion_stock.deleted_skus (variant_id, sku, epoch, last_version) VALUES ($1, $2, $3, $4)
    ON CONFLICT (variant_id) DO UPDATE SET sku = excluded.sku, epoch = excluded.epoch, last_version = excluded.last_version";
/// Removes the note on a variant, and returns it as a previous name of the SKU $2.
pub(crate) const TAKE_DELETED: &str = "DELETE FROM stanchion_stock.deleted_skus WHERE variant_id = $1
    RETURNING sku, epoch, last_version, CAST($2 AS text) AS present_sku,
        coalesce((SELECT s.epoch FROM stanchion_stock.stock AS s WHERE s.sku = $2), 0) AS present_epoch";

impl Stock {
    /// Records which stock belonged to a deleted variant, so that [`Stock::restore`] can find it.
    /// `before` is the row returned by the [`Stock::rename`] call that wrote off its units.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn note_deleted(
        &self,
        variant_id: Uuid,
        before: &StockRow,
        tx: &mut Tx,
    ) -> Result<(), StoreError> {
        // The write-off comes after this version. No unit has moved in it, so late reports must not
        // take it for a loss.
        let note = Query::new("stock_note_deleted", NOTE_DELETED)
            .bind(variant_id)
            .bind(before.sku.clone())
            .bind(before.epoch)
            .bind(before.version);
        note.run_in(tx, |_| Ok(())).await?;
        Ok(())
    }

    /// Reconnects a restored variant with its orders, sales and history. Its units are not
    /// restored.
    ///
    /// Call it in the transaction that restores the variant under `sku`. It does nothing unless the
    /// deletion was recorded with [`Stock::note_deleted`].
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn restore(
        &self,
        variant_id: Uuid,
        sku: &str,
        tx: &mut Tx,
    ) -> Result<(), StoreError> {
        let take = Query::new("stock_restore", TAKE_DELETED)
            .bind(variant_id)
            .bind(sku.to_owned());
        let Some(name) = take.run_in(tx, former_sku).await?.pop() else {
            return Ok(());
        };
        let add = Query::new("stock_restore", ADD)
            .bind(name.sku.clone())
            .bind(name.epoch)
            .bind(name.last_version);
        add.run_in(tx, |_| Ok(())).await?;
        let redirect = Query::new("stock_restore", REDIRECT)
            .bind(name.present_sku)
            .bind(name.present_epoch)
            .bind(name.sku)
            .bind(name.epoch);
        redirect.run_in(tx, |_| Ok(())).await?;
        Ok(())
    }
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
