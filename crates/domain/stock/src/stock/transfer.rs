use stanchion_store::Transaction;

use super::{Stock, row};
use crate::backend::corrupt;
use crate::command::Action;
use crate::error::StockError;
use crate::model::{Outcome, Refusal, StockRow};

/// A version that no row can have.
const NO_VERSION: i64 = -1;

impl Stock {
    /// Moves all units and the low-stock threshold of a SKU to another one, or writes the units off if there is none. Units
    /// that an earlier product has left at the other SKU are written off.
    ///
    /// The rows stay locked until the transaction ends.
    ///
    /// # Errors
    /// [`StockError::Reserved`] if units of one of the SKUs are reserved. Otherwise as for [`Stock::adjust`]. The transaction
    /// must then be rolled back.
    pub async fn transfer(
        &self,
        from: &str,
        to: Option<&str>,
        tx: &mut dyn Transaction,
    ) -> Result<(), StockError> {
        let mut skus: Vec<&str> = [from].into_iter().chain(to).collect();
        skus.sort_unstable();
        let (mut moved, mut left) = (None, None);
        for sku in skus {
            let row = self.lock_free(sku, tx).await?;
            *(if sku == from { &mut moved } else { &mut left }) = Some(row);
        }
        if let Some(left) = left.filter(|row| row.on_hand > 0) {
            let reason = "left by an earlier product".to_owned();
            self.change(&left.sku, -left.on_hand, reason, tx).await?;
        }
        let Some(moved) = moved.filter(|row| row.version > 0) else {
            return Ok(());
        };
        let reason = match to {
            Some(to) => format!("the SKU is now {to}"),
            None => "the product was deleted".to_owned(),
        };
        self.change(from, -moved.on_hand, reason, tx).await?;
        self.set_threshold(from, 0, tx).await?;
        if let Some(to) = to {
            let reason = format!("the SKU was {from}");
            self.change(to, moved.on_hand, reason, tx).await?;
            self.set_threshold(to, moved.low_stock, tx).await?;
        }
        Ok(())
    }

    /// Locks and reads the row of a SKU without reserved units. A missing row has version 0, and cannot be added by others.
    async fn lock_free(&self, sku: &str, tx: &mut dyn Transaction) -> Result<StockRow, StockError> {
        let mut current = self.lock_row(sku, tx).await?;
        if current.version == 0 && !self.engine.backend.lock_missing(tx, sku).await? {
            current = self.lock_row(sku, tx).await?;
        }
        if current.reserved > 0 {
            let until = self.engine.backend.held_until(tx, sku).await?;
            return Err(StockError::Reserved { current, until });
        }
        Ok(current)
    }

    async fn lock_row(&self, sku: &str, tx: &mut dyn Transaction) -> Result<StockRow, StockError> {
        // The refusal contains the row, which was locked for the decision.
        let refused = Action::Adjust {
            sku: sku.to_owned(),
            delta: 0,
            reason: None,
            if_version: Some(NO_VERSION),
        };
        match self.decide(refused, None, Some(tx)).await? {
            Outcome::Refused(Refusal::VersionConflict { current }) => Ok(current),
            other => Err(corrupt(format!("an unexpected outcome: {other:?}")).into()),
        }
    }

    /// Adds a movement, also of 0 units, so that the ledger shows each change of a SKU.
    async fn change(
        &self,
        sku: &str,
        delta: i64,
        reason: String,
        tx: &mut dyn Transaction,
    ) -> Result<(), StockError> {
        let action = Action::Adjust {
            sku: sku.to_owned(),
            delta,
            reason: Some(reason),
            if_version: None,
        };
        row(self.decide(action, None, Some(tx)).await?).map(drop)
    }

    async fn set_threshold(
        &self,
        sku: &str,
        threshold: i64,
        tx: &mut dyn Transaction,
    ) -> Result<(), StockError> {
        let sku = sku.to_owned();
        let action = Action::SetLowStock {
            sku,
            threshold,
            if_version: None,
        };
        row(self.decide(action, None, Some(tx)).await?).map(drop)
    }
}
