//! Reference: a minimal queue in PostgreSQL. pgbench takes and deletes one row in each transaction.

use anyhow::{Context as _, ensure};

use super::{Bench, PgbenchRate};
use crate::peers::pgbench;

const TABLE: &str = include_str!("peer_table.sql");
const LEFT: &str = include_str!("peer_left.sql");
const SCRIPT: &str = include_str!("peer.pgbench.sql");
const CLIENTS: [u32; 3] = [8, 32, 64];
/// More rows than pgbench can take in a second.
const ROWS_PER_SECOND: u32 = 100_000;

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.runs("peer") {
        return Ok(());
    }
    let rows = ROWS_PER_SECOND * bench.seconds;
    let table = TABLE.replace("ROWS", &rows.to_string());
    bench.postgres.psql(&table).await;
    let mut rates = Vec::with_capacity(CLIENTS.len());
    for clients in CLIENTS {
        let options = ["--protocol", "prepared"];
        let rate = pgbench::script(&bench.postgres, SCRIPT, &options, clients, bench.seconds)?;
        rates.push(PgbenchRate {
            per_second: rate.per_second,
            clients,
        });
    }
    let is_left = bench.postgres.psql(LEFT).await.trim() == "t";
    ensure!(is_left, "pgbench took all rows before the end");
    let all = rates.iter();
    let best = all.max_by(|one, other| one.per_second.total_cmp(&other.per_second));
    let best = *best.context("no result of pgbench")?;
    let show = |one: &PgbenchRate| format!("{:.0}/s at {} clients", one.per_second, one.clients);
    let all: Vec<String> = rates.iter().map(show).collect();
    bench.report.note(
        "PostgreSQL, pgbench takes and deletes one row a transaction",
        show(&best),
        all.join(", "),
    );
    bench.pgbench = Some(best);
    Ok(())
}
