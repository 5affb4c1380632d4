//! Copies the tables of a SQLite file to a PostgreSQL database.

use rusqlite::Connection;
use rusqlite::types::ValueRef;
use stanchion_kernel::Uuid;
use stanchion_store::postgres::{Executor, query, query_scalar, script};
use stanchion_store::{Postgres, StoreError};
use tokio::sync::mpsc;

use super::tables::{Kind, Pair, PairedColumn, compare, list, tables};
use super::{ArchiveError, Schema, blocking};

const MARK: &str =
    "INSERT INTO stanchion_store.instance (id, secret) VALUES ($1, $2) ON CONFLICT DO NOTHING";
const BEGIN: &str = include_str!("begin_postgres.sql");
const HAS_TABLES: &str = "SELECT to_regclass('stanchion_store.instance') IS NOT NULL";
const IS_USED: &str = include_str!("is_used_postgres.sql");
const READ: &str = "SELECT {values} FROM {table}";
const WRITE: &str = "INSERT INTO {table} ({columns}) OVERRIDING SYSTEM VALUE
    SELECT {values} FROM unnest({parameters}) AS restored ({names})";
const CONTINUE_FEED: &str = include_str!("continue_feed_postgres.sql");
const ANALYZE: &str = "ANALYZE {tables}";
/// Largest number of rows in one statement.
const MAX_ROWS: usize = 1_000;
/// Size from which a statement gets no further rows.
const MAX_BYTES: usize = 4 << 20;

/// Values of a column in several rows.
#[derive(Debug)]
enum Values {
    Integer(Vec<Option<i64>>),
    Text(Vec<Option<String>>),
    Bytes(Vec<Option<Vec<u8>>>),
}

/// Copies all tables in one transaction. `postgres` must have the schema, and must not have been
/// used.
pub(super) async fn copy(
    mut database: Connection,
    postgres: &Postgres,
    schema: &Schema,
) -> Result<(), ArchiveError> {
    let mut tx = postgres.begin().await?;
    tx.allow_long_work().await.map_err(StoreError::from)?;
    script(BEGIN)
        .execute(&mut tx)
        .await
        .map_err(StoreError::from)?;
    check_unused(&mut tx).await?;
    let all = compare(tables(&database, "main", schema)?, &mut tx, schema).await?;
    if let Some((table, column)) = all.only_postgres.keys().chain(&all.only_sqlite).next() {
        return Err(ArchiveError::Store(StoreError::Corrupt(format!(
            "the column `{column}` of `{table}` exists in one database only: restore to an empty database"
        ))));
    }
    for pair in &all.pairs {
        database = copy_table(database, &mut tx, pair).await?;
    }
    script(CONTINUE_FEED)
        .execute(&mut tx)
        .await
        .map_err(StoreError::from)?;
    // Without statistics, the first statements would read whole tables.
    let tables: Vec<&str> = all.pairs.iter().map(|pair| &*pair.postgres).collect();
    let analyze = ANALYZE.replace("{tables}", &tables.join(", "));
    script(analyze)
        .execute(&mut tx)
        .await
        .map_err(StoreError::from)?;
    tx.commit().await?;
    Ok(())
}

/// Marks an unused database as incomplete, with an instance that has no id. [`copy`] replaces it.
pub(super) async fn mark(postgres: &Postgres) -> Result<(), ArchiveError> {
    let mark = query(MARK).bind(Uuid::nil()).bind([0_u8; 32]);
    let marked = mark.execute(postgres.pool().for_writes()).await;
    marked.map_err(StoreError::of_commit)?;
    check_unused(&mut postgres.acquire().await?).await
}

/// Checks that no server or command has used the database. Migrations and incomplete restores do
/// not count as use.
pub(super) async fn check_unused(postgres: &mut dyn Executor) -> Result<(), ArchiveError> {
    let has_tables = query_scalar::<bool>(HAS_TABLES).fetch_one(&mut *postgres);
    if !has_tables.await.map_err(StoreError::from)? {
        return Ok(());
    }
    let is_used = query_scalar::<bool>(IS_USED).fetch_one(postgres).await;
    if is_used.map_err(StoreError::from)? {
        return Err(ArchiveError::TargetInUse(
            "the PostgreSQL database".to_owned(),
        ));
    }
    Ok(())
}

async fn copy_table(
    database: Connection,
    tx: &mut dyn Executor,
    pair: &Pair,
) -> Result<Connection, StoreError> {
    // Migrations can add rows.
    let delete = format!("DELETE FROM {}", pair.postgres);
    script(delete).execute(&mut *tx).await?;
    let (batches, mut queue) = mpsc::channel(1);
    let kinds: Vec<Kind> = pair
        .columns
        .iter()
        .map(|column| column.sqlite.kind)
        .collect();
    let read = read(pair);
    let write = write(pair);
    let reading = blocking(move || read_batches(database, &read, &kinds, &batches));
    let writing = async {
        while let Some(batch) = queue.recv().await {
            let mut insert = query(write.clone());
            for values in batch {
                insert = match values {
                    Values::Integer(values) => insert.bind(values),
                    Values::Text(values) => insert.bind(values),
                    Values::Bytes(values) => insert.bind(values),
                };
            }
            insert.execute(&mut *tx).await?;
        }
        drop(queue);
        Ok::<_, StoreError>(())
    };
    let (written, read) = tokio::join!(writing, reading);
    written?;
    read
}

fn read_batches(
    database: Connection,
    read: &str,
    kinds: &[Kind],
    batches: &mpsc::Sender<Vec<Values>>,
) -> Result<Connection, StoreError> {
    let empty = || {
        kinds
            .iter()
            .map(|kind| Values::new(*kind))
            .collect::<Vec<_>>()
    };
    let mut statement = database.prepare(read)?;
    let mut rows = statement.query([])?;
    let mut batch = empty();
    let mut count = 0;
    let mut bytes = 0;
    while let Some(row) = rows.next()? {
        for (index, values) in batch.iter_mut().enumerate() {
            bytes += values.push(row.get_ref(index)?)?;
        }
        count += 1;
        if count == MAX_ROWS || bytes >= MAX_BYTES {
            // After an error of PostgreSQL the queue is closed.
            if batches
                .blocking_send(std::mem::replace(&mut batch, empty()))
                .is_err()
            {
                break;
            }
            count = 0;
            bytes = 0;
        }
    }
    if count > 0 {
        let _writer_failed = batches.blocking_send(batch);
    }
    drop(rows);
    drop(statement);
    Ok(database)
}

fn read(pair: &Pair) -> String {
    let columns = pair.columns.iter();
    let values = columns.map(|column| format!("\"{}\"", column.sqlite.name));
    let values: Vec<String> = values.collect();
    READ.replace("{values}", &values.join(", "))
        .replace("{table}", &pair.sqlite)
}

fn write(pair: &Pair) -> String {
    let names = pair.columns.iter().map(|column| column.postgres.as_str());
    let values: Vec<String> = pair.columns.iter().map(expression).collect();
    let parameters = pair.columns.iter().enumerate().map(|(index, column)| {
        let element = match column.sqlite.kind {
            Kind::Integer => "bigint",
            Kind::Text => "text",
            Kind::Bytes => "bytea",
        };
        format!("${}::{element}[]", index + 1)
    });
    let parameters: Vec<String> = parameters.collect();
    WRITE
        .replace("{table}", &pair.postgres)
        .replace("{columns}", &list(names.clone()))
        .replace("{names}", &list(names))
        .replace("{values}", &values.join(", "))
        .replace("{parameters}", &parameters.join(", "))
}

fn expression(column: &PairedColumn) -> String {
    let name = format!("\"{}\"", column.postgres);
    match column.kind.as_str() {
        "uuid" => format!("encode({name}, 'hex')::uuid"),
        "timestamp with time zone" => {
            format!("'epoch'::timestamptz + {name} * interval '1 microsecond'")
        }
        "boolean" => format!("{name} <> 0"),
        kind @ ("json" | "jsonb") => format!("{name}::{kind}"),
        "text[]" => format!("string_to_array({name}, ' ')"),
        _ => name,
    }
}

impl Values {
    fn new(kind: Kind) -> Self {
        match kind {
            Kind::Integer => Self::Integer(Vec::new()),
            Kind::Text => Self::Text(Vec::new()),
            Kind::Bytes => Self::Bytes(Vec::new()),
        }
    }

    /// Adds a value and returns its size.
    fn push(&mut self, value: ValueRef<'_>) -> Result<usize, StoreError> {
        let invalid = |error: rusqlite::types::FromSqlError| StoreError::Corrupt(error.to_string());
        match self {
            Self::Integer(values) => {
                values.push(value.as_i64_or_null().map_err(invalid)?);
                Ok(size_of::<i64>())
            }
            Self::Text(values) => {
                let value = value.as_str_or_null().map_err(invalid)?;
                values.push(value.map(str::to_owned));
                Ok(value.map_or(0, str::len))
            }
            Self::Bytes(values) => {
                let value = value.as_blob_or_null().map_err(invalid)?;
                values.push(value.map(<[u8]>::to_vec));
                Ok(value.map_or(0, <[u8]>::len))
            }
        }
    }
}
