//! Runs bulk changes and undos. The catalog plans their steps and keeps their positions, and this file applies them with the stock.
//!
//! Products that do not concern the stock share a transaction. If that fails, each of them is planned again and written alone, so one
//! locked or invalid product cannot hold up the others.

pub(crate) mod preview;

use std::collections::HashSet;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::history::{Planned, Run, SkipReason, Step, Task};
use stanchion_catalog::{CatalogError, Precondition, Write};
use stanchion_guard::Switch;
use stanchion_kernel::Uuid;
use stanchion_stock::StockRow;
use stanchion_store::{StoreError, Tx};

use super::save::stale;
use super::{ATTEMPTS, Products, WriteOff};
use crate::error::ShopError;

/// Interval at which a server looks for actions that another one has started or left behind.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Products {
    /// Works on the unfinished actions, forever. Several servers can do so at the same time.
    pub(crate) async fn run_actions(&self) {
        loop {
            if !self.continue_actions().await {
                let started = self.shared.action_started.notified();
                let _poll_is_due = tokio::time::timeout(POLL_INTERVAL, started).await;
            }
        }
    }

    /// Makes this server look for a new action at once.
    pub(crate) fn wake_actions(&self) {
        self.shared.action_started.notify_one();
    }

    /// Applies the next batch of each unfinished action, so that a long one does not delay a short one. Returns whether any of them has
    /// made progress. They wait while the switch `read-only` is enabled.
    pub async fn continue_actions(&self) -> bool {
        if self
            .host()
            .guard
            .mitigations
            .switch(&Switch::ReadOnly)
            .is_enabled
        {
            return false;
        }
        let runs = self
            .catalog
            .unfinished_runs()
            .await
            .unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot look for unfinished actions");
                Vec::new()
            });
        let mut has_progress = false;
        for run in runs {
            let action = run.action.id;
            let products = self.acting(run.action.clone());
            match Box::pin(products.continue_run(run)).await {
                Ok(()) => has_progress = true,
                Err(error) if error.is_conflict() => {
                    tracing::debug!(%action, "leaving an action to another server")
                }
                Err(error) => {
                    tracing::warn!(%error, %action, "cannot continue an action, and will try again")
                }
            }
        }
        has_progress
    }

    async fn continue_run(&self, mut run: Run) -> Result<(), ShopError> {
        let ids = self.catalog.next_products(&run).await?;
        if ids.is_empty() {
            return self.commit_steps(&mut run, &[]).await?;
        }
        let batch = self.plan_batch(&run.task, &ids).await?;
        let groups: Vec<&[Planned]> = batch
            .chunk_by(|one, next| can_share(one) && can_share(next))
            .collect();
        for group in groups {
            if self.commit_steps(&mut run, group).await?.is_err() {
                for planned in group {
                    self.commit_alone(&mut run, planned.product_id).await?;
                }
            }
        }
        Ok(())
    }

    /// Plans the first of these products, at least one.
    async fn plan_batch(&self, task: &Task, ids: &[Uuid]) -> Result<Vec<Planned>, ShopError> {
        let batch = self.catalog.load_batch(task, ids).await?;
        let skus = batch.protected_skus();
        let mut stocked = HashSet::new();
        if !skus.is_empty() {
            let rows = self.stock.rows(skus).await?;
            stocked.extend(
                rows.into_iter()
                    .filter(StockRow::has_units)
                    .map(|row| row.sku),
            );
        }
        Ok(batch.plan(&stocked))
    }

    /// Writes one product, or else records why that is impossible.
    async fn commit_alone(&self, run: &mut Run, id: Uuid) -> Result<(), ShopError> {
        let mut attempts = 1..ATTEMPTS;
        loop {
            let mut planned = self
                .plan_batch(&run.task, &[id])
                .await?
                .pop()
                .ok_or_else(stale)?;
            let Err(error) = self.commit_steps(run, slice::from_ref(&planned)).await? else {
                return Ok(());
            };
            if is_contention(&error) {
                if attempts.next().is_some() {
                    continue;
                }
                planned.refuse(
                    SkipReason::Refused,
                    "another client has locked it, or keeps changing it",
                );
            } else if error.of_store().is_some() {
                return Err(error);
            } else if let ShopError::Catalog(error) = &error {
                planned.fail(error);
            } else if matches!(error, ShopError::WriteOffForbidden(_)) {
                planned.refuse(SkipReason::HasStock, "that would write off stock");
            } else {
                planned.refuse(SkipReason::Refused, &error.to_string());
            }
            return self.commit_steps(run, &[planned]).await?;
        }
    }

    /// Applies the steps of a run's next products and moves the run past them, all or nothing. The inner error comes from a step. After the
    /// outer one, the run's position is unknown and must be read again.
    async fn commit_steps(
        &self,
        run: &mut Run,
        group: &[Planned],
    ) -> Result<Result<(), ShopError>, ShopError> {
        self.check_writable()?;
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
        let mut tx = self.begin().await?;
        let advanced = self.catalog.advance_run(&mut tx, run, group).await?;
        tx.shorten_lock_timeout().await?;
        let mut written = match Box::pin(self.apply_steps(&mut tx, &steps, write_off)).await {
            Ok(bundles) => bundles,
            Err(error) => {
                tx.rollback().await?;
                return Ok(Err(error));
            }
        };
        tx.commit().await?;
        *run = advanced;
        for step in steps {
            if let Step::Write { current, .. } | Step::Delete(current) = step {
                self.forget_statuses(&current.variants);
                written.push(current.id);
            }
        }
        self.shared.cache.apply_write(written).await;
        Ok(Ok(()))
    }

    /// Returns the ids of the other products in whose bundles a SKU was replaced.
    async fn apply_steps(
        &self,
        tx: &mut Tx,
        steps: &[&Step],
        write_off: WriteOff,
    ) -> Result<Vec<Uuid>, ShopError> {
        let mut shared = Vec::new();
        let mut bundles = Vec::new();
        for step in steps {
            match step {
                Step::Write { write, .. } if write.reaches_stock() => {
                    let writes: Arc<[Write]> = Arc::from([Write::clone(write)]);
                    let stored = self.write_in(tx, &writes, write_off).await?;
                    bundles.extend(stored.ok_or_else(stale)?.bundles);
                    self.start_tracking(tx, write).await?;
                }
                Step::Write { write, .. } => shared.push(Write::clone(write)),
                Step::Delete(product) => {
                    let unchanged = Precondition::Read(vec![product.revision]);
                    self.delete_in(tx, product, &unchanged, write_off).await?;
                }
                Step::Category(step) => self.catalog.revert_category(tx, step).await?,
            }
        }
        if self
            .catalog
            .write(Some(tx), shared.into())
            .await?
            .contains(&None)
        {
            return Err(stale().into());
        }
        Ok(bundles)
    }
}

/// Whether a product can share its transaction, because it locks no stock that buyers would wait for.
fn can_share(planned: &Planned) -> bool {
    match &planned.step {
        None => true,
        Some(Step::Write { write, .. }) => !write.reaches_stock(),
        Some(Step::Delete(_) | Step::Category(_)) => false,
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
    )
}
