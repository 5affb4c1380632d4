//! One statement for both databases, for tables that are rarely used.
//!
//! Hot paths have a backend for each database, because their SQL differs in ways that matter. For a
//! table of API keys it differs only in spelling. Such a statement is written once, for PostgreSQL:
//!
//! ```sql
//! SELECT id FROM stanchion_web.keys WHERE expires_at > now() + $1
//! ```
//!
//! [`Statement`](crate::Statement) says how it is translated. Where the dialects
//! differ otherwise, give each its own line with the flag `postgres`.

use std::time::Duration;

use rusqlite::types::{FromSql, Value, ValueRef};
use rusqlite::{Connection, Rows};
use stanchion_kernel::Timestamp;

use crate::postgres::{Decode, Executor, Interval, Parameter, PgQuery, PgRow, Pipeline, query};
use crate::statement::Texts;
use crate::{Backend, Reserved, Store, StoreError, StoredTime, Tx, TxKind};

/// Longest duration in microseconds, about 146,000 years. Adding it to the current time overflows
/// in neither database.
const MAX_DURATION_US: i64 = i64::MAX / 2;

/// A statement with its values. Each method that runs it takes a function that converts a row, and
/// returns all rows.
#[must_use]
pub struct Query {
    name: &'static str,
    texts: &'static Texts,
    reserved: Option<Reserved>,
    values: Vec<Box<dyn Bound>>,
}

/// A value that is encoded only when its database is known.
trait Bound: Send + Sync {
    fn into_sqlite(self: Box<Self>) -> Value;
    fn bind_to(&self, query: PgQuery) -> PgQuery;
}

/// A value for PostgreSQL, and its conversion for SQLite.
impl<T: Parameter + Send + Sync> Bound for (T, fn(T) -> Value) {
    fn into_sqlite(self: Box<Self>) -> Value {
        let (value, convert) = *self;
        convert(value)
    }

    fn bind_to(&self, query: PgQuery) -> PgQuery {
        query.bind(&self.0)
    }
}

/// A row of a [`Query`].
pub enum Row<'a> {
    /// A row of SQLite.
    Sqlite(SqliteRow<'a>),
    /// A row of PostgreSQL.
    Postgres(&'a PgRow),
}

/// A row of SQLite, with the names of its columns.
///
/// The driver finds a column by asking SQLite for one name after another, which would take hundreds
/// of calls for each row of a product. So [`convert_sqlite`] reads the names once for all rows.
#[derive(Clone, Copy)]
pub struct SqliteRow<'a> {
    row: &'a rusqlite::Row<'a>,
    names: &'a [String],
}

impl<'a> SqliteRow<'a> {
    /// Reads a column without copying its value.
    pub fn get_ref(self, column: &str) -> rusqlite::Result<ValueRef<'a>> {
        self.row.get_ref(self.position(column)?)
    }

    fn get<T: FromSql>(self, column: &str) -> rusqlite::Result<T> {
        self.row.get(self.position(column)?)
    }

    fn position(self, column: &str) -> rusqlite::Result<usize> {
        self.names
            .iter()
            .position(|name| name.eq_ignore_ascii_case(column))
            .ok_or_else(|| rusqlite::Error::InvalidColumnName(column.to_owned()))
    }
}

type Convert<T> = fn(&Row<'_>) -> Result<T, StoreError>;

impl Query {
    /// Creates a query. Its duration is recorded under `name`.
    pub fn new(name: &'static str, sql: &'static str) -> Self {
        Self::from_texts(name, Texts::of(sql))
    }

    /// Creates a query that waits for the advisory lock `key`, which its transaction then holds
    /// until it ends. It locks nothing on SQLite, which has only one writer. Its row has the time
    /// after the wait as `locked_at`.
    pub fn advisory_lock(name: &'static str, key: &'static str) -> Self {
        let sql = "SELECT clock_timestamp() AS locked_at
            FROM pg_advisory_xact_lock(hashtextextended($1, 0)) --? postgres";
        Self::new(name, sql).bind(key.to_owned())
    }

    pub(crate) fn from_texts(name: &'static str, texts: &'static Texts) -> Self {
        Self {
            name,
            texts,
            reserved: None,
            values: Vec::new(),
        }
    }

    /// Adds the next value: first `$1`, then `$2`.
    pub fn bind<T>(self, value: T) -> Self
    where
        T: Into<Value> + Parameter + Send + Sync + 'static,
    {
        self.bind_with(value, T::into)
    }

    /// Adds a duration, which the statement can add to a time.
    pub fn bind_duration(self, duration: impl Into<Option<Duration>>) -> Self {
        let micros = duration.into().map(|duration| {
            i64::try_from(duration.as_micros())
                .map_or(MAX_DURATION_US, |us| us.min(MAX_DURATION_US))
        });
        self.bind_with(micros.map(Interval), |interval| {
            interval.map(|Interval(micros)| micros).into()
        })
    }

    /// Adds a list of words: an array on PostgreSQL, and a text with spaces on SQLite.
    pub fn bind_words(self, words: &[String]) -> Self {
        self.bind_with(words.to_vec(), |words| words.join(" ").into())
    }

    fn bind_with<T>(mut self, value: T, for_sqlite: fn(T) -> Value) -> Self
    where
        T: Parameter + Send + Sync + 'static,
    {
        self.values.push(Box::new((value, for_sqlite)));
        self
    }

    /// Returns the statement for a [pipeline](crate::postgres::Pipeline), with its name. Read its
    /// rows through [`Row::Postgres`].
    pub fn into_postgres(self) -> PgQuery {
        let name = self.name;
        self.on_postgres().named(name)
    }

    /// Runs the query on a reserved connection, unless it is in a transaction.
    pub fn reserved(mut self, work: Reserved) -> Self {
        self.reserved = Some(work);
        self
    }

    /// Runs a statement that changes nothing.
    pub async fn read<T: Send + 'static>(
        self,
        store: &Store,
        convert: Convert<T>,
    ) -> Result<Vec<T>, StoreError> {
        let name = self.name;
        match self.backend(store) {
            Backend::Sqlite(sqlite) => sqlite.read(name, self.on_sqlite(store, convert)).await,
            Backend::Postgres(postgres) => {
                let rows = postgres.timed(name, self.on_postgres().fetch_all(postgres.pool()));
                convert_all(&rows.await?, convert)
            }
        }
    }

    /// Runs a statement and commits it. It does not notify consumers of the change feed.
    ///
    /// It takes no [write permit](crate::Postgres::write_permit), so that urgent small writes, such
    /// as renewing a lease or applying an incident mitigation, get through while other writes wait
    /// for locks.
    ///
    /// # Errors
    /// [`StoreError::CommitUnknown`] if the connection is lost. After any other error of the
    /// database nothing is stored.
    pub async fn write<T: Send + 'static>(
        self,
        store: &Store,
        convert: Convert<T>,
    ) -> Result<Vec<T>, StoreError> {
        let name = self.name;
        match self.backend(store) {
            Backend::Sqlite(sqlite) => {
                let write = self.on_sqlite(store, convert);
                sqlite.write_unhinted(name, write).await
            }
            Backend::Postgres(postgres) => {
                let rows = postgres.timed(
                    name,
                    self.on_postgres().fetch_all(postgres.pool().for_writes()),
                );
                convert_all(&rows.await.map_err(StoreError::of_commit)?, convert)
            }
        }
    }

    /// Like [`Query::write`], for a statement without rows.
    pub async fn execute(self, store: &Store) -> Result<(), StoreError> {
        self.write(store, |_| Ok(())).await.map(drop)
    }

    /// Runs a statement in a transaction.
    pub async fn run_in<T: Send + 'static>(
        self,
        tx: &mut Tx,
        convert: Convert<T>,
    ) -> Result<Vec<T>, StoreError> {
        let name = self.name;
        let store = tx.store().clone();
        match (tx.kind(), store.backend()) {
            (TxKind::Sqlite(tx, _), Backend::Sqlite(sqlite)) => {
                let step = tx.run(self.on_sqlite(&store, convert));
                sqlite.timed(name, step).await
            }
            (TxKind::Postgres(tx), Backend::Postgres(postgres)) => {
                let rows = postgres.timed(name, self.on_postgres().fetch_all(tx));
                convert_all(&rows.await?, convert)
            }
            _ => unreachable!("a transaction runs on the database of its store"),
        }
    }

    /// Like [`Query::read`] for many statements, which share one round trip. Returns the rows of
    /// each.
    pub async fn read_all<T: Send + 'static>(
        queries: Vec<Self>,
        store: &Store,
        convert: Convert<T>,
    ) -> Result<Vec<Vec<T>>, StoreError> {
        let Some(first) = queries.first() else {
            return Ok(Vec::new());
        };
        let name = first.name;
        let backend = first.backend(store);
        match backend {
            Backend::Sqlite(sqlite) => {
                let read = all_on_sqlite(queries, store, convert);
                sqlite.read(name, read).await
            }
            Backend::Postgres(postgres) => all_on_postgres(queries, postgres.pool(), convert).await,
        }
    }

    /// Like [`Query::run_in`] for many statements, which run in order and share one round trip.
    /// Returns the rows of each.
    pub async fn run_all_in<T: Send + 'static>(
        queries: Vec<Self>,
        tx: &mut Tx,
        convert: Convert<T>,
    ) -> Result<Vec<Vec<T>>, StoreError> {
        let Some(first) = queries.first() else {
            return Ok(Vec::new());
        };
        let name = first.name;
        let store = tx.store().clone();
        match (tx.kind(), store.backend()) {
            (TxKind::Sqlite(tx, _), Backend::Sqlite(sqlite)) => {
                let step = tx.run(all_on_sqlite(queries, &store, convert));
                sqlite.timed(name, step).await
            }
            (TxKind::Postgres(tx), Backend::Postgres(_)) => {
                all_on_postgres(queries, tx, convert).await
            }
            _ => unreachable!("a transaction runs on the database of its store"),
        }
    }

    fn backend(&self, store: &Store) -> Backend {
        let backend = store.backend();
        self.reserved
            .map_or_else(|| backend.clone(), |work| backend.reserved(work))
    }

    fn on_postgres(self) -> PgQuery {
        self.values
            .iter()
            .fold(query(self.texts.postgres.sql), |query, value| {
                value.bind_to(query)
            })
    }

    pub(crate) fn on_sqlite<T>(
        self,
        store: &Store,
        convert: Convert<T>,
    ) -> impl FnOnce(&Connection) -> Result<Vec<T>, StoreError> + use<T> {
        let text = &self.texts.sqlite;
        let now = store.clock().now().as_micros();
        move |connection| {
            let mut statement = connection.prepare_cached(text.sql)?;
            // The last values can belong to lines that this text does not have.
            for (number, value) in (1..=statement.parameter_count()).zip(self.values) {
                statement.raw_bind_parameter(number, value.into_sqlite())?;
            }
            if let Some(number) = text.clock_parameter {
                statement.raw_bind_parameter(number, now)?;
            }
            convert_sqlite(statement.raw_query(), convert)
        }
    }
}

async fn all_on_postgres<T>(
    queries: Vec<Query>,
    mut executor: impl Executor,
    convert: Convert<T>,
) -> Result<Vec<Vec<T>>, StoreError> {
    let mut pipeline = Pipeline::new();
    let slots: Vec<_> = queries
        .into_iter()
        .map(|query| pipeline.add(query.into_postgres()))
        .collect();
    let mut responses = executor.send(pipeline).await?;
    slots
        .into_iter()
        .map(|slot| convert_all(&responses.all(slot)?, convert))
        .collect()
}

fn all_on_sqlite<T>(
    queries: Vec<Query>,
    store: &Store,
    convert: Convert<T>,
) -> impl FnOnce(&Connection) -> Result<Vec<Vec<T>>, StoreError> + use<T> {
    let steps: Vec<_> = queries
        .into_iter()
        .map(|query| query.on_sqlite(store, convert))
        .collect();
    move |connection| steps.into_iter().map(|step| step(connection)).collect()
}

/// Converts all rows of a statement on SQLite.
pub fn convert_sqlite<T>(
    mut rows: Rows<'_>,
    mut convert: impl FnMut(&Row<'_>) -> Result<T, StoreError>,
) -> Result<Vec<T>, StoreError> {
    let mut names = Vec::new();
    let mut converted = Vec::new();
    while let Some(row) = rows.next()? {
        // The names are final only now, because SQLite prepares a statement again after a
        // migration.
        if names.is_empty() {
            let statement: &rusqlite::Statement<'_> = row.as_ref();
            names.extend(statement.column_names().into_iter().map(str::to_owned));
        }
        converted.push(convert(&Row::Sqlite(SqliteRow { row, names: &names }))?);
    }
    Ok(converted)
}

fn convert_all<T>(rows: &[PgRow], convert: Convert<T>) -> Result<Vec<T>, StoreError> {
    rows.iter()
        .map(|row| convert(&Row::Postgres(row)))
        .collect()
}

impl Row<'_> {
    /// Reads a column whose type has the same meaning in both databases.
    pub fn get<T>(&self, column: &str) -> Result<T, StoreError>
    where
        T: FromSql + for<'r> Decode<'r>,
    {
        Ok(match self {
            Self::Sqlite(row) => row.get(column)?,
            Self::Postgres(row) => row.try_get(column)?,
        })
    }

    /// Reads a column whose name ends in `_at`.
    pub fn time(&self, column: &str) -> Result<Timestamp, StoreError> {
        let time = self.optional_time(column)?;
        time.ok_or_else(|| StoreError::Corrupt(format!("`{column}` is NULL")))
    }

    /// Like [`Row::time`], for a column that can be `NULL`.
    pub fn optional_time(&self, column: &str) -> Result<Option<Timestamp>, StoreError> {
        Ok(match self {
            Self::Sqlite(row) => row
                .get::<Option<_>>(&format!("{column}_us"))?
                .map(Timestamp::from_micros),
            Self::Postgres(row) => row.try_get::<Option<_>, _>(column)?.map(StoredTime::get),
        })
    }

    /// Reads a text, and replaces bytes that are not UTF-8. SQLite stores such text without
    /// complaint.
    pub fn lossy_text(&self, column: &str) -> Result<String, StoreError> {
        let Self::Sqlite(row) = self else {
            return self.get(column);
        };
        let bytes = row.get_ref(column)?.as_bytes();
        Ok(String::from_utf8_lossy(bytes.map_err(rusqlite::Error::from)?).into_owned())
    }

    /// Reads a list that was stored with [`Query::bind_words`].
    pub fn words(&self, column: &str) -> Result<Vec<String>, StoreError> {
        Ok(match self {
            Self::Sqlite(_) => {
                let text: String = self.get(column)?;
                text.split_whitespace().map(str::to_owned).collect()
            }
            Self::Postgres(row) => {
                let words: Vec<Option<String>> = row.try_get(column)?;
                words.into_iter().flatten().collect()
            }
        })
    }
}

/// Returns the text that PostgreSQL gets for a [`Query`].
pub fn for_postgres(sql: &'static str) -> &'static str {
    Texts::of(sql).postgres.sql
}

/// Returns the text that SQLite gets for a [`Query`].
pub fn for_sqlite(sql: &'static str) -> &'static str {
    Texts::of(sql).sqlite.sql
}

#[cfg(test)]
mod tests {
    use super::*;

    const SQL: &str = "\
-- A comment.
SELECT k.id, k.created_at, now() AS read_at FROM stanchion_web.keys AS k
WHERE expires_at>now() + $1
FOR SHARE
LIMIT 1 --? !postgres";

    #[test]
    fn sqlite_gets_its_own_names_and_the_time_of_the_process() {
        assert_eq!(
            for_sqlite(SQL),
            "SELECT k.id, k.created_at_us, ?2 AS read_at_us FROM stanchion_web_keys AS k\nWHERE expires_at_us>?2 + ?1\nLIMIT 1"
        );
    }

    #[test]
    fn postgres_gets_the_text_as_it_is_written() {
        assert_eq!(
            for_postgres(SQL),
            "SELECT k.id, k.created_at, now() AS read_at FROM stanchion_web.keys AS k\nWHERE expires_at>now() + $1\nFOR SHARE"
        );
    }

    #[test]
    fn columns_are_found_by_name_after_a_migration_has_moved_them() {
        let connection = Connection::open_in_memory().unwrap();
        let create = "CREATE TABLE t (a, b, c); INSERT INTO t VALUES (1, 2, 3), (4, 5, 6)";
        connection.execute_batch(create).unwrap();
        let read = |column: &str| {
            let mut statement = connection.prepare_cached("SELECT * FROM t").unwrap();
            convert_sqlite(statement.raw_query(), |row| row.get::<i64>(column))
        };
        assert_eq!(read("b").unwrap(), [2, 5]);

        connection
            .execute_batch("ALTER TABLE t DROP COLUMN a")
            .unwrap();
        assert_eq!(read("b").unwrap(), [2, 5]);
        assert!(read("a").is_err());
    }

    #[test]
    fn a_text_is_translated_once() {
        let sql = SQL;
        assert!(std::ptr::eq(for_sqlite(sql), for_sqlite(sql)));
    }
}
