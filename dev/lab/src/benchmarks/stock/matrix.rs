//! Measures every strategy in every cell.

use stanchion_stock::Strategy;

use super::Bench;
use super::cells::{CLIENTS, Cell, Spread};
use super::ledger::Ledger;
use crate::database::Database;

/// The cells of one database. All strategies run one after another, so that they see the same state
/// of the machine.
fn cells(database: Database, spread: Spread) -> impl Iterator<Item = Cell> {
    CLIENTS.into_iter().flat_map(move |clients| {
        Strategy::ALL.map(|method| Cell {
            database,
            spread,
            clients,
            method,
        })
    })
}

fn places() -> impl Iterator<Item = (Database, Spread)> {
    let databases = Database::ALL.into_iter();
    databases.flat_map(|database| Spread::ALL.map(|spread| (database, spread)))
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    for (database, spread) in places() {
        let wanted = cells(database, spread).filter(|cell| bench.wants(&cell.to_string()));
        let wanted: Vec<Cell> = wanted.collect();
        if wanted.is_empty() {
            continue;
        }
        let ledger = Ledger::fill(bench, database, spread).await?;
        for cell in wanted {
            let measured = ledger.load(bench, cell.clients, cell.method).await?;
            bench.cells.add(cell, measured);
        }
    }
    Ok(())
}
