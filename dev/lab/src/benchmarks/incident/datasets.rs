//! Parsers for the public data sets of the accuracy benchmark.

pub(super) mod nezha;
pub(super) mod petshop;

use std::fs::File;
use std::path::Path;

use anyhow::Context as _;
use csv::StringRecord;
use stanchion_incident::Micros;

/// Rows of a CSV file after its header.
type Rows = csv::StringRecordsIntoIter<File>;

/// Opens a CSV file, and returns its first row and the others.
fn open(path: &Path) -> anyhow::Result<(StringRecord, Rows)> {
    let mut rows = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .from_path(path)
        .with_context(|| format!("cannot read {}", path.display()))?
        .into_records();
    let mut header = rows.next().transpose()?.unwrap_or_default();
    header.trim();
    Ok((header, rows))
}

/// Returns a cell; an empty string if the row is too short.
fn cell(row: &StringRecord, column: usize) -> &str {
    row.get(column).unwrap_or_default().trim()
}

/// Returns a cell as a finite number.
fn number(row: &StringRecord, column: usize) -> Option<f64> {
    let value: f64 = cell(row, column).parse().ok()?;
    value.is_finite().then_some(value)
}

/// Converts Unix seconds.
fn time(seconds: f64) -> Micros {
    (seconds * 1e6) as Micros
}
