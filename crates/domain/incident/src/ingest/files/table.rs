//! CSV with a column `time` and one column for each metric.

use std::error::Error;
use std::io::Read;

use csv::StringRecord;

use crate::{Batch, Micros, Point, SeriesKey, Value};

/// Largest number of spans, points and log lines of a batch with tables.
const MAX_ITEMS: usize = 20_000_000;

/// Reason why a file cannot be read.
pub(super) type Failure = Box<dyn Error>;

/// Adds the points of a table to `batch`. Returns `false` if it has no column `time`.
pub(super) fn read(reader: &mut dyn Read, batch: &mut Batch) -> Result<bool, Failure> {
    let mut rows = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .from_reader(reader)
        .into_records();
    let Some(Ok(mut header)) = rows.next() else {
        return Ok(false);
    };
    header.trim();
    let Some(time_column) = header.iter().position(|name| name == "time") else {
        return Ok(false);
    };
    let series: Vec<_> = header
        .iter()
        .enumerate()
        .filter_map(|(column, name)| Some((column, series_key(name)?)))
        .collect();
    for row in rows {
        let row = row?;
        let values = series
            .iter()
            .filter_map(|(column, key)| Some((key, number(&row, *column)?)));
        for (key, value) in values {
            let line = row.position().map_or(0, csv::Position::line);
            let at = number(&row, time_column)
                .and_then(time)
                .ok_or_else(|| format!("line {line}: the time must be in Unix seconds"))?;
            batch.points.push(Point {
                key: key.clone(),
                at,
                value: Value::Gauge(value),
            });
        }
        if batch.spans.len() + batch.points.len() + batch.logs.len() > MAX_ITEMS {
            return Err(format!("more than {MAX_ITEMS} values: select a shorter period").into());
        }
    }
    Ok(true)
}

/// Parses a column name such as `carts_cpu`. A database such as `carts-db` counts for its service.
fn series_key(name: &str) -> Option<SeriesKey> {
    let (component, metric) = name.split_once('_')?;
    let (service, labels) = component
        .strip_suffix("-db")
        .map_or((component, ""), |service| (service, component));
    Some(SeriesKey {
        service: service.into(),
        metric: metric.into(),
        labels: labels.into(),
        ..SeriesKey::default()
    })
}

/// Returns a cell as a finite number.
fn number(row: &StringRecord, column: usize) -> Option<f64> {
    let value: f64 = row.get(column)?.trim().parse().ok()?;
    value.is_finite().then_some(value)
}

/// Converts Unix seconds before the year 3000.
fn time(seconds: f64) -> Option<Micros> {
    (0.0..3.2e10)
        .contains(&seconds)
        .then_some((seconds * 1e6) as Micros)
}
