use std::sync::LazyLock;

use async_trait::async_trait;
use sqlx::postgres::PgRow;
use sqlx::{PgConnection, Row as _};
use stanchion_kernel::Uuid;
use stanchion_store::{Statement, StoredTime};

use super::{PostgresCatalog, statement};
use crate::backend::{GroupStore, portable};
use crate::row::{Prepared, read_product};
use crate::{CatalogError, GroupSummary, MAX_VARIANTS, Product};

pub(super) static VARIANTS: LazyLock<Statement> =
    LazyLock::new(|| statement("product_variants", include_str!("variants.sql")));
pub(super) static UNGROUPED: LazyLock<Statement> =
    LazyLock::new(|| statement("product_ungrouped", include_str!("ungrouped.sql")));
pub(super) const GROUPS: &str =
    "SELECT slug, count(*), max(updated_at) FROM stanchion_catalog.products
    WHERE slug > $1 AND deleted_at IS NULL AND (status = 'active' OR $2)
    GROUP BY slug ORDER BY slug LIMIT $3";
pub(super) const LARGE_GROUPS: &str = include_str!("large_groups.sql");
const LOCK_GROUPS: &str = "SELECT pg_advisory_xact_lock(hashtextextended('stanchion_catalog.group ' || slug, 0)) FROM unnest($1::text[]) AS given (slug)";

/// Size up to which a group grows without a lock, so that the parallel batches of an import do not wait for each other. To exceed
/// [`MAX_VARIANTS`], open transactions would have to add the whole difference to one small group at the same time.
const SMALL_GROUP: usize = 256;

#[async_trait]
impl GroupStore for PostgresCatalog {
    async fn variants(&self, slugs: &[&str]) -> Result<Vec<Product>, CatalogError> {
        let statement = VARIANTS.postgres(&[]);
        let find = sqlx::query(statement.sql).bind(slugs);
        let rows = self
            .postgres
            .timed(statement.name, find.fetch_all(self.postgres.pool()))
            .await?;
        rows.iter().map(read_product).collect()
    }

    async fn groups(
        &self,
        after: &str,
        any_status: bool,
        limit: u32,
    ) -> Result<Vec<GroupSummary>, CatalogError> {
        let find = sqlx::query(GROUPS)
            .persistent(false)
            .bind(after)
            .bind(any_status)
            .bind(i64::from(limit));
        let rows = self
            .postgres
            .timed("group_list", find.fetch_all(self.postgres.pool()))
            .await?;
        let group = |row: &PgRow| {
            Ok(GroupSummary {
                slug: row.try_get(0)?,
                variant_count: row.try_get(1)?,
                updated_at: StoredTime::get(row.try_get(2)?),
            })
        };
        rows.iter().map(group).collect()
    }

    async fn slug_targets(
        &self,
        slugs: &[String],
        any_status: bool,
    ) -> Result<Vec<(String, String)>, CatalogError> {
        portable::slug_targets(&self.store, slugs, any_status).await
    }

    async fn slugs_of_products(&self, ids: &[Uuid]) -> Result<Vec<(Uuid, String)>, CatalogError> {
        portable::slugs_of_products(&self.store, ids).await
    }

    async fn ungrouped(&self, after: Uuid, limit: u32) -> Result<Vec<Product>, CatalogError> {
        let statement = UNGROUPED.postgres(&[]);
        let find = sqlx::query(statement.sql)
            .bind(after)
            .bind(i64::from(limit));
        self.page(statement.name, find).await
    }
}

/// Checks that the groups have room for the products that join them. Large groups stay locked until the transaction ends.
pub(super) async fn check_room(
    tx: &mut PgConnection,
    batch: &[Prepared],
) -> Result<(), CatalogError> {
    let joining = batch.iter().filter(|new| new.joins_group);
    let slugs: Vec<&str> = joining
        .filter_map(|new| new.product.slug.as_deref())
        .collect();
    let large = larger_than(tx, &slugs, SMALL_GROUP).await?;
    if !large.is_empty() {
        sqlx::query(LOCK_GROUPS)
            .bind(large)
            .execute(&mut *tx)
            .await?;
        if !larger_than(tx, &slugs, MAX_VARIANTS).await?.is_empty() {
            return Err(CatalogError::TooManyVariants);
        }
    }
    Ok(())
}

async fn larger_than(
    tx: &mut PgConnection,
    slugs: &[&str],
    size: usize,
) -> sqlx::Result<Vec<String>> {
    if slugs.is_empty() {
        return Ok(Vec::new());
    }
    // A cached plan from the time when the table was empty can read the whole table for each slug.
    let find = sqlx::query_scalar(LARGE_GROUPS)
        .persistent(false)
        .bind(slugs);
    find.bind(i64::try_from(size).unwrap_or(i64::MAX))
        .fetch_all(tx)
        .await
}
