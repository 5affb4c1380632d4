use async_trait::async_trait;
use rusqlite::{Connection, params};
use stanchion_kernel::Uuid;
use stanchion_store::StoreError;

use super::SqliteCatalog;
use crate::backend::{View, ViewStore};

const COUNT: &str = include_str!("count_views.sql");
pub(super) const RECENT: &str = include_str!("recent_views.sql");
pub(super) const POPULARITY: &str = "SELECT id, popularity FROM stanchion_catalog_products
    WHERE status IN ('draft', 'active', 'archived') AND popularity > 0 AND deleted_at_us IS NULL";
const SET_POPULARITY: &str = "UPDATE stanchion_catalog_products SET popularity = ?2 WHERE id = ?1 AND popularity <> ?2 AND deleted_at_us IS NULL";
const DELETE: &str = "DELETE FROM stanchion_catalog_views WHERE product_id = ?1 AND day < ?2";

#[async_trait]
impl ViewStore for SqliteCatalog {
    async fn count_views(&self, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError> {
        let views = views.to_vec();
        let count = move |connection: &Connection| -> Result<Vec<bool>, StoreError> {
            let mut count = connection.prepare_cached(COUNT)?;
            let mut counted = Vec::with_capacity(views.len());
            for view in &views {
                let product = view.product.as_bytes();
                let rows = count.execute(params![product, day, view.can_read_inactive])?;
                counted.push(rows == 1);
            }
            Ok(counted)
        };
        self.sqlite.write_unhinted("view_count", count).await
    }

    async fn recent_views(
        &self,
        since: i64,
        after: Uuid,
        limit: u32,
    ) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let read = move |connection: &Connection| -> Result<Vec<(Uuid, i64)>, StoreError> {
            let mut read = connection.prepare_cached(RECENT)?;
            let rows = read.query_and_then(params![since, after.as_bytes(), limit], |row| {
                Ok((Uuid::from_bytes(row.get(0)?), row.get(1)?))
            })?;
            rows.collect()
        };
        self.sqlite.read("view_recent", read).await
    }

    async fn popularity(&self) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let read = |connection: &Connection| -> Result<Vec<(Uuid, i64)>, StoreError> {
            let mut read = connection.prepare_cached(POPULARITY)?;
            let rows =
                read.query_and_then([], |row| Ok((Uuid::from_bytes(row.get(0)?), row.get(1)?)))?;
            rows.collect()
        };
        self.sqlite.read("view_popularity", read).await
    }

    async fn set_popularity(
        &self,
        since: i64,
        products: &[(Uuid, i64)],
    ) -> Result<u64, StoreError> {
        let products = products.to_vec();
        let set = move |connection: &Connection| -> Result<u64, StoreError> {
            let mut set = connection.prepare_cached(SET_POPULARITY)?;
            let mut delete = connection.prepare_cached(DELETE)?;
            let mut changed = 0;
            for (id, popularity) in &products {
                changed += set.execute(params![id.as_bytes(), popularity])?;
                delete.execute(params![id.as_bytes(), since])?;
            }
            Ok(u64::try_from(changed).unwrap_or(u64::MAX))
        };
        self.sqlite.write_unhinted("view_set_popularity", set).await
    }
}
