use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::Args;
use futures_util::StreamExt as _;
use stanchion_catalog::{Catalog, ExportOptions, Status};
use stanchion_kernel::AtomicFile;

use super::Session;
use super::progress::Progress;
use crate::database;

/// Export all products as JSON lines, sorted by SKU
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion export > products.ndjson")]
pub(crate) struct Arguments {
    /// Output file, which is replaced when the export is complete, or a pipe; without it, standard output
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Statuses of exported products: all, so that an import recreates the whole catalog.
const STATUSES: [Status; 3] = [Status::Draft, Status::Active, Status::Archived];

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = database::open(session).await?;
    let catalog = session.catalog(&store);
    let Some(path) = &arguments.output else {
        write(&catalog, &mut std::io::stdout(), session).await?;
        return Ok(ExitCode::SUCCESS);
    };
    let cannot_write = || format!("cannot write {}", path.display());
    let mut file = AtomicFile::create(path).with_context(cannot_write)?;
    write(&catalog, &mut file, session).await?;
    file.commit().with_context(cannot_write)?;
    Ok(ExitCode::SUCCESS)
}

async fn write(catalog: &Catalog, out: &mut impl Write, session: &Session) -> anyhow::Result<()> {
    let mut progress = Progress::start(&session.clock, None);
    let options = ExportOptions {
        complete: false,
        private: true,
    };
    let mut chunks = std::pin::pin!(catalog.export_with(&STATUSES, options));
    let (mut bytes, mut lines) = (0, 0);
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk?;
        out.write_all(&chunk).context("cannot write the export")?;
        bytes += chunk.len() as u64;
        lines += chunk.iter().filter(|byte| **byte == b'\n').count();
        progress.show(bytes, || format!("{lines} products"));
    }
    out.flush().context("cannot write the export")?;
    progress.finish();
    Ok(())
}
