use std::sync::LazyLock;

use stanchion_store::{Rendered, Statement};

use super::{PostgresCatalog, Query, statement};
use crate::CatalogError;
use crate::backend::{Listed, listed, merge};
use crate::cursor::{Position, RowKey, SortKey};
use crate::model::{Product, Status};
use crate::query::{CheckedQuery, MAX_PAGE_BYTES};

static LIST: LazyLock<Statement> = LazyLock::new(|| sorted(include_str!("list.sql")));
static IN_CATEGORY: LazyLock<Statement> =
    LazyLock::new(|| sorted(include_str!("list_in_category.sql")));

/// A list in which the placeholders for the filter and the order are filled.
fn sorted(template: &str) -> Statement {
    let text = template
        .replace("{filter}", include_str!("list_filter.sql"))
        .replace("{keys}", include_str!("list_keys.sql"))
        .replace("{order}", include_str!("list_order.sql"));
    statement("product_list", &text)
}

fn statement_of(query: &CheckedQuery) -> &'static Statement {
    match query.category {
        Some(_) => &IN_CATEGORY,
        None => &LIST,
    }
}

impl PostgresCatalog {
    /// Lists products in order. The indexes begin with the status, so that each status is read on its own.
    pub(super) async fn list_products(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        let mut lists = Vec::new();
        for status in &query.statuses {
            let parameters = Parameters {
                query,
                status: *status,
                after,
            };
            let statement = statement_of(query).postgres(&parameters.features());
            let products = self
                .page(statement.name, parameters.bind_all(statement))
                .await?
                .into_iter();
            let listed = products.map(|product| {
                let row = RowKey::Id(product.id);
                listed(query, product, row)
            });
            lists.push(listed.collect());
        }
        Ok(merge(lists, query))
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
    after: Option<&'a Position>,
}

impl Parameters<'_> {
    /// Conditions for the optional lines of the statements.
    fn features(&self) -> Vec<&'static str> {
        let mut features = vec![self.query.sort.feature()];
        features.extend(self.query.sku.as_ref().map(|_| "sku"));
        features.extend(self.after.map(|_| "after"));
        features
    }

    fn bind_all(&self, statement: Rendered) -> Query {
        let query = sqlx::query(statement.sql);
        let parameters = statement.parameters.iter();
        parameters.fold(query, |query, name| self.bind(query, name))
    }

    fn bind(&self, query: Query, name: &str) -> Query {
        match (name, self.after.map(|after| (&after.key, after.row))) {
            ("status", _) => query.bind(self.status.as_str()),
            ("category", _) => query.bind(self.query.category.clone()),
            ("sku", _) => query.bind(self.query.sku.clone()),
            ("row", Some((_, RowKey::Id(id)))) => query.bind(id),
            ("name_key", Some((SortKey::Name(key), _))) => query.bind(key.clone()),
            ("amount", Some((SortKey::Price(amount), _))) => query.bind(*amount),
            ("popularity", Some((SortKey::Popularity(views), _))) => query.bind(*views),
            ("limit", _) => query.bind(i64::from(self.query.limit) + 1),
            // The cursor comes from a SQLite database. NULL matches no product.
            _ => query.bind(Option::<String>::None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::postgres::{categories, groups, products, views};
    use crate::backend::{UNTRACKED_POSTGRES, plans};
    use sqlx::Row as _;
    use stanchion_kernel::Uuid;
    use stanchion_store::{Backend, Postgres};
    use stanchion_testkit::Postgres as Server;

    async fn plan(postgres: &Postgres, query: &CheckedQuery) -> String {
        let parameters = Parameters {
            query,
            status: Status::Active,
            after: None,
        };
        let statement = statement_of(query).postgres(&parameters.features());
        let explain = Rendered {
            sql: format!("EXPLAIN {}", statement.sql).leak(),
            ..statement
        };
        let lines = parameters.bind_all(explain).fetch_all(postgres.pool());
        let lines = lines.await.unwrap();
        let lines = lines.iter().map(|line| line.get::<String, _>(0) + "\n");
        lines.collect()
    }

    async fn check_lookups(database: &stanchion_testkit::Database) {
        let lock = products::LOCK_SKUS.postgres(&["skip"]).sql;
        let untracked = format!("SELECT 1 FROM ({UNTRACKED_POSTGRES}) AS u WHERE sku = ANY ($1)");
        for (sql, values, index) in [
            (&*untracked, "'{S-1,S-2}'", "products_by_sku"),
            (lock, "'{S-1}'", "products_by_sku"),
            (
                products::BY_ID.postgres(&[]).sql,
                "'00000000-0000-0000-0000-000000000000'",
                "products_pkey",
            ),
            (
                groups::GROUPS,
                "'thing-1', false, 50",
                "products_by_options",
            ),
            (
                groups::LARGE_GROUPS,
                "'{thing-7}', 256",
                "products_by_options",
            ),
            (
                products::BY_OPTIONS,
                "'thing-7', 'key'",
                "products_by_options",
            ),
            (
                groups::UNGROUPED.postgres(&[]).sql,
                "'00000000-0000-0000-0000-000000000000', 50",
                "products_ungrouped",
            ),
        ] {
            let plan = database
                .psql(&format!("PREPARE s AS {sql}; EXPLAIN EXECUTE s({values})"))
                .await;
            assert!(plan.contains(index), "{plan}");
        }
    }

    /// These statements stay prepared while an import fills the table.
    async fn check_prepared_lookups(database: &stanchion_testkit::Database) {
        let lookups = [
            (products::PRODUCTS.postgres(&[]).sql, "products_pkey"),
            (products::PRODUCTS.postgres(&["lock"]).sql, "products_pkey"),
            (products::STATUSES, "products_by_sku"),
            (products::KNOWN.postgres(&[]).sql, "products_by_sku"),
            (groups::VARIANTS.postgres(&[]).sql, "products_by_options"),
        ];
        let whole = [
            "products",
            "products_pkey",
            "products_by_sku",
            "products_by_options",
        ];
        database.assert_indexed(&lookups, &whole).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn plans_for_an_empty_catalog_are_right_for_a_large_one() {
        let database = Server::shared().await.empty_database().await;
        let store = stanchion_store::Store::connect(database.url())
            .await
            .unwrap();
        store.prepare(crate::MIGRATIONS, true).await.unwrap();
        database.disable_sequential_scans().await;
        check_prepared_lookups(&database).await;
        database.psql("VACUUM ANALYZE").await;
        check_prepared_lookups(&database).await;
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
            let by_id = index == "products_newest" && plan.contains("Backward using products_pkey");
            assert!(
                by_id || plan.contains(&format!("using {index} ")),
                "{query:?}\n{plan}"
            );
            assert!(!plan.contains("Seq Scan on products"), "{plan}");
            // A category sorts the first pages of its descendants, which come from the index in order.
            let mut steps = plan.lines().zip(plan.lines().skip(1));
            let is_limited =
                steps.any(|(step, next)| step.contains("Limit") && next.contains(index));
            // PostgreSQL 18 sorts the few images of each product.
            let sorts = plan.replace(r#"Sort Key: i."position""#, "");
            match query.category {
                Some(_) => assert!(is_limited && plan.contains("collections_pkey"), "{plan}"),
                None => assert!(!sorts.contains("Sort Key"), "{plan}"),
            }
        }
        for (mut query, _) in plans::ordered() {
            query.sku = Some("S-5".to_owned());
            let plan = plan(postgres, &query).await;
            assert!(plan.contains("products_by_sku"), "{query:?}\n{plan}");
        }
        check_lookups(&database).await;
        check_prepared_lookups(&database).await;
        let uses = [categories::ACTIVE, categories::IN_USE].map(|sql| (sql, "_in_category"));
        database
            .assert_indexed(&uses, &["products", "collections"])
            .await;
        let explain: &str = format!("EXPLAIN {}", views::POPULARITY).leak();
        let lines: Vec<String> = sqlx::query_scalar(explain)
            .fetch_all(postgres.pool())
            .await
            .unwrap();
        assert!(
            lines.concat().contains("products_by_popularity"),
            "{lines:?}"
        );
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
