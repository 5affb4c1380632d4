use std::ops::RangeInclusive;
use std::sync::LazyLock;

use async_trait::async_trait;
use rusqlite::{Connection, Row, ToSql};
use stanchion_store::Statement;

use super::products::{EXPORT, INDEX, Indexed, UNINDEX};
use super::{SqliteCatalog, one, statement};
use crate::backend::IndexStore;
use crate::model::Status;
use crate::row::Prepared;
use crate::{CatalogError, Language};

pub(super) static OUTDATED: LazyLock<Statement> =
    LazyLock::new(|| statement("product_outdated", include_str!("outdated.sql")));
pub(super) const COUNT: &str = include_str!("count_terms.sql");
const SET_VERSION: &str = include_str!("set_terms_version.sql");
/// Number of products in memory.
const PAGE: u32 = 500;

/// Adds all products to an empty search index.
pub(crate) fn build(connection: &Connection) -> Result<(), CatalogError> {
    let transaction = connection.unchecked_transaction()?;
    let mut after = None;
    loop {
        let page = page(&transaction, after.as_ref())?;
        index(&transaction, &page)?;
        after = page.last().map(|(_, new)| new.row.product.sku.clone());
        if after.is_none() {
            return Ok(transaction.commit()?);
        }
    }
}

/// Reads products and their numbers by SKU.
fn page(
    connection: &Connection,
    after: Option<&String>,
) -> Result<Vec<(i64, Indexed)>, CatalogError> {
    let features: &[&str] = if after.is_some() { &["after"] } else { &[] };
    let mut statement = connection.prepare_cached(EXPORT.sqlite(features).sql)?;
    let [draft, active, archived] = Status::ALL.map(Status::as_str);
    let mut parameters: Vec<(&str, &dyn ToSql)> = vec![
        (":draft", &draft),
        (":active", &active),
        (":archived", &archived),
        (":limit", &PAGE),
    ];
    parameters.extend(after.map(|after| (":after", after as &dyn ToSql)));
    let products = statement.query_and_then(parameters.as_slice(), |row| read(row, None))?;
    products.collect()
}

#[async_trait]
impl IndexStore for SqliteCatalog {
    fn language(&self) -> Language {
        self.language
    }

    async fn count_terms(&self, versions: RangeInclusive<i64>) -> Result<u64, CatalogError> {
        let count = move |connection: &Connection| {
            one(connection, COUNT, versions.into_inner(), |row| row.get(0))
        };
        let count = self.sqlite.read("product_count_terms", count).await?;
        Ok(count.map_or(0, i64::unsigned_abs))
    }

    async fn rewrite_terms(
        &self,
        versions: RangeInclusive<i64>,
        limit: u32,
    ) -> Result<u64, CatalogError> {
        let language = Some(self.language);
        let find = move |connection: &Connection| -> Result<Vec<_>, CatalogError> {
            let mut statement = connection.prepare_cached(OUTDATED.sqlite(&[]).sql)?;
            let parameters = (versions.start(), versions.end(), limit);
            statement
                .query_and_then(parameters, |row| read(row, language))?
                .collect()
        };
        let products = self.sqlite.read("product_outdated", find).await?;
        if products.is_empty() {
            return Ok(0);
        }
        let write = move |connection: &Connection| index(connection, &products);
        self.sqlite.write("product_reindex", write).await
    }
}

fn read(row: &Row<'_>, language: Option<Language>) -> Result<(i64, Indexed), CatalogError> {
    Ok((row.get("number")?, Prepared::stored(row, language)?.into()))
}

/// Writes the terms of the products that have not changed since they were read. Returns their number.
fn index(connection: &Connection, products: &[(i64, Indexed)]) -> Result<u64, CatalogError> {
    let mut count = 0;
    for (number, new) in products {
        let versions = (number, new.row.version, new.row.terms.version);
        if connection.prepare_cached(SET_VERSION)?.execute(versions)? == 1 {
            connection.prepare_cached(UNINDEX)?.execute([number])?;
            let entry = (number, &new.name, &new.body, &new.tags);
            connection.prepare_cached(INDEX)?.execute(entry)?;
            count += 1;
        }
    }
    Ok(count)
}
