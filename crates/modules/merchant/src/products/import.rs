//! Imports of NDJSON and of CSV files.

mod galleries;
mod input;
mod inventory;
mod preview;
mod stock;
mod target;

use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use stanchion_catalog::history::ActionKind;
use stanchion_catalog::{CatalogError, FieldError};
use stanchion_guard::Switch;
use stanchion_importer::{ImportError, ImportEvent, ImportReport, ImportTarget};
use stanchion_jobs::JobsError;
use stanchion_kernel::Author;
use stanchion_shop::ShopError;
use stanchion_stock::StockError;
use stanchion_store::StoreError;
use stanchion_web::guard::SwitchedOff;
use tokio::sync::mpsc;
use tokio_util::io::{ReaderStream, StreamReader};

use self::input::Source;
pub(crate) use self::input::spool;
pub use self::input::{Import, ImportFile, ImportInput};
use self::inventory::InventoryImport;
pub(super) use self::stock::applied;
use self::target::Target;
use super::Products;
pub use galleries::StatedImages;

/// Largest part of an import that is read without a look at the switch `read-only`.
const CHUNK_BYTES: usize = 64 << 10;

impl Products {
    /// Checks the switches `read-only` and `imports`.
    pub(crate) fn check_imports(&self) -> Result<(), SwitchedOff> {
        self.shop.check_writable()?;
        self.shop.host().guard.require_default(&Switch::Imports)
    }

    /// Returns an import, which runs when it is awaited. See
    /// [`Importer::import`](stanchion_importer::Importer::import).
    ///
    /// # Errors
    /// If the switch `read-only` or `imports` refuses it. If `read-only` is enabled later, the
    /// input ends with an I/O error that contains [`SwitchedOff`]; batches that were read before
    /// are still written.
    pub fn import(
        &self,
        Import {
            source,
            can_write_stock,
            options,
        }: Import,
        author: Author,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<BoxFuture<'static, Result<ImportReport, ImportError>>, SwitchedOff> {
        self.check_imports()?;
        let products = self.new_action(ActionKind::Import, author);
        let importer = self
            .shared
            .importer
            .with_catalog(products.shop.catalog().clone());
        let target = Arc::new(Target::new(products, &options, can_write_stock));
        let inner = Arc::clone(&self.shared);
        let barrier = (!options.dry_run).then(|| self.shop.host().store.barrier());
        let import: BoxFuture<'static, Result<ImportReport, ImportError>> = Box::pin(async move {
            let shared: Arc<dyn ImportTarget> = target.clone();
            let mut outcome = match source {
                Source::Lines(input) => {
                    let chunks = ReaderStream::with_capacity(input, CHUNK_BYTES);
                    let checked = Arc::clone(&target);
                    let input =
                        StreamReader::new(chunks.map(move |chunk| checked.check().and(chunk)));
                    importer.import(input, shared, options, events).await
                }
                Source::Inventory(file, default_location) => {
                    let options = (options.set_stock, default_location);
                    let report = InventoryImport::run(&target, file, options, &events).await?;
                    return target.with_changes(report).await;
                }
                Source::Sheet(sheet, _turn) => {
                    importer.import_sheet(*sheet, shared, options, events).await
                }
                Source::ShopFile(reader, _turn) => {
                    importer
                        .import_shop_file(*reader, shared, options, events)
                        .await
                }
            };
            if let Ok(report) = &mut outcome {
                target.complete(report);
            }
            // An import that an outage has stopped before its first commit must not empty the
            // cache.
            let is_void = outcome
                .as_ref()
                .is_err_and(|error| error.committed.lines == 0);
            if !target.dry_run && !is_void {
                inner.cache.apply_write(None).await;
            }
            target.with_changes(outcome?).await
        });
        Ok(Box::pin(async move {
            let report = import.await?;
            let incomplete = |error| ImportError {
                committed: report.summary,
                cause: CatalogError::Store(error).into(),
            };
            let barrier = barrier.unwrap_or_default();
            if report.summary.failed > 0 {
                barrier.check_refusal().map_err(incomplete)?;
            }
            // Unchanged rows may stem from another attempt, which the standby has not confirmed.
            barrier.wait().await.map_err(incomplete)?;
            Ok(report)
        }))
    }
}

fn invalid(pointer: &str, message: String) -> CatalogError {
    FieldError::new(pointer, message).into()
}

/// Converts an error for the writer of the import, which continues unless that
/// [stops all writes](CatalogError::stops_all_writes).
pub(crate) fn to_catalog(error: impl Into<ShopError>) -> CatalogError {
    match error.into() {
        ShopError::Catalog(error) => error,
        ShopError::Store(error)
        | ShopError::Stock(StockError::Store(error))
        | ShopError::Jobs(JobsError::Store(error)) => error.into(),
        ShopError::Stock(error @ (StockError::Reserved { .. } | StockError::Busy { .. })) => {
            invalid("/sku", format!("cannot change now, because {error}"))
        }
        ShopError::Stock(StockError::Refused(refusal)) => {
            invalid("/components", format!("cannot be set, because {refusal}"))
        }
        error @ (ShopError::UnknownSkus(_)
        | ShopError::WriteOffForbidden(_)
        | ShopError::Unshipped(_)
        | ShopError::Stock(StockError::TooManyLocations)) => {
            invalid("/sku", format!("is rejected, because {error}"))
        }
        other => StoreError::Unavailable(other.to_string()).into(),
    }
}
