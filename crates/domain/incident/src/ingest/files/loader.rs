use std::collections::BTreeSet;
use std::error::Error;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

use csv::StringRecord;

use super::{nezha, tables};
use crate::ingest::otlp;
use crate::{Batch, FileError, Micros, Name};

/// Largest total size of the files.
const MAX_FILE_BYTES: u64 = 2 << 30;
/// Largest number of spans, points and log lines from tables.
const MAX_ITEMS: usize = 20_000_000;
/// Number of directory levels that are read.
const MAX_DEPTH: u32 = 2;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

pub(super) type Failure = Box<dyn Error>;
/// Rows of a CSV file after its header.
pub(super) type Rows<'a> = &'a mut dyn Iterator<Item = csv::Result<StringRecord>>;

/// Content of the files that have been read.
#[derive(Default)]
pub(super) struct Loader {
    pub(super) batch: Batch,
    pub(super) onset: Option<Micros>,
    pub(super) calls: BTreeSet<(Name, Name)>,
    /// Files without a fault that belong to the layout.
    pub(super) baseline: Vec<PathBuf>,
    /// Whether all telemetry is from after the onset.
    pub(super) is_anomalous: bool,
    /// Metric of the alert in a PetShop case.
    pub(super) symptom: Option<String>,
    bytes: u64,
}

impl Loader {
    pub(super) fn new(onset: Option<Micros>) -> Self {
        Self {
            onset,
            ..Self::default()
        }
    }

    pub(super) fn read(&mut self, path: &Path) -> Result<(), FileError> {
        self.visit(path, 0)
    }

    fn visit(&mut self, path: &Path, depth: u32) -> Result<(), FileError> {
        let failed = |error: Failure| FileError {
            path: path.to_owned(),
            reason: error.to_string(),
        };
        if !path.is_dir() {
            let is_known = self.read_file(path).map_err(failed)?;
            // A directory can contain other files.
            return match is_known || (depth > 0 && !path.ends_with("anomalous.csv")) {
                true => Ok(()),
                false => Err(failed(
                    "unknown layout: expected OTLP as JSON, or CSV with a column `time`".into(),
                )),
            };
        }
        let entries = if depth < MAX_DEPTH {
            self.entries(path, depth).map_err(failed)?
        } else {
            Vec::new()
        };
        entries
            .iter()
            .try_for_each(|entry| self.visit(entry, depth + 1))
    }

    /// Lists the entries of a directory that can contain telemetry of the incident.
    fn entries(&mut self, directory: &Path, depth: u32) -> Result<Vec<PathBuf>, Failure> {
        let (anomalous, target) = (
            directory.join("anomalous.csv"),
            directory.join("target.json"),
        );
        let has_case = self.is_anomalous || self.symptom.is_some();
        if (depth > 0 || has_case) && (anomalous.exists() || target.exists()) {
            return Err("it is a case of its own: name the directory of one case".into());
        }
        if anomalous.exists() {
            self.baseline.push(directory.join("normal.csv"));
            self.is_anomalous = true;
            return Ok(vec![anomalous]);
        }
        if target.exists() {
            // The file also contains the true cause, which is not read.
            let file: serde_json::Value =
                serde_json::from_reader(BufReader::new(File::open(target)?))?;
            self.onset = self
                .onset
                .or(file["target"]["timestamp"].as_f64().and_then(tables::time));
            self.symptom = file["target"]["metric"].as_str().map(str::to_owned);
            let shared = |name: &str| {
                [".", "..", "../.."]
                    .into_iter()
                    .map(|up| directory.join(up).join(name))
                    .find(|path| path.exists())
            };
            self.baseline.extend(shared("noissue/metrics.csv"));
            return Ok(shared("graph.csv")
                .into_iter()
                .chain([directory.join("metrics.csv")])
                .collect());
        }
        let mut entries = std::fs::read_dir(directory)?
            .map(|entry| Ok(entry?.path()))
            .collect::<std::io::Result<Vec<_>>>()?;
        entries.retain(|path| {
            path.is_dir()
                || path.extension().is_some_and(|end| {
                    ["csv", "json", "jsonl", "ndjson"]
                        .iter()
                        .any(|known| end == *known)
                })
        });
        entries.sort();
        Ok(entries)
    }

    /// Reads a file. Returns whether its layout is known.
    fn read_file(&mut self, path: &Path) -> Result<bool, Failure> {
        let mut reader = BufReader::new(File::open(path)?.take(MAX_FILE_BYTES - self.bytes));
        if reader.fill_buf()?.starts_with(BYTE_ORDER_MARK) {
            reader.consume(BYTE_ORDER_MARK.len());
        }
        let first_point = self.batch.points.len();
        let is_known = match reader.fill_buf()?.trim_ascii_start().first() {
            Some(b'{') => otlp::read_json(&mut reader, &mut self.batch)
                .map(|()| true)
                .map_err(Into::into),
            _ => self.read_table(
                &mut csv::ReaderBuilder::new()
                    .has_headers(false)
                    .flexible(true)
                    .from_reader(&mut reader)
                    .records(),
            ),
        };
        self.bytes = MAX_FILE_BYTES - reader.get_ref().limit();
        if self.bytes == MAX_FILE_BYTES {
            return Err("the files exceed 2 GiB: select a shorter period".into());
        }
        if path.ends_with("anomalous.csv") {
            self.onset = self.onset.or(self.batch.points[first_point..]
                .iter()
                .map(|point| point.at)
                .min());
        }
        is_known
    }

    fn read_table(&mut self, rows: Rows<'_>) -> Result<bool, Failure> {
        let Some(Ok(mut header)) = rows.next() else {
            return Ok(false);
        };
        header.trim();
        let has = |name| header.iter().any(|column| column == name);
        match header.get(0) {
            _ if has("ParentID") => nezha::spans(&header, rows, self)?,
            _ if has("Log") => nezha::logs(&header, rows, self)?,
            _ if has("PodName") => nezha::metrics(&header, rows, self)?,
            _ if has("time") => tables::columns(&header, rows, self)?,
            Some("microservice") => tables::petshop(&header, rows, self)?,
            Some("") => tables::graph(&header, rows, self)?,
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(super) fn check_size(&self) -> Result<(), Failure> {
        match self.batch.spans.len() + self.batch.points.len() + self.batch.logs.len() > MAX_ITEMS {
            true => Err(format!("more than {MAX_ITEMS} values: select a shorter period").into()),
            false => Ok(()),
        }
    }
}

/// Returns the places of columns.
pub(super) fn places<const N: usize>(
    header: &StringRecord,
    names: [&str; N],
) -> Result<[usize; N], Failure> {
    let mut places = [0; N];
    for (place, name) in places.iter_mut().zip(names) {
        *place = header
            .iter()
            .position(|column| column == name)
            .ok_or_else(|| format!("the column `{name}` is missing"))?;
    }
    Ok(places)
}

/// Returns a cell; an empty text if the row is too short.
pub(super) fn cell(row: &StringRecord, place: usize) -> &str {
    row.get(place).unwrap_or_default().trim()
}

/// Returns a cell as a finite number.
pub(super) fn number(row: &StringRecord, place: usize) -> Option<f64> {
    cell(row, place)
        .parse()
        .ok()
        .filter(|value: &f64| value.is_finite())
}
