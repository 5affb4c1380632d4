//! Tables with one column for each metric.

use csv::StringRecord;

use super::loader::{Failure, Loader, Rows, cell, number, places};
use crate::{Micros, Point, SECOND, SeriesKey, Value};

/// Half the interval of PetShop. Its rows have the time of the interval's start.
const HALF_INTERVAL: Micros = 150 * SECOND;

/// Converts Unix seconds before the year 3000.
pub(super) fn time(seconds: f64) -> Option<Micros> {
    (0.0..3.2e10)
        .contains(&seconds)
        .then_some((seconds * 1e6) as Micros)
}

/// Reads a column `time` and columns such as `carts_cpu`. A database such as `carts-db` counts for its service.
pub(super) fn columns(
    header: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    let [time] = places(header, ["time"])?;
    let key = |(place, column): (usize, &str)| {
        let (component, metric) = column.split_once('_')?;
        let (service, labels) = component
            .strip_suffix("-db")
            .map_or((component, ""), |service| (service, component));
        Some((
            place,
            SeriesKey {
                service: service.into(),
                metric: metric.into(),
                labels: labels.into(),
                ..SeriesKey::default()
            },
        ))
    };
    let keys: Vec<_> = header.iter().enumerate().filter_map(key).collect();
    add(rows, (time, 0), &keys, loader)
}

/// Reads the means and counts of PetShop, which has header rows for node, metric and statistic.
pub(super) fn petshop(
    nodes: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    let mut header = || rows.next().ok_or("a header row is missing");
    let (metrics, statistics) = (header()??, header()??);
    let is_used = |place: &usize| match cell(&statistics, *place) {
        "Average" => loader
            .symptom
            .as_ref()
            .is_none_or(|symptom| symptom == cell(&metrics, *place)),
        statistic => statistic == "Sum",
    };
    let key = |place| SeriesKey {
        service: cell(nodes, place).into(),
        metric: cell(&metrics, place).into(),
        ..SeriesKey::default()
    };
    let keys: Vec<_> = (1..nodes.len())
        .filter(is_used)
        .map(|place| (place, key(place)))
        .collect();
    add(rows, (0, HALF_INTERVAL), &keys, loader)
}

/// Reads a call graph as an adjacency matrix with one row for each caller.
pub(super) fn graph(
    callees: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    for row in rows {
        let row = row?;
        let called = (1..callees.len())
            .filter(|place| number(&row, *place).is_some_and(|value| value > 0.0));
        loader
            .calls
            .extend(called.map(|place| (cell(&row, 0).into(), cell(callees, place).into())));
    }
    Ok(())
}

fn add(
    rows: Rows<'_>,
    (time_column, offset): (usize, Micros),
    keys: &[(usize, SeriesKey)],
    loader: &mut Loader,
) -> Result<(), Failure> {
    for row in rows {
        let row = row?;
        let values = keys
            .iter()
            .filter_map(|(place, key)| Some((key, number(&row, *place)?)));
        for (key, value) in values {
            let line = row.position().map_or(0, csv::Position::line);
            let at = number(&row, time_column)
                .and_then(time)
                .ok_or_else(|| format!("line {line}: the time must be in Unix seconds"))?;
            loader.batch.points.push(Point {
                key: key.clone(),
                at: at + offset,
                value: Value::Gauge(value),
            });
        }
        loader.check_size()?;
    }
    Ok(())
}
