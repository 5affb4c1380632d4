use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, PgConnection, Row as _};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::query::{Row, for_postgres};
use stanchion_store::{Statement, StoreError, StoredTime};

use super::write::all;
use crate::backend::stored::{self, Stored};
use crate::backend::{DueSearch, ReservationScan, RowLock, corrupt, movement_kind};
use crate::command::Batch;
use crate::decide::{CountHistory, Known, View};
use crate::model::{HeldLine, LedgerEntry, Reservation, StockRow};
use crate::{former_skus, locations, threshold};

/// Selects the columns that [`stock_row`] reads.
macro_rules! select_rows {
    ($rest:literal) => {
        concat!(
            "SELECT clock_timestamp(), sku, on_hand, reserved, version, low_stock, updated_at, backorder_limit, shortage_version,
                default_stocked, bundle_count, elsewhere::text, components::text, has_own_low_stock, confirmed, has_backorder_limit,
                unsellable::text, epoch, imported_reservation
            FROM stanchion_stock.stock ",
            $rest
        )
    };
}

/// Selects the columns that [`with_lines`] reads.
macro_rules! select_reservations {
    ($rest:literal) => {
        concat!(
            "SELECT clock_timestamp(), id, state, lines::text, created_at, expires_at, settled_at, version, reference, locations,
                confirmed_at, held_version, imported, confirmed_lines::text
            FROM stanchion_stock.reservations ",
            $rest
        )
    };
}

pub(super) static ROWS: Statement = Statement::new("stock_rows", include_str!("rows.sql"));
pub(super) const ROW: &str = select_rows!("WHERE sku = $1");
pub(super) const ROWS_AFTER: &str = select_rows!("WHERE sku > $1 ORDER BY sku LIMIT $2");
pub(super) static RESERVATIONS: Statement =
    Statement::new("stock_reservations", include_str!("reservations.sql"));
pub(super) const REFERENCED: &str =
    select_reservations!("WHERE reference = $3 AND id < $1 ORDER BY id DESC LIMIT $2");
pub(super) const NEWEST: &str = select_reservations!("WHERE id < $1 ORDER BY id DESC LIMIT $2");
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
        author_id, author_name
    FROM stanchion_stock.stock_movements WHERE sku = $1 AND version < $2 ORDER BY version DESC LIMIT $3";
pub(super) const HISTORIES: &str = include_str!("histories.sql");
pub(super) const BUNDLES_OF: &str = "SELECT sku FROM stanchion_stock.stock
    WHERE components IS NOT NULL AND components @> jsonb_build_array(jsonb_build_object('sku', $1::text)) ORDER BY sku";
pub(super) const DUE: &str = include_str!("due.sql");
pub(super) const HELD_UNTIL: &str = include_str!("held_until.sql");
pub(super) const LOCKED: &str = include_str!("locked.sql");
pub(super) const REQUESTS: &str = include_str!("requests.sql");

/// Reads the values that a batch needs. The keys come last, because the locks of the rows and reservations protect them.
pub(super) async fn view(
    connection: &mut PgConnection,
    batch: &Batch,
    lock: bool,
    uncounted: Option<&str>,
) -> Result<View, StoreError> {
    let timeout = lock_timeout_ms(batch);
    let uncounted = uncounted.filter(|_| batch.needs_uncounted());
    let mut view = rows(&mut *connection, &batch.skus(), lock, timeout, uncounted).await?;
    if batch.needs_locations(&view.rows) {
        let stored = sqlx::query(locations::LIST)
            .fetch_all(&mut *connection)
            .await?;
        let stored = stored
            .iter()
            .map(|row| locations::location(&Row::Postgres(row)));
        view.locations = stored.collect::<Result<_, _>>()?;
    }
    if batch.needs_default_low_stock(&view.rows) {
        let stored = sqlx::query_scalar(threshold::VALUE).fetch_optional(&mut *connection);
        view.default_low_stock = stored.await?.unwrap_or_default();
    }
    view.histories = histories(connection, batch, &view).await?;
    let wanted = batch.reservations(&view.rows);
    if !wanted.is_empty() {
        let (later, found) = reservations(&mut *connection, wanted, lock).await?;
        view.reservations = found;
        view.now = later.unwrap_or(view.now);
    }
    view.known = known(connection, batch).await?;
    Ok(view)
}

/// Inserts the application's query for uncounted SKUs into a statement.
pub(super) fn with_uncounted(sql: &str, uncounted: Option<&str>) -> AssertSqlSafe<String> {
    AssertSqlSafe(sql.replace("{uncounted}", uncounted.unwrap_or_default()))
}

/// The value of `lock_timeout` for a batch.
pub(super) fn lock_timeout_ms(batch: &Batch) -> Option<String> {
    let timeout = batch.lock_wait?;
    Some(timeout.as_millis().max(1).to_string())
}

/// Reads the database's clock and the existing rows of SKUs, with locks on request, and the `uncounted` ones among the SKUs.
pub(super) async fn rows(
    connection: &mut PgConnection,
    skus: &[String],
    lock: bool,
    lock_timeout_ms: Option<String>,
    uncounted: Option<&str>,
) -> Result<View, StoreError> {
    let is_limited = lock && lock_timeout_ms.is_some();
    let features = [
        ("locked", lock),
        ("limited", is_limited),
        ("uncounted", uncounted.is_some()),
    ];
    let features = features.into_iter().filter(|(_, wanted)| *wanted);
    let sql = ROWS
        .postgres(&features.map(|(name, _)| name).collect::<Vec<_>>())
        .sql;
    let mut query = sqlx::query(with_uncounted(sql, uncounted)).bind(skus);
    if is_limited {
        query = query.bind(lock_timeout_ms);
    }
    let mut view = View::default();
    for row in query.fetch_all(connection).await? {
        // The latest clock was read after the last lock.
        view.now = view.now.max(Timestamp::from_datetime(row.try_get(0)?));
        match row.try_get::<Option<i64>, _>(2)? {
            Some(_) => view.rows.extend(stock_row(&row)?),
            None => view.uncounted.extend(row.try_get::<Option<String>, _>(1)?),
        }
    }
    Ok(view)
}

/// Finds the rows that another transaction has locked or may be about to add.
pub(super) async fn locked(
    connection: &mut PgConnection,
    skus: Vec<String>,
) -> Result<Vec<RowLock>, StoreError> {
    let locks = sqlx::query_as(LOCKED).bind(skus).fetch_all(connection);
    let locks = locks.await?.into_iter();
    Ok(locks.map(|(sku, holder)| RowLock { sku, holder }).collect())
}

pub(super) async fn row(
    connection: &mut PgConnection,
    sku: &str,
) -> Result<Option<StockRow>, StoreError> {
    let found = sqlx::query(ROW)
        .bind(sku)
        .fetch_optional(connection)
        .await?;
    match found {
        Some(row) => stock_row(&row),
        None => Ok(None),
    }
}

pub(super) async fn rows_after(
    connection: &mut PgConnection,
    sku: &str,
    limit: u32,
) -> Result<Vec<StockRow>, StoreError> {
    let query = sqlx::query(ROWS_AFTER).bind(sku).bind(i64::from(limit));
    let found = query.fetch_all(connection).await?;
    found
        .iter()
        .filter_map(|row| stock_row(row).transpose())
        .collect()
}

pub(super) async fn reservations(
    connection: &mut PgConnection,
    ids: Vec<Uuid>,
    lock: bool,
) -> Result<(Option<Timestamp>, Vec<Reservation>), StoreError> {
    let features: &[&str] = if lock { &["locked"] } else { &[] };
    let query = sqlx::query(RESERVATIONS.postgres(features).sql).bind(ids);
    let rows = query.fetch_all(&mut *connection).await?;
    let now = rows.last().map(|row| row.try_get(0)).transpose()?;
    let found: Result<Vec<Reservation>, StoreError> = rows.iter().map(reservation).collect();
    let found = follow_renames(connection, found?).await?;
    Ok((now.map(Timestamp::from_datetime), found))
}

pub(super) async fn scan(
    connection: &mut PgConnection,
    scan: ReservationScan,
) -> Result<Vec<Reservation>, StoreError> {
    let range =
        |sql: &'static str, id: Uuid, limit: u32| sqlx::query(sql).bind(id).bind(i64::from(limit));
    let query = match scan {
        ReservationScan::Ids(ids) => return Ok(reservations(connection, ids, false).await?.1),
        ReservationScan::Newest {
            reference,
            after,
            limit,
        } => match reference {
            Some(reference) => range(REFERENCED, after, limit).bind(reference),
            None => range(NEWEST, after, limit),
        },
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

/// Gives orders the present SKUs of their products. It needs no statement for carts.
async fn follow_renames(
    connection: &mut PgConnection,
    mut found: Vec<Reservation>,
) -> Result<Vec<Reservation>, StoreError> {
    let lines = found.iter().flat_map(Reservation::renamable);
    let skus: Vec<_> = lines.map(|line| line.sku.clone()).collect();
    if !skus.is_empty() {
        let query = sqlx::query(AssertSqlSafe(for_postgres(former_skus::PRESENT))).bind(skus);
        let rows = query.fetch_all(connection).await?;
        let former = rows
            .iter()
            .map(|row| former_skus::former_sku(&Row::Postgres(row)));
        let former: Vec<_> = former.collect::<Result<_, _>>()?;
        found
            .iter_mut()
            .for_each(|order| order.follow_renames(&former));
    }
    Ok(found)
}

async fn histories(
    connection: &mut PgConnection,
    batch: &Batch,
    view: &View,
) -> Result<Vec<CountHistory>, StoreError> {
    let counts: Vec<_> = batch.counts_with_history(view.now).collect();
    if counts.is_empty() {
        return Ok(Vec::new());
    }
    let times = all(&counts, |count| {
        count.counted_at.map(Timestamp::to_datetime)
    });
    let query = sqlx::query_as(HISTORIES)
        .bind(all(&counts, |count| count.sku.clone()))
        .bind(all(&counts, |count| count.epoch_in(&view.rows)))
        .bind(all(&counts, |count| count.location().to_owned()))
        .bind(times);
    let found: Vec<(Option<_>, i64)> = query.fetch_all(connection).await?;
    let histories = counts
        .into_iter()
        .zip(found)
        .map(|(count, (last_count, moved))| {
            CountHistory::new(count, last_count.map(StoredTime::get), moved)
        });
    Ok(histories.collect())
}

pub(super) async fn movements(
    connection: &mut PgConnection,
    sku: &str,
    before: i64,
    limit: u32,
) -> Result<Vec<LedgerEntry>, StoreError> {
    let query = sqlx::query(MOVEMENTS).bind(sku).bind(before);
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
        })
    };
    rows.iter().map(entry).collect()
}

pub(super) async fn due(
    connection: &mut PgConnection,
    search: DueSearch,
) -> Result<Vec<Reservation>, StoreError> {
    let (expired_at, id) = search.after;
    let query = sqlx::query(DUE)
        .bind(i64::from(search.limit))
        .bind(search.except)
        .bind(expired_at.to_datetime())
        .bind(id);
    let rows = query.fetch_all(connection).await?;
    rows.iter().map(listed).collect()
}

pub(super) async fn held_until(
    connection: &mut PgConnection,
    sku: &str,
) -> Result<Option<Timestamp>, StoreError> {
    let last = sqlx::query_scalar(HELD_UNTIL).bind(sku);
    let last: Option<_> = last.fetch_one(connection).await?;
    Ok(last.map(StoredTime::get))
}

/// Reads the stored outcomes of the batch's keys.
pub(super) async fn known(
    connection: &mut PgConnection,
    batch: &Batch,
) -> Result<Vec<Known>, StoreError> {
    let keys: Vec<&IdempotencyKey> = batch.keys().collect();
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let part = |of: fn(&IdempotencyKey) -> &String| -> Vec<String> {
        keys.iter().map(|key| of(key).clone()).collect()
    };
    let rows = sqlx::query(REQUESTS)
        .bind(part(|key| &key.caller))
        .bind(part(|key| &key.route))
        .bind(part(|key| &key.key))
        .fetch_all(&mut *connection)
        .await?;
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    let found: Result<Vec<_>, StoreError> = rows.iter().map(request).collect();
    let found = found?;
    let made = found.iter().filter_map(|(_, stored)| stored.made());
    let (_, made) = reservations(connection, made.collect(), false).await?;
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

/// The stock row after the clock column; `None` if the SKU has no row.
fn stock_row(row: &PgRow) -> Result<Option<StockRow>, StoreError> {
    let Some(sku) = row.try_get(1)? else {
        return Ok(None);
    };
    let (elsewhere, backorders) = stored::parse_elsewhere(row.try_get(11)?)?;
    Ok(Some(StockRow {
        sku,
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
    }))
}

fn reservation(row: &PgRow) -> Result<Reservation, StoreError> {
    let lines: &str = row.try_get(3)?;
    with_lines(row, serde_json::from_str(lines).map_err(corrupt)?)
}

/// Reads a reservation for a list. Unreadable lines are left out, so that one row does not hide the others.
fn listed(row: &PgRow) -> Result<Reservation, StoreError> {
    let lines: &str = row.try_get(3)?;
    with_lines(row, serde_json::from_str(lines).unwrap_or_default())
}

fn with_lines(row: &PgRow, lines: Vec<HeldLine>) -> Result<Reservation, StoreError> {
    let state: &str = row.try_get(2)?;
    let settled_at: Option<_> = row.try_get(6)?;
    let confirmed_at: Option<_> = row.try_get(10)?;
    Ok(Reservation {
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
    })
}
