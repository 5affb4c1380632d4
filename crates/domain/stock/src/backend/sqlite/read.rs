use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension as _, Row, ToSql, params};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::query;

use crate::backend::stored::{self, Stored};
use crate::backend::{DueSearch, ReservationScan, corrupt, extend_history, movement_kind};
use crate::command::Batch;
use crate::decide::{Known, View};
use crate::history::{Histories, History, Purpose, Shelf};
use crate::model::{HeldLine, LedgerEntry, Reservation, StockRow};
use crate::{former_skus, locations, threshold};

/// Selects the columns that [`stock_row`] reads.
macro_rules! select_rows {
    ($rest:literal) => {
        concat!(
            "SELECT sku, on_hand, reserved, version, low_stock, updated_at_us, backorder_limit, shortage_version, default_stocked,
                bundle_count, elsewhere, components, has_own_low_stock, confirmed, has_backorder_limit, unsellable, epoch, imported_reservation,
                safety_stock, has_own_safety_stock, preorder, restock_expected_at_us, counted_arrivals, counted_departures,
                max_per_bundle
            FROM stanchion_stock_stock ",
            $rest
        )
    };
}

/// Selects the columns that [`with_lines`] reads.
macro_rules! select_reservations {
    ($($rest:expr),+) => {
        concat!(
            "SELECT id, state, lines, created_at_us, expires_at_us, settled_at_us, version, reference, locations, confirmed_at_us,
                held_version, imported, confirmed_lines, ordered_lines
            FROM stanchion_stock_reservations ",
            $($rest),+
        )
    };
}

pub(super) const ROW: &str = select_rows!("WHERE sku = ?1");
pub(super) const ROWS_AFTER: &str = select_rows!("WHERE sku > ?1 ORDER BY sku LIMIT ?2");
pub(super) const RESERVATION: &str = select_reservations!("WHERE id = ?1");
pub(super) const NEWEST: &str = select_reservations!("WHERE id < ?1 ORDER BY id DESC LIMIT ?2");
pub(super) const REFERENCED: &str =
    select_reservations!("WHERE reference = ?3 AND id < ?1 ORDER BY id DESC LIMIT ?2");
pub(super) const MATCHING: &str = select_reservations!(
    "WHERE id IN (",
    include_str!("matching.sql"),
    ") ORDER BY id DESC LIMIT ?2"
);
pub(super) const HELD: &str = select_reservations!(
    "WHERE state = 'held' AND (expires_at_us, id) < (?3, ?1) ORDER BY expires_at_us DESC, id DESC LIMIT ?2"
);
pub(super) const OLDEST_CONFIRMED: &str = select_reservations!(
    "WHERE state = 'confirmed' AND (confirmed_at_us, id) > (?3, ?1) ORDER BY confirmed_at_us, id LIMIT ?2"
);
pub(super) const NEWEST_CONFIRMED: &str = select_reservations!(
    "WHERE state = 'confirmed' AND (confirmed_at_us, id) < (?3, ?1) ORDER BY confirmed_at_us DESC, id DESC LIMIT ?2"
);
pub(super) const REQUEST: &str = "SELECT fingerprint, outcome
    FROM stanchion_stock_requests
    WHERE caller = ?1 AND route = ?2 AND key = ?3 AND expires_at_us > ?4";
pub(super) const MOVEMENTS: &str = "SELECT version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at_us, location, confirmed_delta,
        author_id, author_name, occurred_at_us, unapplied_delta
    FROM stanchion_stock_stock_movements WHERE sku = ?1 AND version < ?2 ORDER BY version DESC LIMIT ?3";
pub(super) const HISTORY: &str = include_str!("history.sql");
pub(super) const BUNDLES_OF: &str = "SELECT sku FROM stanchion_stock_stock INDEXED BY stanchion_stock_bundles
    WHERE components IS NOT NULL AND EXISTS (SELECT 1 FROM json_each(components) WHERE value ->> '$.sku' = ?1) ORDER BY sku";
const UNCOUNTED: &str = "SELECT 1 FROM ({uncounted}) WHERE sku = ?1";
pub(super) const DUE: &str = select_reservations!(
    "WHERE state = 'held' AND expires_at_us <= ?1 AND (expires_at_us, id) > (?3, ?4) ORDER BY expires_at_us, id LIMIT ?2"
);
pub(super) const HELD_UNTIL: &str = include_str!("held_until.sql");

/// Finds the uncounted ones among some SKUs with the application's query.
pub(super) fn uncounted<'a>(
    connection: &Connection,
    query: Option<&str>,
    skus: impl IntoIterator<Item = &'a String>,
) -> Result<BTreeSet<String>, StoreError> {
    let mut uncounted = BTreeSet::new();
    if let Some(query) = query {
        let mut statement = connection.prepare_cached(&UNCOUNTED.replace("{uncounted}", query))?;
        for sku in skus {
            uncounted.extend(statement.exists([sku])?.then(|| sku.clone()));
        }
    }
    Ok(uncounted)
}

/// Reads the values that a batch needs.
pub(super) fn view(
    connection: &Connection,
    now: Timestamp,
    batch: &Batch,
    query: Option<&str>,
) -> Result<View, StoreError> {
    let skus = batch.skus();
    let uncounted = uncounted(connection, query.filter(|_| batch.needs_uncounted()), &skus)?;
    let known = batch.keys().map(|key| known(connection, now, key));
    let rows = rows(connection, &skus)?;
    let reservations = batch.reservations(&rows).into_iter();
    let reservations = reservations.map(|id| reservation(connection, id));
    let mut all_locations = Vec::new();
    if batch.needs_locations(&rows) {
        let mut statement = connection.prepare_cached(query::for_sqlite(locations::LIST))?;
        all_locations = query::convert_sqlite(statement.query([])?, locations::location)?;
    }
    let mut defaults = None;
    if batch.needs_defaults(&rows) {
        let mut statement = connection.prepare_cached(query::for_sqlite(threshold::VALUE))?;
        defaults = query::convert_sqlite(statement.query([])?, threshold::defaults)?.pop();
    }
    let mut view = View {
        defaults: defaults.unwrap_or_default(),
        now,
        rows,
        locations: all_locations,
        histories: Histories::new(),
        uncounted,
        reservations: reservations
            .filter_map(Result::transpose)
            .collect::<Result<_, _>>()?,
        known: known
            .filter_map(Result::transpose)
            .collect::<Result<_, _>>()?,
    };
    for (shelf, purpose) in batch.histories(&view) {
        let history = history(connection, &shelf, purpose)?;
        view.histories.insert((shelf, purpose), history);
    }
    Ok(view)
}

pub(super) fn rows(connection: &Connection, skus: &[String]) -> Result<Vec<StockRow>, StoreError> {
    let found = skus.iter().map(|sku| row(connection, sku));
    found.filter_map(Result::transpose).collect()
}

pub(super) fn row(connection: &Connection, sku: &str) -> Result<Option<StockRow>, StoreError> {
    let mut statement = connection.prepare_cached(ROW)?;
    let mut rows = statement.query([sku])?;
    rows.next()?.map(stock_row).transpose()
}

pub(super) fn rows_after(
    connection: &Connection,
    sku: &str,
    limit: u32,
) -> Result<Vec<StockRow>, StoreError> {
    let mut statement = connection.prepare_cached(ROWS_AFTER)?;
    statement.query_and_then((sku, limit), stock_row)?.collect()
}

pub(super) fn bundles_of(connection: &Connection, sku: &str) -> Result<Vec<String>, StoreError> {
    let mut statement = connection.prepare_cached(BUNDLES_OF)?;
    statement
        .query_and_then([sku], |row| Ok(row.get(0)?))?
        .collect()
}

fn text<'a>(row: &'a Row<'_>, column: usize) -> Result<Option<&'a str>, StoreError> {
    row.get_ref(column)?.as_str_or_null().map_err(corrupt)
}

fn stock_row(row: &Row<'_>) -> Result<StockRow, StoreError> {
    let (elsewhere, backorders) = stored::parse_elsewhere(text(row, 10)?)?;
    Ok(StockRow {
        sku: row.get(0)?,
        on_hand: row.get(1)?,
        reserved: row.get(2)?,
        version: row.get(3)?,
        low_stock: row.get(4)?,
        updated_at: Timestamp::from_micros(row.get(5)?),
        backorder_limit: row.get(6)?,
        shortage_version: row.get(7)?,
        default_stocked: row.get(8)?,
        bundle_count: row.get(9)?,
        elsewhere,
        backorders,
        components: stored::parse_json(text(row, 11)?)?,
        has_own_low_stock: row.get(12)?,
        confirmed: row.get(13)?,
        has_backorder_limit: row.get(14)?,
        unsellable: stored::parse_json(text(row, 15)?)?,
        epoch: row.get(16)?,
        imported_reservation: row.get::<_, Option<_>>(17)?.map(Uuid::from_bytes),
        safety_stock: row.get(18)?,
        has_own_safety_stock: row.get(19)?,
        preorder: row.get(20)?,
        restock_expected_at: row.get::<_, Option<_>>(21)?.map(Timestamp::from_micros),
        counted_arrivals: row.get(22)?,
        counted_departures: row.get(23)?,
        max_per_bundle: row.get(24)?,
    })
}

pub(super) fn reservation(
    connection: &Connection,
    id: Uuid,
) -> Result<Option<Reservation>, StoreError> {
    let mut statement = connection.prepare_cached(RESERVATION)?;
    let mut rows = statement.query([id.as_bytes()])?;
    let found = rows.next()?.map(read_reservation).transpose()?;
    found
        .map(|found| follow_renames(connection, found))
        .transpose()
}

pub(super) fn scan(
    connection: &Connection,
    scan: ReservationScan,
) -> Result<Vec<Reservation>, StoreError> {
    let range = |sql, values: &[&dyn ToSql]| {
        let mut statement = connection.prepare_cached(sql)?;
        let found =
            statement.query_and_then(values, |row| follow_renames(connection, listed(row)?))?;
        found.collect()
    };
    match scan {
        ReservationScan::Ids(ids) => {
            let found = ids.into_iter().map(|id| reservation(connection, id));
            found.filter_map(Result::transpose).collect()
        }
        ReservationScan::Newest {
            reference,
            after,
            limit,
        } => match reference {
            Some(reference) => range(REFERENCED, params![after.as_bytes(), limit, reference]),
            None => range(NEWEST, params![after.as_bytes(), limit]),
        },
        ReservationScan::Matching {
            text,
            window,
            spellings: [first, second, third],
            after,
            limit,
        } => range(
            MATCHING,
            params![after.as_bytes(), limit, text, window, first, second, third],
        ),
        ReservationScan::Held { after, limit } => range(
            HELD,
            params![after.1.as_bytes(), limit, after.0.as_micros()],
        ),
        ReservationScan::Confirmed {
            after,
            is_newest_first,
            limit,
        } => {
            let sql = if is_newest_first {
                NEWEST_CONFIRMED
            } else {
                OLDEST_CONFIRMED
            };
            range(sql, params![after.1.as_bytes(), limit, after.0.as_micros()])
        }
    }
}

/// Gives an order the current SKUs of its products. It needs no statement for a counted cart.
fn follow_renames(
    connection: &Connection,
    mut found: Reservation,
) -> Result<Reservation, StoreError> {
    let sql = query::for_sqlite(former_skus::CURRENT);
    let mut previous = Vec::new();
    for sku in found.renamable() {
        let mut statement = connection.prepare_cached(sql)?;
        let rows = statement.query([sku])?;
        previous.extend(query::convert_sqlite(rows, former_skus::former_sku)?);
    }
    found.follow_renames(&previous);
    Ok(found)
}

fn history(
    connection: &Connection,
    shelf: &Shelf,
    purpose: Purpose,
) -> Result<History, StoreError> {
    let mut statement = connection.prepare_cached(HISTORY)?;
    let rows = statement.query((
        &shelf.sku,
        shelf.epoch,
        &shelf.location,
        purpose.since().map(Timestamp::as_micros),
        purpose.recorded_since().map(Timestamp::as_micros),
        purpose.is_count(),
        purpose.order().map(Uuid::into_bytes),
    ))?;
    let mut history = History::default();
    query::convert_sqlite(rows, |row| extend_history(&mut history, row))?;
    Ok(history)
}

pub(super) fn movements(
    connection: &Connection,
    sku: &str,
    before: i64,
    limit: u32,
) -> Result<Vec<LedgerEntry>, StoreError> {
    let mut statement = connection.prepare_cached(MOVEMENTS)?;
    let entries = statement.query_and_then((sku, before, limit), |row| {
        Ok(LedgerEntry {
            version: row.get(0)?,
            kind: movement_kind(row.get(1)?)?,
            location: stored::parse_location(row.get(7)?),
            on_hand_delta: row.get(2)?,
            reserved_delta: row.get(3)?,
            confirmed_delta: row.get(8)?,
            reservation_id: row.get::<_, Option<_>>(4)?.map(Uuid::from_bytes),
            reason: row.get(5)?,
            author_id: row.get(9)?,
            author_name: row.get(10)?,
            at: Timestamp::from_micros(row.get(6)?),
            occurred_at: row.get::<_, Option<_>>(11)?.map(Timestamp::from_micros),
            unapplied_delta: row.get(12)?,
        })
    })?;
    entries.collect()
}

pub(super) fn due(
    connection: &Connection,
    now: Timestamp,
    search: &DueSearch,
) -> Result<Vec<Reservation>, StoreError> {
    let (expired_at, id) = search.after;
    let after = (expired_at.as_micros(), id.as_bytes());
    let mut statement = connection.prepare_cached(DUE)?;
    let mut rows = statement.query((now.as_micros(), search.limit, after.0, after.1))?;
    let mut due = Vec::new();
    while let Some(row) = rows.next()? {
        due.push(listed(row)?);
    }
    Ok(due)
}

pub(super) fn held_until(
    connection: &Connection,
    sku: &str,
) -> Result<Option<Timestamp>, StoreError> {
    let mut statement = connection.prepare_cached(HELD_UNTIL)?;
    let last: Option<i64> = statement.query_row([sku], |row| row.get(0))?;
    Ok(last.map(Timestamp::from_micros))
}

/// Reads the stored outcome of a key.
fn known(
    connection: &Connection,
    now: Timestamp,
    key: &IdempotencyKey,
) -> Result<Option<Known>, StoreError> {
    let mut statement = connection.prepare_cached(REQUEST)?;
    let scope = (&key.caller, &key.route, &key.key, now.as_micros());
    let found = statement.query_row(scope, |row| Ok((row.get(0)?, row.get(1)?)));
    let Some((fingerprint, outcome)): Option<([u8; 32], String)> = found.optional()? else {
        return Ok(None);
    };
    let stored = Stored::parse(&outcome)?;
    let made = match stored.made() {
        Some(id) => reservation(connection, id)?,
        None => None,
    };
    let mut key = key.clone();
    key.fingerprint = fingerprint;
    let outcome = stored.outcome(made.as_slice())?;
    Ok(Some(Known { key, outcome }))
}

fn read_reservation(row: &Row<'_>) -> Result<Reservation, StoreError> {
    let lines = row.get_ref(2)?.as_str().map_err(corrupt)?;
    with_lines(row, serde_json::from_str(lines).map_err(corrupt)?)
}

/// Reads a reservation for a list. Unreadable lines are left out, so that one row does not hide the
/// others.
fn listed(row: &Row<'_>) -> Result<Reservation, StoreError> {
    let lines = row.get_ref(2)?.as_bytes().map_err(corrupt)?;
    with_lines(row, serde_json::from_slice(lines).unwrap_or_default())
}

fn with_lines(row: &Row<'_>, lines: Vec<HeldLine>) -> Result<Reservation, StoreError> {
    let state = row.get_ref(1)?.as_str().map_err(corrupt)?;
    let settled_at: Option<i64> = row.get(5)?;
    let confirmed_at: Option<i64> = row.get(9)?;
    let mut reservation = Reservation {
        id: Uuid::from_bytes(row.get(0)?),
        state: state.parse().map_err(|()| corrupt(state))?,
        version: row.get(6)?,
        reference: row.get(7)?,
        locations: stored::parse_locations(text(row, 8)?),
        lines,
        created_at: Timestamp::from_micros(row.get(3)?),
        expires_at: Timestamp::from_micros(row.get(4)?),
        confirmed_at: confirmed_at.map(Timestamp::from_micros),
        settled_at: settled_at.map(Timestamp::from_micros),
        held_version: row.get(10)?,
        imported: row.get(11)?,
        confirmed_lines: stored::parse_json(text(row, 12)?)?,
        totals: stored::parse_ordered_lines(text(row, 13)?)?,
    };
    reservation.update_totals();
    Ok(reservation)
}
