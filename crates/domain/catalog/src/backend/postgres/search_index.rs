use std::ops::RangeInclusive;
use std::sync::LazyLock;

use async_trait::async_trait;
use sqlx::postgres::PgRow;
use sqlx::{PgConnection, Row as _};
use stanchion_store::Statement;

use super::matching::lexemes;
use super::products::EXPORT;
use super::{PostgresCatalog, statement};
use crate::backend::IndexStore;
use crate::model::Status;
use crate::row::Prepared;
use crate::{CatalogError, Language};

pub(super) static OUTDATED: LazyLock<Statement> =
    LazyLock::new(|| statement("product_outdated", include_str!("outdated.sql")));
pub(super) const COUNT: &str = include_str!("count_terms.sql");
const INDEX: &str = include_str!("index.sql");
/// Number of products in memory.
const PAGE: i64 = 500;

/// Writes the search terms of all products.
pub(crate) async fn build(connection: &mut PgConnection) -> Result<(), CatalogError> {
    let statuses = Status::ALL.map(Status::as_str);
    let mut after: Option<String> = None;
    loop {
        let features: &[&str] = if after.is_some() { &["after"] } else { &[] };
        let mut page = sqlx::query(EXPORT.postgres(features).sql).bind(statuses);
        if let Some(after) = after {
            page = page.bind(after);
        }
        let rows = page.bind(PAGE).fetch_all(&mut *connection).await?;
        let Some(last) = rows.last() else {
            return Ok(());
        };
        after = Some(last.try_get("sku")?);
        index(connection, &rows, None).await?;
    }
}

#[async_trait]
impl IndexStore for PostgresCatalog {
    fn language(&self) -> Language {
        self.language
    }

    async fn count_terms(&self, versions: RangeInclusive<i64>) -> Result<u64, CatalogError> {
        let count = sqlx::query_scalar(COUNT)
            .bind(versions.start())
            .bind(versions.end());
        let count = count.fetch_one(self.postgres.pool());
        let count: i64 = self.postgres.timed("product_count_terms", count).await?;
        Ok(count.unsigned_abs())
    }

    async fn rewrite_terms(
        &self,
        versions: RangeInclusive<i64>,
        limit: u32,
    ) -> Result<u64, CatalogError> {
        let arguments = (versions, i64::from(limit), self.language);
        let rewrite = self.write(
            None,
            "product_reindex",
            arguments,
            |connection, arguments| {
                Box::pin(async move {
                    let (versions, limit, language) = arguments;
                    let find = sqlx::query(OUTDATED.postgres(&[]).sql);
                    let find = find.bind(versions.start()).bind(versions.end()).bind(limit);
                    let rows = find.fetch_all(&mut *connection).await?;
                    index(connection, &rows, Some(*language)).await
                })
            },
        );
        rewrite.await
    }
}

/// Writes the terms of products that no other client can change. Returns their number.
async fn index(
    connection: &mut PgConnection,
    rows: &[PgRow],
    language: Option<Language>,
) -> Result<u64, CatalogError> {
    let (mut ids, mut terms, mut versions) = (Vec::new(), Vec::new(), Vec::new());
    for row in rows {
        let stored = Prepared::stored(row, language)?;
        ids.push(stored.id);
        terms.push(lexemes(&stored));
        versions.push(stored.terms.version);
    }
    let index = sqlx::query(INDEX).bind(ids).bind(terms).bind(versions);
    Ok(index.execute(connection).await?.rows_affected())
}
