//! The cells of the benchmark and their measurements.

use std::fmt;

use stanchion_stock::Strategy;

use crate::database::Database;
use crate::table::Table;

/// The distribution of calls over SKUs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Spread {
    Hot,
    Zipf,
    Uniform,
}

/// A cell of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    pub database: Database,
    pub spread: Spread,
    pub clients: usize,
    pub method: Strategy,
}

/// The measurements of a cell.
#[derive(Clone, Copy, Debug, Default)]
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

/// The name for `--only`.
impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let database = self.database.title().to_lowercase();
        let spread = self.spread.name();
        let method = self.method.as_str();
        write!(f, "{database}/{spread}/{}/{method}", self.clients)
    }
}

/// All measurements.
pub(super) type Cells = Table<Cell, Measured>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_cell_contains_all_its_parameters() {
        let place = Cell {
            database: Database::Postgresql,
            spread: Spread::Hot,
            clients: 8,
            method: Strategy::Atomic,
        };
        assert_eq!(place.to_string(), "postgresql/hot/8/atomic");
    }
}
