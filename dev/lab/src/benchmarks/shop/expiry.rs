//! Carts while many holds expire at once, as they do after a flash sale.

use std::process::Command;

use anyhow::ensure;
use stanchion_kernel::Clock;

use super::Shop;
use super::journeys::{self, CONNECTIONS};
use crate::database::Database;
use crate::load::number;
use crate::peers::wrk::{self, Load, Plan};
use crate::report::Report;
use crate::{cpu, tool};

const EXPIRED: &str = "stanchion_stock_expired_total";
const TARGET_RATIO: f64 = 0.5;
/// The measurement ends after this time, even if some holds are left.
const MAX_SECONDS: f64 = 120.0;

pub(super) async fn measure(
    shop: &Shop<'_>,
    holds: u32,
    report: &mut Report,
) -> anyhow::Result<()> {
    // Nobody knows in advance how long the expiry takes, so carts are sent for one second at a
    // time.
    let plan = Plan {
        url: &shop.server().base,
        key: Some(&shop.writer),
        connections: CONNECTIONS,
        seconds: 1,
        script: &journeys::script(&shop.on_sale, "cart")?,
    };
    let (count, backdate) = statements(shop.database, holds);
    let mut held: f64 = sql(shop, &count).await?.trim().parse()?;
    let holds = f64::from(holds);
    while held < holds {
        let load = wrk::run_now(&plan)?;
        ensure!(load.errors == 0, "{} carts failed", load.errors);
        held += load.requests;
    }
    cpu::settle();
    let usual = (0..2 * shop.bench.seconds).map(|_| wrk::run_now(&plan));
    let usual = mean_rate(&usual.collect::<Result<Vec<_>, _>>()?);

    let [before] = shop.server().metrics([EXPIRED]).await;
    sql(shop, &backdate).await?;
    let clock = Clock::system();
    let began = clock.monotonic();
    let mut loads = Vec::new();
    let mut expired = 0.0;
    let mut seconds = 0.0;
    while expired < holds && seconds < MAX_SECONDS {
        loads.push(wrk::run_now(&plan)?);
        let [total] = shop.server().metrics([EXPIRED]).await;
        expired = total - before;
        seconds = clock.monotonic().saturating_sub(began).as_secs_f64();
    }
    let errors: u64 = loads.iter().map(|load| load.errors).sum();
    let rate = match loads.as_slice() {
        // The expiry covers only a part of the first second and of the last.
        [_, covered @ .., _] if !covered.is_empty() => mean_rate(covered),
        all => mean_rate(all),
    };
    let ratio = rate / usual;
    report.row(
        &format!(
            "{}: carts while {holds} holds expire",
            shop.database.title()
        ),
        format!("{rate:.0}/s, {errors} errors; {expired} holds expired in {seconds:.0} s"),
        format!("{ratio:.2} × {usual:.0}/s just before"),
        &format!("≥ {TARGET_RATIO} ×"),
        Some(ratio >= TARGET_RATIO && errors == 0 && expired >= holds),
    );
    Ok(())
}

fn mean_rate(loads: &[Load]) -> f64 {
    loads.iter().map(Load::successes_per_second).sum::<f64>() / number(loads.len() as u64)
}

/// Returns a statement that counts the holds, and one that moves the expiry of the oldest ones into
/// the past.
fn statements(database: Database, holds: u32) -> (String, String) {
    let (table, assignment) = match database {
        Database::Postgresql => (
            "stanchion_stock.reservations",
            "expires_at = created_at + interval '1 millisecond'",
        ),
        Database::Sqlite => (
            "stanchion_stock_reservations",
            "expires_at_us = created_at_us + 1000",
        ),
    };
    let from = format!("FROM {table} WHERE state = 'held'");
    let oldest = format!("SELECT id {from} ORDER BY id LIMIT {holds}");
    (
        format!("SELECT count(*) {from}"),
        format!("UPDATE {table} SET {assignment} WHERE id IN ({oldest})"),
    )
}

async fn sql(shop: &Shop<'_>, statement: &str) -> anyhow::Result<String> {
    if let Some(postgres) = &shop.storage.database {
        return Ok(postgres.psql(statement).await);
    }
    let file = shop.storage.url.trim_start_matches("sqlite:");
    tool::text(
        Command::new("sqlite3").args([file, ".timeout 10000", statement]),
        "sqlite3",
    )
}
