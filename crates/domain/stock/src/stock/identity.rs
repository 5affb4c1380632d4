//! Changes of what a SKU stands for. They run in the caller's transaction, which changes the
//! product too.

use std::iter::zip;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Query;
use stanchion_store::{StoreError, Transaction, Tx};

use super::{RowChange, Stock, failure, row};
use crate::backend::ReservationScan;
use crate::command::{Action, Command, Step};
use crate::count_times::{self, CountTimes};
use crate::error::{Invalid, StockError};
use crate::former_skus::{DeletedVariant, note_deleted};
use crate::model::{Line, Lines, MAX_COMPONENTS, Outcome, Refusal, Reservation, StockRow};
use crate::request::{Configure, check_sku};

/// Number of unshipped orders that [`Stock::start_counting`] reads and changes at once.
const ORDER_PAGE: u32 = 200;

impl Stock {
    /// Makes a SKU a bundle, one unit of which contains these components. An empty list makes it a
    /// single product again. Existing reservations keep the components that they were made with.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::HasUnits`], [`Refusal::IsComponent`],
    /// [`Refusal::NestedBundle`] or [`Refusal::TooManyBundles`]; otherwise as for
    /// [`Stock::adjust`].
    pub async fn set_components(
        &self,
        sku: &str,
        mut components: Vec<Line>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        check_sku(sku)?;
        if components.len() > MAX_COMPONENTS
            || components.iter().any(|component| component.sku == sku)
        {
            return Err(Invalid::Components.into());
        }
        if !components.is_empty() {
            let sorted = Lines::new(components).map_err(Invalid::Lines)?;
            components = sorted.iter().cloned().collect();
        }
        let sku = sku.to_owned();
        row(self
            .decide(Action::SetComponents { sku, components }, None, tx)
            .await?)
    }

    /// Reserves units for the unshipped orders of SKUs that were
    /// [uncounted](crate::StockConfig::uncounted) until now. Call it in the transaction that turns
    /// on stock tracking for them, or that makes them [bundles](Stock::set_components). Their lines
    /// then get the components. Repeating it changes nothing.
    ///
    /// Say that five mugs were sold without tracking, and are still on the shelf. Without this
    /// call, the first count would put them on sale again.
    ///
    /// The units become backorders, even beyond the backorder limit. Carts are not affected, and
    /// reserve their units when they are confirmed. Confirmations for these SKUs wait until the
    /// transaction ends, so that no order is missed. This reads all unshipped orders, so do not
    /// call it during checkout.
    ///
    /// # Errors
    /// [`StockError::Store`]. After a conflict, run the transaction again. [`StoreError::Config`]
    /// if its isolation level is above `READ COMMITTED`, because it would then miss the latest
    /// orders; roll it back.
    pub async fn start_counting(
        &self,
        skus: &[String],
        tx: &mut dyn Transaction,
    ) -> Result<(), StockError> {
        let backend = &self.engine.backend;
        backend.lock_switches(tx, skus).await?;
        let mut after = (Timestamp::from_micros(0), Uuid::nil());
        loop {
            let scan = ReservationScan::Confirmed {
                after,
                is_newest_first: false,
                limit: ORDER_PAGE,
            };
            let orders = backend.reservations(Some(tx), scan).await?;
            let Some(Reservation {
                id,
                confirmed_at: Some(time),
                ..
            }) = orders.last()
            else {
                return Ok(());
            };
            after = (*time, *id);
            let commands = orders
                .into_iter()
                .filter_map(|order| counting_action(order, skus))
                .map(|action| self.command(action, None))
                .collect();
            self.update_orders(commands, tx).await?;
        }
    }

    /// Decides commands in one batch, and in a second one those that need the rows of components.
    async fn update_orders(
        &self,
        mut commands: Vec<Command>,
        tx: &mut dyn Transaction,
    ) -> Result<(), StockError> {
        while !commands.is_empty() {
            let batch = self.engine.batch(commands.clone());
            let outcomes = self.engine.backend.decide(Some(tx), batch).await?;
            for (mut command, outcome) in zip(std::mem::take(&mut commands), outcomes) {
                match outcome {
                    Outcome::Updated(_) => {}
                    Outcome::Unexpanded(bundles) if command.components.is_empty() => {
                        command.components = self.engine.bundles.learn(bundles);
                        commands.push(command);
                    }
                    _ => {
                        let why = "an unshipped order has changed";
                        return Err(StoreError::Conflict(why.into()).into());
                    }
                }
            }
        }
        Ok(())
    }

    /// Lists the SKUs of the bundles that contain a SKU, in order. It reads all bundles, so do not
    /// call it during checkout.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn bundles_of(
        &self,
        sku: &str,
        tx: &mut dyn Transaction,
    ) -> Result<Vec<String>, StockError> {
        Ok(self.engine.backend.bundles_of(tx, sku).await?)
    }

    /// Moves everything from the SKU `from` to the SKU `to`: its units at all locations, confirmed
    /// orders, settings and components. Bundles that contain it are updated too.
    ///
    /// If `to` is `None`, the units are written off. Any units that an earlier product has left
    /// under `to` are written off as well.
    ///
    /// Returns the row of `from` as it was before. The rows stay locked until the transaction ends.
    ///
    /// # Errors
    /// [`StockError::Reserved`] if carts hold units of one of the SKUs. [`StockError::Refused`]
    /// with [`Refusal::Unshipped`] or [`Refusal::IsComponent`] for the SKU that would be written
    /// off, or with [`Refusal::IsBundle`] if the other SKU is a bundle. Otherwise as for
    /// [`Stock::adjust`].
    pub async fn rename(
        &self,
        from: &str,
        to: Option<&str>,
        tx: &mut dyn Transaction,
    ) -> Result<StockRow, StockError> {
        [from].into_iter().chain(to).try_for_each(check_sku)?;
        if to == Some(from) {
            return Err(Invalid::SameSku.into());
        }
        let backend = &self.engine.backend;
        let mut bundles = Vec::new();
        for _ in 0..self.config().attempts.max(2) {
            let action = Action::Rename {
                from: from.to_owned(),
                to: to.map(str::to_owned),
                bundles: bundles.clone(),
            };
            match self.decide(action, None, Some(tx)).await? {
                Outcome::Changed(before) => return Ok(before),
                Outcome::Stale => bundles = backend.bundles_of(tx, from).await?,
                Outcome::Refused(Refusal::HasUnits { current }) => {
                    let until = backend.held_until(tx, &current.sku).await?;
                    return Err(StockError::Reserved { current, until });
                }
                other => return Err(failure(other)),
            }
        }
        Err(self.engine.busy())
    }

    /// Writes off the stock of deleted variants, as [`Stock::rename`] does without a new SKU, and
    /// records it for [`Stock::restore`]. A bundle must come before its components.
    ///
    /// Returns the change of each variant's row. The number of round trips does not depend on the
    /// number of variants.
    ///
    /// # Errors
    /// As for [`Stock::rename`]. Roll back after an error, because other variants may already be
    /// written off.
    pub async fn write_off(
        &self,
        variants: &[DeletedVariant],
        tx: &mut Tx,
    ) -> Result<Vec<RowChange>, StockError> {
        if variants.is_empty() {
            return Ok(Vec::new());
        }
        let mut commands = Vec::new();
        for variant in variants {
            check_sku(&variant.sku)?;
            let end = Action::Rename {
                from: variant.sku.clone(),
                to: None,
                bundles: Vec::new(),
            };
            commands.push(Command {
                components: variant.components.clone(),
                ..self.command(end, None)
            });
            let read = Action::Configure(Configure::nothing(&variant.sku));
            commands.push(self.command(read, None));
        }
        let batch = self.engine.batch(commands);
        let outcomes = self.engine.backend.decide(Some(tx), batch).await?;
        let mut outcomes = outcomes.into_iter();
        let mut notes = Vec::new();
        let mut changes = Vec::new();
        for variant in variants {
            let rows = (outcomes.next(), outcomes.next());
            let (before, after) =
                if let (Some(Outcome::Changed(before)), Some(Outcome::Changed(after))) = rows {
                    (before, after)
                } else {
                    // A call of its own explains a refusal, or finds a bundle's real components.
                    let before = self.rename(&variant.sku, None, tx).await?;
                    let read = Configure::nothing(&variant.sku);
                    (before, self.configure(read, Some(tx)).await?)
                };
            notes.push(note_deleted(variant.id, &before));
            changes.push(RowChange {
                before,
                after,
                earlier_counts: CountTimes::new(),
            });
        }
        Query::run_all_in(notes, tx, |_| Ok(())).await?;
        let rows: Vec<_> = changes.iter().map(|change| &change.before).collect();
        let counted = count_times::read(&rows, tx).await?;
        for (change, times) in changes.iter_mut().zip(counted) {
            change.earlier_counts = times;
        }
        Ok(changes)
    }
}

/// Returns the action that gives an order its units of these SKUs, if it waits for any. A damaged
/// order is left to the audit.
fn counting_action(order: Reservation, skus: &[String]) -> Option<Action> {
    let awaited = order.parts().filter(|part| part.awaits_uncounted(skus));
    let skus: Vec<_> = awaited.map(|part| part.sku.clone()).collect();
    if skus.is_empty() {
        return None;
    }
    let action = Action::Update {
        seen: order.checked().ok()?,
        step: Step::StartCounting { skus },
        if_version: None,
    };
    Some(action)
}
