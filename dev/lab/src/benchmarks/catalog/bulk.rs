//! Speed of import and export, and their memory for different numbers of products.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::time::Duration;

use anyhow::ensure;
use stanchion_kernel::Clock;

use super::{Bench, Database};
use crate::server::memory_mib;

const HOUR: Duration = Duration::from_secs(3_600);
const COPY: &str = include_str!("copy.sql");

pub(super) async fn measure(
    bench: &mut Bench,
    products: usize,
    lines: usize,
) -> anyhow::Result<()> {
    let (small, large) = (bench.path("small.ndjson"), bench.path("large.ndjson"));
    generate(&small, products)?;
    generate(&large, lines)?;
    let targets = [20_000.0, 10_000.0];
    for (database, target) in bench.databases().iter().zip(targets) {
        let (rate, memory) = import(bench, database, &small, products).await?;
        bench.report.row(
            &format!("import into {}", database.name),
            format!("{rate:.0} products/s"),
            format!("{products} products, peak memory {memory:.0} MiB"),
            &format!("≥ {target:.0}/s"),
            Some(rate >= target),
        );
        if database.name == "PostgreSQL" {
            let copy = copy_rate(bench, products).await?;
            bench.report.row(
                "import into PostgreSQL beside `COPY` into the same indexes",
                format!("{:.2} × `COPY`", rate / copy),
                format!("`COPY`: {copy:.0} products/s"),
                "> 1 × `COPY`",
                Some(rate > copy),
            );
        }
    }
    let empty = Database {
        name: "SQLite",
        url: format!("sqlite:{}", bench.path("large.db").display()),
    };
    let (rate, memory) = import(bench, &empty, &large, lines).await?;
    let (out_rate, out_memory) = command(bench, &empty, &["export"], lines).await?;
    bench.report.row(
        &format!("memory of an import of {lines} lines into {}", empty.name),
        format!("peak {memory:.0} MiB"),
        format!("{rate:.0} products/s"),
        "independent of the number of lines",
        None,
    );
    bench.report.row(
        &format!("memory of an export of {lines} lines from {}", empty.name),
        format!("peak {out_memory:.0} MiB"),
        format!("{out_rate:.0} products/s"),
        "independent of the number of lines",
        None,
    );
    Ok(())
}

/// Copies the imported rows into an empty catalog. Returns the products per second.
async fn copy_rate(bench: &Bench, products: usize) -> anyhow::Result<f64> {
    let copy = COPY.replace("{directory}", &bench.postgres.directory().to_string_lossy());
    let [save, load] = ["TO", "FROM"].map(|direction| copy.replace("{direction}", direction));
    bench.postgres.psql(&save).await;
    let empty = bench.postgres.empty_database().await;
    bench.binary.run(empty.url(), &["migrate"]).await?;
    let clock = Clock::system();
    let started = clock.monotonic();
    empty.psql(&load).await;
    let seconds = (clock.monotonic() - started).as_secs_f64();
    Ok(f64::from(u32::try_from(products)?) / seconds)
}

/// Writes demo products in the format of `stanchion import`.
pub(crate) fn generate(path: &Path, count: usize) -> anyhow::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    for product in stanchion::demo::products(stanchion::demo::SEED, count) {
        serde_json::to_writer(&mut out, &product)?;
        out.write_all(b"\n")?;
    }
    Ok(out.flush()?)
}

async fn import(
    bench: &Bench,
    database: &Database,
    file: &Path,
    lines: usize,
) -> anyhow::Result<(f64, f64)> {
    let path = file.to_string_lossy();
    command(bench, database, &["import", "--create", &path], lines).await
}

/// Runs a command. Returns the lines per second and the peak memory in MiB.
async fn command(
    bench: &Bench,
    database: &Database,
    arguments: &[&str],
    lines: usize,
) -> anyhow::Result<(f64, f64)> {
    let clock = Clock::system();
    let started = clock.monotonic();
    let running = bench.binary.command(&database.url, arguments).start();
    let mut memory: f64 = 0.0;
    let watch = async {
        loop {
            if let Some((_, peak)) = memory_mib(running.pid()) {
                memory = memory.max(peak);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let status = tokio::select! {
        status = running.wait(HOUR) => status,
        () = watch => unreachable!("the watch does not end"),
    };
    ensure!(status.success(), "{arguments:?}: {}", running.stderr());
    let rate = lines as f64 / (clock.monotonic() - started).as_secs_f64();
    Ok((rate, memory))
}
