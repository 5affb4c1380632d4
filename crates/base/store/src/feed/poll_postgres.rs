//! Reads the change feed on PostgreSQL, where rows do not become visible in the order of their
//! numbers.
//!
//! Suppose transaction A appends entry 41, and B appends entry 42 and commits first. A consumer
//! that remembered "I have read up to 42" would never see 41. Waiting for A is no solution either,
//! because one slow transaction would then delay all changes.
//!
//! So a position is a snapshot, here "everything except A". The next poll returns the entries of
//! the transactions that have finished since that snapshot, and 41 arrives late but is not lost. If
//! they need several pages, all pages are read against the same pair of snapshots.
//!
//! Transaction ids mean nothing in another copy of the database. The first page therefore also
//! checks that the database is still the one of the position, and reports missed changes after a
//! restore, or a failover that may have lost commits.

use stanchion_kernel::{Timestamp, Uuid};

use super::position::{Newest, Position, Reading, Seen, Start, incarnation, until};
use super::promotion::Log;
use super::{Change, Entry, Kind, Read};
use crate::postgres::{PgRow, query, query_as, query_scalar};
use crate::{Postgres, Store, StoreError};

const FIRST_PAGE: &str = include_str!("first_page_postgres.sql");
const NEXT_PAGE: &str = include_str!("next_page_postgres.sql");
const LEFT_OUT: &str = include_str!("left_out_postgres.sql");
const LAST_COMMON: &str = include_str!("last_common_postgres.sql");
const FIRST_SINCE: &str = include_str!("first_since_postgres.sql");
const LAST_BEFORE: &str =
    "SELECT seq FROM stanchion_store.feed WHERE at < $1 ORDER BY seq DESC LIMIT 1";
const HAS_TIMELINE: &str = "SELECT stanchion_store.timeline() IS NOT NULL";

/// State of the feed, which is the first row of the first page.
struct State {
    incarnation: u64,
    instance: Uuid,
    is_original: bool,
    is_continued: bool,
    missed: bool,
    /// Largest number of a pruned entry.
    pruned_seq: i64,
    seen: Seen,
    oldest_xid: i64,
    log: Option<Log>,
}

impl State {
    fn read(postgres: &Postgres, rows: &[PgRow]) -> Result<Self, StoreError> {
        let row = rows
            .first()
            .ok_or_else(|| StoreError::Corrupt("the database has no identity".to_owned()))?;
        // Snapshots of a standby do not contain the running transactions.
        if row.try_get("is_standby")? {
            postgres.last_log.note_standby(row.try_get("replayed")?);
            let standby = "the server is a standby, and the change feed needs the primary";
            return Err(StoreError::ReadOnly(standby.to_owned()));
        }
        let history: String = row.try_get("history")?;
        let last: i64 = row.try_get("newest_xid")?;
        let snapshot: String = row.try_get("snapshot")?;
        let invalid = || StoreError::Corrupt(format!("the snapshot {snapshot}"));
        let seen = Seen {
            snapshot: until(&snapshot, last.unsigned_abs()).ok_or_else(invalid)?,
            newest: Newest {
                seq: row.try_get("newest_seq")?,
                at_us: Timestamp::from_datetime(row.try_get("newest_at")?).as_micros(),
            },
        };
        Ok(Self {
            incarnation: incarnation(history.as_bytes()),
            instance: row.try_get("instance")?,
            is_original: row.try_get("is_original")?,
            is_continued: row.try_get("is_continued")?,
            missed: row.try_get("missed")?,
            pruned_seq: row.try_get("pruned_seq")?,
            log: Log::read(row, &seen, postgres.clock.monotonic())?,
            seen,
            oldest_xid: row.try_get("oldest_xid")?,
        })
    }

    /// Returns the result for a position in another history of the database.
    fn other_history(&self, position: &Position) -> Option<Read> {
        if !self.is_original || self.incarnation != position.incarnation {
            return Some(Read::Missed);
        }
        (!self.is_continued).then_some(Read::Replaced(self.instance))
    }
}

impl Postgres {
    /// Checks that the change feed can be read, without writing anything. Returns whether consumers
    /// can keep their positions when PostgreSQL restarts. They cannot if the server is a standby,
    /// or if it does not let this role call the administrative functions that report its timeline.
    ///
    /// # Errors
    /// Errors of the database, such as a missing privilege.
    pub async fn check_feed(&self) -> Result<bool, StoreError> {
        let check = async {
            first_page(self, &before(1), 0).await?;
            let query = query_scalar(HAS_TIMELINE);
            Ok(query.fetch_one(self.pool()).await?)
        };
        self.timed("feed_state", check).await
    }
}

/// Position of a new consumer. A database that was restored from a dump gets a new incarnation
/// first.
pub(super) async fn start(
    store: &Store,
    postgres: &Postgres,
    start: Start,
) -> Result<Position, StoreError> {
    let nothing = before(1);
    let mut state = state(postgres, &nothing).await?;
    if !state.is_original {
        store.renew(state.instance).await?;
        state = self::state(postgres, &nothing).await?;
    }
    let seen = match start {
        Start::Now => state.seen,
        Start::Oldest => before(state.oldest_xid),
        Start::Newest(entries) => {
            let left_out = left_out(postgres, entries).await?;
            // This state is newer than the transaction, so that its snapshot contains it.
            let seen = self::state(postgres, &nothing).await?.seen;
            let snapshot = until(&seen.snapshot, left_out).unwrap_or_default();
            Seen { snapshot, ..seen }
        }
    };
    Ok(Position {
        incarnation: state.incarnation,
        seen,
        reading: None,
    })
}

/// Returns the number of the last entry that was written before `time`, or 0.
pub(super) async fn last_before(postgres: &Postgres, time: Timestamp) -> Result<i64, StoreError> {
    let query = query_scalar(LAST_BEFORE).bind(time.to_datetime());
    let query = query.fetch_optional(postgres.pool());
    Ok(postgres.timed("feed_rewind", query).await?.unwrap_or(0))
}

/// Moves the newest position back before the entries after `seq` that were written since `time`.
pub(super) async fn rewind(
    postgres: &Postgres,
    mut position: Position,
    seq: i64,
    time: Timestamp,
) -> Result<Position, StoreError> {
    let query = query_as(FIRST_SINCE).bind(seq).bind(time.to_datetime());
    let query = query.fetch_optional(postgres.pool());
    let first: Option<(i64, i64)> = postgres.timed("feed_rewind", query).await?;
    if let Some((xid, seq)) = first
        && xid.unsigned_abs() < position.transactions().next
    {
        // A snapshot alone cannot point into a transaction, and a restore writes all entries in
        // one.
        position.reading = Some(Reading {
            until: position.seen.clone(),
            seq,
        });
        let snapshot = until(&position.seen.snapshot, xid.unsigned_abs() - 1);
        position.seen.snapshot = snapshot.unwrap_or_default();
    }
    Ok(position)
}

/// Moves `position` back before all entries that a consumer at `lost`, a position of another
/// incarnation, has not read. The entries up to `old_seq` are much older than `lost`.
pub(super) async fn rewind_to_lost(
    postgres: &Postgres,
    mut position: Position,
    lost: &Position,
    old_seq: i64,
) -> Result<Position, StoreError> {
    let query = query_scalar(LAST_COMMON)
        .bind(lost.seen.newest.seq)
        .bind(Timestamp::from_micros(lost.seen.newest.at_us).to_datetime())
        .bind(&position.seen.snapshot)
        .bind(&lost.seen.snapshot)
        .bind(old_seq);
    let query = query.fetch_one(postgres.pool());
    let last: i64 = postgres.timed("feed_rewind", query).await?;
    position.seen.snapshot = until(&lost.seen.snapshot, last.unsigned_abs()).unwrap_or_default();
    Ok(position)
}

async fn state(postgres: &Postgres, seen: &Seen) -> Result<State, StoreError> {
    let (state, _) = state_and_page(postgres, "feed_state", seen, 0).await?;
    Ok(state)
}

/// Reads the first page. On a new timeline, it first records whether the promotion has lost
/// anything, which decides the incarnation.
async fn state_and_page(
    postgres: &Postgres,
    name: &'static str,
    seen: &Seen,
    limit: usize,
) -> Result<(State, Vec<PgRow>), StoreError> {
    // Taken before the query, because a concurrent poll can record the verdict too late for this
    // one's snapshot.
    let old = postgres.last_log.get();
    let mut rows = postgres
        .timed(name, first_page(postgres, seen, limit))
        .await?;
    let mut state = State::read(postgres, &rows)?;
    let Some(new) = state.log.take() else {
        return Ok((state, rows));
    };
    if let Some(old) = old.filter(|old| old.timeline != new.timeline) {
        let known = postgres
            .timed(name, first_page(postgres, &old.seen, 0))
            .await?;
        let has_newest_entry = State::read(postgres, &known)?.is_continued;
        old.record_promotion(postgres, &new, has_newest_entry)
            .await?;
        rows = postgres
            .timed(name, first_page(postgres, seen, limit))
            .await?;
        state = State::read(postgres, &rows)?;
    }
    postgres.last_log.advance(new);
    Ok((state, rows))
}

/// Newest transaction with entries that are not among the newest ones, or were pruned; 0 if there
/// is none.
async fn left_out(postgres: &Postgres, newest: usize) -> Result<u64, StoreError> {
    let query = query_scalar(LEFT_OUT).bind(i64::try_from(newest).unwrap_or(i64::MAX));
    let query = query.fetch_one(postgres.pool());
    let xid: i64 = postgres.timed("feed_left_out", query).await?;
    Ok(xid.unsigned_abs())
}

/// All entries of the transactions before `xid`.
fn before(xid: i64) -> Seen {
    Seen {
        snapshot: format!("{xid}:{xid}:"),
        newest: Newest::default(),
    }
}

/// Reads up to `limit` entries after a position.
pub(super) async fn poll(
    postgres: &Postgres,
    position: &Position,
    limit: usize,
) -> Result<Read, StoreError> {
    let seen = &position.seen;
    // Positions from a standby, from a restore and from SQLite have no snapshot.
    if seen.snapshot.is_empty() {
        // This fails on a standby, so that a consumer starts again only when it can.
        let state = state(postgres, &before(1)).await?;
        return Ok(if state.is_original {
            Read::Missed
        } else {
            Read::Replaced(state.instance)
        });
    }
    let (rows, until) = match &position.reading {
        None => {
            let (state, rows) = state_and_page(postgres, "feed_first_page", seen, limit).await?;
            if let Some(other) = state.other_history(position) {
                return Ok(other);
            }
            if state.missed {
                return Ok(Read::Missed);
            }
            (rows, state.seen)
        }
        Some(reading) => {
            let rows = next_page(postgres, seen, reading, limit);
            let rows = postgres.timed("feed_next_page", rows).await?;
            // The state is read last, so that it includes all entries that were pruned before the
            // page was read. It checks the later snapshot, because the consumer already has a part
            // of that one.
            let state = state(postgres, &reading.until).await?;
            if let Some(other) = state.other_history(position) {
                return Ok(other);
            }
            if state.pruned_seq > reading.seq {
                return Ok(Read::Missed);
            }
            (rows, reading.until.clone())
        }
    };
    let entries = rows
        .iter()
        .filter_map(|row| entry(row).transpose())
        .collect::<Result<Vec<_>, _>>()?;
    let (seen, reading) = match entries.last() {
        Some(last) if entries.len() == limit => {
            let seq = last.seq;
            (seen.clone(), Some(Reading { until, seq }))
        }
        _ => (until, None),
    };
    let position = Position {
        incarnation: position.incarnation,
        seen,
        reading,
    };
    Ok(Read::Page(entries, position))
}

async fn first_page(
    postgres: &Postgres,
    seen: &Seen,
    limit: usize,
) -> Result<Vec<PgRow>, StoreError> {
    let query = query(FIRST_PAGE)
        .bind(&seen.snapshot)
        .bind(seen.newest.seq)
        .bind(Timestamp::from_micros(seen.newest.at_us).to_datetime())
        .bind(i64::try_from(limit).unwrap_or(i64::MAX));
    Ok(query.fetch_all(postgres.pool()).await?)
}

async fn next_page(
    postgres: &Postgres,
    seen: &Seen,
    reading: &Reading,
    limit: usize,
) -> Result<Vec<PgRow>, StoreError> {
    let query = query(NEXT_PAGE)
        .bind(&seen.snapshot)
        .bind(&reading.until.snapshot)
        .bind(reading.seq)
        .bind(i64::try_from(limit).unwrap_or(i64::MAX));
    Ok(query.fetch_all(postgres.pool()).await?)
}

/// Reads an entry; `None` for a row that contains only the state.
fn entry(row: &PgRow) -> Result<Option<Entry>, StoreError> {
    let Some(seq) = row.try_get::<Option<i64>, _>("seq")? else {
        return Ok(None);
    };
    let kind: String = row.try_get("kind")?;
    Ok(Some(Entry {
        seq,
        transaction: row.try_get::<i64, _>("xid")?.unsigned_abs(),
        at: Timestamp::from_datetime(row.try_get("at")?),
        change: Change {
            topic: row.try_get::<String, _>("topic")?.into(),
            key: row.try_get("key")?,
            version: row.try_get("version")?,
            state: row.try_get::<Option<String>, _>("state")?.map(Into::into),
            kind: Kind::parse(&kind),
        },
    }))
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::Plan;

    use super::{FIRST_PAGE, LAST_BEFORE};
    use crate::{MIGRATIONS, Store};

    /// Pruning leaves one entry in the feed of a quiet shop, and the plan outlasts the quiet.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn a_plan_for_a_feed_with_one_entry_uses_the_primary_key() {
        let server = stanchion_testkit::Postgres::shared().await;
        let database = server.empty_database().await;
        let store = Store::connect(database.url()).await.unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        let fill = "INSERT INTO stanchion_store.feed (topic, key, version, kind)
            VALUES ('thing', 'a', 1, 'updated');
            ANALYZE stanchion_store.feed";
        database.psql(fill).await;
        database.disable_sequential_scans().await;
        let plan = database.plan(FIRST_PAGE, Plan::Generic).await;
        assert!(plan.contains("feed_pkey"), "{plan}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn a_search_by_time_starts_at_the_end_of_the_feed() {
        let server = stanchion_testkit::Postgres::shared().await;
        let database = server.empty_database().await;
        let store = Store::connect(database.url()).await.unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        let fill = "INSERT INTO stanchion_store.feed (topic, key, version, kind)
            SELECT 'thing', 'a', n, 'updated' FROM generate_series(1, 10000) AS n;
            ANALYZE stanchion_store.feed";
        database.psql(fill).await;
        let plan = database.plan(LAST_BEFORE, Plan::Generic).await;
        assert!(plan.contains("Backward using feed_pkey"), "{plan}");
    }
}
