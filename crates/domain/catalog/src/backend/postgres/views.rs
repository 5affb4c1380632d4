use async_trait::async_trait;
use futures_util::TryFutureExt as _;
use stanchion_kernel::Uuid;
use stanchion_store::StoreError;

use super::PostgresCatalog;
use crate::backend::{View, ViewStore};

const COUNT: &str = include_str!("count_views.sql");
pub(super) const RECENT: &str = include_str!("recent_views.sql");
pub(super) const POPULARITY: &str = "SELECT id, popularity FROM stanchion_catalog.products
    WHERE status IN ('draft', 'active', 'archived') AND popularity > 0 AND deleted_at IS NULL";
const SET_POPULARITY: &str = include_str!("set_popularity.sql");
const DELETE: &str = include_str!("delete_views.sql");

#[async_trait]
impl ViewStore for PostgresCatalog {
    async fn count_views(&self, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError> {
        let (products, can_read_inactive): (Vec<Uuid>, Vec<bool>) = views
            .iter()
            .map(|view| (view.product, view.can_read_inactive))
            .unzip();
        let count = sqlx::query_scalar(COUNT)
            .bind(day)
            .bind(products)
            .bind(can_read_inactive);
        let count = count.fetch_all(self.postgres.pool());
        let count = count.map_err(StoreError::of_commit);
        self.postgres.timed_commit("view_count", count).await
    }

    async fn recent_views(
        &self,
        since: i64,
        after: Uuid,
        limit: u32,
    ) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let read = sqlx::query_as(RECENT)
            .bind(since)
            .bind(after)
            .bind(i64::from(limit));
        let read = read.fetch_all(self.postgres.pool());
        Ok(self.postgres.timed("view_recent", read).await?)
    }

    async fn popularity(&self) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let read = sqlx::query_as(POPULARITY).fetch_all(self.postgres.pool());
        Ok(self.postgres.timed("view_popularity", read).await?)
    }

    async fn set_popularity(
        &self,
        since: i64,
        products: &[(Uuid, i64)],
    ) -> Result<u64, StoreError> {
        let (ids, popularity): (Vec<Uuid>, Vec<i64>) = products.iter().copied().unzip();
        let pool = self.postgres.pool();
        let set = sqlx::query(SET_POPULARITY)
            .bind(ids.clone())
            .bind(popularity.clone());
        let set = set.execute(pool).map_err(StoreError::of_commit);
        let set = self.postgres.timed_commit("view_set_popularity", set);
        let changed = set.await?.rows_affected();
        let delete = sqlx::query(DELETE).bind(ids).bind(popularity).bind(since);
        let delete = delete.execute(pool).map_err(StoreError::of_commit);
        self.postgres.timed_commit("view_delete", delete).await?;
        Ok(changed)
    }
}
