//! Imports of NDJSON and of shop files.

mod galleries;
mod inventory;
mod preview;

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Cursor, ErrorKind};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use serde_json::Value;
use stanchion_catalog::shop_file::{
    self, DETECT_BYTES, Format, Inventory, Reader, Sheet, ShopFileError, Variant, Warning,
};
use stanchion_catalog::{
    BACKORDER_LIMIT, CatalogError, Edit, FieldError, ImportError, ImportEvent, ImportFailure,
    ImportOptions, ImportReport, ImportSummary, ImportTarget, ImportedImages, NewProduct,
    Precondition, Preview, Product, StatedQuantity, StatedStock, Upserted,
};
use stanchion_guard::Switch;
use stanchion_jobs::JobsError;
use stanchion_kernel::Timestamp;
use stanchion_stock::{COUNT_CHUNK, Configure, Count, Counted, Refusal, StockError, StockRow};
use stanchion_store::{StoreError, Tx};
use stanchion_web::guard::SwitchedOff;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::mpsc;
use tokio_util::io::{ReaderStream, StreamReader};

use self::inventory::InventoryImport;
use super::Products;
use super::shop_files::{AdmittedFile, ShopFileQueue, Turn};
use crate::images::StatedImages;
use crate::{Sales, ShopError};

/// Largest part of an import that is read without a look at the switch `read-only`.
const CHUNK_BYTES: usize = 64 << 10;
/// Largest size of a shop file that is copied to a temporary file. `http.max_streams` bounds their number.
const MAX_SPOOLED_BYTES: u64 = 256 << 20;

type Stream = Box<dyn AsyncRead + Send + Unpin>;

/// The input of an import, before its format is known.
pub struct ImportInput {
    /// Its bytes.
    pub stream: Stream,
    /// The regular file that `stream` reads, if there is one. Otherwise a shop file is copied, because it is read twice.
    pub file: Option<File>,
    /// Directory for that copy.
    pub directory: PathBuf,
    /// Queue in which a shop file waits for the earlier ones.
    pub queue: ShopFileQueue,
    /// The shop's currency, if it has one.
    pub shop_currency: Option<String>,
    /// Name of the location in an inventory export that is `default` here.
    pub default_location: Option<String>,
    /// Whether the caller may change the stock of existing products. Otherwise a row fails if it would do so as a side effect.
    pub can_write_stock: bool,
    /// Further options.
    pub options: ImportOptions,
}

/// An input whose options fit its format.
pub struct Import {
    source: Source,
    can_write_stock: bool,
    options: ImportOptions,
}

enum Source {
    Lines(Stream),
    ShopFile(Box<Reader<AdmittedFile>>, Turn),
    Sheet(Box<Sheet<AdmittedFile>>, Turn),
    /// An inventory export with the name of the default location.
    Inventory(Box<Inventory<AdmittedFile>>, Option<String>),
}

impl Source {
    /// Reads a CSV file once. It blocks.
    fn open(
        (file, turn): (AdmittedFile, Turn),
        format: Option<Format>,
        (currency, default_location): (Option<String>, Option<String>),
        now: Timestamp,
    ) -> Result<Self, ShopFileError> {
        Ok(match (format, currency) {
            (Some(Format::Stanchion), _) => Self::Sheet(Box::new(Sheet::open(file)?), turn),
            (Some(Format::Shopify | Format::WooCommerce), Some(currency)) => {
                let reader = Reader::open(file, &shop_file::Options { currency, now })?;
                Self::ShopFile(Box::new(reader), turn)
            }
            _ => Self::Inventory(Box::new(Inventory::open(file)?), default_location),
        })
    }
}

impl Import {
    /// Recognizes the format of an input, and checks a shop file completely. It needs no database.
    ///
    /// # Errors
    /// [`ImportFailure::Options`] or [`ImportFailure::Input`].
    pub async fn open(mut input: ImportInput, now: Timestamp) -> Result<Self, ImportFailure> {
        let start = read_start(&mut input.stream).await?;
        let format = shop_file::detect(&start).map_err(io::Error::from)?;
        let options = input.options;
        let can_write_stock = input.can_write_stock;
        let stream = Cursor::new(start).chain(input.stream);
        let refuse = |reason: &str| Err(ImportFailure::Options(reason.to_owned()));
        let currency = options.currency_for(input.shop_currency)?;
        match format {
            _ if input.default_location.is_some() && format != Some(Format::ShopifyInventory) => {
                return refuse(
                    "the default location option applies only to a Shopify inventory export: leave it out",
                );
            }
            None if !options.set_stock => {
                let source = Source::Lines(Box::new(stream));
                return Ok(Self {
                    source,
                    can_write_stock,
                    options,
                });
            }
            None => {
                return refuse(
                    "the option to set the stock applies only to CSV, but this is NDJSON: leave it out",
                );
            }
            _ if options.replace || options.allow_duplicates => {
                return refuse(
                    "the options to replace products and to allow duplicates apply only to NDJSON, but this is CSV: leave them out",
                );
            }
            Some(Format::Shopify | Format::WooCommerce) if currency.is_none() => {
                return refuse(
                    "the shop has no currency yet, and this export does not name one: add it, as in `--currency EUR` or `?currency=EUR`",
                );
            }
            Some(_) => {}
        }
        let file = match input.file {
            Some(file) => file,
            None => spool(stream, input.directory).await?,
        };
        let turn = input.queue.wait().await;
        let file = AdmittedFile::new(file, &turn);
        let open = move || {
            Source::open(
                (file, turn),
                format,
                (currency, input.default_location),
                now,
            )
        };
        let opened = tokio::task::spawn_blocking(open).await;
        let source = opened.map_err(io::Error::other)?.map_err(io::Error::from)?;
        Ok(Self {
            source,
            can_write_stock,
            options,
        })
    }

    /// Whether the import can change the quantities of existing products.
    pub fn changes_stock(&self) -> bool {
        self.options.set_stock || matches!(self.source, Source::Inventory(..))
    }

    /// Whether the input is read while it is imported, so that its position shows the progress.
    pub fn is_streamed(&self) -> bool {
        matches!(self.source, Source::Lines(_))
    }
}

/// Reads enough to recognize CSV. It stops early for other input, because a client can wait for the response to its first line.
async fn read_start(stream: &mut Stream) -> io::Result<Vec<u8>> {
    let mut start = Vec::with_capacity(DETECT_BYTES);
    while start.len() < DETECT_BYTES && stream.read_buf(&mut start).await? > 0 {
        let text = start.trim_ascii_start();
        let end = text.iter().position(|byte| *byte == b'\n');
        let is_one_column = |end| !text[..end].iter().any(|byte| b",;\t".contains(byte));
        if text.starts_with(b"{") || end.is_some_and(is_one_column) {
            break;
        }
    }
    Ok(start)
}

/// Copies a stream to a file without a name, which not even a killed process leaves behind.
async fn spool(stream: impl AsyncRead + Unpin, directory: PathBuf) -> io::Result<File> {
    let of_disk = |error| io::Error::other(ShopError::File(error));
    let file = std::fs::create_dir_all(&directory).and_then(|()| tempfile::tempfile_in(directory));
    let mut file = tokio::fs::File::from_std(file.map_err(of_disk)?);
    let mut chunks = ReaderStream::with_capacity(stream, CHUNK_BYTES);
    let mut bytes = 0;
    while let Some(chunk) = chunks.next().await.transpose()? {
        bytes += chunk.len() as u64;
        if bytes > MAX_SPOOLED_BYTES {
            let reason = "it is CSV with more than 256 MiB: give its path to `stanchion import`";
            return Err(io::Error::new(ErrorKind::FileTooLarge, reason));
        }
        file.write_all(&chunk).await.map_err(of_disk)?;
    }
    file.flush().await.map_err(of_disk)?;
    Ok(file.into_std().await)
}

impl Products {
    /// Checks the switches `read-only` and `imports`.
    pub(crate) fn check_imports(&self) -> Result<(), SwitchedOff> {
        self.check_writable()?;
        self.0.host.guard.require_default(&Switch::Imports)
    }

    /// Returns an import, which runs when it is awaited. See [`Catalog::import`](stanchion_catalog::Catalog::import).
    ///
    /// # Errors
    /// If the switch `read-only` or `imports` refuses it. If `read-only` is enabled later, the input ends with an I/O error that contains
    /// [`SwitchedOff`]; batches that were read before are still written.
    pub fn import(
        &self,
        Import {
            source,
            can_write_stock,
            options,
        }: Import,
        events: mpsc::Sender<ImportEvent>,
    ) -> Result<BoxFuture<'static, Result<ImportReport, ImportError>>, SwitchedOff> {
        self.check_imports()?;
        let target = Arc::new(Target {
            products: self.clone(),
            dry_run: options.dry_run,
            can_write_stock,
            warnings: Mutex::default(),
            images: Mutex::default(),
            preview: Preview::default(),
        });
        let Self(inner) = self.clone();
        Ok(Box::pin(async move {
            let mut outcome = match source {
                Source::Lines(input) => {
                    let chunks = ReaderStream::with_capacity(input, CHUNK_BYTES);
                    let checked = Arc::clone(&target);
                    let input =
                        StreamReader::new(chunks.map(move |chunk| checked.check().and(chunk)));
                    inner
                        .catalog
                        .import(input, Some(target.clone()), options, events)
                        .await
                }
                Source::Inventory(file, default_location) => {
                    let options = (options.set_stock, default_location);
                    let report = InventoryImport::run(&target, file, options, &events).await?;
                    return target.with_changes(report).await;
                }
                Source::Sheet(sheet, _turn) => {
                    inner
                        .catalog
                        .import_sheet(*sheet, target.clone(), options, events)
                        .await
                }
                Source::ShopFile(reader, _turn) => {
                    let target = Arc::clone(&target);
                    inner
                        .catalog
                        .import_shop_file(*reader, target, options, events)
                        .await
                }
            };
            if let Ok(report) = &mut outcome {
                target.complete(report);
            }
            // An import that an outage has stopped before its first commit must not empty the cache.
            if !target.dry_run
                && !matches!(
                    &outcome,
                    Err(ImportError {
                        committed: ImportSummary { lines: 0, .. },
                        ..
                    })
                )
            {
                inner.cache.apply_write(None).await;
            }
            target.with_changes(outcome?).await
        }))
    }
}

/// The stock and the images of an import.
struct Target {
    products: Products,
    dry_run: bool,
    can_write_stock: bool,
    warnings: Mutex<Vec<Warning>>,
    images: Mutex<ImportedImages>,
    preview: Preview,
}

impl Target {
    fn images(&self) -> MutexGuard<'_, ImportedImages> {
        self.images.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn warnings(&self) -> MutexGuard<'_, Vec<Warning>> {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds its warnings and images to the report of a file.
    fn complete(&self, report: &mut ImportReport) {
        if let Some(file) = &mut report.file {
            file.warnings.append(&mut self.warnings());
            report.summary.images = (file.format != Format::Stanchion).then(|| *self.images());
        }
    }

    /// Counts the stock of existing products, or foresees the results in a dry run.
    async fn count(&self, counts: &[Count]) -> Result<Vec<Counted>, CatalogError> {
        let sales = Sales::new(self.products.clone());
        let mut results = Vec::new();
        for counts in counts.chunks(COUNT_CHUNK) {
            if self.dry_run {
                let counted = self.products.stock().preview_counts(counts).await;
                let counted = counted.map_err(to_catalog)?;
                self.preview_quantities(counts, &counted).await?;
                results.extend(counted);
            } else {
                // Without a result, another client has just deleted or renamed the product.
                let counted = sales.count(counts).await.map_err(to_catalog)?;
                results.extend(
                    counted
                        .into_iter()
                        .map(|result| result.unwrap_or(Counted::Locked)),
                );
            }
        }
        Ok(results)
    }

    /// Refuses a change of an existing product's stock unless the caller has the scope for it.
    fn check_stock_scope(&self, pointer: &str) -> Result<(), CatalogError> {
        if self.can_write_stock {
            return Ok(());
        }
        let message =
            "would change the stock of an existing product, which requires the scope `stock:write`";
        Err(invalid(pointer, message.to_owned()))
    }

    fn warn(&self, new: Warning) {
        let mut warnings = self.warnings();
        match warnings.iter_mut().find(|warning| warning.kind == new.kind) {
            Some(known) => known.count += new.count,
            None => warnings.push(new),
        }
    }
}

#[async_trait]
impl ImportTarget for Target {
    fn check(&self) -> io::Result<()> {
        // Only a refusal counts as a request that depends on the switch.
        let switches = &self.products.0.host.guard.mitigations;
        if switches.switch(&Switch::ReadOnly).is_enabled {
            self.products.check_writable().map_err(io::Error::other)?;
        }
        Ok(())
    }

    fn preview(&self) -> &Preview {
        &self.preview
    }

    async fn rename(
        &self,
        product: &Product,
        patch: Value,
        available: Option<i64>,
    ) -> Result<(), CatalogError> {
        let products = &self.products;
        let old = &product.sku;
        let row = products.stock().rows(vec![old.clone()]).await?.pop();
        if let Some(current) = row.clone().filter(|row| row.held() > 0) {
            let until = None;
            return Err(to_catalog(StockError::Reserved { current, until }));
        }
        // A new option divides the units among several variants, so this one keeps only its part.
        let options = patch["options"].as_array().map_or(0, Vec::len);
        let count = row
            .zip(available.map(|units| units.max(0)))
            .filter(|(row, units)| options > product.options.len() && *units < row.available())
            .map(|(row, units)| Count {
                sku: row.sku,
                on_hand: units,
                expected: Some(row.on_hand),
                excludes_confirmed: true,
                ..Count::default()
            });
        if count.is_some() {
            self.check_stock_scope("/options")?;
        }
        if self.dry_run {
            let counted = self.count(count.as_slice()).await?;
            return counted.into_iter().try_for_each(applied);
        }
        let unchanged = Precondition::same_stock(product);
        let changed = products.change_and_count(
            product.id,
            &unchanged,
            Some(Edit::Patch(patch)),
            crate::WriteOff::Forbidden,
            count.as_ref(),
        );
        changed.await.map(drop).map_err(to_catalog)
    }

    async fn write_bundle(&self, sku: &str, edit: Edit) -> Result<Upserted, CatalogError> {
        let products = &self.products;
        let stored = products
            .catalog()
            .products_by_sku(&[sku], 1)
            .await?
            .pop()
            .flatten();
        if self.dry_run {
            let refusal = match products.stock().rows(vec![sku.to_owned()]).await?.pop() {
                Some(current) if current.bundle_count > 0 => Refusal::IsComponent {
                    sku: current.sku,
                    bundles: current.bundle_count,
                },
                Some(current) if current.has_units() => Refusal::HasUnits { current },
                _ => {
                    self.preview.add_edit(stored.as_ref(), &edit);
                    return Ok(stored.map_or(Upserted::Created, |_| Upserted::Updated));
                }
            };
            return Err(to_catalog(StockError::Refused(refusal)));
        }
        let written = match (stored, edit) {
            (Some(stored), edit) => {
                let changed = products
                    .change_product(
                        stored.id,
                        &Precondition::same_stock(&stored),
                        Some(edit),
                        crate::WriteOff::Forbidden,
                    )
                    .await;
                changed.map(|_| Upserted::Updated)
            }
            (None, Edit::Replace(new)) => products.create(*new).await.map(|_| Upserted::Created),
            (None, Edit::Patch(patch)) => products
                .create(NewProduct::from_patch(&patch)?)
                .await
                .map(|_| Upserted::Created),
        };
        written.map_err(to_catalog)
    }

    async fn first_stock(&self, tx: &mut Tx, stocks: &[&StatedStock]) -> Result<(), CatalogError> {
        let stock = self.products.stock();
        let limits: Vec<_> = stocks
            .iter()
            .filter_map(|stock| new_limit(stock, None))
            .collect();
        if !limits.is_empty() {
            let results = stock.configure_all(limits, tx).await.map_err(to_catalog)?;
            results
                .into_iter()
                .try_for_each(|result| result.map(drop))
                .map_err(to_catalog)?;
        }
        let counts: Vec<_> = stocks.iter().filter_map(|stock| new_count(stock)).collect();
        let counted = stock.count(&counts, Some("import"), Some(tx)).await;
        counted
            .map_err(to_catalog)?
            .into_iter()
            .try_for_each(applied)
    }

    async fn later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError> {
        let rows = self
            .products
            .stock()
            .rows(stocks.iter().map(|stock| stock.sku.clone()).collect())
            .await?;
        let rows: HashMap<_, _> = rows.iter().map(|row| (&row.sku, row)).collect();
        let sales = Sales::new(self.products.clone());
        let mut results = Vec::new();
        for stock in stocks {
            let row = rows.get(&stock.sku).copied();
            // The components of a bundle have limits of their own.
            let limit =
                new_limit(stock, row).filter(|_| row.is_none_or(|row| row.components.is_empty()));
            results.push(match limit {
                Some(_) if !self.can_write_stock => {
                    self.check_stock_scope("/backorder_limit").map(|()| false)
                }
                Some(limit) if !self.dry_run => {
                    match sales.configure(limit).await.map_err(to_catalog) {
                        Err(error @ CatalogError::Store(_)) => return Err(error),
                        result => result.map(|_| true),
                    }
                }
                limit => Ok(limit.is_some()),
            });
        }
        let counts = stocks
            .iter()
            .zip(&mut results)
            .filter_map(|(stock, result)| Some((new_count(stock)?, result)));
        let (counts, slots): (Vec<_>, Vec<_>) = counts.unzip();
        for ((counted, count), slot) in self
            .count(&counts)
            .await?
            .into_iter()
            .zip(&counts)
            .zip(slots)
        {
            let result = match counted {
                Counted::Changed(_) => {
                    if let Ok(is_changed) = slot {
                        *is_changed = true;
                    }
                    Ok(())
                }
                // The same sheet was imported before.
                Counted::Conflict(row) if row.on_hand == count.on_hand => Ok(()),
                Counted::Conflict(StockRow { on_hand, .. }) => Err(invalid(
                    "/quantity",
                    format!(
                        "is not applied, because the stock has changed since the export and is now {on_hand}: export it again"
                    ),
                )),
                other => applied(other),
            };
            if let Err(error) = result {
                *slot = Err(error);
            }
        }
        Ok(results)
    }

    async fn link_images(&self, variants: &[&Variant]) -> Result<(), CatalogError> {
        let (lists, ignored) = galleries::complete(self.products.catalog(), variants).await?;
        ignored.into_iter().for_each(|warning| self.warn(warning));
        let stated = self.products.state_images(&lists, self.dry_run).await;
        let StatedImages {
            skipped, images, ..
        } = stated.map_err(to_catalog)?;
        *self.images() += images;
        if let (1.., Some(byte_limit)) = (
            skipped,
            variants.iter().max_by_key(|variant| variant.images.len()),
        ) {
            self.warn(Warning {
                count: skipped,
                ..Warning::new("skipped_images", byte_limit.line, &byte_limit.sku)
            });
        }
        Ok(())
    }
}

/// Returns the change of a backorder limit that a file asks for. A limit that the merchant has chosen stays, even if it is 0.
fn new_limit(stock: &StatedStock, row: Option<&StockRow>) -> Option<Configure> {
    let present = row.and_then(|row| row.has_backorder_limit.then_some(row.backorder_limit));
    let backorder_limit = match (stock.backorders?, present) {
        (true, None) => Some(BACKORDER_LIMIT),
        (false, Some(BACKORDER_LIMIT)) => None,
        _ => return None,
    };
    Some(Configure {
        sku: stock.sku.clone(),
        backorder_limit,
        resets_backorder_limit: backorder_limit.is_none(),
        ..Configure::default()
    })
}

fn new_count(stock: &StatedStock) -> Option<Count> {
    let sku = stock.sku.clone();
    Some(match stock.quantity? {
        StatedQuantity::Available(units) => Count {
            sku,
            on_hand: units.max(0),
            excludes_confirmed: true,
            unshipped: Some((-units).max(0)),
            ..Count::default()
        },
        StatedQuantity::OnHand { units, exported } => Count {
            sku,
            on_hand: units.max(0),
            expected: exported,
            ..Count::default()
        },
    })
}

/// Turns the refusal of a count into the error of its row.
pub(super) fn applied(counted: Counted) -> Result<(), CatalogError> {
    let reason = match counted {
        Counted::Changed(_) | Counted::Unchanged(_) => return Ok(()),
        Counted::Refused(refusal) => refusal.to_string(),
        Counted::Invalid(invalid) => invalid.to_string(),
        Counted::Conflict(_) | Counted::Superseded | Counted::Locked => {
            "another client is changing the stock".to_owned()
        }
    };
    Err(invalid(
        "/quantity",
        format!("is not applied, because {reason}"),
    ))
}

fn invalid(pointer: &str, message: String) -> CatalogError {
    let pointer = pointer.to_owned();
    CatalogError::Invalid(vec![FieldError { pointer, message }])
}

/// Converts an error for the writer of the import, which continues after any but [`CatalogError::Store`].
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
        | ShopError::Stock(StockError::TooManyLocations)) => {
            invalid("/sku", format!("is rejected, because {error}"))
        }
        other => StoreError::Unavailable(other.to_string()).into(),
    }
}
