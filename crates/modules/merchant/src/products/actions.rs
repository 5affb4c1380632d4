//! Runs bulk changes and undos. The catalog plans their steps and keeps their positions, and this
//! file applies them with the stock.
//!
//! Products that do not concern the stock share a transaction. If that fails, each of them is
//! planned again and written alone, so one locked, invalid or damaged product cannot hold up the
//! others. Only an outage of the whole database makes a run wait.

mod access;
pub(crate) mod preview;
mod stock;

use std::collections::HashSet;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::history::{Planned, Run, SkipReason, SkippedChange, Step, Task};
use stanchion_catalog::{CatalogError, Precondition, VariantWrite, Write};
use stanchion_guard::Switch;
use stanchion_images::restore_images;
use stanchion_kernel::Uuid;
use stanchion_shop::{ATTEMPTS, ShopError};
use stanchion_stock::{Refusal, StockError, StockRow};
use stanchion_store::{StoreError, Tx};
use stanchion_web::FailureLog;

use super::save::stale;
use super::{Products, WriteOff};

/// Interval at which a server looks for actions that another one has started or left behind.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Products {
    /// Works on the unfinished actions, forever. Several servers can do so at the same time.
    pub(crate) async fn run_actions(&self) {
        let mut log = FailureLog::new("look for unfinished actions");
        loop {
            if log.record(self.continue_actions().await) != Some(true) {
                let started = self.shared.action_started.notified();
                let _poll_is_due = tokio::time::timeout(POLL_INTERVAL, started).await;
            }
        }
    }

    /// Makes this server look for a new action at once.
    pub(crate) fn wake_actions(&self) {
        self.shared.action_started.notify_one();
    }

    /// Applies the next batch of each unfinished action, so that a long one does not delay a short
    /// one. Returns whether any of them has made progress. They wait while the switch `read-only`
    /// is enabled.
    ///
    /// # Errors
    /// If the actions cannot be read. The error of a single action is only logged.
    pub async fn continue_actions(&self) -> Result<bool, StoreError> {
        if self
            .shop
            .host()
            .guard
            .mitigations
            .switch(&Switch::ReadOnly)
            .is_enabled
        {
            return Ok(false);
        }
        let runs = self.shop.catalog().unfinished_runs().await?;
        let mut has_progress = false;
        for run in runs {
            let action = run.action.id;
            let products = self.acting(run.action.clone());
            let pacer = &self.shop.host().guard.pacer;
            match pacer.step(Box::pin(products.continue_run(run))).await {
                Ok(()) => has_progress = true,
                Err(error) if is_contention(&error) => {
                    tracing::debug!(%error, %action, "an action was canceled, or is busy on another server");
                }
                Err(error) => {
                    tracing::warn!(%error, %action, "cannot continue an action, and will try again");
                }
            }
        }
        Ok(has_progress)
    }

    async fn continue_run(&self, mut run: Run) -> Result<(), ShopError> {
        let ids = self.shop.catalog().next_products(&run).await?;
        if ids.is_empty() {
            return self.commit_steps(&mut run, &[]).await?;
        }
        if let Some(reason) = access::reason_to_stop(&self.shop.host().store, &run).await? {
            tracing::info!(action = %run.action.id, reason, "stopping an action");
            return Ok(self.shop.catalog().stop_run(&run, reason).await?);
        }
        let Ok(batch) = self.plan_batch(&run.task, &ids, None).await else {
            return self.isolate_failure(&mut run, &ids).await;
        };
        let groups: Vec<&[Planned]> = batch
            .chunk_by(|one, next| can_share(one) && can_share(next))
            .collect();
        for group in groups {
            if self.commit_steps(&mut run, group).await?.is_err() {
                let ids: Vec<Uuid> = group.iter().map(|planned| planned.product_id).collect();
                return self.isolate_failure(&mut run, &ids).await;
            }
        }
        Ok(())
    }

    /// Plans the first of these products, at least one. After a `refusal`, an undo hides what it
    /// would delete.
    async fn plan_batch(
        &self,
        task: &Task,
        ids: &[Uuid],
        refusal: Option<&SkippedChange>,
    ) -> Result<Vec<Planned>, ShopError> {
        let mut batch = self.shop.catalog().load_batch(task, ids).await?;
        if let Some(refusal) = refusal {
            batch.forbid_deletions(refusal);
        }
        let skus = batch.protected_skus();
        let mut stocked = HashSet::new();
        if !skus.is_empty() {
            let rows = self.shop.stock().rows(skus).await?;
            stocked.extend(
                rows.into_iter()
                    .filter(StockRow::has_units)
                    .map(|row| row.sku),
            );
        }
        let reversals = self.plan_reversals(&batch).await?;
        reversals.update_stocked(&mut stocked);
        let mut plans = batch.plan(&stocked);
        for planned in &mut plans {
            // The transaction checks this again, but a preview has none.
            if let Some(Step::Write { write, .. }) = &planned.step {
                match self.check_keeps_limits(None, write).await {
                    Err(error @ CatalogError::StopsTracking { .. }) => planned.fail(&error),
                    checked => checked?,
                }
            }
            reversals.add_to(planned);
        }
        Ok(plans)
    }

    /// Writes a run's next products one by one. It skips the first that fails and stops there, so
    /// that the other runs get their turn.
    async fn isolate_failure(&self, run: &mut Run, ids: &[Uuid]) -> Result<(), ShopError> {
        for &id in ids {
            if let Some((mut planned, error)) = self.commit_alone(run, id).await? {
                let can_hide = run.task.is_undo() && deletes_variants(&planned);
                explain(&mut planned, &error);
                if can_hide && self.commit_hidden(run, &planned).await? {
                    return Ok(());
                }
                return self.commit_steps(run, &[planned]).await?;
            }
        }
        Ok(())
    }

    /// Undoes a product without deleting it or its variants, because that was `refused`. Returns
    /// whether this has worked.
    async fn commit_hidden(&self, run: &mut Run, refused: &Planned) -> Result<bool, ShopError> {
        let ids = [refused.product_id];
        match self
            .plan_batch(&run.task, &ids, refused.skips.first())
            .await
        {
            Ok(plans) => Ok(self.commit_steps(run, &plans).await?.is_ok()),
            Err(error) if is_outage(&error) => Err(error),
            Err(_) => Ok(false),
        }
    }

    /// Writes one product. If that is impossible although the database works, it returns the plan
    /// with its error.
    async fn commit_alone(
        &self,
        run: &mut Run,
        id: Uuid,
    ) -> Result<Option<(Planned, ShopError)>, ShopError> {
        let mut attempts = 1..ATTEMPTS;
        loop {
            let planned = match self.plan_batch(&run.task, &[id], None).await {
                Ok(mut batch) => batch.pop().ok_or_else(stale)?,
                Err(error) if is_outage(&error) => return Err(error),
                Err(error) => return Ok(Some((Planned::unread(id), error))),
            };
            let Err(error) = self.commit_steps(run, slice::from_ref(&planned)).await? else {
                return Ok(None);
            };
            if is_contention(&error) {
                if attempts.next().is_some() {
                    continue;
                }
            } else if is_outage(&error) {
                return Err(error);
            }
            return Ok(Some((planned, error)));
        }
    }

    /// Applies the steps of a run's next products and moves the run past them, all or nothing. The
    /// inner error can be a product's fault. The outer one concerns the run itself, for example
    /// because another server has moved it.
    async fn commit_steps(
        &self,
        run: &mut Run,
        group: &[Planned],
    ) -> Result<Result<(), ShopError>, ShopError> {
        self.shop.check_writable()?;
        let steps: Vec<&Step> = group
            .iter()
            .filter_map(|planned| planned.step.as_ref())
            .collect();
        for step in &steps {
            let removed = match step {
                Step::Write { write, .. } => &write.removed,
                Step::Delete(product) => &product.variants,
                Step::Category(_) => continue,
            };
            if let Err(error) = self.check_shipped(removed).await {
                return Ok(Err(error));
            }
        }
        let write_off = if run.task.can_write_off {
            WriteOff::Allowed
        } else {
            WriteOff::Forbidden
        };
        let mut tx = self.shop.begin().await?;
        tx.shorten_lock_timeout().await?;
        let advanced = self.shop.catalog().advance_run(&mut tx, run, group).await?;
        let mut written = match Box::pin(self.apply_steps(&mut tx, group, write_off)).await {
            Ok(bundles) => bundles,
            Err(error) => {
                tx.rollback().await?;
                return Ok(Err(error));
            }
        };
        // If the commit has succeeded after all, the next attempt fails at the run's position.
        if let Err(error) = tx.commit().await {
            return Ok(Err(error.into()));
        }
        *run = advanced;
        for step in steps {
            if let Step::Write { current, .. } | Step::Delete(current) = step {
                self.forget_statuses(&current.variants);
                written.push(current.id);
            }
        }
        let reverted = group
            .iter()
            .filter(|planned| reverts_stock_or_images(planned));
        written.extend(reverted.map(|planned| planned.product_id));
        self.shared.cache.apply_write(written).await;
        Ok(Ok(()))
    }

    /// Returns the ids of the other products in whose bundles a SKU was replaced.
    async fn apply_steps(
        &self,
        tx: &mut Tx,
        group: &[Planned],
        write_off: WriteOff,
    ) -> Result<Vec<Uuid>, ShopError> {
        let mut shared = Vec::new();
        let mut bundles = Vec::new();
        for planned in group {
            self.revert_counts(tx, planned).await?;
            match &planned.step {
                Some(Step::Write { write, .. }) if can_share(planned) => {
                    shared.push(Write::clone(write));
                }
                Some(Step::Write { write, .. }) => {
                    let writes: Arc<[Write]> = Arc::from([Write::clone(write)]);
                    let stored = self.write_in(tx, &writes, write_off).await?;
                    bundles.extend(stored.ok_or_else(stale)?.bundles);
                    let restored: Vec<_> = restored_variants(write)
                        .map(|variant| (variant.id, variant.fields.sku.as_str()))
                        .collect();
                    self.shop.stock().restore(&restored, tx).await?;
                    self.revert_write_offs(tx, planned).await?;
                    self.start_tracking(tx, write).await?;
                }
                Some(Step::Delete(product)) => {
                    let unchanged = Precondition::Read(vec![product.revision]);
                    self.delete_in(tx, product, &unchanged, write_off).await?;
                }
                Some(Step::Category(step)) => self.shop.catalog().revert_category(tx, step).await?,
                None => self.revert_write_offs(tx, planned).await?,
            }
            if !planned.images.is_empty() {
                restore_images(&self.shop, tx, planned.product_id, &planned.images).await?;
            }
        }
        if self
            .shop
            .catalog()
            .write(Some(tx), shared.into())
            .await?
            .contains(&None)
        {
            return Err(stale().into());
        }
        Ok(bundles)
    }
}

/// Whether a product can share its transaction, because it locks no stock that buyers would wait
/// for.
fn can_share(planned: &Planned) -> bool {
    match &planned.step {
        _ if reverts_stock_or_images(planned) => false,
        None => true,
        Some(Step::Write { write, .. }) => {
            !write.reaches_stock() && restored_variants(write).next().is_none()
        }
        Some(Step::Delete(_) | Step::Category(_)) => false,
    }
}

/// Lists the variants that a step brings back. An action adds no others.
fn restored_variants(write: &Write) -> impl Iterator<Item = &VariantWrite> {
    write
        .variants
        .iter()
        .filter(|variant| variant.before.is_none())
}

fn reverts_stock_or_images(planned: &Planned) -> bool {
    !planned.stock.is_empty() || !planned.images.is_empty()
}

fn deletes_variants(planned: &Planned) -> bool {
    match &planned.step {
        Some(Step::Write { write, .. }) => !write.removed.is_empty(),
        Some(Step::Delete(_)) => true,
        Some(Step::Category(_)) | None => false,
    }
}

/// Whether a step has failed because of a concurrent write, so that a new plan can succeed.
fn is_contention(error: &ShopError) -> bool {
    matches!(
        error.of_store(),
        Some(StoreError::Conflict(_) | StoreError::Busy(_))
    ) || matches!(
        error,
        ShopError::Catalog(CatalogError::Changed { .. } | CatalogError::NotFound)
            | ShopError::Stock(StockError::Busy { .. } | StockError::Contended { .. })
    )
}

/// Whether any other product would fail too, so that the run must wait. A single product can be the
/// cause of a statement timeout.
fn is_outage(error: &ShopError) -> bool {
    error
        .of_store()
        .is_some_and(|error| error.is_transient() && !matches!(error, StoreError::StatementTimeout))
}

/// Skips a product, and tells the merchant why.
fn explain(planned: &mut Planned, error: &ShopError) {
    if is_contention(error) {
        let detail = "Someone else was changing it at the same time. Try again later.";
        return planned.refuse(SkipReason::Failed, detail);
    }
    if error.of_store().is_some() {
        tracing::error!(%error, product = %planned.product_id, "an action skips a product");
        return planned.skip(SkipReason::Failed);
    }
    let unshipped = |sku: &str| format!("An order of {sku} has not been shipped yet.");
    let detail = match error {
        ShopError::Catalog(error) => return planned.fail(error),
        ShopError::WriteOffForbidden(_) => return planned.skip(SkipReason::HasStock),
        ShopError::Unshipped(sku) => unshipped(sku),
        ShopError::Stock(StockError::Refused(Refusal::Unshipped { current, .. })) => {
            unshipped(&current.sku)
        }
        ShopError::Stock(StockError::Reserved { current, .. }) => {
            format!("{} is in a customer's cart. Try again later.", current.sku)
        }
        ShopError::Stock(StockError::Refused(Refusal::IsComponent { sku, .. })) => {
            format!("{sku} is part of a bundle. Remove it from the bundle first.")
        }
        _ => format!("It cannot be changed, because {error}."),
    };
    planned.refuse(SkipReason::Refused, &detail);
}
