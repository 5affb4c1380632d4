//! The Markdown tables of all cells.

use std::fmt::Write as _;

use stanchion_stock::Strategy;

use super::cells::{CLIENTS, Cell, Cells, Measured, Spread};
use crate::database::Database;

const HEAD: &str = "\
Rates are reservations per second, times are milliseconds. Retries are attempts that lost against a concurrent writer. Retries
and failed calls are per second. Each client has a connection.
";

pub(super) fn text(cells: &Cells) -> String {
    let mut text = HEAD.to_owned();
    for database in Database::ALL {
        for spread in Spread::ALL {
            let table = table(cells, database, spread);
            if !table.is_empty() {
                let database = database.title();
                let spread = spread.title();
                let _ = write!(text, "\n### {database}, {spread}\n\n{TABLE}{table}");
            }
        }
    }
    text
}

const TABLE: &str = "\
| method | clients | rate | p50 | p99 | retries | failures |
|---|---|---|---|---|---|---|
";

fn table(cells: &Cells, database: Database, spread: Spread) -> String {
    let all = Strategy::ALL.into_iter().flat_map(|method| {
        CLIENTS.map(|clients| Cell {
            database,
            spread,
            clients,
            method,
        })
    });
    let lines = all.filter_map(|cell| Some(line(cell, cells.get(cell)?)));
    lines.collect()
}

fn line(cell: Cell, measured: &Measured) -> String {
    let name = cell.method.as_str();
    let clients = cell.clients;
    let Measured {
        per_second,
        p50_ms,
        p99_ms,
        retries_per_second,
        failures_per_second,
    } = measured;
    let start = format!("| {name} | {clients} | {per_second:.0} | {p50_ms:.2} |");
    format!("{start} {p99_ms:.2} | {retries_per_second:.0} | {failures_per_second:.0} |\n")
}
