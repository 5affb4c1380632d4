use std::sync::LazyLock;

use rusqlite::types::Value;
use rusqlite::{Connection, ToSql};
use stanchion_store::{Rendered, Statement};

use super::{SqliteCatalog, matching, statement};
use crate::CatalogError;
use crate::backend::{Listed, listed, merge};
use crate::cursor::{Position, RowKey, SortKey};
use crate::query::{CheckedQuery, MAX_PAGE_BYTES, SizeLimit, Sort};
use crate::row::read_product;
use crate::terms::TIERS;

static LIST: LazyLock<Statement> =
    LazyLock::new(|| statement("product_list", include_str!("list.sql")));
static MATCHES: LazyLock<Statement> =
    LazyLock::new(|| statement("product_matches", include_str!("matches.sql")));
static SORTED_MATCHES: LazyLock<Statement> =
    LazyLock::new(|| statement("product_sorted_matches", include_str!("sorted_matches.sql")));

impl SqliteCatalog {
    pub(super) async fn list_products(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        let (query, after) = (query.clone(), after.cloned());
        let name = if query.search.is_some() {
            "product_search"
        } else {
            "product_list"
        };
        let read = move |connection: &Connection| {
            let page = Page {
                connection,
                query: &query,
                after: after.as_ref(),
            };
            page.list()
        };
        self.sqlite.read(name, read).await
    }
}

/// A page of a list.
struct Page<'a> {
    connection: &'a Connection,
    query: &'a CheckedQuery,
    after: Option<&'a Position>,
}

type Values = Vec<(&'static str, Value)>;

impl Page<'_> {
    fn list(&self) -> Result<Vec<Listed>, CatalogError> {
        if self.query.search.is_none() && self.query.attributes.is_empty() {
            return self.in_sort_order();
        }
        match self.query.sort {
            Sort::Relevance => self.by_relevance(),
            Sort::Newest => self.newest_matches(None, self.after),
            _ => {
                let statement = SORTED_MATCHES.sqlite(&self.features(self.after));
                self.run(statement, self.after, vec![self.expression(None)], 0)
            }
        }
    }

    /// Reads the index of the sort order. It begins with the status, so that each status is read on its own.
    fn in_sort_order(&self) -> Result<Vec<Listed>, CatalogError> {
        let mut features = self.features(self.after);
        features.extend(self.query.category.as_ref().map(|_| "category"));
        let statement = LIST.sqlite(&features);
        let mut lists = Vec::new();
        for status in &self.query.statuses {
            let mut values = vec![(":status", Value::from(status.as_str().to_owned()))];
            let category = self.query.category.clone();
            values.extend(category.map(|name| (":category", Value::from(name))));
            lists.push(self.run(statement, self.after, values, 0)?);
        }
        Ok(merge(lists, self.query))
    }

    fn by_relevance(&self) -> Result<Vec<Listed>, CatalogError> {
        let first = self.after.map_or(0, Position::tier);
        let mut found = Vec::new();
        for tier in first..TIERS {
            if found.len() > self.query.limit as usize {
                break;
            }
            let after = self.after.filter(|_| tier == first);
            found.extend(self.newest_matches(Some(tier), after)?);
        }
        found.truncate(self.query.limit as usize + 1);
        Ok(found)
    }

    fn newest_matches(
        &self,
        tier: Option<u8>,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        let features = self.features(after);
        let values = vec![self.expression(tier)];
        self.run(MATCHES.sqlite(&features), after, values, tier.unwrap_or(0))
    }

    fn expression(&self, tier: Option<u8>) -> (&'static str, Value) {
        let expression = matching::expression(self.query, tier);
        (":match", Value::from(expression))
    }

    fn features(&self, after: Option<&Position>) -> Vec<&'static str> {
        let after = after.map(|_| "after");
        let sku = self.query.sku.as_ref().map(|_| "sku");
        [Some(self.query.sort.feature()), after, sku]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Lists up to one product more than the limits, in order.
    fn run(
        &self,
        statement: Rendered,
        after: Option<&Position>,
        mut values: Values,
        tier: u8,
    ) -> Result<Vec<Listed>, CatalogError> {
        values.extend(after.into_iter().flat_map(position_values));
        values.extend(self.query.sku.clone().map(|sku| (":sku", Value::from(sku))));
        values.push((":limit", Value::from(self.query.limit + 1)));
        let parameters: Vec<(&str, &dyn ToSql)> = values
            .iter()
            .map(|(name, value)| (*name, value as &dyn ToSql))
            .collect();
        let mut prepared = self.connection.prepare_cached(statement.sql)?;
        let rows = prepared.query_and_then(parameters.as_slice(), |row| {
            let number = RowKey::Number(row.get("number")?);
            Ok(listed(self.query, read_product(row)?, number, tier))
        })?;
        SizeLimit::new(MAX_PAGE_BYTES).collect(rows, |listed| Some(&listed.product))
    }
}

fn position_values(after: &Position) -> Values {
    let mut values = Vec::new();
    if let RowKey::Number(number) = after.row {
        values.push((":row", Value::from(number)));
    }
    match &after.key {
        SortKey::Name(name) => values.push((":name_key", Value::from(name.clone()))),
        SortKey::Price(currency, amount) => {
            values.push((":currency", Value::from(currency.clone())));
            values.push((":amount", Value::from(*amount)));
        }
        SortKey::Popularity(views) => values.push((":popularity", Value::from(*views))),
        SortKey::Newest | SortKey::Relevance(_) => {}
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::plans;
    use crate::backend::sqlite::{search_index, views};
    use stanchion_testkit::SqliteFile;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn every_list_uses_its_index() {
        let file = SqliteFile::temporary();
        plans::filled(&file.url()).await;
        for (query, index) in plans::ordered() {
            for after in [&[][..], &["after"]] {
                let mut features = vec![query.sort.feature()];
                features.extend(after);
                features.extend(query.category.as_ref().map(|_| "category"));
                let plan = file.plan(LIST.sqlite(&features).sql);
                let used = format!("SEARCH p USING INDEX stanchion_catalog_{index} (");
                assert!(plan.contains(&used), "{query:?}\n{plan}");
                assert!(
                    !plan.contains("FOR ORDER BY\n") && !plan.contains("SCAN p"),
                    "{plan}"
                );
            }
        }
        for statement in [&MATCHES, &SORTED_MATCHES] {
            for sort in ["price", "popular"] {
                let plan = file.plan(statement.sqlite(&[sort, "after"]).sql);
                assert!(
                    plan.contains("SCAN stanchion_catalog_terms VIRTUAL TABLE INDEX"),
                    "{plan}"
                );
                assert!(
                    !plan.contains("SCAN p") && !plan.contains("SCAN m"),
                    "{plan}"
                );
            }
        }
        let known = statement("product_known", include_str!("known.sql"));
        let by_sku = file.plan(known.sqlite(&[]).sql);
        let used = "SEARCH p USING INDEX stanchion_catalog_products_by_sku";
        assert!(by_sku.contains(used), "{by_sku}");
        for (_, sort) in Sort::ALL {
            let plan = file.plan(LIST.sqlite(&[sort.feature(), "sku", "category"]).sql);
            assert!(plan.contains(used), "{plan}");
        }
        for sql in [search_index::COUNT, search_index::OUTDATED.sqlite(&[]).sql] {
            let plan = file.plan(sql);
            assert!(
                plan.contains("products_by_terms_version (terms_version>"),
                "{plan}"
            );
        }
        let views = file.plan(views::RECENT);
        assert!(views.contains("USING PRIMARY KEY (product_id>"), "{views}");
        let product = statement("product_get", include_str!("product.sql"));
        let by_id = file.plan(product.sqlite(&[]).sql);
        for table in ["p", "i"] {
            let used = format!("SEARCH {table} USING INDEX sqlite_autoindex");
            assert!(by_id.contains(&used), "{by_id}");
        }
    }
}
