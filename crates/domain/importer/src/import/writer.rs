//! Writes several batches at the same time, as many as the database can use, and reports their
//! results.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use stanchion_catalog::CatalogError;
use stanchion_store::StoreError;
use tokio::sync::mpsc;
use tokio::task::{Id, JoinError, JoinSet};

use super::batch::{Batch, Item, Parsed};
use super::bundles::Pass;
use super::outcome::Outcome;
use super::{BadLine, ImportEvent, ImportFailure, ImportSummary, ImportedStock, Run, job};
use crate::shop_file::Warnings;

/// Largest size of the deferred drafts. Beyond it they are written, and fail if their components
/// come later in the file.
const MAX_DEFERRED_BYTES: usize = 64 << 20;

pub(super) struct Writer {
    run: Arc<Run>,
    events: mpsc::Sender<ImportEvent>,
    pub summary: ImportSummary,
    pub warnings: Warnings,
    /// Drafts with bundles, which wait for their components.
    deferred: Vec<Item>,
    tasks: JoinSet<Outcome>,
    /// The hashes of the keys that each task is writing.
    running: HashMap<Id, HashSet<u64>>,
}

impl Writer {
    pub(super) fn new(
        run: Arc<Run>,
        events: mpsc::Sender<ImportEvent>,
        stock: Option<ImportedStock>,
    ) -> Self {
        Self {
            run,
            events,
            summary: ImportSummary {
                stock,
                ..ImportSummary::default()
            },
            warnings: Warnings::default(),
            deferred: Vec::new(),
            tasks: JoinSet::new(),
            running: HashMap::new(),
        }
    }

    /// Writes everything that a reader sends. It waits for the running batches even after an error.
    pub(super) async fn write_all(
        &mut self,
        mut parsed: mpsc::Receiver<Parsed>,
    ) -> Result<(), ImportFailure> {
        let mut result = Ok(());
        while result.is_ok()
            && let Some(next) = parsed.recv().await
        {
            match next {
                Parsed::Bad(bad) => self.reject(bad).await,
                Parsed::Batch(batch) => result = self.start(batch).await,
            }
        }
        drop(parsed);
        let finished = self.finish_all().await;
        result.and(finished)?;
        self.write_deferred().await
    }

    async fn start(&mut self, batch: Batch) -> Result<(), ImportFailure> {
        while self.must_wait(&batch) {
            self.finish_one().await?;
        }
        let deferred = self.deferred.iter().map(|item| item.draft.bytes());
        if deferred.sum::<usize>() > MAX_DEFERRED_BYTES {
            self.finish_all().await?;
            self.write_deferred().await?;
        }
        let Batch {
            items,
            hashes,
            permit,
            ..
        } = batch;
        let run = Arc::clone(&self.run);
        // Only one batch waits for a turn, so that the search index keeps up with the import.
        let turn = run.importer.pacer.turn().await;
        let task = self.tasks.spawn(turn.run(async move {
            let _permit = permit;
            job::write(&run, items, Pass::First).await
        }));
        self.running.insert(task.id(), hashes);
        Ok(())
    }

    fn must_wait(&self, batch: &Batch) -> bool {
        // One more than the database can write, so that the next batch is planned in the meantime.
        self.running.len() > self.run.importer.catalog.parallel_writes()
            // The first currency in the file counts, and not that of the fastest batch.
            || (self.run.currency.get().is_none() && !self.running.is_empty())
            // Drafts with the same key apply in the file's order.
            || self.running.values().any(|other| !other.is_disjoint(&batch.hashes))
    }

    /// Writes the deferred drafts. One of them can contain a component that another needs, so this
    /// repeats while it makes progress.
    async fn write_deferred(&mut self) -> Result<(), ImportFailure> {
        let mut pass = if self.run.options.dry_run {
            Pass::Last
        } else {
            Pass::Again
        };
        while !self.deferred.is_empty() {
            let mut items = std::mem::take(&mut self.deferred);
            items.sort_by_key(|item| item.id);
            let count = items.len();
            self.run.bundles.start_pass();
            let write = job::write(&self.run, items, pass);
            let outcome = self.run.importer.pacer.step(write).await;
            self.record(outcome).await?;
            pass = match pass {
                _ if self.deferred.len() < count => Pass::Again,
                Pass::Again => Pass::Parts,
                _ => Pass::Last,
            };
        }
        self.run.bundles.clear();
        Ok(())
    }

    async fn finish_all(&mut self) -> Result<(), ImportFailure> {
        let mut result = Ok(());
        while !self.running.is_empty() {
            let finished = self.finish_one().await;
            result = result.and(finished);
        }
        result
    }

    async fn finish_one(&mut self) -> Result<(), ImportFailure> {
        let Some(joined) = self.tasks.join_next_with_id().await else {
            return Ok(());
        };
        let (id, outcome) = joined.unwrap_or_else(|error| (error.id(), aborted(&error)));
        self.running.remove(&id);
        self.record(outcome).await
    }

    async fn record(&mut self, mut outcome: Outcome) -> Result<(), ImportFailure> {
        self.deferred.extend(outcome.deferred);
        self.warnings.merge(outcome.warnings);
        let summary = &mut self.summary;
        if let Some(stock) = &mut summary.stock {
            stock.applied += outcome.stock.applied;
            stock.skipped += outcome.stock.skipped;
        }
        let accepted = outcome.created + outcome.updated + outcome.unchanged;
        summary.lines += accepted;
        summary.created += outcome.created;
        summary.updated += outcome.updated;
        summary.unchanged += outcome.unchanged;
        let has_progress = accepted > 0 || !outcome.rejected.is_empty();
        outcome.rejected.sort_by_key(|bad| bad.line);
        outcome.rejected.dedup_by_key(|bad| bad.line);
        for bad in outcome.rejected {
            self.reject(bad).await;
        }
        if has_progress {
            let _receiver_is_gone = self.events.send(ImportEvent::Progress(self.summary)).await;
        }
        outcome.failure.map_or(Ok(()), Err)
    }

    async fn reject(&mut self, line: BadLine) {
        self.summary.lines += 1;
        self.summary.failed += 1;
        let _receiver_is_gone = self.events.send(ImportEvent::BadLine(line)).await;
    }
}

fn aborted(error: &JoinError) -> Outcome {
    let reason = format!("the task of an import batch failed: {error}");
    Outcome {
        failure: Some(CatalogError::from(StoreError::CommitUnknown(reason)).into()),
        ..Outcome::default()
    }
}
