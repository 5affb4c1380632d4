//! Updates of the search index: for outdated products, and for a restored database, because backups do not contain it.

use futures_util::future::BoxFuture;
use rusqlite::Connection;
use sqlx::PgConnection;
use stanchion_store::StoreError;

use crate::backend::{postgres, sqlite};
use crate::{Catalog, CatalogError};

impl Catalog {
    /// Counts the products that were indexed by an older release or with another language.
    ///
    /// # Errors
    /// [`CatalogError::Store`].
    pub async fn count_outdated(&self) -> Result<u64, CatalogError> {
        let [lower, higher] = self.language().outdated_versions();
        Ok(self.count_terms(lower).await? + self.count_terms(higher).await?)
    }

    /// Indexes up to `limit` outdated products again, and returns their number. Their revisions stay the same.
    ///
    /// # Errors
    /// [`CatalogError::Store`].
    pub async fn reindex(&self, limit: u32) -> Result<u64, CatalogError> {
        let [lower, higher] = self.language().outdated_versions();
        match self.rewrite_terms(lower, limit).await? {
            0 => self.rewrite_terms(higher, limit).await,
            count => Ok(count),
        }
    }
}

/// Builds the search index of a SQLite file.
///
/// # Errors
/// Errors of the database.
pub fn build_sqlite(connection: &Connection) -> Result<(), StoreError> {
    sqlite::build_search_index(connection).map_err(store_error)
}

/// Builds the search index of a PostgreSQL database, in the transaction of the connection.
///
/// # Errors
/// Errors of the database.
pub fn build_postgres(connection: &mut PgConnection) -> BoxFuture<'_, Result<(), StoreError>> {
    Box::pin(async move {
        let built = postgres::build_search_index(connection).await;
        built.map_err(store_error)
    })
}

fn store_error(error: CatalogError) -> StoreError {
    match error {
        CatalogError::Store(error) => error,
        error => StoreError::Corrupt(error.to_string()),
    }
}
