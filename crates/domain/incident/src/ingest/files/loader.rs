use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

use serde_json::error::Category;

use super::table::{self, Failure};
use crate::ingest::otlp;
use crate::{Batch, FileError, Micros};

/// Largest total size of the files.
const MAX_FILE_BYTES: u64 = 2 << 30;
/// Number of directory levels that are read.
const MAX_DEPTH: u32 = 2;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

pub(super) const UNKNOWN_FORMAT: &str = "unknown format: expected uncompressed JSON of OTLP, Jaeger or Tempo, or CSV with a column `time`";

/// Content of the files that have been read.
#[derive(Default)]
pub(super) struct Loader {
    pub(super) batch: Batch,
    pub(super) onset: Option<Micros>,
    /// Files without a fault that belong to the layout.
    pub(super) baseline: Vec<PathBuf>,
    /// Files in directories that have an unknown format.
    pub(super) skipped: Vec<PathBuf>,
    bytes: u64,
}

impl Loader {
    pub(super) fn read(&mut self, path: &Path) -> Result<(), FileError> {
        self.visit(path, 0)
    }

    fn visit(&mut self, path: &Path, depth: u32) -> Result<(), FileError> {
        let failed = |error: Failure| FileError {
            path: path.to_owned(),
            reason: error.to_string(),
        };
        if !path.is_dir() {
            let has_known_ending = path.extension().is_some_and(|end| {
                ["csv", "json", "jsonl", "ndjson"]
                    .iter()
                    .any(|known| end == *known)
            });
            if (depth == 0 || has_known_ending) && self.read_file(path).map_err(failed)? {
                return Ok(());
            }
            self.skipped.push(path.to_owned());
            // A directory can contain other files.
            return if depth > 0 && !path.ends_with("anomalous.csv") {
                Ok(())
            } else {
                Err(failed(UNKNOWN_FORMAT.into()))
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
        let anomalous = directory.join("anomalous.csv");
        if (depth > 0 || !self.baseline.is_empty()) && anomalous.exists() {
            return Err("it is a separate case: pass the directory of a single case".into());
        }
        if anomalous.exists() {
            self.baseline.push(directory.join("normal.csv"));
            return Ok(vec![anomalous]);
        }
        let mut entries = std::fs::read_dir(directory)?
            .map(|entry| Ok(entry?.path()))
            .collect::<std::io::Result<Vec<_>>>()?;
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
            Some(b'{') => otlp::read_json(&mut reader, &mut self.batch).map_err(describe),
            _ => table::read(&mut reader, &mut self.batch),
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
}

fn describe(error: serde_json::Error) -> Failure {
    let reason = match error.classify() {
        Category::Eof => "it is truncated, so export it again",
        Category::Syntax => "a line is truncated or is not JSON, so remove it",
        Category::Data => "unknown format or invalid field",
        Category::Io => return error.into(),
    };
    format!("{reason}: {error}").into()
}
