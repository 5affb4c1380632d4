use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::{Timestamp, Uuid};

use super::position::{Newest, Position, Seen, Start, incarnation};
use super::{Change, Entry, Kind, Read};
use crate::query::{Row, convert_sqlite};
use crate::{Sqlite, StoreError};

const STATE: &str = include_str!("state_sqlite.sql");
const POLL: &str = "SELECT seq, topic, key, version, kind, state, at_us FROM stanchion_store_feed WHERE seq > ?1 ORDER BY seq LIMIT ?2";
const FIRST_SINCE: &str = include_str!("first_since_sqlite.sql");
const LAST_BEFORE: &str =
    "SELECT seq FROM stanchion_store_feed WHERE at_us < ?1 ORDER BY seq DESC LIMIT 1";

struct State {
    instance: Uuid,
    /// Number of the oldest entry, or of the next one if there is none.
    oldest: i64,
    newest: Newest,
    /// Time of the entry at the position, unless it was pruned.
    known_at_us: Option<i64>,
}

impl State {
    fn read(connection: &Connection, seq: i64) -> Result<Self, StoreError> {
        let mut state = connection.prepare_cached(STATE)?;
        Ok(state.query_row([seq], |row| {
            let newest = Newest {
                seq: row.get("newest")?,
                at_us: row.get("newest_at_us")?,
            };
            Ok(Self {
                instance: Uuid::from_bytes(row.get("instance")?),
                oldest: row
                    .get::<_, Option<i64>>("oldest")?
                    .unwrap_or(newest.seq + 1),
                newest,
                known_at_us: row.get("known_at_us")?,
            })
        })?)
    }
}

/// Position of a new consumer.
pub(super) async fn start(sqlite: &Sqlite, start: Start) -> Result<Position, StoreError> {
    let read = |connection: &Connection| State::read(connection, 0);
    let state = sqlite.read("feed_state", read).await?;
    let newest = match start {
        Start::Now | Start::Newest(_) => state.newest,
        Start::Oldest => Newest {
            seq: state.oldest - 1,
            at_us: 0,
        },
    };
    Ok(position(state.instance, newest))
}

/// Returns the number of the last entry that was written before `time`, or 0.
pub(super) async fn last_before(sqlite: &Sqlite, time: Timestamp) -> Result<i64, StoreError> {
    let read = move |connection: &Connection| -> Result<Option<i64>, StoreError> {
        let found = connection.query_row(LAST_BEFORE, [time.as_micros()], |row| row.get(0));
        Ok(found.optional()?)
    };
    Ok(sqlite.read("feed_rewind", read).await?.unwrap_or(0))
}

/// Moves the newest position back before the entries after `seq` that were written since `time`.
pub(super) async fn rewind(
    sqlite: &Sqlite,
    mut position: Position,
    seq: i64,
    time: Timestamp,
) -> Result<Position, StoreError> {
    let read = move |connection: &Connection| -> Result<Option<(i64, i64)>, StoreError> {
        let found =
            connection.query_row(FIRST_SINCE, (seq, time.as_micros()), |row| row.try_into());
        Ok(found.optional()?)
    };
    if let Some((seq, at_us)) = sqlite.read("feed_rewind", read).await?
        && seq < position.seen.newest.seq
    {
        position.seen.newest = Newest { seq, at_us };
    }
    Ok(position)
}

fn position(instance: Uuid, newest: Newest) -> Position {
    Position {
        incarnation: incarnation(instance.as_bytes()),
        seen: Seen {
            snapshot: String::new(),
            newest,
        },
        reading: None,
    }
}

/// Reads up to `limit` entries after a position.
pub(super) async fn poll(
    sqlite: &Sqlite,
    from: &Position,
    limit: usize,
) -> Result<Read, StoreError> {
    let was = from.incarnation;
    let last = from.seen.newest;
    let read = move |connection: &Connection| -> Result<_, StoreError> {
        let state = State::read(connection, last.seq)?;
        if was != incarnation(state.instance.as_bytes()) {
            return Ok(Read::Missed);
        }
        let is_other = state.known_at_us.is_some_and(|at_us| at_us != last.at_us);
        if last.seq > state.newest.seq || is_other {
            return Ok(Read::Replaced(state.instance));
        }
        if state.oldest > last.seq + 1 {
            return Ok(Read::Missed);
        }
        let mut statement = connection.prepare_cached(POLL)?;
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let entries = convert_sqlite(statement.query((last.seq, limit))?, entry)?;
        let newest = entries.last().map_or(last, |entry| Newest {
            seq: entry.seq,
            at_us: entry.at.as_micros(),
        });
        Ok(Read::Page(entries, position(state.instance, newest)))
    };
    sqlite.read("feed_poll", read).await
}

fn entry(row: &Row<'_>) -> Result<Entry, StoreError> {
    let kind: String = row.get("kind")?;
    let seq: i64 = row.get("seq")?;
    Ok(Entry {
        seq,
        transaction: seq.unsigned_abs(),
        at: Timestamp::from_micros(row.get("at_us")?),
        change: Change {
            topic: row.get::<String>("topic")?.into(),
            key: row.get("key")?,
            version: row.get("version")?,
            state: row.get::<Option<String>>("state")?.map(Into::into),
            kind: Kind::parse(&kind),
        },
    })
}
