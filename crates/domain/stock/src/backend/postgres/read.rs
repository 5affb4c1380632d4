use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::postgres::{Executor, PgQuery, PgRow, query, query_as, query_scalar};
use stanchion_store::query::Row;
use stanchion_store::{StoreError, StoredTime};

use super::column;
use crate::backend::stored::{self, Stored};
use crate::backend::{DueSearch, ReservationScan, RowLock, corrupt, extend_history, movement_kind};
use crate::command::Batch;
use crate::decide::{Known, View};
use crate::former_skus;
use crate::history::{Histories, History};
use crate::model::{HeldLine, LedgerEntry, Reservation, StockRow};

/// Selects the columns that [`stock_row`] reads.
macro_rules! select_rows {
    ($rest:literal) => {
        concat!(
            "SELECT clock_timestamp(), sku, on_hand, reserved, version, low_stock, updated_at, backorder_limit, shortage_version,
                default_stocked, bundle_count, elsewhere::text, components::text, has_own_low_stock, confirmed, has_backorder_limit,
                unsellable::text, epoch, imported_reservation, safety_stock, has_own_safety_stock, preorder, restock_expected_at,
                counted_arrivals, counted_departures, max_per_bundle
            FROM stanchion_stock.stock ",
            $rest
        )
    };
}

/// The columns that [`with_lines`] reads.
macro_rules! reservation_columns {
    () => {
        "clock_timestamp(), id, state, lines::text, created_at, expires_at, settled_at, version, reference, locations,
            confirmed_at, held_version, imported, confirmed_lines::text, ordered_lines::text"
    };
}

macro_rules! select_reservations {
    ($($rest:expr),+) => {
        concat!("SELECT ", reservation_columns!(), " FROM stanchion_stock.reservations ", $($rest),+)
    };
}

/// Selects a [`FoundReservation`] for each id. The outer query reads the clock after the
/// reservations are locked.
macro_rules! select_by_id {
    ($lock:literal) => {
        concat!(
            "WITH found AS (SELECT * FROM stanchion_stock.reservations WHERE id = ANY ((SELECT $1::uuid[])::uuid[]) ",
            $lock,
            ") SELECT ",
            reservation_columns!(),
            ",
                (confirmed_at IS NOT NULL OR jsonb_path_exists(lines, 'strict $.**.counted', silent => true)) AND EXISTS (
                    SELECT FROM stanchion_stock.former_skus
                    WHERE sku = ANY (ARRAY(
                        SELECT jsonb_path_query(lines || coalesce(ordered_lines, '[]'), 'strict $.**.sku', silent => true) #>> '{}'
                    ))
                )
            FROM found"
        )
    };
}

pub(super) const LOCK_ROWS: &str = include_str!("lock_rows.sql");
pub(super) const ROWS: &str =
    select_rows!("WHERE sku = ANY ((SELECT $1::text[])::text[]) ORDER BY sku");
/// A subquery for the SKUs replaces `{skus}`.
pub(super) const ROWS_OF: &str = select_rows!("WHERE sku = ANY (ARRAY({skus})) ORDER BY sku");
pub(super) const ROW: &str = select_rows!("WHERE sku = $1");
pub(super) const ROWS_AFTER: &str = select_rows!("WHERE sku > $1 ORDER BY sku LIMIT $2");
pub(super) const RESERVATIONS: &str = select_by_id!("");
pub(super) const LOCK_RESERVATIONS: &str = select_by_id!("ORDER BY id FOR NO KEY UPDATE");
pub(super) const CURRENT_SKUS: &str =
    "SELECT sku, epoch, last_version, present_sku, present_epoch FROM stanchion_stock.former_skus
    WHERE sku = ANY ((SELECT $1::text[])::text[])";
pub(super) const PREVIOUS_SKUS: &str = "SELECT sku FROM stanchion_stock.former_skus WHERE present_sku = ANY ((SELECT $1::text[])::text[])";
pub(super) const REFERENCED: &str =
    select_reservations!("WHERE reference = $3 AND id < $1 ORDER BY id DESC LIMIT $2");
pub(super) const NEWEST: &str = select_reservations!("WHERE id < $1 ORDER BY id DESC LIMIT $2");
pub(super) const MATCHING: &str = select_reservations!(
    "WHERE id = ANY (ARRAY(",
    include_str!("matching.sql"),
    ")) ORDER BY id DESC"
);
pub(super) const HELD: &str = select_reservations!(
    "WHERE state = 'held' AND (expires_at, id) < ($3, $1) ORDER BY expires_at DESC, id DESC LIMIT $2"
);
pub(super) const OLDEST_CONFIRMED: &str = select_reservations!(
    "WHERE state = 'confirmed' AND (confirmed_at, id) > ($3, $1) ORDER BY confirmed_at, id LIMIT $2"
);
pub(super) const NEWEST_CONFIRMED: &str = select_reservations!(
    "WHERE state = 'confirmed' AND (confirmed_at, id) < ($3, $1) ORDER BY confirmed_at DESC, id DESC LIMIT $2"
);
pub(super) const MOVEMENTS: &str = "SELECT version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at, location, confirmed_delta,
        author_id, author_name, occurred_at, unapplied_delta
    FROM stanchion_stock.stock_movements WHERE sku = $1 AND version < $2 ORDER BY version DESC LIMIT $3";
pub(super) const HISTORIES: &str = include_str!("histories.sql");
pub(super) const BUNDLES_OF: &str = "SELECT sku FROM stanchion_stock.stock
    WHERE components IS NOT NULL AND components @> jsonb_build_array(jsonb_build_object('sku', $1::text)) ORDER BY sku";
/// `clock_timestamp()` in the condition would prevent the use of the index, because it is volatile.
pub(super) const DUE: &str = select_reservations!(
    "WHERE state = 'held' AND expires_at <= statement_timestamp() AND (expires_at, id) > ($3, $4)
        AND NOT jsonb_path_query_array(lines, 'strict $.**.sku', silent => true) ?| $2::text[]
    ORDER BY expires_at, id LIMIT $1
    FOR UPDATE SKIP LOCKED"
);
pub(super) const HELD_UNTIL: &str = include_str!("held_until.sql");
pub(super) const LOCKED: &str = include_str!("locked.sql");
pub(super) const REQUESTS: &str = include_str!("requests.sql");

/// A reservation as it is stored, before [`with_current_skus`].
#[derive(Debug)]
pub(super) struct FoundReservation {
    reservation: Reservation,
    /// Whether it is an order or a cart with an uncounted part, and has a SKU that some product has
    /// given up.
    has_previous_sku: bool,
    pub(super) read_at: Timestamp,
}

/// Locks the rows of SKUs in order. Each result begins with the database's clock, and
/// [`existing_rows`] reads the rest.
pub(super) fn lock_rows(skus: &[String], timeout_ms: Option<String>) -> PgQuery {
    query(LOCK_ROWS).bind(skus).bind(timeout_ms)
}

/// Reads stock rows, and skips a result that has only the clock.
pub(super) fn existing_rows(results: &[PgRow]) -> Result<Vec<StockRow>, StoreError> {
    results
        .iter()
        .filter(|row| !matches!(row.try_get::<Option<&str>, _>(1), Ok(None)))
        .map(stock_row)
        .collect()
}

/// Finds the rows that another transaction has locked or may be about to add.
pub(super) async fn locked(
    connection: &mut dyn Executor,
    skus: Vec<String>,
) -> Result<Vec<RowLock>, StoreError> {
    let locks = query_as(LOCKED).bind(skus).fetch_all(connection);
    let locks = locks.await?.into_iter();
    Ok(locks.map(|(sku, holder)| RowLock { sku, holder }).collect())
}

pub(super) async fn row(
    connection: &mut dyn Executor,
    sku: &str,
) -> Result<Option<StockRow>, StoreError> {
    let found = query(ROW).bind(sku).fetch_optional(connection).await?;
    found.as_ref().map(stock_row).transpose()
}

pub(super) async fn rows_after(
    connection: &mut dyn Executor,
    sku: &str,
    limit: u32,
) -> Result<Vec<StockRow>, StoreError> {
    let query = query(ROWS_AFTER).bind(sku).bind(i64::from(limit));
    let found = query.fetch_all(connection).await?;
    found.iter().map(stock_row).collect()
}

pub(super) fn reservations(ids: &[Uuid], lock: bool) -> PgQuery<FoundReservation> {
    let sql = if lock {
        LOCK_RESERVATIONS
    } else {
        RESERVATIONS
    };
    query(sql).bind(ids).map(|row| {
        Ok(FoundReservation {
            reservation: reservation(&row)?,
            has_previous_sku: row.try_get(15)?,
            read_at: Timestamp::from_datetime(row.try_get(0)?),
        })
    })
}

/// Follows renames, which takes a round trip only if there are any.
pub(super) async fn with_current_skus(
    connection: &mut dyn Executor,
    found: Vec<FoundReservation>,
) -> Result<Vec<Reservation>, StoreError> {
    let has_renames = found.iter().any(|found| found.has_previous_sku);
    let reservations = found.into_iter().map(|found| found.reservation).collect();
    if has_renames {
        follow_renames(connection, reservations).await
    } else {
        Ok(reservations)
    }
}

/// Reads reservations without locks, in any order.
pub(super) async fn by_id(
    connection: &mut dyn Executor,
    ids: &[Uuid],
) -> Result<Vec<Reservation>, StoreError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let found = reservations(ids, false).fetch_all(&mut *connection).await?;
    with_current_skus(connection, found).await
}

pub(super) async fn scan(
    connection: &mut dyn Executor,
    scan: ReservationScan,
) -> Result<Vec<Reservation>, StoreError> {
    let range =
        |sql: &'static str, id: Uuid, limit: u32| query(sql).bind(id).bind(i64::from(limit));
    let query = match scan {
        ReservationScan::Ids(ids) => return by_id(connection, &ids).await,
        ReservationScan::Newest {
            reference,
            after,
            limit,
        } => match reference {
            Some(reference) => range(REFERENCED, after, limit).bind(reference),
            None => range(NEWEST, after, limit),
        },
        ReservationScan::Matching {
            text,
            window,
            spellings: [first, second, third],
            after,
            limit,
        } => range(MATCHING, after, limit)
            .bind(text)
            .bind(i64::from(window))
            .bind(first)
            .bind(second)
            .bind(third),
        ReservationScan::Held { after, limit } => {
            range(HELD, after.1, limit).bind(after.0.to_datetime())
        }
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
            range(sql, after.1, limit).bind(after.0.to_datetime())
        }
    };
    let rows = query.fetch_all(&mut *connection).await?;
    follow_renames(
        connection,
        rows.iter().map(listed).collect::<Result<_, _>>()?,
    )
    .await
}

/// Gives orders the current SKUs of their products. It needs no statement for counted carts.
async fn follow_renames(
    connection: &mut dyn Executor,
    mut found: Vec<Reservation>,
) -> Result<Vec<Reservation>, StoreError> {
    let skus: Vec<_> = found
        .iter()
        .flat_map(Reservation::renamable)
        .map(str::to_owned)
        .collect();
    if !skus.is_empty() {
        let previous = query(CURRENT_SKUS)
            .bind(skus)
            .map(|row| former_skus::former_sku(&Row::Postgres(&row)))
            .fetch_all(connection)
            .await?;
        found
            .iter_mut()
            .for_each(|order| order.follow_renames(&previous));
    }
    Ok(found)
}

pub(super) async fn histories(
    connection: &mut dyn Executor,
    batch: &Batch,
    view: &View,
) -> Result<Histories, StoreError> {
    let wanted = batch.histories(view);
    if wanted.is_empty() {
        return Ok(Histories::new());
    }
    let query = query(HISTORIES)
        .bind(column(&wanted, |(shelf, _)| &shelf.sku))
        .bind(column(&wanted, |(shelf, _)| shelf.epoch))
        .bind(column(&wanted, |(shelf, _)| &shelf.location))
        .bind(column(&wanted, |(_, purpose)| {
            purpose.since().map(Timestamp::to_datetime)
        }))
        .bind(column(&wanted, |(_, purpose)| {
            purpose.recorded_since().map(Timestamp::to_datetime)
        }))
        .bind(column(&wanted, |(_, purpose)| purpose.is_count()))
        .bind(column(&wanted, |(_, purpose)| purpose.order()));
    let mut histories = vec![History::default(); wanted.len()];
    for row in query.fetch_all(connection).await? {
        let position: i64 = row.try_get("position")?;
        let index = usize::try_from(position - 1).map_err(corrupt)?;
        extend_history(&mut histories[index], &Row::Postgres(&row))?;
    }
    Ok(wanted.into_iter().zip(histories).collect())
}

pub(super) async fn movements(
    connection: &mut dyn Executor,
    sku: &str,
    before: i64,
    limit: u32,
) -> Result<Vec<LedgerEntry>, StoreError> {
    let query = query(MOVEMENTS).bind(sku).bind(before);
    let rows = query.bind(i64::from(limit)).fetch_all(connection).await?;
    let entry = |row: &PgRow| {
        Ok(LedgerEntry {
            version: row.try_get(0)?,
            kind: movement_kind(row.try_get(1)?)?,
            location: stored::parse_location(row.try_get(7)?),
            on_hand_delta: row.try_get(2)?,
            reserved_delta: row.try_get(3)?,
            confirmed_delta: row.try_get(8)?,
            reservation_id: row.try_get(4)?,
            reason: row.try_get(5)?,
            author_id: row.try_get(9)?,
            author_name: row.try_get(10)?,
            at: StoredTime::get(row.try_get(6)?),
            occurred_at: row.try_get::<Option<_>, _>(11)?.map(StoredTime::get),
            unapplied_delta: row.try_get(12)?,
        })
    };
    rows.iter().map(entry).collect()
}

pub(super) async fn due(
    connection: &mut dyn Executor,
    search: DueSearch,
) -> Result<Vec<Reservation>, StoreError> {
    let (expired_at, id) = search.after;
    let query = query(DUE)
        .bind(i64::from(search.limit))
        .bind(search.except)
        .bind(expired_at.to_datetime())
        .bind(id);
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(listed).collect()
}

pub(super) async fn held_until(
    connection: &mut dyn Executor,
    sku: &str,
) -> Result<Option<Timestamp>, StoreError> {
    let last = query_scalar(HELD_UNTIL).bind(sku);
    let last: Option<_> = last.fetch_one(connection).await?;
    Ok(last.map(StoredTime::get))
}

/// Finds the stored requests with these idempotency keys.
pub(super) fn requests(keys: &[&IdempotencyKey]) -> PgQuery<(IdempotencyKey, Stored)> {
    query(REQUESTS)
        .bind(column(keys, |key| &key.caller))
        .bind(column(keys, |key| &key.route))
        .bind(column(keys, |key| &key.key))
        .map(|row| request(&row))
}

/// Returns the outcomes of stored requests, which takes a round trip if one of them has made a
/// reservation.
pub(super) async fn outcomes(
    connection: &mut dyn Executor,
    found: Vec<(IdempotencyKey, Stored)>,
) -> Result<Vec<Known>, StoreError> {
    let ids: Vec<_> = found
        .iter()
        .filter_map(|(_, stored)| stored.made())
        .collect();
    let made = by_id(connection, &ids).await?;
    let known = found.into_iter().map(|(key, stored)| {
        Ok(Known {
            key,
            outcome: stored.outcome(&made)?,
        })
    });
    known.collect()
}

fn request(row: &PgRow) -> Result<(IdempotencyKey, Stored), StoreError> {
    let fingerprint: Vec<u8> = row.try_get(3)?;
    let key = IdempotencyKey {
        caller: row.try_get(0)?,
        route: row.try_get(1)?,
        key: row.try_get(2)?,
        fingerprint: fingerprint
            .try_into()
            .map_err(|_| corrupt("a fingerprint has the wrong length"))?,
    };
    Ok((key, Stored::parse(row.try_get(4)?)?))
}

/// Reads the stock row after the clock column.
pub(super) fn stock_row(row: &PgRow) -> Result<StockRow, StoreError> {
    let (elsewhere, backorders) = stored::parse_elsewhere(row.try_get(11)?)?;
    let restock_expected_at: Option<_> = row.try_get(22)?;
    Ok(StockRow {
        sku: row.try_get(1)?,
        on_hand: row.try_get(2)?,
        reserved: row.try_get(3)?,
        version: row.try_get(4)?,
        low_stock: row.try_get(5)?,
        updated_at: StoredTime::get(row.try_get(6)?),
        backorder_limit: row.try_get(7)?,
        shortage_version: row.try_get(8)?,
        default_stocked: row.try_get(9)?,
        bundle_count: row.try_get(10)?,
        elsewhere,
        backorders,
        components: stored::parse_json(row.try_get(12)?)?,
        has_own_low_stock: row.try_get(13)?,
        confirmed: row.try_get(14)?,
        has_backorder_limit: row.try_get(15)?,
        unsellable: stored::parse_json(row.try_get(16)?)?,
        epoch: row.try_get(17)?,
        imported_reservation: row.try_get(18)?,
        safety_stock: row.try_get(19)?,
        has_own_safety_stock: row.try_get(20)?,
        preorder: row.try_get(21)?,
        restock_expected_at: restock_expected_at.map(StoredTime::get),
        counted_arrivals: row.try_get(23)?,
        counted_departures: row.try_get(24)?,
        max_per_bundle: row.try_get(25)?,
    })
}

fn reservation(row: &PgRow) -> Result<Reservation, StoreError> {
    let lines: &str = row.try_get(3)?;
    with_lines(row, serde_json::from_str(lines).map_err(corrupt)?)
}

/// Reads a reservation for a list. Unreadable lines are left out, so that one row does not hide the
/// others.
fn listed(row: &PgRow) -> Result<Reservation, StoreError> {
    let lines: &str = row.try_get(3)?;
    with_lines(row, serde_json::from_str(lines).unwrap_or_default())
}

fn with_lines(row: &PgRow, lines: Vec<HeldLine>) -> Result<Reservation, StoreError> {
    let state: &str = row.try_get(2)?;
    let settled_at: Option<_> = row.try_get(6)?;
    let confirmed_at: Option<_> = row.try_get(10)?;
    let mut reservation = Reservation {
        id: row.try_get(1)?,
        state: state.parse().map_err(|()| corrupt(state))?,
        version: row.try_get(7)?,
        reference: row.try_get(8)?,
        locations: stored::parse_locations(row.try_get(9)?),
        lines,
        created_at: StoredTime::get(row.try_get(4)?),
        expires_at: StoredTime::get(row.try_get(5)?),
        confirmed_at: confirmed_at.map(StoredTime::get),
        settled_at: settled_at.map(StoredTime::get),
        held_version: row.try_get(11)?,
        imported: row.try_get(12)?,
        confirmed_lines: stored::parse_json(row.try_get(13)?)?,
        totals: stored::parse_ordered_lines(row.try_get(14)?)?,
    };
    reservation.update_totals();
    Ok(reservation)
}
