use rusqlite::Connection;
use stanchion_kernel::Timestamp;

use super::Change;
use crate::postgres::{PgQuery, query};
use crate::{StoreError, Tx, TxKind};

const APPEND_SQLITE: &str = "INSERT INTO stanchion_store_feed (topic, key, version, kind, state, at_us) VALUES (?1, ?2, ?3, ?4, ?5, ?6)";
const APPEND_POSTGRES: &str = "INSERT INTO stanchion_store.feed (topic, key, version, kind, state)
    SELECT * FROM unnest($1::text[], $2::text[], $3::bigint[], $4::text[], $5::text[])";
/// Most writes have one change, and PostgreSQL needs half as many instructions for it without
/// `unnest`.
const APPEND_ONE_POSTGRES: &str = "INSERT INTO stanchion_store.feed (topic, key, version, kind, state) VALUES ($1, $2, $3, $4, $5)";

/// Appends changes in a transaction of either database, like [`append_sqlite`].
pub async fn append(tx: &mut Tx, changes: Vec<Change>) -> Result<(), StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            tx.run(move |connection| append_sqlite(connection, now, &changes))
                .await
        }
        TxKind::Postgres(tx) => {
            append_postgres(&changes).execute(tx).await?;
            Ok(())
        }
    }
}

/// Appends changes in the current transaction. Call it after the rows are locked or written, so
/// that the numbers of a row's changes increase in commit order.
pub fn append_sqlite(
    connection: &Connection,
    now: Timestamp,
    changes: &[Change],
) -> Result<(), StoreError> {
    let mut statement = connection.prepare_cached(APPEND_SQLITE)?;
    for change in changes {
        statement.execute((
            &change.topic,
            &change.key,
            change.version,
            change.kind.as_str(),
            &change.state,
            now.as_micros(),
        ))?;
    }
    Ok(())
}

/// Returns the statement that appends changes, like [`append_sqlite`]. Add it to the pipeline after
/// the statements that write the rows.
pub fn append_postgres(changes: &[Change]) -> PgQuery {
    if let [change] = changes {
        return query(APPEND_ONE_POSTGRES)
            .bind(&*change.topic)
            .bind(&change.key)
            .bind(change.version)
            .bind(change.kind.as_str())
            .bind(change.state.as_deref())
            .named("feed_append");
    }
    let topics: Vec<&str> = changes.iter().map(|change| change.topic.as_ref()).collect();
    let keys: Vec<&str> = changes.iter().map(|change| change.key.as_str()).collect();
    let versions: Vec<i64> = changes.iter().map(|change| change.version).collect();
    let kinds: Vec<&str> = changes.iter().map(|change| change.kind.as_str()).collect();
    let states: Vec<_> = changes
        .iter()
        .map(|change| change.state.as_deref())
        .collect();
    query(APPEND_POSTGRES)
        .bind(topics)
        .bind(keys)
        .bind(versions)
        .bind(kinds)
        .bind(states)
        .named("feed_append")
}
