//! The statements that store a plan: one for each table that has rows to write.
//!
//! They travel with their `COMMIT`, so a count of changed rows would reach us too late. Instead, a
//! statement fails if a row does not have the expected version, or if an idempotency key is taken.

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::feed::{append_postgres, note_postgres};
use stanchion_store::postgres::{PgQuery, Pipeline, query};

use super::column;
use crate::backend::stored::{self, Stored};
use crate::backend::{conflict, known_key};
use crate::decide::Plan;
use crate::former_skus;
use crate::model::{FormerSku, Reservation, StockRow};

pub(super) const UPDATE_TOTALS: &str = include_str!("write/update_totals.sql");
pub(super) const UPDATE_ROWS: &str = include_str!("write/update_rows.sql");
const INSERT_ROWS: &str = include_str!("write/insert_rows.sql");
pub(super) const UPDATE_RESERVATIONS: &str = include_str!("write/update_reservations.sql");
const INSERT_RESERVATIONS: &str = include_str!("write/insert_reservations.sql");
const INSERT_MOVEMENTS: &str = include_str!("write/insert_movements.sql");
const INSERT_OUTCOMES: &str = include_str!("write/insert_outcomes.sql");
const RECORD_COUNTS: &str = include_str!("write/record_counts.sql");
const RECORD_UNCOUNTED_SHIPMENTS: &str = include_str!("write/record_uncounted_shipments.sql");
pub(super) const LOCK_SWITCHES: &str = include_str!("lock_switches.sql");
/// Keeps a location from being deleted and from changing `sellable` until the commit.
const LOCK_LOCATION: &str =
    "SELECT 1 FROM stanchion_stock.locations WHERE code = $1 AND sellable = $2 FOR KEY SHARE";

/// A row with its expected version.
type ChangedRow = (i64, StockRow);

/// Returns the statements of a plan, in the order of their locks. The stock rows precede the
/// movements, so that a concurrent writer causes a conflict and not a duplicate movement.
/// `uncounted` is the statement that finds the uncounted ones among some SKUs.
pub(super) fn pipeline(
    plan: &Plan,
    uncounted: Option<&str>,
    notes_changed_skus: bool,
) -> Result<Pipeline, StoreError> {
    let mut statements = Vec::new();
    if let Some(sql) = uncounted.filter(|_| !plan.uncounted.is_empty()) {
        let skus = column(&plan.uncounted, String::clone);
        statements.push(query(LOCK_SWITCHES).bind(&skus).bind(false));
        // Only a later statement sees the commit that the lock has waited for.
        statements.push(
            query(sql.to_owned())
                .bind(&skus)
                .expect_rows(skus.len(), conflict),
        );
    }
    for (code, is_sellable) in &plan.restocked {
        let lock = query(LOCK_LOCATION).bind(code).bind(is_sellable);
        statements.push(lock.expect_rows(1, conflict));
    }
    let (new, existing): (Vec<_>, Vec<_>) =
        plan.rows.iter().partition(|(expected, _)| *expected == 0);
    if !existing.is_empty() {
        statements.push(update_rows(plan, &existing));
    }
    if !new.is_empty() {
        statements
            .push(with_all_columns(INSERT_ROWS, plan.now, &new).expect_rows(new.len(), conflict));
    }
    if !plan.updated.is_empty() {
        statements.push(update_reservations(plan)?);
    }
    if !plan.made.is_empty() {
        statements.push(insert_reservations(plan)?);
    }
    if !plan.movements.is_empty() {
        statements.push(insert_movements(plan));
    }
    if !plan.outcomes.is_empty() {
        statements.push(insert_outcomes(plan)?);
    }
    if !plan.counted.is_empty() {
        statements.push(record_counts(plan));
    }
    if !plan.uncounted_shipments.is_empty() {
        statements.push(record_uncounted_shipments(plan));
    }
    statements.extend(plan.renamed.iter().flat_map(record_rename));
    if notes_changed_skus {
        statements.extend(note_postgres(&plan.changed_skus()));
    }

    // A name also covers the unnamed statements before it, whose time would otherwise be charged to
    // the feed.
    let last = statements.pop().map(|last| last.named("stock_write"));
    let mut pipeline = Pipeline::new();
    for statement in statements.into_iter().chain(last) {
        pipeline.add(statement);
    }
    if !plan.changes.is_empty() {
        pipeline.add(append_postgres(&plan.changes));
    }
    Ok(pipeline)
}

fn update_rows(plan: &Plan, rows: &[&ChangedRow]) -> PgQuery {
    let update = if plan.is_detailed {
        with_all_columns(UPDATE_ROWS, plan.now, rows)
    } else {
        with_totals(UPDATE_TOTALS, plan.now, rows)
    };
    update
        .bind(column(rows, |(expected, _)| expected))
        .expect_rows(rows.len(), conflict)
}

/// Binds `$1` to `$7` of a statement for stock rows.
fn with_totals(sql: &'static str, now: Timestamp, rows: &[&ChangedRow]) -> PgQuery {
    query(sql)
        .bind(now.to_datetime())
        .bind(column(rows, |(_, row)| &row.sku))
        .bind(column(rows, |(_, row)| row.on_hand))
        .bind(column(rows, |(_, row)| row.reserved))
        .bind(column(rows, |(_, row)| row.confirmed))
        .bind(column(rows, |(_, row)| row.version))
        .bind(column(rows, |(_, row)| row.low_stock))
}

/// Binds `$1` to `$25` of a statement for stock rows.
fn with_all_columns(sql: &'static str, now: Timestamp, rows: &[&ChangedRow]) -> PgQuery {
    with_totals(sql, now, rows)
        .bind(column(rows, |(_, row)| row.has_own_low_stock))
        .bind(column(rows, |(_, row)| row.backorder_limit))
        .bind(column(rows, |(_, row)| row.has_backorder_limit))
        .bind(column(rows, |(_, row)| row.shortage_version))
        .bind(column(rows, |(_, row)| row.default_stocked))
        .bind(column(rows, |(_, row)| row.bundle_count))
        .bind(column(rows, |(_, row)| stored::elsewhere(row)))
        .bind(column(rows, |(_, row)| stored::json(&row.unsellable)))
        .bind(column(rows, |(_, row)| stored::json(&row.components)))
        .bind(column(rows, |(_, row)| row.epoch))
        .bind(column(rows, |(_, row)| row.imported_reservation))
        .bind(column(rows, |(_, row)| row.safety_stock))
        .bind(column(rows, |(_, row)| row.has_own_safety_stock))
        .bind(column(rows, |(_, row)| row.preorder))
        .bind(column(rows, |(_, row)| {
            row.restock_expected_at.map(Timestamp::to_datetime)
        }))
        .bind(column(rows, |(_, row)| row.counted_arrivals))
        .bind(column(rows, |(_, row)| row.counted_departures))
        .bind(column(rows, |(_, row)| row.max_per_bundle))
}

fn update_reservations(plan: &Plan) -> Result<PgQuery, StoreError> {
    let rows = column(&plan.updated, |(_, row)| row);
    Ok(with_reservations(UPDATE_RESERVATIONS, &rows)?
        .bind(column(&rows, |row| stored::json(&row.confirmed_lines)))
        .bind(column(&rows, |row| stored::ordered_lines(row)))
        .bind(column(&plan.updated, |(expected, _)| expected))
        .expect_rows(rows.len(), conflict))
}

fn insert_reservations(plan: &Plan) -> Result<PgQuery, StoreError> {
    let rows: Vec<_> = plan.made.iter().collect();
    Ok(with_reservations(INSERT_RESERVATIONS, &rows)?
        .bind(column(&rows, |row| row.created_at.to_datetime()))
        .bind(column(&rows, |row| &row.reference))
        .bind(column(&rows, |row| row.imported)))
}

/// Binds `$1` to `$9` of a statement for reservations.
fn with_reservations(sql: &'static str, rows: &[&Reservation]) -> Result<PgQuery, StoreError> {
    let lines: Result<Vec<_>, _> = rows.iter().copied().map(stored::lines).collect();
    Ok(query(sql)
        .bind(column(rows, |row| row.id))
        .bind(column(rows, |row| row.state.as_str()))
        .bind(lines?)
        .bind(column(rows, |row| stored::locations(row)))
        .bind(column(rows, |row| row.version))
        .bind(column(rows, |row| row.held_version))
        .bind(column(rows, |row| row.expires_at.to_datetime()))
        .bind(column(rows, |row| {
            row.confirmed_at.map(Timestamp::to_datetime)
        }))
        .bind(column(rows, |row| {
            row.settled_at.map(Timestamp::to_datetime)
        })))
}

fn insert_movements(plan: &Plan) -> PgQuery {
    let rows = &plan.movements;
    query(INSERT_MOVEMENTS)
        .bind(plan.now.to_datetime())
        .bind(column(rows, |row| &row.sku))
        .bind(column(rows, |row| row.version))
        .bind(column(rows, |row| row.kind.as_str()))
        .bind(column(rows, |row| stored::location(&row.location)))
        .bind(column(rows, |row| row.on_hand_delta))
        .bind(column(rows, |row| row.reserved_delta))
        .bind(column(rows, |row| row.confirmed_delta))
        .bind(column(rows, |row| {
            (row.limit_delta != 0).then_some(row.limit_delta)
        }))
        .bind(column(rows, |row| row.reservation))
        .bind(column(rows, |row| &row.reason))
        .bind(column(rows, |row| Some(&row.author.as_ref()?.id)))
        .bind(column(rows, |row| Some(&row.author.as_ref()?.name)))
        .bind(column(rows, |row| {
            row.occurred_at.map(Timestamp::to_datetime)
        }))
        .bind(column(rows, |row| {
            (row.unapplied_delta != 0).then_some(row.unapplied_delta)
        }))
}

fn insert_outcomes(plan: &Plan) -> Result<PgQuery, StoreError> {
    let rows = &plan.outcomes;
    let outcomes: Result<Vec<_>, _> = rows.iter().map(|row| Stored::text(&row.outcome)).collect();
    Ok(query(INSERT_OUTCOMES)
        .bind(column(rows, |row| &row.key.caller))
        .bind(column(rows, |row| &row.key.route))
        .bind(column(rows, |row| &row.key.key))
        .bind(column(rows, |row| row.key.fingerprint))
        .bind(outcomes?)
        .bind(plan.keep_until.to_datetime())
        .bind(plan.now.to_datetime())
        .expect_rows(rows.len(), known_key))
}

fn record_counts(plan: &Plan) -> PgQuery {
    let counts = &plan.counted;
    query(RECORD_COUNTS)
        .bind(column(counts.keys(), |shelf| &shelf.sku))
        .bind(column(counts.keys(), |shelf| shelf.epoch))
        .bind(column(counts.keys(), |shelf| &shelf.location))
        .bind(column(counts.values(), |last| {
            last.counted_at.map(Timestamp::to_datetime)
        }))
        .bind(column(counts.values(), |last| {
            last.stopped_at.map(Timestamp::to_datetime)
        }))
}

fn record_uncounted_shipments(plan: &Plan) -> PgQuery {
    let shipments = &plan.uncounted_shipments;
    query(RECORD_UNCOUNTED_SHIPMENTS)
        .bind(column(shipments.keys(), |(sku, _)| sku))
        .bind(column(shipments.keys(), |(_, epoch)| *epoch))
        .bind(column(shipments.values(), |time| time.to_datetime()))
}

fn record_rename(previous: &FormerSku) -> [PgQuery; 2] {
    [
        query(former_skus::ADD)
            .bind(&previous.sku)
            .bind(previous.epoch)
            .bind(previous.last_version),
        query(former_skus::REDIRECT)
            .bind(&previous.present_sku)
            .bind(previous.present_epoch)
            .bind(&previous.sku)
            .bind(previous.epoch),
    ]
}
