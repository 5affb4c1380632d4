mod categories;
mod groups;
mod images;
mod lists;
mod products;
mod views;

use rusqlite::types::FromSql;
use rusqlite::{Connection, Row};
use sqlx::{Decode, Type};
use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_store::{Sqlite, Statement, Store, Tx, TxKind};

use crate::CatalogError;
use crate::error::corrupt;
use crate::row::{Column, ProductRow};

pub use products::unreadable_in_file;

/// The catalog in a SQLite file.
#[derive(Debug)]
pub(crate) struct SqliteCatalog {
    store: Store,
    sqlite: Sqlite,
    clock: Clock,
}

impl SqliteCatalog {
    pub(crate) fn new(store: Store, sqlite: Sqlite) -> Self {
        let clock = store.clock().clone();
        Self {
            store,
            sqlite,
            clock,
        }
    }

    /// Runs a write in the caller's transaction, or in the next transaction of the writer thread.
    async fn write<T, F>(
        &self,
        tx: Option<&mut Tx>,
        name: &'static str,
        write: F,
    ) -> Result<T, CatalogError>
    where
        T: Send + 'static,
        F: FnOnce(&Connection, Timestamp) -> Result<T, CatalogError> + Send + 'static,
    {
        let now = self.clock.now();
        let write = move |connection: &Connection| write(connection, now);
        match tx.map(Tx::kind) {
            None => self.sqlite.write(name, write).await,
            Some(TxKind::Sqlite(tx, _)) => tx.run(write).await,
            Some(TxKind::Postgres(_)) => Err(super::foreign_transaction()),
        }
    }
}

/// Parameters of `write.sql` in front of the columns.
const FIRST_PARAMETERS: usize = 2;

/// A statement in which the placeholders for the columns of products are filled.
fn statement(name: &'static str, template: &str) -> Statement {
    let stored = |column: &Column| match column {
        Column::Time(name, _) => format!("{name}_us"),
        other => other.name().to_owned(),
    };
    let text = template
        .replace("{product}", include_str!("sqlite/product_columns.sql"))
        .replace(
            "{selected}",
            &Column::list(|_, column| format!("p.{} AS {}", stored(column), column.name())),
        )
        .replace("{columns}", &Column::list(|_, column| stored(column)))
        .replace(
            "{parameters}",
            &Column::list(|index, _| format!("?{}", index + 1 + FIRST_PARAMETERS)),
        );
    // Statements are statics, so that each text is leaked once.
    Statement::new(name, text.leak())
}

/// Reads the first row of a query.
fn one<T, E>(
    connection: &Connection,
    sql: &str,
    params: impl rusqlite::Params,
    read: impl FnMut(&Row<'_>) -> Result<T, E>,
) -> Result<Option<T>, CatalogError>
where
    E: From<rusqlite::Error>,
    CatalogError: From<E>,
{
    let mut statement = connection.prepare_cached(sql)?;
    let first = statement.query_and_then(params, read)?.next().transpose()?;
    Ok(first)
}

impl ProductRow for Row<'_> {
    fn value<T>(&self, column: &str) -> Result<T, CatalogError>
    where
        T: FromSql + Type<sqlx::Postgres> + for<'r> Decode<'r, sqlx::Postgres>,
    {
        Ok(self.get(column)?)
    }

    fn bytes(&self, column: &str) -> Result<Option<&[u8]>, CatalogError> {
        let bytes = self.get_ref(column)?.as_bytes_or_null();
        bytes.map_err(|error| corrupt(&error))
    }

    fn id(&self) -> Result<Uuid, CatalogError> {
        Ok(Uuid::from_bytes(self.get("id")?))
    }

    fn optional_time(&self, column: &str) -> Result<Option<Timestamp>, CatalogError> {
        let micros: Option<i64> = self.get(column)?;
        Ok(micros.map(Timestamp::from_micros))
    }
}
