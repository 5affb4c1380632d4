//! The import of all formats, with bounded memory. A row with errors is reported and skipped.
//!
//! A reader turns the input into [drafts](crate::plan), and collects them in batches (`batch`). The
//! `writer` runs a few batches at the same time. Each of them loads, plans and writes its products
//! (`job`), and then applies the stock and the images (`outcome`).

pub(crate) mod batch;
mod bundles;
mod job;
mod line;
mod lines;
mod missing;
mod outcome;
mod preview;
mod round;
pub(crate) mod seen;
mod snapshot;
mod surprises;
mod target;
mod unique;
mod writer;

use std::collections::BTreeSet;
use std::io::{self, Read, Seek};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};
use stanchion_catalog::{Catalog, CatalogError, ImportedImages, Markets, currency};
use stanchion_kernel::{Ids, Pacer};
use stanchion_store::Store;
use tokio::io::AsyncRead;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use utoipa::ToSchema;

use self::batch::Batcher;
use self::bundles::Bundles;
use self::line::ProductLine;
pub(crate) use self::line::explain_required;
pub use self::line::{BadLine, EarlierLine, Reason, parse_line};
pub use self::lines::{Line, Lines};
use self::missing::Listed;
pub use self::missing::{Missing, MissingItem};
pub use self::preview::{FieldChange, Preview, ProductChange};
use self::seen::{MAX_SKUS, SeenSkus};
pub use self::surprises::{kept_sales, surprising_prices};
pub use self::target::{BACKORDER_LIMIT, ImportTarget, StatedQuantity, StatedStock};
use self::writer::Writer;
use crate::shop_file::{Reader, Report, Sheet, ShopFileError, Warning};

/// Number of changes after which the statistics of the query planner are updated.
const MANY_CHANGES: u64 = 1_000;

/// Options of an import.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct ImportOptions {
    /// Whether each line has all fields of its product and of the variants in it. Otherwise it
    /// changes only those that it has.
    pub replace: bool,
    /// Whether several lines can have the same SKU. The last one wins.
    pub allow_duplicates: bool,
    /// Whether the quantities of a shop file also apply to variants that exist already.
    pub set_stock: bool,
    /// Currency of the prices. It is needed only while the shop has none, and must not differ from
    /// the shop's.
    pub currency: Option<String>,
    /// Whether the import only reports, and writes nothing.
    pub dry_run: bool,
    /// Whether a CSV file has the whole catalog, so that the report lists what is [`Missing`] from
    /// it.
    pub complete: bool,
    /// Whether what a complete file lacks is taken off sale.
    pub withdraw: bool,
    /// Whether a future or past sale may end a running one.
    pub force: bool,
}

impl ImportOptions {
    /// Returns the currency of an import into a shop with this currency; `None` if the file has to
    /// state it.
    ///
    /// # Errors
    /// [`ImportFailure::Options`] if the option is not a currency, or not that of the shop.
    pub fn currency_for(&self, shop: Option<String>) -> Result<Option<String>, ImportFailure> {
        let Some(code) = self.currency.as_deref().map(str::to_uppercase) else {
            return Ok(shop);
        };
        let reason = match shop {
            _ if !currency::is_known(&code) => {
                format!("`{code}` is not an active ISO 4217 code, such as EUR or USD")
            }
            Some(shop) if shop != code => format!(
                "the currency option is {code}, but the shop's currency is {shop}: leave it out if the file's prices are in {shop}"
            ),
            _ => return Ok(Some(code)),
        };
        Err(ImportFailure::Options(reason))
    }
}

/// Progress of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportEvent {
    /// A line had errors and was skipped.
    BadLine(BadLine),
    /// A batch was committed. Contains the counts so far.
    Progress(ImportSummary),
}

/// Counts of an import. They count variants, except that a line or row without an accepted variant
/// counts once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportSummary {
    /// Sum of the next four counts.
    pub lines: u64,
    /// Variants created.
    pub created: u64,
    /// Variants that were changed, or whose product's own fields were.
    pub updated: u64,
    /// Variants that had the same content already.
    pub unchanged: u64,
    /// Lines or rows with errors.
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
    /// What a complete file lacks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing: Option<Missing>,
    /// The first variants that a dry run would change. The owner of the [`ImportTarget`] takes them
    /// from its [`Preview`].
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

/// Runs the imports of a process, which share its bounds. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Importer {
    catalog: Catalog,
    store: Store,
    ids: Ids,
    /// Each batch is one of its steps.
    pacer: Pacer,
    /// Permits for bulk writes, so that other writes do not queue behind a batch of each import.
    turns: Arc<Semaphore>,
    /// The one permit for a batch that needs much memory.
    large_batch: Arc<Semaphore>,
    /// Number of further SKUs that can be checked for duplicates.
    free_skus: Arc<Semaphore>,
}

/// What an import needs to know about its input. The default describes NDJSON.
#[derive(Clone, Copy, Default)]
struct Input {
    /// Whether it can state quantities.
    has_stock: bool,
    /// Whether it is a CSV file that can create products. Only such a file can withdraw others.
    has_products: bool,
    /// Whether it is another shop's export, which has quantities whether the user wants them or
    /// not.
    is_shop_export: bool,
}

/// What the batches of one import share.
struct Run {
    importer: Importer,
    target: Arc<dyn ImportTarget>,
    options: ImportOptions,
    input: Input,
    /// That of the shop, or else that of the options, or else the first that a new product states.
    /// The database also rejects another currency, but not in a dry run, and only by failing a
    /// whole batch.
    currency: OnceLock<String>,
    /// The shop's markets at the start of the import.
    markets: Markets,
    /// The tags of its locales at that time.
    locales: BTreeSet<String>,
    /// The SKUs of the file, unless duplicates are allowed.
    seen: Option<SeenSkus>,
    /// What the file has, if it is complete.
    listed: Option<Listed>,
    bundles: Bundles,
    /// Number of rows that fills a transaction. It shrinks while SQLite is slow.
    max_rows: AtomicUsize,
}

/// The task that reads an input. Its result is the report of a CSV file.
type Reading = JoinHandle<Result<Option<Report>, ImportFailure>>;

impl Importer {
    /// Creates the importer of a catalog in `store`.
    pub fn new(store: &Store, catalog: Catalog, ids: Ids, pacer: Pacer) -> Self {
        Self {
            turns: Arc::new(Semaphore::new(catalog.parallel_writes())),
            large_batch: Arc::new(Semaphore::new(1)),
            free_skus: Arc::new(Semaphore::new(MAX_SKUS)),
            store: store.clone(),
            catalog,
            ids,
            pacer,
        }
    }

    /// Returns an importer with the same bounds that writes through another handle, such as one
    /// from [`Catalog::acting`].
    #[must_use]
    pub fn with_catalog(&self, catalog: Catalog) -> Self {
        Self {
            catalog,
            ..self.clone()
        }
    }

    /// Imports NDJSON with one product on each line.
    ///
    /// A line is a JSON Merge Patch (RFC 7396) for the product that its `id`, its `slug` or its
    /// SKUs name, or else it creates one. An import can be repeated: products that have the same
    /// content already are not written. Progress and lines with errors are sent to `events`. A slow
    /// receiver delays the import; a closed one is ignored.
    ///
    /// # Errors
    /// [`ImportError`] if the input, the database or `target` fails. Lines with errors do not end
    /// the import.
    pub async fn import(
        &self,
        input: impl AsyncRead + Unpin + Send + 'static,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let replace = options.replace;
        let pacer = self.pacer.clone();
        let read = |batcher: Batcher| {
            let read = read_lines(input, replace, batcher);
            tokio::spawn(async move { pacer.off_request_threads(read).await })
        };
        self.run(read, Input::default(), target, options, events)
            .await
    }

    /// Imports the export of a shop system like [`Importer::import`], and passes its stock and
    /// images to `target`.
    ///
    /// # Errors
    /// [`ImportError`] if the file, the database or `target` fails.
    pub async fn import_shop_file(
        &self,
        mut reader: Reader<impl Read + Seek + Send + 'static>,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let input = Input {
            has_stock: true,
            has_products: reader.has_products(),
            is_shop_export: reader.has_products(),
        };
        let read = |mut batcher: Batcher| {
            read_blocking(async move {
                reader.find_markets(batcher.markets())?;
                for product in &mut reader {
                    batcher.add(product.map_err(io::Error::from)?, None).await?;
                }
                batcher.flush().await?;
                Ok(reader.report())
            })
        };
        self.run(read, input, target, options, events).await
    }

    /// Imports our own CSV like [`Importer::import`], and passes its quantities to `target`.
    ///
    /// A missing column changes nothing. A row with a `version` is rejected if it would change
    /// something that was edited since.
    ///
    /// # Errors
    /// [`ImportError`] if the file, the database or `target` fails.
    pub async fn import_sheet(
        &self,
        sheet: Sheet<impl Read + Seek + Send + 'static>,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let catalog = self.catalog.clone();
        let seen = SeenSkus::new(Arc::clone(&self.free_skus));
        let input = Input {
            has_stock: true,
            has_products: sheet.has_products(),
            is_shop_export: false,
        };
        let set_stock = options.set_stock;
        let read = |batcher: Batcher| read_blocking(sheet.read(catalog, seen, set_stock, batcher));
        self.run(read, input, target, options, events).await
    }

    async fn run(
        &self,
        read: impl FnOnce(Batcher) -> Reading,
        input: Input,
        target: Arc<dyn ImportTarget>,
        options: ImportOptions,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<ImportReport, ImportError> {
        let read_shop = async {
            let currency = options.currency_for(self.catalog.currency().await?)?;
            let markets = self.catalog.markets().await.map_err(CatalogError::from)?;
            let locales = self
                .catalog
                .locale_tags()
                .await
                .map_err(CatalogError::from)?;
            Ok::<_, ImportFailure>((currency, markets, locales))
        };
        let (currency, markets, locales) = read_shop.await.map_err(|cause| ImportError {
            committed: ImportSummary::default(),
            cause,
        })?;
        let dry_run = options.dry_run;
        let seen = || SeenSkus::new(Arc::clone(&self.free_skus));
        let run = Arc::new(Run {
            importer: self.clone(),
            target,
            currency: currency.map_or_else(OnceLock::new, OnceLock::from),
            markets,
            locales,
            seen: (!options.allow_duplicates).then(seen),
            listed: options.complete.then(|| Listed::new(self.ids.next())),
            options,
            input,
            bundles: Bundles::default(),
            max_rows: AtomicUsize::new(batch::MAX_ROWS),
        });
        // The reader works while the database writes. It ends when the channel is closed.
        let (batcher, parsed) = Batcher::new(Arc::clone(&run));
        let reading = read(batcher);
        let stock = input.has_stock.then(ImportedStock::default);
        let mut writer = Writer::new(Arc::clone(&run), events, stock);
        let written = writer.write_all(parsed).await;
        let read = reading.await.map_err(io::Error::other);
        let summary = writer.summary;
        if !dry_run && summary.created + summary.updated >= MANY_CHANGES {
            // With old statistics the planner assumes an empty table and chooses slow plans.
            if let Err(error) = self.catalog.refresh_statistics().await {
                tracing::warn!(%error, "cannot update the query planner's statistics; listing products may be slow");
            }
        }
        let failed = |cause| ImportError {
            committed: summary,
            cause,
        };
        let file = written.and_then(|()| read?).map_err(failed)?;
        let missing = missing::find(&run, &summary, file.as_ref())
            .await
            .map_err(failed)?;
        Ok(ImportReport {
            summary,
            warnings: writer.warnings.to_vec(),
            file,
            missing,
            changes: Vec::new(),
        })
    }
}

/// Reads a CSV file on a thread that may block.
fn read_blocking(
    read: impl Future<Output = Result<Report, ImportFailure>> + Send + 'static,
) -> Reading {
    let runtime = Handle::current();
    tokio::task::spawn_blocking(move || runtime.block_on(read).map(Some))
}

/// Reads NDJSON. The lines of an incomplete batch are dropped if the input fails.
async fn read_lines(
    input: impl AsyncRead + Unpin,
    replace: bool,
    mut batcher: Batcher,
) -> Result<Option<Report>, ImportFailure> {
    let mut lines = Lines::with_limit(input, line::MAX_BYTES);
    while let Some(Line { number, text }) = lines.next().await? {
        match text.and_then(|text| ProductLine::read(number, text, replace)) {
            Ok(line) => batcher.add(line, Some(number)).await?,
            Err(reason) => {
                let line = number;
                batcher.reject(BadLine { line, reason }).await?;
            }
        }
    }
    batcher.flush().await?;
    Ok(None)
}
