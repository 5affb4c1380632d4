use std::sync::LazyLock;

use sqlx::Row as _;
use stanchion_kernel::Uuid;
use stanchion_store::{Rendered, Statement};

use super::products::PRODUCTS;
use super::{PostgresCatalog, Query, matching, statement};
use crate::CatalogError;
use crate::backend::{Listed, listed, merge};
use crate::cursor::{Position, RowKey, SortKey};
use crate::model::{Product, Status};
use crate::query::{CheckedQuery, MAX_PAGE_BYTES, Sort};
use crate::terms::TIERS;

static LIST: LazyLock<Statement> =
    LazyLock::new(|| statement("product_list", include_str!("list.sql")));
static MATCHES: LazyLock<Statement> =
    LazyLock::new(|| statement("product_search", include_str!("matches.sql")));

/// Largest number of matches that are collected before they are sorted. This takes a few milliseconds.
const MAX_MATCHES: i64 = 2_000;

impl PostgresCatalog {
    pub(super) async fn list_products(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        if query.sort != Sort::Relevance {
            let terms = matching::expression(query, None);
            return self.list_tier(query, terms.as_deref(), after, 0).await;
        }
        let first = after.map_or(0, Position::tier);
        let mut found = Vec::new();
        for tier in first..TIERS {
            if found.len() > query.limit as usize {
                break;
            }
            let terms = matching::expression(query, Some(tier));
            let after = after.filter(|_| tier == first);
            found.extend(self.list_tier(query, terms.as_deref(), after, tier).await?);
        }
        found.truncate(query.limit as usize + 1);
        Ok(found)
    }

    /// Lists the products of one tier. The indexes begin with the status, so that each status is read on its own.
    async fn list_tier(
        &self,
        query: &CheckedQuery,
        terms: Option<&str>,
        after: Option<&Position>,
        tier: u8,
    ) -> Result<Vec<Listed>, CatalogError> {
        let mut lists = Vec::new();
        for status in &query.statuses {
            let parameters = Parameters {
                query,
                status: *status,
                terms,
                after,
            };
            let products = self.list_status(&parameters).await?.into_iter();
            let listed = products.map(|product| {
                let row = RowKey::Id(product.id);
                listed(query, product, row, tier)
            });
            lists.push(listed.collect());
        }
        Ok(merge(lists, query))
    }

    /// Lists the products of one status in order. Searches use the inverted index, except for common terms.
    async fn list_status(&self, parameters: &Parameters<'_>) -> Result<Vec<Product>, CatalogError> {
        let features = parameters.features();
        let search = (parameters.terms, parameters.status.as_str());
        let is_first_page = parameters.after.is_none();
        // Later pages can have few matches although the term is common.
        let is_common = || is_first_page && self.common_searches.contains(&search);
        if parameters.terms.is_some() && parameters.query.sku.is_none() && !is_common() {
            let statement = MATCHES.postgres(&features);
            let matches = parameters.bind_all(statement);
            let matches = matches.fetch_one(self.postgres.pool());
            let matches = self.postgres.timed(statement.name, matches).await?;
            if matches.try_get("complete")? {
                let ids: Vec<Uuid> = matches.try_get("ids")?;
                if ids.is_empty() {
                    return Ok(Vec::new());
                }
                let statement = PRODUCTS.postgres(&["ordered"]);
                return self
                    .page(statement.name, sqlx::query(statement.sql).bind(ids))
                    .await;
            }
            if is_first_page {
                self.common_searches.insert(&search);
            }
        }
        let statement = LIST.postgres(&features);
        self.page(statement.name, parameters.bind_all(statement))
            .await
    }

    /// Reads the products of a page, up to the first one after the largest size of a page.
    pub(super) async fn page(
        &self,
        name: &'static str,
        query: Query,
    ) -> Result<Vec<Product>, CatalogError> {
        let products = self.read_up_to(MAX_PAGE_BYTES, name, query).await?;
        Ok(products.into_iter().flatten().collect())
    }
}

/// Values for the parameters of a list.
struct Parameters<'a> {
    query: &'a CheckedQuery,
    status: Status,
    terms: Option<&'a str>,
    after: Option<&'a Position>,
}

impl Parameters<'_> {
    /// Conditions for the optional lines of the statements.
    fn features(&self) -> Vec<&'static str> {
        let mut features = vec![self.query.sort.feature()];
        features.extend(self.query.category.as_ref().map(|_| "category"));
        features.extend(self.query.sku.as_ref().map(|_| "sku"));
        features.extend(self.terms.map(|_| "terms"));
        features.extend(self.after.map(|_| "after"));
        features
    }

    fn bind_all(&self, statement: Rendered) -> Query {
        // The best plan depends on the terms. Statements that are not persistent are planned for their values.
        let query = sqlx::query(statement.sql).persistent(self.terms.is_none());
        let parameters = statement.parameters.iter();
        parameters.fold(query, |query, name| self.bind(query, name))
    }

    fn bind(&self, query: Query, name: &str) -> Query {
        match (name, self.after.map(|after| (&after.key, after.row))) {
            ("status", _) => query.bind(self.status.as_str()),
            ("category", _) => query.bind(self.query.category.clone()),
            ("sku", _) => query.bind(self.query.sku.clone()),
            ("terms", _) => query.bind(self.terms.map(str::to_owned)),
            ("row", Some((_, RowKey::Id(id)))) => query.bind(id),
            ("name_key", Some((SortKey::Name(key), _))) => query.bind(key.clone()),
            ("currency", Some((SortKey::Price(currency, _), _))) => query.bind(currency.clone()),
            ("amount", Some((SortKey::Price(_, amount), _))) => query.bind(*amount),
            ("popularity", Some((SortKey::Popularity(views), _))) => query.bind(*views),
            ("most", _) => query.bind(MAX_MATCHES),
            ("limit", _) => query.bind(i64::from(self.query.limit) + 1),
            // The cursor comes from a SQLite database. NULL matches no product.
            _ => query.bind(Option::<String>::None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::plans;
    use crate::backend::postgres::{search_index, views};
    use stanchion_store::{Backend, Postgres};
    use stanchion_testkit::Postgres as Server;

    async fn plan(postgres: &Postgres, query: &CheckedQuery) -> String {
        let terms = matching::expression(query, None);
        let parameters = Parameters {
            query,
            status: Status::Active,
            terms: terms.as_deref(),
            after: None,
        };
        let statement = if terms.is_some() { &MATCHES } else { &LIST };
        let statement = statement.postgres(&parameters.features());
        let explain = Rendered {
            sql: format!("EXPLAIN {}", statement.sql).leak(),
            ..statement
        };
        let lines = parameters.bind_all(explain).fetch_all(postgres.pool());
        let lines = lines.await.unwrap();
        let lines = lines.iter().map(|line| line.get::<String, _>(0) + "\n");
        lines.collect()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn every_list_uses_its_index() {
        let database = Server::shared().await.empty_database().await;
        let (store, _catalog) = plans::filled(database.url()).await;
        database.psql("VACUUM ANALYZE").await;
        let Backend::Postgres(postgres) = store.backend() else {
            panic!("PostgreSQL")
        };
        for (query, index) in plans::ordered() {
            let plan = plan(postgres, &query).await;
            // The primary key gives the newest products without a sort, too.
            let by_id = query.sort == Sort::Newest && plan.contains("Backward using products_pkey");
            assert!(
                by_id || plan.contains(&format!("using {index} ")),
                "{query:?}\n{plan}"
            );
            assert!(
                !plan.contains("Sort") && !plan.contains("Seq Scan on products"),
                "{plan}"
            );
        }
        for query in plans::matched() {
            let plan = plan(postgres, &query).await;
            assert!(plan.contains("products_by_terms"), "{query:?}\n{plan}");
        }
        for (mut query, _) in plans::ordered() {
            query.sku = Some("S-5".to_owned());
            let plan = plan(postgres, &query).await;
            assert!(plan.contains("products_by_sku"), "{query:?}\n{plan}");
        }
        for sql in [
            search_index::COUNT,
            search_index::OUTDATED.postgres(&[]).sql,
        ] {
            let sql = sql
                .replace("$1", "0")
                .replace("$2", "99")
                .replace("$3", "100");
            let plan = database.psql(&format!("EXPLAIN {sql}")).await;
            assert!(plan.contains("products_by_terms_version"), "{plan}");
        }
        let known = statement("product_known", include_str!("known.sql")).postgres(&[]);
        let explain: &str = format!("EXPLAIN {}", known.sql).leak();
        let skus: Vec<String> = (0..50).map(|n| format!("S-{n}")).collect();
        let lines = sqlx::query_scalar(explain).bind(skus);
        let lines: Vec<String> = lines.fetch_all(postgres.pool()).await.unwrap();
        let plan = lines.join("\n");
        assert!(plan.contains("products_by_sku"), "{plan}");
        let explain: &str = format!("EXPLAIN {}", views::RECENT).leak();
        let lines = sqlx::query_scalar(explain)
            .bind(1_i64)
            .bind(Uuid::nil())
            .bind(500_i64);
        let lines: Vec<String> = lines.fetch_all(postgres.pool()).await.unwrap();
        let plan = lines.join("\n");
        assert!(plan.contains("Index Scan using views_pkey"), "{plan}");
    }
}
