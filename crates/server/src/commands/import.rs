use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context as _;
use clap::Args;
use futures_util::stream::{self, StreamExt as _};
use stanchion_catalog::ImportedImages;
use stanchion_importer::shop_file::{Format, MappedColumn, Mapping, ShopFileError, Warning};
use stanchion_importer::{
    ImportEvent, ImportFailure, ImportOptions, ImportReport, ImportedStock, Missing,
};
use stanchion_kernel::Author;
use stanchion_merchant::{Import, ImportFile, ImportInput, Products, ShopFileQueue};
use stanchion_shop::Shop;
use stanchion_store::StoreError;
use stanchion_storefront::CatalogCache;
use tokio::sync::mpsc;
use tokio_util::io::InspectReader;

use super::progress::Progress;
use super::{Session, print, print_json, printable};
use crate::database;

/// Import products from NDJSON, from Stanchion's CSV format, or from a Shopify or WooCommerce
/// export
///
/// The format is detected from the first bytes. A line with a known id, slug or SKU changes only
/// the fields and variants that it contains. Any other line creates a product. The report counts
/// variants. Invalid lines are skipped and reported with their line number and the reason, and the
/// command then exits with 1. Warnings do not affect the exit code. Imports are refused while the
/// switch `read-only` is on or `imports` is off.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: stanchion import products_export.csv --currency EUR --create\n\
                  Read a supplier's file: stanchion import list.csv --map 'Item no=sku' --map 'Net price=cost'\n\
                  Add Shopify's prices to a market: stanchion import products_export.csv --map 'Price / Sweden=price:se'\n\
                  Restore an export: stanchion import --replace products.ndjson"
)]
pub(crate) struct Arguments {
    /// Input file, or - for standard input. Several CSV files, such as the parts of an export, are
    /// one import
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Create the SQLite database if it does not exist
    #[arg(long)]
    create: bool,
    /// Print the report without writing anything
    #[arg(long)]
    dry_run: bool,
    /// Currency of the prices, such as EUR; needed only while the shop has none and the file does
    /// not state one
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// CSV: read the file as `stanchion`, `shopify`, `shopify_inventory` or `woocommerce`, instead
    /// of detecting its format
    #[arg(long)]
    format: Option<Format>,
    /// CSV: read a column as a field such as `sku`, `cost` or `attribute:brand`, or `ignore` it;
    /// can be repeated
    #[arg(long, value_name = "HEADER=FIELD")]
    map: Vec<MappedColumn>,
    /// CSV: the files have the whole catalog, so list the products and variants that they lack
    #[arg(long)]
    complete: bool,
    /// With --complete: archive the missing products, and disable the missing variants
    #[arg(long, requires = "complete")]
    withdraw: bool,
    /// CSV: also apply quantities to existing SKUs. An outdated file then overwrites the sales made
    /// since it was exported
    #[arg(long)]
    set_stock: bool,
    /// Let a future or past sale end a running one, which raises the price at once
    #[arg(long)]
    force: bool,
    /// Inventory CSV: name of the location in the file that corresponds to `default`
    #[arg(long, value_name = "NAME")]
    default_location: Option<String>,
    /// NDJSON: treat each line as complete, as in an export; missing fields get their default
    /// values, but missing variants stay
    #[arg(long)]
    replace: bool,
    /// NDJSON: accept several lines with the same SKU; the last one wins
    #[arg(long)]
    allow_duplicates: bool,
    /// Print JSON: one line for each invalid line, and the report in the last line
    #[arg(long)]
    json: bool,
}

/// Capacity of the queue of events to print.
const EVENTS: usize = 64;

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let mut files = Vec::new();
    for path in &arguments.files {
        files.push(open(path).await?);
    }
    let ImportFile { stream, file } = files.remove(0);
    let size = file
        .as_ref()
        .and_then(|file| Some(file.metadata().ok()?.len()));
    let read = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&read);
    let stream = InspectReader::new(stream, move |bytes: &[u8]| {
        counted.fetch_add(bytes.len() as u64, Ordering::Relaxed);
    });
    let is_missing =
        |error: &anyhow::Error| matches!(error.downcast_ref(), Some(StoreError::Missing(_)));
    let existing = match database::open(session).await {
        Err(error) if arguments.create && is_missing(&error) => None,
        opened => Some(opened?),
    };
    let shop_currency = match &existing {
        Some(store) => session.catalog(store).currency().await?,
        None => None,
    };
    let settings = session.config.shop();
    let input = ImportInput {
        first: ImportFile {
            stream: Box::new(stream),
            file,
        },
        further: (!files.is_empty()).then(|| stream::iter(files).map(Ok).boxed()),
        mapping: Mapping {
            format: arguments.format,
            columns: arguments.map,
        },
        directory: settings.media.directory(),
        queue: ShopFileQueue::default(),
        shop_currency,
        default_location: arguments.default_location,
        can_write_stock: true,
        options: ImportOptions {
            replace: arguments.replace,
            allow_duplicates: arguments.allow_duplicates,
            set_stock: arguments.set_stock,
            currency: arguments.currency,
            dry_run: arguments.dry_run,
            complete: arguments.complete,
            withdraw: arguments.withdraw,
            force: arguments.force,
        },
    };
    // A wrong file or option must not leave a new database.
    let import = Import::open(input, session.clock.now())
        .await
        .map_err(explain)?;
    let (store, _temporary) = match existing {
        Some(store) => (store, None),
        None if arguments.dry_run => database::open_or_temporary(session).await?,
        None => (database::create(session).await?, None),
    };
    let shop = Shop::open(&session.host(store, "import").await?, settings)?;
    let _pacing = super::pacing::follow_sales(&shop.host().store, &shop.host().guard.pacer);
    let products = Products::new(&shop, &CatalogCache::open(&shop)?);
    let (sender, events) = mpsc::channel(EVENTS);
    let progress = Progress::start(&session.clock, size.filter(|_| import.is_streamed()));
    let author = Author {
        id: "command:import".to_owned(),
        name: "stanchion import".to_owned(),
    };
    let import = products.import(import, author, sender).context(
        "cannot import now; `stanchion mitigate --help` shows how to list and end mitigations",
    )?;
    let (result, shown) = tokio::join!(import, show(events, progress, &read, arguments.json));
    let report = result?;
    shown?;
    if arguments.json {
        print_json(&report)?;
    } else {
        print_report(&report, &arguments.files, arguments.dry_run)?;
    }
    let failure = report.missing.and_then(|missing| missing.failure);
    Ok(if report.summary.failed == 0 && failure.is_none() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// Adds the proposed mapping to an error about the columns.
fn explain(failure: ImportFailure) -> anyhow::Error {
    let ImportFailure::Input(error) = &failure else {
        return failure.into();
    };
    let Some(ShopFileError::Columns { reason, columns }) =
        error.get_ref().and_then(|inner| inner.downcast_ref())
    else {
        return failure.into();
    };
    let options = columns.iter().filter_map(|column| {
        let header = column.header.replace('\'', r"'\''");
        Some(format!(" --map '{header}={}'", column.proposal.as_ref()?))
    });
    let options: String = options.collect();
    let hint = if options.is_empty() {
        "the options are --map 'HEADER=FIELD' and --format"
    } else {
        "check this proposal:"
    };
    anyhow::Error::msg(printable(&format!("{reason}; {hint}{options}")))
}

/// Opens the input. A regular file is also returned for random access.
async fn open(path: &Path) -> anyhow::Result<ImportFile> {
    if path == Path::new("-") {
        return Ok(ImportFile::streamed(tokio::io::stdin()));
    }
    let input = tokio::fs::File::open(path).await;
    let input = input.with_context(|| format!("cannot open {}", path.display()))?;
    let file = input.try_clone().await?.into_std().await;
    let is_regular = file.metadata()?.is_file();
    Ok(ImportFile {
        stream: Box::new(input),
        file: is_regular.then_some(file),
    })
}

async fn show(
    mut events: mpsc::Receiver<ImportEvent>,
    mut progress: Progress,
    read: &AtomicU64,
    json: bool,
) -> anyhow::Result<()> {
    while let Some(event) = events.recv().await {
        match event {
            ImportEvent::BadLine(bad) if json => print_json(&bad)?,
            ImportEvent::BadLine(bad) => {
                progress.print(&printable(&format!("line {}: {}", bad.line, bad.reason)));
            }
            ImportEvent::Progress(so_far) => progress.show(read.load(Ordering::Relaxed), || {
                format!("{} variants", so_far.lines)
            }),
        }
    }
    progress.finish();
    Ok(())
}

fn describe_warning(warning: &Warning, unit: &str) -> [String; 2] {
    let Warning {
        message,
        count,
        line,
        example,
        ..
    } = warning;
    let colon = if example.is_empty() { "" } else { ": " };
    [
        format!("warning   {message}"),
        format!("          {count} ×, for example in {unit} {line}{colon}{example}"),
    ]
}

fn print_report(
    ImportReport {
        summary,
        warnings,
        file,
        missing,
        ..
    }: &ImportReport,
    paths: &[PathBuf],
    dry_run: bool,
) -> io::Result<()> {
    let counts = format!(
        "{} created, {} updated, {} unchanged, {} failed",
        summary.created, summary.updated, summary.unchanged, summary.failed
    );
    let mut lines = Vec::new();
    if let (Some(file), Some(ImportedStock { applied, skipped })) = (file, summary.stock) {
        let hint = |count, text| if count > 0 { text } else { "" };
        let existing = hint(
            skipped.saturating_sub(summary.failed),
            "; existing SKUs need --set-stock",
        );
        match file.format {
            Format::ShopifyInventory => lines.extend([
                "format    Shopify inventory CSV".to_owned(),
                format!("rows      {counts}"),
            ]),
            Format::Stanchion => lines.extend([
                "format    Stanchion CSV".to_owned(),
                format!("rows      {counts}"),
            ]),
            format => lines.extend([
                format!("format    {format:?} CSV"),
                format!("products  {}", file.products),
                format!("variants  {counts}"),
            ]),
        }
        if paths.len() > 1 {
            for (path, row) in paths.iter().zip(&file.first_rows) {
                lines.push(format!("file      {} starts at row {row}", path.display()));
            }
        }
        lines.push(format!(
            "stock     {applied} counts applied, {skipped} skipped{existing}"
        ));
        lines.extend(summary.images.into_iter().flat_map(describe_images));
        let warnings = file.warnings.iter().chain(warnings);
        lines.extend(warnings.flat_map(|warning| describe_warning(warning, "row")));
        if !file.private_columns.is_empty() {
            lines.push(format!("private   {}", file.private_columns.join(", ")));
        }
        if !file.ignored_columns.is_empty() {
            lines.push(format!("ignored   {}", file.ignored_columns.join(", ")));
        }
    } else {
        lines.push(format!("{} variants: {counts}", summary.lines));
        lines.extend(
            warnings
                .iter()
                .flat_map(|warning| describe_warning(warning, "line")),
        );
    }
    lines.extend(missing.iter().flat_map(describe_missing));
    lines.extend(dry_run.then(|| "This was a dry run: nothing was written.".to_owned()));
    lines
        .iter()
        .try_for_each(|line| print(printable(line).trim_end()))
}

fn describe_missing(missing: &Missing) -> Vec<String> {
    let counts = format!(
        "{} products and {} further variants",
        missing.products, missing.variants
    );
    let outcome = match &missing.failure {
        Some(failure) => failure.clone(),
        None if missing.items.is_empty() => "nothing".to_owned(),
        None if missing.withdrawn => format!("{counts}, withdrawn"),
        None => format!("{counts}; add --withdraw to take them off sale"),
    };
    let items = missing.items.iter().map(|item| {
        format!(
            "          {} {}",
            item.slug,
            item.sku.as_deref().unwrap_or_default()
        )
    });
    std::iter::once(format!("missing   {outcome}"))
        .chain(items)
        .collect()
}

fn describe_images(images: ImportedImages) -> Vec<String> {
    let ImportedImages {
        present,
        waiting,
        failed,
        removed,
        kept,
    } = images;
    let counts = format!(
        "images    {present} present, {waiting} waiting, {failed} failed, {removed} removed"
    );
    let remarks = [
        (
            kept,
            "kept from earlier imports until their replacements are ready",
        ),
        (waiting, "to be downloaded when the server or a worker runs"),
        (
            failed,
            "to be tried again; if they fail again, see `stanchion jobs list --state dead --queue images`",
        ),
    ];
    let remarks = remarks.into_iter().filter(|(count, _)| *count > 0);
    let remarks = remarks.map(|(count, remark)| format!("          {count} {remark}"));
    std::iter::once(counts).chain(remarks).collect()
}
