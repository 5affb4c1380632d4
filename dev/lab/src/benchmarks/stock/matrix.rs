//! Measures every strategy in every cell.

use stanchion_stock::Strategy;

use super::Bench;
use super::cells::{CLIENTS, Cell, Method, Spread};
use super::ledger::{Ledger, fixed, immediate};
use crate::database::Database;

/// The cells of one database. All strategies run one after another, so that they see the same state of the machine.
fn cells(database: Database, spread: Spread) -> impl Iterator<Item = Cell> {
    CLIENTS.into_iter().flat_map(move |clients| {
        let ours = Strategy::ALL.map(Method::Ours).into_iter();
        let is_immediate = spread == Spread::Hot && database == Database::Postgresql;
        let methods = ours.chain(is_immediate.then_some(Method::Immediate));
        methods.map(move |method| Cell {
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
            let config = match cell.method {
                Method::Ours(strategy) => fixed(strategy),
                _ => immediate(),
            };
            let measured = ledger.load(bench, cell.clients, config).await?;
            bench.cells.add(cell, measured);
        }
    }
    Ok(())
}
