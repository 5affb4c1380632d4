use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use bytes::Bytes;
use clap::{Args, ValueEnum};
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use stanchion_catalog::{Audience, CatalogError};
use stanchion_importer::{ExportOptions, export, paced};
use stanchion_kernel::{AtomicFile, Pacer};
use stanchion_merchant::export_sheet;
use stanchion_stock::Locations;

use super::Session;
use super::progress::Progress;
use crate::database;

/// Export all products as JSON lines or as CSV, oldest first
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion export > products.ndjson")]
pub(crate) struct Arguments {
    /// Output file or pipe; defaults to standard output. A file is replaced only when the export is
    /// complete
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Output format (defaults to `csv` if the file name ends with .csv, and to `ndjson` otherwise)
    #[arg(long)]
    format: Option<Format>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    /// Complete products, one on each line
    Ndjson,
    /// A file for spreadsheets with one row for each variant, with quantities and without
    /// components
    Csv,
}

type Chunks = BoxStream<'static, Result<Bytes, CatalogError>>;

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = database::open(session).await?;
    let catalog = session.catalog(&store);
    let pacer = Pacer::new(session.clock.clone());
    let _pacing = super::pacing::follow_sales(&store, &pacer);
    let extension = arguments.output.as_ref().and_then(|path| path.extension());
    let is_named_csv = extension.is_some_and(|extension| extension.eq_ignore_ascii_case("csv"));
    let options = ExportOptions {
        complete: false,
        audience: Audience::Editor,
    };
    let chunks = match (arguments.format, is_named_csv) {
        (Some(Format::Csv), _) | (None, true) => {
            let stock = (session.stock(&store), Locations::new(&store));
            export_sheet(&catalog, options.audience, &[], Some(stock), &pacer).boxed()
        }
        _ => paced(&pacer, export(&catalog, options)).boxed(),
    };
    let Some(path) = &arguments.output else {
        write(chunks, &mut std::io::stdout(), session).await?;
        return Ok(ExitCode::SUCCESS);
    };
    let cannot_write = || format!("cannot write {}", path.display());
    let mut file = AtomicFile::create(path).with_context(cannot_write)?;
    write(chunks, &mut file, session).await?;
    file.commit().with_context(cannot_write)?;
    Ok(ExitCode::SUCCESS)
}

async fn write(mut chunks: Chunks, out: &mut impl Write, session: &Session) -> anyhow::Result<()> {
    let mut progress = Progress::start(&session.clock, None);
    let mut bytes = 0;
    let mut lines = 0;
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk?;
        out.write_all(&chunk).context("cannot write the export")?;
        bytes += chunk.len() as u64;
        lines += chunk.iter().filter(|byte| **byte == b'\n').count();
        progress.show(bytes, || format!("{lines} lines"));
    }
    out.flush().context("cannot write the export")?;
    progress.finish();
    Ok(())
}
