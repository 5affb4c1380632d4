mod categories;
mod groups;
mod images;
mod lists;
mod products;
mod views;

use std::time::Duration;

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use rusqlite::types::FromSql;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::{Decode, PgConnection, Row as _, Type};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::{Postgres, Statement, Store, StoreError, StoredTime, Tx, TxKind};

use crate::CatalogError;
use crate::model::Product;
use crate::query::SizeLimit;
use crate::row::{Column, ProductRow, read_product};

/// The catalog in a PostgreSQL database.
#[derive(Debug)]
pub(crate) struct PostgresCatalog {
    store: Store,
    postgres: Postgres,
}

/// Statements of a write, in the transaction of the connection. They can run again after a conflict.
type Operation<A, T> =
    for<'c> fn(&'c mut PgConnection, &'c A) -> BoxFuture<'c, Result<T, CatalogError>>;

type Query = sqlx::query::Query<'static, sqlx::Postgres, PgArguments>;

/// Largest number of attempts for a transaction that fails with a conflict.
const ATTEMPTS: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(5);

impl PostgresCatalog {
    pub(crate) fn new(store: Store, postgres: Postgres) -> Self {
        Self { store, postgres }
    }

    /// Runs a write in the caller's transaction, or in its own one, which is retried after a conflict.
    async fn write<A: Send + Sync, T: Send>(
        &self,
        tx: Option<&mut Tx>,
        name: &'static str,
        arguments: A,
        operation: Operation<A, T>,
    ) -> Result<T, CatalogError> {
        match tx.map(Tx::kind) {
            Some(TxKind::Postgres(tx)) => {
                let write = operation(tx, &arguments);
                self.postgres.timed(name, write).await
            }
            Some(TxKind::Sqlite(..)) => Err(super::foreign_transaction()),
            None => {
                let write = self.retried(&arguments, operation);
                self.postgres.timed_commit(name, write).await
            }
        }
    }

    /// Reads products in order, up to the first one after `max_bytes`. Rows without an id give `None`.
    ///
    /// The rows are read one by one on a connection, because a statement on the pool reads all of them first.
    async fn read_up_to(
        &self,
        max_bytes: usize,
        name: &'static str,
        query: Query,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let read = async {
            let mut size = SizeLimit::new(max_bytes);
            let mut connection = self.postgres.acquire().await?;
            let mut rows = query.fetch(&mut *connection);
            let mut found = Vec::new();
            while let Some(row) = rows.try_next().await? {
                let id: Option<Uuid> = row.try_get("id")?;
                let product = id.map(|_| read_product(&row)).transpose()?;
                let is_last = product
                    .as_ref()
                    .is_some_and(|product| size.is_reached_before(product));
                found.push(product);
                if is_last {
                    break;
                }
            }
            drop(rows);
            connection.finish().await?;
            Ok(found)
        };
        self.postgres.timed(name, read).await
    }

    async fn retried<A: Send + Sync, T: Send>(
        &self,
        arguments: &A,
        operation: Operation<A, T>,
    ) -> Result<T, CatalogError> {
        let mut pause = FIRST_PAUSE;
        for _ in 1..ATTEMPTS {
            match self.attempt(arguments, operation).await {
                Err(CatalogError::Store(StoreError::Conflict(reason))) => {
                    tracing::debug!(reason, "retrying a transaction after a conflict");
                    tokio::time::sleep(pause).await;
                    pause *= 2;
                }
                outcome => return outcome,
            }
        }
        self.attempt(arguments, operation).await
    }

    async fn attempt<A: Send + Sync, T: Send>(
        &self,
        arguments: &A,
        operation: Operation<A, T>,
    ) -> Result<T, CatalogError> {
        let mut tx = self.postgres.begin().await?;
        let outcome = operation(&mut tx, arguments).await?;
        self.postgres.commit(tx).await?;
        self.store.hint();
        Ok(outcome)
    }
}

/// Parameters of `write.sql` in front of the columns.
const FIRST_PARAMETERS: usize = 2;

/// A statement in which the placeholders for the columns of products are filled.
fn statement(name: &'static str, template: &str) -> Statement {
    let new = Column::list(|_, column| match column {
        Column::Json(name, _) => format!("new.{name}::json"),
        other => format!("new.{}", other.name()),
    });
    let selected = Column::list(|_, column| match column {
        Column::Json(name, _) => format!("p.{name}::text AS {name}"),
        other => format!("p.{}", other.name()),
    });
    let parameters = Column::list(|index, column| {
        let element = match column {
            Column::Text(..) | Column::Json(..) => "text",
            Column::Integer(..) => "bigint",
            Column::Boolean(..) => "boolean",
            Column::Time(..) => "timestamptz",
        };
        format!("${}::{element}[]", index + 1 + FIRST_PARAMETERS)
    });
    // In one line, so that a condition at its end applies to all of it.
    let product = include_str!("postgres/product_columns.sql").replace('\n', " ");
    let text = template
        .replace("{product}", &product)
        .replace("{selected}", &selected)
        .replace(
            "{columns}",
            &Column::list(|_, column| column.name().to_owned()),
        )
        .replace("{new.columns}", &new)
        .replace(
            "{excluded.columns}",
            &Column::list(|_, column| format!("excluded.{}", column.name())),
        )
        .replace("{parameters}", &parameters);
    // Statements are statics, so that each text is leaked once.
    Statement::new(name, text.leak())
}

impl ProductRow for PgRow {
    fn value<T>(&self, column: &str) -> Result<T, CatalogError>
    where
        T: FromSql + Type<sqlx::Postgres> + for<'r> Decode<'r, sqlx::Postgres>,
    {
        Ok(self.try_get(column)?)
    }

    fn bytes(&self, column: &str) -> Result<Option<&[u8]>, CatalogError> {
        Ok(self.try_get_unchecked(column)?)
    }

    fn id(&self) -> Result<Uuid, CatalogError> {
        Ok(self.try_get("id")?)
    }

    fn optional_time(&self, column: &str) -> Result<Option<Timestamp>, CatalogError> {
        let time: Option<StoredTime> = self.try_get(column)?;
        Ok(time.map(StoredTime::get))
    }
}
