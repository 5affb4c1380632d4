use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context as _;
use clap::Args;
use serde_json::json;
use stanchion_catalog::{ImportEvent, ImportOptions, ImportSummary};
use stanchion_shop::Products;
use tokio::io::AsyncRead;
use tokio::sync::mpsc;
use tokio_util::io::InspectReader;

use super::progress::Progress;
use super::{Session, print, print_json};
use crate::database;

/// Import products from JSON lines
///
/// A line with a known SKU changes only the fields that it contains. A line with a new SKU creates a product. Invalid lines are
/// skipped and reported with their number and the reason; the exit code is then 1.
/// The switches `read-only` and `imports` refuse an import.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion import prices.ndjson\n\
                  Restore an export: stanchion import --replace products.ndjson")]
pub(crate) struct Arguments {
    /// Input file, or - for standard input
    file: PathBuf,
    /// Create the SQLite database if it does not exist
    #[arg(long)]
    create: bool,
    /// Treat each line as the complete product, as in an export; missing fields get their default values
    #[arg(long)]
    replace: bool,
    /// Accept several lines with the same SKU; the last one wins
    #[arg(long)]
    allow_duplicates: bool,
    /// Print JSON: one line for each invalid line, and the counts in the last line
    #[arg(long)]
    json: bool,
}

/// Capacity of the queue of events to print.
const EVENTS: usize = 64;

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let (input, size) = open(&arguments.file).await?;
    let store = if arguments.create {
        database::create(session).await?
    } else {
        database::open(session).await?
    };
    let host = session.host(store, "import").await?;
    let products = Products::new(&host, &session.config.shop())?;
    let read = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&read);
    let input = InspectReader::new(input, move |bytes: &[u8]| {
        counted.fetch_add(bytes.len() as u64, Ordering::Relaxed);
    });
    let (sender, events) = mpsc::channel(EVENTS);
    let progress = Progress::start(&session.clock, size);
    let options = ImportOptions {
        replace: arguments.replace,
        allow_duplicates: arguments.allow_duplicates,
    };
    let import = products.import(Box::new(input), options, sender);
    let import = import.context(
        "cannot import now; `stanchion mitigate --help` shows how to list and end mitigations",
    )?;
    let (result, shown) = tokio::join!(import, show(events, progress, &read, arguments.json));
    let summary = result?;
    shown?;
    report(summary, arguments.json)?;
    Ok(if summary.failed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

async fn open(file: &Path) -> anyhow::Result<(Box<dyn AsyncRead + Send + Unpin>, Option<u64>)> {
    if file == Path::new("-") {
        return Ok((Box::new(tokio::io::stdin()), None));
    }
    let shown = file.display();
    let input = tokio::fs::File::open(file).await;
    let input = input.with_context(|| format!("cannot open {shown}"))?;
    let size = input
        .metadata()
        .await
        .with_context(|| format!("cannot read {shown}"))?
        .len();
    Ok((Box::new(input), Some(size)))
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
                progress.print(&format!("line {}: {}", bad.line, bad.reason));
            }
            ImportEvent::Progress(so_far) => progress.show(read.load(Ordering::Relaxed), || {
                format!("{} lines", so_far.lines)
            }),
        }
    }
    progress.finish();
    Ok(())
}

fn report(summary: ImportSummary, json: bool) -> anyhow::Result<()> {
    if json {
        return print_json(&json!({ "summary": summary }));
    }
    let ImportSummary {
        lines,
        created,
        updated,
        unchanged,
        failed,
    } = summary;
    print(format_args!(
        "{lines} lines: {created} created, {updated} updated, {unchanged} unchanged, {failed} failed"
    ))?;
    Ok(())
}
