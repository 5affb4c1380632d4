//! Copies the tables of a PostgreSQL database to a SQLite file.

use rusqlite::types::Value;
use rusqlite::{Connection, params_from_iter};
use stanchion_store::postgres::{Executor, PgRow, query, script};
use stanchion_store::{Postgres, StoreError};
use tokio::sync::mpsc;

use super::feed::{self, Cursor};
use super::tables::{Kind, Pair, PairedColumn, compare, list, quoted, tables};
use super::{Schema, blocking};

const SNAPSHOT: &str = include_str!("snapshot_postgres.sql");
const READ: &str =
    "DECLARE archived NO SCROLL CURSOR FOR SELECT {values} FROM {table} {filter} ORDER BY {first}";
const FETCH: &str = "FETCH 256 FROM archived";
const MICROSECONDS: &str = include_str!("microseconds_postgres.sql");
const CLOSE: &str = "CLOSE archived";
const WRITE: &str = "INSERT INTO {table} ({columns}) VALUES ({values})";
/// Number of rows between the two databases.
const QUEUE: usize = 256;

/// Copies all tables to `database`, in one snapshot.
pub(super) async fn copy(
    postgres: &Postgres,
    mut database: Connection,
    schema: &Schema,
) -> Result<Connection, StoreError> {
    let mut snapshot = postgres.begin().await?;
    script(SNAPSHOT).execute(&mut snapshot).await?;
    snapshot.allow_long_work().await?;
    let all = compare(tables(&database, "main", schema)?, &mut snapshot, schema).await?;
    if let Some((table, column)) = all.only_sqlite.first() {
        return Err(StoreError::Corrupt(format!(
            "`{table}.{column}` is missing"
        )));
    }
    database.execute_batch("BEGIN")?;
    let (feed, others): (Vec<_>, Vec<_>) = all
        .pairs
        .iter()
        .partition(|pair| pair.sqlite == feed::TABLE);
    for pair in others {
        database = copy_table(&mut snapshot, database, pair, "").await?;
    }
    let cursors = Cursor::all(&database, schema)?;
    for cursor in cursors {
        let first_unread = cursor.position.first_unread_postgres(&mut snapshot).await?;
        cursor.record(&database, first_unread)?;
    }
    let first_unread = feed::first_unread(&database)?;
    if let (Some(feed), Some(first)) = (feed.first(), first_unread) {
        let filter = format!("WHERE seq >= {first}");
        database = copy_table(&mut snapshot, database, feed, &filter).await?;
    }
    database.execute_batch("COMMIT")?;
    snapshot.rollback().await?;
    Ok(database)
}

/// Copies the rows of a table. `filter` is a `WHERE` clause, or empty.
async fn copy_table(
    snapshot: &mut dyn Executor,
    database: Connection,
    pair: &Pair,
    filter: &str,
) -> Result<Connection, StoreError> {
    let (rows, queue) = mpsc::channel(QUEUE);
    let delete = format!("DELETE FROM {}", quoted(&pair.sqlite));
    let write = write(pair);
    let written = blocking(move || insert(database, &delete, &write, queue));
    let read = async {
        script(read(pair, filter)).execute(&mut *snapshot).await?;
        'pages: loop {
            // Each table has its own columns, so that the statement cannot be reused.
            let page = query(FETCH).unprepared();
            let page = page.fetch_all(&mut *snapshot).await?;
            if page.is_empty() {
                break;
            }
            for row in page {
                let columns = pair.columns.iter().enumerate();
                let values = columns.map(|(index, column)| value(&row, index, column.sqlite.kind));
                // After an error of SQLite the queue is closed.
                if rows.send(values.collect::<Result<_, _>>()?).await.is_err() {
                    break 'pages;
                }
            }
        }
        script(CLOSE).execute(&mut *snapshot).await?;
        drop(rows);
        Ok::<_, StoreError>(())
    };
    let (read, written) = tokio::join!(read, written);
    read?;
    written
}

fn insert(
    database: Connection,
    delete: &str,
    write: &str,
    mut rows: mpsc::Receiver<Vec<Value>>,
) -> Result<Connection, StoreError> {
    // Migrations can add rows.
    database.execute(delete, [])?;
    let mut statement = database.prepare(write)?;
    while let Some(row) = rows.blocking_recv() {
        statement.execute(params_from_iter(row))?;
    }
    drop(statement);
    Ok(database)
}

/// Statement that reads the rows with the types of SQLite. New rows of SQLite get their numbers in
/// the order of the ids.
fn read(pair: &Pair, filter: &str) -> String {
    let values: Vec<String> = pair.columns.iter().map(expression).collect();
    let first = pair.columns.iter().take(1);
    READ.replace("{values}", &values.join(", "))
        .replace("{table}", &pair.postgres)
        .replace("{filter}", filter)
        .replace(
            "{first}",
            &list(first.map(|column| column.postgres.as_str())),
        )
}

fn expression(column: &PairedColumn) -> String {
    let name = quoted(&column.postgres);
    match column.kind.as_str() {
        "uuid" => format!("uuid_send({name})"),
        "timestamp with time zone" => MICROSECONDS.replace("{column}", &name),
        "boolean" => format!("{name}::int::bigint"),
        "smallint" | "integer" => format!("{name}::bigint"),
        "text[]" => format!("array_to_string({name}, ' ')"),
        "bigint" | "bytea" | "text" => name,
        _ => format!("{name}::text"),
    }
}

fn write(pair: &Pair) -> String {
    let values = vec!["?"; pair.columns.len()];
    let columns = pair.columns.iter();
    WRITE
        .replace("{table}", &quoted(&pair.sqlite))
        .replace(
            "{columns}",
            &list(columns.map(|column| column.sqlite.name.as_str())),
        )
        .replace("{values}", &values.join(", "))
}

fn value(row: &PgRow, index: usize, kind: Kind) -> Result<Value, StoreError> {
    Ok(match kind {
        Kind::Integer => row.try_get::<Option<i64>, _>(index)?.into(),
        Kind::Text => row.try_get::<Option<String>, _>(index)?.into(),
        Kind::Bytes => row.try_get::<Option<Vec<u8>>, _>(index)?.into(),
    })
}
