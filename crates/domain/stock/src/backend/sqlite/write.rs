use rusqlite::{Connection, params};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::feed::{append_sqlite, note_sqlite};
use stanchion_store::query::for_sqlite;

use crate::backend::stored::{self, Stored};
use crate::backend::{conflict, known_key};
use crate::decide::{Known, Plan};
use crate::former_skus;
use crate::model::{Movement, Reservation, StockRow};

pub(super) const UPDATE: &str = "UPDATE stanchion_stock_stock
    SET on_hand = ?3, reserved = ?4, confirmed = ?5, version = ?6, low_stock = ?7, updated_at_us = ?8
    WHERE sku = ?1 AND version = ?2";
pub(super) const UPDATE_DETAILED: &str = "UPDATE stanchion_stock_stock
    SET on_hand = ?3, reserved = ?4, confirmed = ?5, version = ?6, low_stock = ?7, updated_at_us = ?8,
        backorder_limit = ?9, shortage_version = ?10, default_stocked = ?11, bundle_count = ?12, elsewhere = ?13, components = ?14,
        has_own_low_stock = ?15, has_backorder_limit = ?16, unsellable = ?17, epoch = ?18, imported_reservation = ?19,
        safety_stock = ?20, has_own_safety_stock = ?21, preorder = ?22, restock_expected_at_us = ?23, counted_arrivals = ?24,
        counted_departures = ?25, max_per_bundle = ?26
    WHERE sku = ?1 AND version = ?2";
const ADD: &str = "INSERT INTO stanchion_stock_stock (sku, on_hand, reserved, confirmed, version, low_stock, updated_at_us,
        backorder_limit, shortage_version, default_stocked, bundle_count, elsewhere, components,
        has_own_low_stock, has_backorder_limit, unsellable, epoch, imported_reservation,
        safety_stock, has_own_safety_stock, preorder, restock_expected_at_us, counted_arrivals, counted_departures, max_per_bundle)
    VALUES (?1, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22, ?23, ?24, ?25, ?26)
    ON CONFLICT (sku) DO NOTHING";
const LOCATION: &str = "SELECT 1 FROM stanchion_stock_locations WHERE code = ?1 AND sellable = ?2";
const MAKE: &str = "INSERT INTO stanchion_stock_reservations
        (id, state, lines, created_at_us, expires_at_us, settled_at_us, version, reference, locations, confirmed_at_us, held_version, imported)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)";
pub(super) const CHANGE: &str = "UPDATE stanchion_stock_reservations
    SET state = ?3, lines = ?4, expires_at_us = ?5, settled_at_us = ?6, version = ?7, locations = ?8, confirmed_at_us = ?9,
        held_version = ?10, confirmed_lines = ?11, ordered_lines = ?12
    WHERE id = ?1 AND version = ?2";
const MOVE: &str = "INSERT INTO stanchion_stock_stock_movements
        (sku, version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at_us, location, confirmed_delta, limit_delta,
        author_id, author_name, occurred_at_us, unapplied_delta)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, nullif(?11, 0), ?12, ?13, ?14, nullif(?15, 0))";
const RECORD_COUNT: &str = include_str!("record_count.sql");
const RECORD_UNCOUNTED_SHIPMENT: &str = "INSERT INTO stanchion_stock_uncounted_shipments (sku, epoch, shipped_at_us) VALUES (?1, ?2, ?3)
    ON CONFLICT (sku, epoch) DO UPDATE SET shipped_at_us = max(shipped_at_us, ?3), locations = NULL";
const KEEP: &str = include_str!("keep.sql");

/// Writes a plan. The caller rolls back after an error.
pub(super) fn write(
    connection: &Connection,
    plan: &Plan,
    notes_changed_skus: bool,
) -> Result<(), StoreError> {
    for location in &plan.restocked {
        if !connection.prepare_cached(LOCATION)?.exists(location)? {
            return Err(conflict());
        }
    }
    for (expected, row) in &plan.rows {
        if !write_row(connection, *expected, row, plan.is_detailed)? {
            return Err(conflict());
        }
    }
    for made in &plan.made {
        make(connection, made)?;
    }
    for (expected, changed) in &plan.updated {
        change(connection, *expected, changed)?;
    }
    for movement in &plan.movements {
        record(connection, movement, plan.now)?;
    }
    for known in &plan.outcomes {
        keep(connection, known, plan.keep_until, plan.now)?;
    }
    for (shelf, last) in &plan.counted {
        let values = (
            &shelf.sku,
            shelf.epoch,
            &shelf.location,
            last.counted_at.map(Timestamp::as_micros),
            last.stopped_at.map(Timestamp::as_micros),
        );
        connection.prepare_cached(RECORD_COUNT)?.execute(values)?;
    }
    for ((sku, epoch), shipped_at) in &plan.uncounted_shipments {
        let values = (sku, epoch, shipped_at.as_micros());
        connection
            .prepare_cached(RECORD_UNCOUNTED_SHIPMENT)?
            .execute(values)?;
    }
    for name in &plan.renamed {
        let added = (&name.sku, name.epoch, name.last_version);
        connection.execute(for_sqlite(former_skus::ADD), added)?;
        let redirected = (&name.present_sku, name.present_epoch, &name.sku, name.epoch);
        connection.execute(for_sqlite(former_skus::REDIRECT), redirected)?;
    }
    if notes_changed_skus {
        note_sqlite(connection, plan.now, &plan.changed_skus())?;
    }
    append_sqlite(connection, plan.now, &plan.changes)
}

/// Writes a row. Returns whether it had the expected version.
fn write_row(
    connection: &Connection,
    expected: i64,
    row: &StockRow,
    is_detailed: bool,
) -> Result<bool, StoreError> {
    let mut statement = connection.prepare_cached(match expected {
        0 => ADD,
        _ if is_detailed => UPDATE_DETAILED,
        _ => UPDATE,
    })?;
    let values = params![
        row.sku,
        expected,
        row.on_hand,
        row.reserved,
        row.confirmed,
        row.version,
        row.low_stock,
        row.updated_at.as_micros(),
        row.backorder_limit,
        row.shortage_version,
        row.default_stocked,
        row.bundle_count,
        stored::elsewhere(row),
        stored::json(&row.components),
        row.has_own_low_stock,
        row.has_backorder_limit,
        stored::json(&row.unsellable),
        row.epoch,
        row.imported_reservation.map(Uuid::into_bytes),
        row.safety_stock,
        row.has_own_safety_stock,
        row.preorder,
        row.restock_expected_at.map(Timestamp::as_micros),
        row.counted_arrivals,
        row.counted_departures,
        row.max_per_bundle,
    ];
    let used = statement.parameter_count();
    Ok(statement.execute(&values[..used])? == 1)
}

fn make(connection: &Connection, made: &Reservation) -> Result<(), StoreError> {
    connection.prepare_cached(MAKE)?.execute((
        made.id.as_bytes(),
        made.state.as_str(),
        stored::lines(made)?,
        made.created_at.as_micros(),
        made.expires_at.as_micros(),
        made.settled_at.map(Timestamp::as_micros),
        made.version,
        &made.reference,
        stored::locations(made),
        made.confirmed_at.map(Timestamp::as_micros),
        made.held_version,
        made.imported,
    ))?;
    Ok(())
}

fn change(connection: &Connection, expected: i64, changed: &Reservation) -> Result<(), StoreError> {
    let written = connection.prepare_cached(CHANGE)?.execute((
        changed.id.as_bytes(),
        expected,
        changed.state.as_str(),
        stored::lines(changed)?,
        changed.expires_at.as_micros(),
        changed.settled_at.map(Timestamp::as_micros),
        changed.version,
        stored::locations(changed),
        changed.confirmed_at.map(Timestamp::as_micros),
        changed.held_version,
        stored::json(&changed.confirmed_lines),
        stored::ordered_lines(changed),
    ))?;
    if written == 1 {
        Ok(())
    } else {
        Err(conflict())
    }
}

fn record(connection: &Connection, movement: &Movement, now: Timestamp) -> Result<(), StoreError> {
    connection.prepare_cached(MOVE)?.execute((
        &movement.sku,
        movement.version,
        movement.kind.as_str(),
        movement.on_hand_delta,
        movement.reserved_delta,
        movement.reservation.map(|id| *id.as_bytes()),
        &movement.reason,
        now.as_micros(),
        stored::location(&movement.location),
        movement.confirmed_delta,
        movement.limit_delta,
        movement.author.as_ref().map(|author| &author.id),
        movement.author.as_ref().map(|author| &author.name),
        movement.occurred_at.map(Timestamp::as_micros),
        movement.unapplied_delta,
    ))?;
    Ok(())
}

fn keep(
    connection: &Connection,
    known: &Known,
    until: Timestamp,
    now: Timestamp,
) -> Result<(), StoreError> {
    let kept = connection.prepare_cached(KEEP)?.execute((
        &known.key.caller,
        &known.key.route,
        &known.key.key,
        known.key.fingerprint,
        Stored::text(&known.outcome)?,
        until.as_micros(),
        now.as_micros(),
    ))?;
    if kept == 1 { Ok(()) } else { Err(known_key()) }
}
