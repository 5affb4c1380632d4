use std::collections::BTreeSet;
use std::sync::LazyLock;

use async_trait::async_trait;
use rusqlite::Connection;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::Statement;

use super::{SqliteCatalog, statement};
use crate::backend::{GroupStore, portable};
use crate::query::SizeLimit;
use crate::row::read_product;
use crate::{CatalogError, GroupSummary, MAX_PAGE_BYTES, Product};

pub(super) static VARIANTS: LazyLock<Statement> =
    LazyLock::new(|| statement("product_variants", include_str!("variants.sql")));
pub(super) static UNGROUPED: LazyLock<Statement> =
    LazyLock::new(|| statement("product_ungrouped", include_str!("ungrouped.sql")));
pub(super) const GROUPS: &str = include_str!("groups.sql");

#[async_trait]
impl GroupStore for SqliteCatalog {
    async fn variants(&self, slugs: &[&str]) -> Result<Vec<Product>, CatalogError> {
        let slugs: BTreeSet<String> = slugs.iter().map(|slug| (*slug).to_owned()).collect();
        let read = move |connection: &Connection| {
            let mut statement = connection.prepare_cached(VARIANTS.sqlite(&[]).sql)?;
            let mut found = Vec::new();
            for slug in slugs {
                let start = found.len();
                for variant in statement.query_and_then([slug], |row| read_product(row))? {
                    found.push(variant?);
                }
                found[start..]
                    .sort_by_key(|variant| (variant.position.unwrap_or(i64::MAX), variant.id));
            }
            Ok(found)
        };
        self.sqlite.read("product_variants", read).await
    }

    async fn groups(
        &self,
        after: &str,
        any_status: bool,
        limit: u32,
    ) -> Result<Vec<GroupSummary>, CatalogError> {
        let after = after.to_owned();
        let read = move |connection: &Connection| {
            let mut statement = connection.prepare_cached(GROUPS)?;
            let groups = statement.query_and_then((after, any_status), |row| {
                // No client can request a slug that is not UTF-8, and all its variants are unreadable.
                let Ok(slug) = row.get_ref(0)?.as_str() else {
                    return Ok(None);
                };
                Ok(Some(GroupSummary {
                    slug: slug.to_owned(),
                    variant_count: row.get(1)?,
                    updated_at: Timestamp::from_micros(row.get(2)?),
                }))
            })?;
            let groups = groups.filter_map(Result::transpose);
            groups.take(limit as usize).collect()
        };
        self.sqlite.read("group_list", read).await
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
        let read = move |connection: &Connection| {
            let mut statement = connection.prepare_cached(UNGROUPED.sqlite(&[]).sql)?;
            let products =
                statement.query_and_then((after.as_bytes(), limit), |row| read_product(row))?;
            SizeLimit::new(MAX_PAGE_BYTES).collect(products, |product| Some(product))
        };
        self.sqlite.read("product_ungrouped", read).await
    }
}
