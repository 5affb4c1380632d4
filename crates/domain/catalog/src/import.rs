//! Import of NDJSON and shop files with bounded memory. A line with errors is reported and skipped.

mod batch;
mod currency;
mod line;
mod lines;
mod matching;
mod preview;
mod rematch;
mod seen;
mod shared_stock;
mod sheet;
mod stored;
pub(crate) mod surprises;
mod unique;
mod variants;
mod writer;

use std::io::{self, Read, Seek};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::io::AsyncRead;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use utoipa::ToSchema;

use batch::Batch;
use currency::ImportCurrency;
use line::SkuLine;
pub use line::{BadLine, EarlierLine, Reason, parse_line};
pub use lines::{Line, Lines};
pub use preview::{FieldChange, Preview, ProductChange};
pub(crate) use seen::MAX_SKUS;
use seen::SeenSkus;
use variants::FileImport;
pub use variants::{BACKORDER_LIMIT, ImportTarget, StatedQuantity, StatedStock};
use writer::{Content, Writer};

use crate::shop_file::{Reader, Report, Sheet, ShopFileError, Warning, Warnings};
use crate::{Catalog, CatalogError, ImportedImages};

/// Number of parsed batches that wait for the database.
const QUEUE: usize = 2;

/// Number of changes after which the statistics of the query planner are updated.
const MANY_CHANGES: u64 = 1_000;

/// Options of an import.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct ImportOptions {
    /// Whether each line is the complete product. Otherwise a line changes only the fields that it contains.
    pub replace: bool,
    /// Whether several lines can have the same SKU. The last one wins.
    pub allow_duplicates: bool,
    /// Whether the quantities of a shop file also apply to products that exist already.
    pub set_stock: bool,
    /// Currency of the prices. It is needed only while the shop has none, and must not differ from the shop's.
    pub currency: Option<String>,
    /// Whether the import only reports, and writes nothing.
    pub dry_run: bool,
}

/// Progress of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportEvent {
    /// A line had errors and was skipped.
    BadLine(BadLine),
    /// A batch was committed. Contains the counts so far.
    Progress(ImportSummary),
}

/// Counts of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportSummary {
    /// Number of non-empty lines; for a shop export, the number of variants and invalid rows.
    pub lines: u64,
    /// Products created.
    pub created: u64,
    /// Products changed.
    pub updated: u64,
    /// Products that had the same content already.
    pub unchanged: u64,
    /// Lines with errors.
    pub failed: u64,
    /// Stock quantities in a shop export.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stock: Option<ImportedStock>,
    /// Images in a shop export, if the import ran to the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub images: Option<ImportedImages>,
}

/// Counts of the variants that have a quantity in a shop export.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportedStock {
    /// Variants whose stock is now this quantity.
    pub applied: u64,
    /// Variants that failed, or that already existed and were imported without `set_stock`.
    pub skipped: u64,
}

/// Result of an import.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ImportReport {
    /// Counts.
    pub summary: ImportSummary,
    /// Findings from the comparison with the stored products, such as a change of status.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    /// Findings about a shop file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<Report>,
    /// The first products that a dry run would change. The owner of the [`ImportTarget`] takes them from its [`Preview`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ProductChange>,
}

/// An import that failed. Committed batches remain; the same import can be started again.
#[derive(Debug, thiserror::Error)]
#[error("the import failed after {} lines: {cause}", .committed.lines)]
pub struct ImportError {
    /// Counts of the committed batches.
    pub committed: ImportSummary,
    /// Reason.
    #[source]
    pub cause: ImportFailure,
}

/// Reason why an import failed.
#[derive(Debug, thiserror::Error)]
pub enum ImportFailure {
    /// The input cannot be read.
    #[error("the input cannot be read: {0}")]
    Input(#[from] io::Error),
    /// An option is missing or does not apply to the format. Contains the reason and the next step.
    #[error("{0}")]
    Options(String),
    /// A batch cannot be written.
    #[error(transparent)]
    Catalog(#[from] CatalogError),
}

impl From<ShopFileError> for io::Error {
    fn from(error: ShopFileError) -> Self {
        match error {
            ShopFileError::Io(error) => error,
            other => Self::new(io::ErrorKind::InvalidData, other),
        }
    }
}

enum Parsed {
    Bad(BadLine),
    Batch(Batch),
    Failed(io::Error),
}

impl Catalog {
    /// Imports products from NDJSON: one JSON object on each line.
    ///
    /// A line is a JSON Merge Patch (RFC 7396) for the product with its SKU. A line with a new SKU creates a product. An
    /// import can be repeated: products that have the same content already are not written. Progress and lines with errors
    /// are sent to `events`. A slow receiver delays the import; a closed one is ignored.
    ///
    /// Lines that change `components` are passed to `target` after the others, because a bundle can come before its components. Without a
    /// target they are rejected.
    ///
    /// # Errors
    /// [`ImportError`] if the input or the database fails. Lines with errors do not end the import.
    pub async fn import(
        &self,
        input: impl AsyncRead + Unpin + Send + 'static,
        target: Option<Arc<dyn ImportTarget>>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let currency = ImportCurrency::read(self, &options).await?;
        let (sender, parsed) = mpsc::channel(QUEUE);
        let seen = !options.allow_duplicates;
        let seen = seen.then(|| SeenSkus::new(self.import_skus()));
        // The parser works while the database writes. It ends when the channel is closed.
        let parser = tokio::spawn(parse(Lines::new(input), seen.clone(), sender));
        let result = self
            .write_import(
                parsed,
                Content::Lines(seen, target),
                options,
                currency,
                events,
            )
            .await;
        let _parser_has_ended = parser.await;
        result
    }

    /// Imports the export of a shop system like [`Catalog::import`], and passes its stock and images to `target`.
    ///
    /// Each row is compared with the stored products. A SKU stays with its owner, a missing column changes nothing, and a row that could
    /// be several variants is rejected.
    ///
    /// # Errors
    /// [`ImportError`] if the file, the database or `target` fails.
    pub async fn import_shop_file(
        &self,
        reader: Reader<impl Read + Seek + Send + 'static>,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let currency = ImportCurrency::read(self, &options).await?;
        let (sender, parsed) = mpsc::channel(QUEUE);
        let content = Content::Variants(Arc::new(FileImport {
            target: Arc::clone(&target),
            claims: reader.claims(),
        }));
        let parser = tokio::task::spawn_blocking(move || parse_file(reader, &*target, &sender));
        with_file(
            self.write_import(parsed, content, options, currency, events)
                .await?,
            parser,
        )
        .await
    }

    /// Imports our own CSV like [`Catalog::import`], and passes its quantities to `target`.
    ///
    /// A missing column changes nothing. A row with a `version` is rejected if it would change a product that was edited since.
    ///
    /// # Errors
    /// [`ImportError`] if the file, the database or `target` fails.
    pub async fn import_sheet(
        &self,
        file: Sheet<impl Read + Seek + Send + 'static>,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let currency = ImportCurrency::read(self, &options).await?;
        let (sender, parsed) = mpsc::channel(QUEUE);
        let content = Content::Sheet(Arc::clone(&target));
        let seen = SeenSkus::new(self.import_skus());
        let parser =
            tokio::task::spawn_blocking(move || sheet::parse(file, (&*target, &seen), &sender));
        with_file(
            self.write_import(parsed, content, options, currency, events)
                .await?,
            parser,
        )
        .await
    }

    async fn write_import(
        &self,
        mut parsed: mpsc::Receiver<Parsed>,
        content: Content,
        options: ImportOptions,
        currency: ImportCurrency,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let mut summary = ImportSummary {
            stock: (!matches!(content, Content::Lines(..))).then(ImportedStock::default),
            ..ImportSummary::default()
        };
        let dry_run = options.dry_run;
        let writer = Writer::new(self, options, currency, content, &events, &mut summary);
        let result = write_parsed(&mut parsed, writer).await;
        drop(parsed);
        if !dry_run && summary.created + summary.updated >= MANY_CHANGES {
            // With old statistics the planner assumes an empty table and chooses slow plans.
            if let Err(error) = self.refresh_statistics().await {
                tracing::warn!(%error, "cannot update the query planner's statistics; listing products may be slow");
            }
        }
        let warnings = result.map_err(|cause| ImportError {
            committed: summary,
            cause,
        })?;
        Ok(ImportReport {
            summary,
            warnings: warnings.to_vec(),
            file: None,
            changes: Vec::new(),
        })
    }
}

/// Adds the report of a file's parser to that of its import.
async fn with_file(
    report: ImportReport,
    parser: JoinHandle<Option<Report>>,
) -> Result<ImportReport, ImportError> {
    let file = parser.await.map_err(|error| ImportError {
        committed: report.summary,
        cause: io::Error::other(error).into(),
    })?;
    Ok(ImportReport { file, ..report })
}

async fn write_parsed(
    parsed: &mut mpsc::Receiver<Parsed>,
    mut writer: Writer<'_>,
) -> Result<Warnings, ImportFailure> {
    let mut result = Ok(());
    while let (Ok(()), Some(parsed)) = (&result, parsed.recv().await) {
        match parsed {
            Parsed::Failed(error) => result = Err(error.into()),
            Parsed::Bad(bad) => writer.reject(bad).await,
            Parsed::Batch(batch) => result = writer.start(batch).await,
        }
    }
    let finished = writer.finish().await;
    result.and(finished)
}

/// Reads lines until the input ends or the channel is closed. Lines of an incomplete batch are dropped if the input fails.
async fn parse<R: AsyncRead + Unpin>(
    mut lines: Lines<R>,
    seen: Option<SeenSkus>,
    out: mpsc::Sender<Parsed>,
) {
    let mut batch = Batch::default();
    loop {
        let line = match lines.next().await {
            Ok(Some(line)) => read(line, seen.as_ref()),
            Ok(None) => break,
            Err(error) => {
                let _import_has_ended = out.send(Parsed::Failed(error)).await;
                return;
            }
        };
        let sent = match line {
            Ok((line, is_repeated)) => {
                // If lines can have the same SKU, a repeated one starts a new batch, so that the last line wins.
                let sent =
                    is_repeated || !batch.contains(&line.sku) || flush(&mut batch, &out).await;
                batch.add(line, is_repeated);
                sent && (!batch.is_full() || flush(&mut batch, &out).await)
            }
            Err(bad) => out.send(Parsed::Bad(bad)).await.is_ok(),
        };
        if !sent {
            return;
        }
    }
    let _is_open = flush(&mut batch, &out).await;
}

/// Reads products until the file ends or the channel is closed. The variants of a product share their batch. Returns the report of a
/// complete file.
fn parse_file(
    mut reader: Reader<impl Read + Seek>,
    target: &dyn ImportTarget,
    out: &mpsc::Sender<Parsed>,
) -> Option<Report> {
    let send = |parsed| out.blocking_send(parsed).ok();
    let mut batch = Batch::default();
    for product in &mut reader {
        let product = match target.check().and(product.map_err(io::Error::from)) {
            Ok(product) => product,
            Err(error) => return send(Parsed::Failed(error)).and(None),
        };
        for bad in product.bad_rows {
            send(Parsed::Bad(bad))?;
        }
        for variant in product.variants {
            let slug = batch.variants.last().map(|last| &last.identity.slug.text);
            if batch.is_full() && slug != Some(&variant.identity.slug.text) {
                send(Parsed::Batch(std::mem::take(&mut batch)))?;
            }
            batch.add_variant(variant);
            if let Err(error) = batch.check_memory() {
                return send(Parsed::Failed(error)).and(None);
            }
        }
    }
    send(Parsed::Batch(batch))?;
    Some(reader.report())
}

/// Reads the SKU of a line. Returns whether an earlier line has the same SKU, unless this is allowed.
fn read(line: Line, seen: Option<&SeenSkus>) -> Result<(SkuLine, bool), BadLine> {
    let Line { number, text } = line;
    let line = text.and_then(|text| SkuLine::read(number, text));
    let line = line.and_then(|line| {
        let is_new = seen.map_or(Ok(true), |seen| seen.add(&line.sku, number))?;
        Ok((line, !is_new))
    });
    line.map_err(|reason| BadLine {
        line: number,
        reason,
    })
}

/// Sends the batch, unless it is empty. Returns whether the channel is open.
async fn flush(batch: &mut Batch, out: &mpsc::Sender<Parsed>) -> bool {
    let full = std::mem::take(batch);
    full.is_empty() || out.send(Parsed::Batch(full)).await.is_ok()
}
