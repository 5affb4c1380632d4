//! The cells of the benchmark and their measurements.

use std::fmt;

use serde::Serialize;
use stanchion_stock::Strategy;

use crate::database::Database;
use crate::table::Table;

/// The distribution of calls over SKUs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Spread {
    Hot,
    Zipf,
    Uniform,
}

/// The method that reserves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Method {
    /// The optimistic strategy without pauses between attempts.
    Immediate,
    /// pgbench with a conditional UPDATE.
    Update,
    /// pgbench with one statement that also writes a reservation and a movement.
    Cte,
    /// The library in this process.
    #[serde(untagged)]
    Ours(Strategy),
}

/// A cell of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Cell {
    pub database: Database,
    pub spread: Spread,
    pub clients: usize,
    pub method: Method,
}

/// The measurements of a cell.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Measured {
    pub per_second: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    /// Attempts that lost against a concurrent writer, per second.
    pub retries_per_second: f64,
    /// Failed calls per second.
    pub failures_per_second: f64,
}

pub(super) const CLIENTS: [usize; 4] = [1, 8, 32, 64];

impl Spread {
    pub(super) const ALL: [Self; 3] = [Self::Hot, Self::Zipf, Self::Uniform];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Hot => "one hot SKU",
            Self::Zipf => "100 SKUs, zipf",
            Self::Uniform => "10,000 SKUs, uniform",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Hot => "hot",
            Self::Zipf => "zipf",
            Self::Uniform => "uniform",
        }
    }
}

impl Method {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Ours(strategy) => strategy.as_str(),
            Self::Immediate => "immediate",
            Self::Update => "pgbench-update",
            Self::Cte => "pgbench-cte",
        }
    }
}

/// The name for `--only`.
impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let database = self.database.title().to_lowercase();
        let (spread, method) = (self.spread.name(), self.method.title());
        write!(f, "{database}/{spread}/{}/{method}", self.clients)
    }
}

/// All measurements.
pub(super) type Cells = Table<Cell, Measured>;

impl Cells {
    /// The rate of a method in the situation of a cell: the same database, SKUs and number of clients.
    pub(super) fn rate(&self, place: Cell, method: Method) -> Option<f64> {
        let found = self.get(Cell { method, ..place })?;
        Some(found.per_second)
    }

    /// The faster statement of pgbench in the situation of a cell.
    pub(super) fn best_statement(&self, place: Cell) -> Option<(Method, f64)> {
        let rate = |method| Some((method, self.rate(place, method)?));
        let rates = [Method::Update, Method::Cte].into_iter().filter_map(rate);
        rates.max_by(|(_, a), (_, b)| a.total_cmp(b))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_has_a_name_and_a_best_statement() {
        let place = Cell {
            database: Database::Postgresql,
            spread: Spread::Hot,
            clients: 8,
            method: Method::Ours(Strategy::Atomic),
        };
        assert_eq!(place.to_string(), "postgresql/hot/8/atomic");
        let mut cells = Cells::new();
        for (method, per_second) in [
            (Method::Ours(Strategy::Atomic), 10.0),
            (Method::Ours(Strategy::Batched), 30.0),
            (Method::Update, 12.0),
            (Method::Cte, 7.0),
        ] {
            let measured = Measured {
                per_second,
                ..Measured::default()
            };
            cells.add(Cell { method, ..place }, measured);
        }
        assert_eq!(cells.best_statement(place), Some((Method::Update, 12.0)));
        let json = serde_json::to_value(&cells).unwrap();
        assert_eq!(json[1]["method"], "batched");
        assert_eq!(json[2]["method"], "update");
    }
}
