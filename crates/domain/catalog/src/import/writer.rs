use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::task::{Id, JoinError, JoinSet};

use super::batch::Batch;
use super::currency::ImportCurrency;
use super::line::SkuLine;
use super::seen::SeenSkus;
use super::variants::{FileImport, ImportTarget};
use super::{BadLine, ImportEvent, ImportFailure, ImportOptions, ImportSummary, sheet, variants};
use crate::backend::Upserted;
use crate::model::reject;
use crate::shop_file::Warnings;
use crate::upsert::{Edited, Mode};
use crate::{Catalog, CatalogError, Product};

/// Largest size of the waiting lines of bundles. Beyond it they are written, and fail if their components come later in the file.
const MAX_BUNDLE_BYTES: usize = 64 << 20;

/// Result of a batch.
pub(super) struct Written {
    /// Outcomes of the lines. After an error, the lines that were not committed are missing.
    pub outcomes: Vec<Result<Upserted, BadLine>>,
    /// Lines that change components, and have no outcome yet.
    pub bundles: Vec<SkuLine>,
    pub counts_applied: u64,
    pub counts_skipped: u64,
    pub warnings: Warnings,
    pub result: Result<(), CatalogError>,
}

impl Written {
    pub(super) fn new(
        outcomes: Vec<Result<Upserted, BadLine>>,
        warnings: Warnings,
        result: Result<(), CatalogError>,
    ) -> Self {
        Self {
            outcomes,
            bundles: Vec::new(),
            counts_applied: 0,
            counts_skipped: 0,
            warnings,
            result,
        }
    }
}

/// Content of the batches.
pub(super) enum Content {
    /// Lines of NDJSON, with their SKUs unless lines can have the same SKU.
    Lines(Option<SeenSkus>, Option<Arc<dyn ImportTarget>>),
    Variants(Arc<FileImport>),
    /// Rows of our own CSV.
    Sheet(Arc<dyn ImportTarget>),
}

/// Writes several batches at the same time, as many as the database can use.
pub(super) struct Writer<'a> {
    catalog: &'a Catalog,
    options: ImportOptions,
    currency: ImportCurrency,
    content: Content,
    events: &'a mpsc::Sender<ImportEvent>,
    summary: &'a mut ImportSummary,
    warnings: Warnings,
    /// Lines that change components. They wait for the products that they name.
    bundles: Vec<SkuLine>,
    tasks: JoinSet<Written>,
    /// Batches that are being written, by task. They contain only the SKUs.
    running: HashMap<Id, Batch>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(
        catalog: &'a Catalog,
        options: ImportOptions,
        currency: ImportCurrency,
        content: Content,
        events: &'a mpsc::Sender<ImportEvent>,
        summary: &'a mut ImportSummary,
    ) -> Self {
        Self {
            catalog,
            options,
            currency,
            content,
            events,
            summary,
            warnings: Warnings::default(),
            bundles: Vec::new(),
            tasks: JoinSet::new(),
            running: HashMap::new(),
        }
    }

    /// Counts and reports a line with errors.
    pub(super) async fn reject(&mut self, line: BadLine) {
        self.summary.lines += 1;
        self.summary.failed += 1;
        self.report(ImportEvent::BadLine(line)).await;
    }

    /// Starts to write a batch. Waits while too many batches are running, or one with the same SKU: the last line with a
    /// SKU must win.
    pub(super) async fn start(&mut self, mut batch: Batch) -> Result<(), ImportFailure> {
        // One more than the database can write, so that the next batch is prepared in the meantime.
        while self.running.len() > self.catalog.parallel_upserts()
            // The first currency in the file counts, and not that of the fastest batch.
            || (self.currency.get().is_none() && !self.running.is_empty())
            || self
                .running
                .values()
                .any(|other| other.is_large() || other.overlaps(&batch))
        {
            self.finish_one().await?;
        }
        let bytes: usize = self.bundles.iter().map(|line| line.text.len()).sum();
        let is_repeated = self.options.allow_duplicates
            && self.bundles.iter().any(|line| batch.contains(&line.sku));
        if bytes > MAX_BUNDLE_BYTES || is_repeated {
            self.finish_all().await?;
        }
        let catalog = self.catalog.clone();
        let options = self.options.clone();
        let currency = self.currency.clone();
        let task = match &self.content {
            Content::Lines(seen, target) => {
                let write = write_batch(
                    catalog,
                    batch.take_lines(),
                    options,
                    currency,
                    seen.clone(),
                    target.clone(),
                );
                self.tasks.spawn(write)
            }
            Content::Sheet(target) => {
                let [lines, _] = batch.take_lines();
                self.tasks.spawn(sheet::write(
                    catalog,
                    Arc::clone(target),
                    lines,
                    options,
                    currency,
                ))
            }
            Content::Variants(file) => {
                let file = Arc::clone(file);
                let batch = std::mem::take(&mut batch.variants);
                self.tasks
                    .spawn(variants::write(catalog, file, batch, options))
            }
        };
        self.running.insert(task.id(), batch);
        Ok(())
    }

    /// Waits for all batches, also after an error.
    pub(super) async fn finish(mut self) -> Result<Warnings, ImportFailure> {
        self.finish_all().await.map(|()| self.warnings)
    }

    /// Waits for all batches, and then writes the bundles one by one.
    async fn finish_all(&mut self) -> Result<(), ImportFailure> {
        let mut result = Ok(());
        while !self.running.is_empty() {
            result = result.and(self.finish_one().await);
        }
        result?;
        let lines = std::mem::take(&mut self.bundles);
        let in_file = lines
            .iter()
            .map(|line| (line.sku.as_str(), !line.components().is_empty()))
            .collect();
        for line in &lines {
            let outcome = match &self.content {
                Content::Lines(seen, Some(target)) => {
                    target.check()?;
                    let write = async {
                        check_components(self.catalog, line, &in_file, seen.as_ref()).await?;
                        let stored = self.catalog.pick_by_sku(&[&line.sku], Some).await?;
                        let current = stored.get(&line.sku);
                        let edit = line.edit(self.options.replace, current)?;
                        let edit = self.currency.apply(edit, current)?;
                        target.write_bundle(&line.sku, edit).await
                    };
                    write.await
                }
                _ => Err(CatalogError::ChangesComponents),
            };
            if let Err(error @ CatalogError::Store(_)) = outcome {
                return Err(error.into());
            }
            let outcomes = vec![outcome.map_err(|error| line.bad(error.into()))];
            self.record(Written::new(outcomes, Warnings::default(), Ok(())))
                .await?;
        }
        Ok(())
    }

    async fn finish_one(&mut self) -> Result<(), ImportFailure> {
        let Some(joined) = self.tasks.join_next_with_id().await else {
            return Ok(());
        };
        let (id, written) = joined.unwrap_or_else(|error| (error.id(), aborted(&error)));
        self.running.remove(&id);
        self.record(written).await
    }

    async fn record(&mut self, written: Written) -> Result<(), ImportFailure> {
        self.bundles.extend(written.bundles);
        self.warnings.merge(written.warnings);
        if let Some(stock) = &mut self.summary.stock {
            stock.applied += written.counts_applied;
            stock.skipped += written.counts_skipped;
        }
        let has_progress = !written.outcomes.is_empty();
        for outcome in written.outcomes {
            let count = match outcome {
                Ok(Upserted::Created) => &mut self.summary.created,
                Ok(Upserted::Updated) => &mut self.summary.updated,
                Ok(Upserted::Unchanged) => &mut self.summary.unchanged,
                Err(bad) => {
                    self.reject(bad).await;
                    continue;
                }
            };
            *count += 1;
            self.summary.lines += 1;
        }
        if has_progress {
            self.report(ImportEvent::Progress(*self.summary)).await;
        }
        Ok(written.result?)
    }

    async fn report(&self, event: ImportEvent) {
        let _receiver_is_gone = self.events.send(event).await;
    }
}

/// Checks the components of a line against the catalog as the whole file leaves it, so that the result depends neither on the order of
/// the lines nor on whether they are written. `in_file` says for each SKU whose components change whether it becomes a bundle.
async fn check_components(
    catalog: &Catalog,
    line: &SkuLine,
    in_file: &HashMap<&str, bool>,
    seen: Option<&SeenSkus>,
) -> Result<(), CatalogError> {
    let skus = line.components();
    let mut errors = Vec::new();
    let skus: Vec<_> = skus.iter().map(String::as_str).collect();
    let stored = catalog
        .pick_by_sku(&skus, |product| Some(!product.components.is_empty()))
        .await?;
    for (at, sku) in skus.into_iter().enumerate() {
        let message = match in_file.get(sku).or(stored.get(sku)) {
            Some(true) => format!("must not be a bundle, but `{sku}` is one"),
            None if seen.is_some_and(|seen| !seen.contains(sku)) => {
                format!("must be the SKU of an existing product, but no product has `{sku}`")
            }
            _ => continue,
        };
        reject(&mut errors, &format!("/components/{at}/sku"), &message);
    }
    if errors.is_empty() {
        Ok(())
    } else {
        Err(CatalogError::Invalid(errors))
    }
}

/// Writes the lines of a batch. Writes a repeated line only if all earlier lines with its SKU had errors.
async fn write_batch(
    catalog: Catalog,
    [mut lines, mut repeated]: [Vec<SkuLine>; 2],
    options: ImportOptions,
    currency: ImportCurrency,
    seen: Option<SeenSkus>,
    target: Option<Arc<dyn ImportTarget>>,
) -> Written {
    let mut written = Vec::new();
    let mut warnings = Warnings::default();
    let mut bundles = Vec::new();
    loop {
        let Edited {
            outcomes,
            surprises,
            result,
        } = write(&catalog, &lines, &options, &currency, target.as_deref()).await;
        for (found, line) in surprises.into_iter().zip(&lines) {
            warnings.add_all(line.number, found);
        }
        for (outcome, line) in outcomes.into_iter().zip(lines.drain(..)) {
            let Some(outcome) = outcome else {
                continue;
            };
            if matches!(outcome, Err(CatalogError::ChangesComponents)) {
                bundles.push(line);
                continue;
            }
            if let (Err(_), Some(seen)) = (&outcome, &seen) {
                seen.reject(&line.sku);
            }
            written.push(outcome.map_err(|error| line.bad(error.into())));
        }
        let is_finished = result.is_err() || repeated.is_empty();
        let Some(seen) = seen.as_ref().filter(|_| !is_finished) else {
            return Written {
                bundles,
                ..Written::new(written, warnings, result)
            };
        };
        let mut skus = HashSet::new();
        let mut later = Vec::new();
        for line in repeated {
            if skus.contains(&line.sku) {
                later.push(line);
                continue;
            }
            match seen.replace(&line.sku, line.number) {
                Ok(()) => {
                    skus.insert(line.sku.clone());
                    lines.push(line);
                }
                Err(duplicate) => written.push(Err(line.bad(duplicate))),
            }
        }
        repeated = later;
    }
}

async fn write(
    catalog: &Catalog,
    lines: &[SkuLine],
    options: &ImportOptions,
    currency: &ImportCurrency,
    target: Option<&dyn ImportTarget>,
) -> Edited {
    let skus: Vec<&str> = lines.iter().map(|line| line.sku.as_str()).collect();
    let mode = if options.dry_run {
        Mode::DryRun(target.map(ImportTarget::preview))
    } else {
        Mode::Write(None)
    };
    let edit = |at: usize, current: Option<&Product>| {
        currency.apply(lines[at].edit(options.replace, current)?, current)
    };
    catalog.edit_by_sku(&skus, edit, mode).await
}

fn aborted(error: &JoinError) -> Written {
    let reason = format!("the task of an import batch failed: {error}");
    let error = stanchion_store::StoreError::CommitUnknown(reason);
    Written::new(Vec::new(), Warnings::default(), Err(error.into()))
}
