//! The figure of throughput by number of clients.

use std::path::Path;

use plotters::style::RGBColor;
use stanchion_stock::Strategy;

use super::cells::{CLIENTS, Cell, Cells, Spread};
use crate::database::Database;
use crate::figure::{self, Line, Panel, Scale};

const SIZE: (u32, u32) = (1500, 900);
const MAX_CLIENTS: f64 = 80.0;
/// The range of the rate axis.
const RATES: (f64, f64) = (20.0, 200_000.0);

/// The methods and their colors.
const LINES: [(Strategy, RGBColor); 4] = [
    (Strategy::Optimistic, RGBColor(214, 39, 40)),
    (Strategy::Pessimistic, RGBColor(255, 127, 14)),
    (Strategy::Atomic, RGBColor(31, 119, 180)),
    (Strategy::Batched, RGBColor(44, 160, 44)),
];

/// Draws one panel for each database and spread.
pub(super) fn draw(cells: &Cells, path: &Path) -> anyhow::Result<()> {
    let places = Database::ALL.into_iter();
    let places = places.flat_map(|database| Spread::ALL.map(|spread| (database, spread)));
    let panels = places.map(|(database, spread)| Panel {
        title: format!("{}, {}", database.title(), spread.title()),
        x: ("clients", MAX_CLIENTS),
        y: ("reservations per second", RATES),
        lines: LINES
            .map(|(method, color)| Line {
                name: method.as_str(),
                color,
                points: points(cells, database, spread, method),
            })
            .into(),
    });
    let panels: Vec<Panel> = panels.collect();
    let size = (Database::ALL.len(), Spread::ALL.len());
    figure::draw(path, SIZE, size, Scale::Logarithmic, &panels)
}

fn points(cells: &Cells, database: Database, spread: Spread, method: Strategy) -> Vec<(f64, f64)> {
    let point = |clients: usize| {
        let cell = Cell {
            database,
            spread,
            clients,
            method,
        };
        let rate = cells.get(cell)?.per_second;
        Some((f64::from(u32::try_from(clients).ok()?), rate))
    };
    CLIENTS.into_iter().filter_map(point).collect()
}

#[cfg(test)]
mod tests {
    use super::super::cells::Measured;
    use super::*;

    #[test]
    fn a_figure_has_a_line_for_each_measured_method() {
        let mut cells = Cells::new();
        for clients in CLIENTS {
            let cell = Cell {
                database: Database::Sqlite,
                spread: Spread::Zipf,
                clients,
                method: Strategy::Batched,
            };
            let measured = Measured {
                per_second: 1000.0,
                ..Measured::default()
            };
            cells.add(cell, measured);
        }
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("stock.svg");
        draw(&cells, &path).unwrap();
        let svg = std::fs::read_to_string(path).unwrap();
        assert!(svg.starts_with("<svg") && svg.contains("100 SKUs, zipf"));
        assert!(svg.contains("batched") && !svg.contains("optimistic"));
    }
}
