//! The number of SQL statements of each main route, and whether PostgreSQL plans them again. Unlike a duration, neither depends on the machine.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Database, Postgres, PostgresOptions};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, Options, World, id_of, product};

/// Requests before the measurement. PostgreSQL plans the first five executions on each connection, and a route uses up to four.
const WARM_UP: usize = 30;
const MEASURED: usize = 20;

/// A catalog that is large enough to give the planner a choice. Each product has one variant, with the same id.
const FILL: &str = "
INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, 'EUR');
INSERT INTO stanchion_catalog.products (id, slug, name, name_key, categories, status, listing, version, created_at, updated_at, edited_at)
SELECT ('00000000-0000-7000-8000-' || lpad(n::text, 12, '0'))::uuid, 'lamp-' || n, 'Lamp', 'lamp', '[\"lamps\"]', 'active', 'active', 1,
    now(), now(), now()
FROM generate_series(0, 10000) AS n;
INSERT INTO stanchion_catalog.variants (id, product_id, sku, regular_price, currency, version, created_at, updated_at)
SELECT id, id, replace(slug, 'lamp', 'S'), 100, 'EUR', 1, created_at, updated_at FROM stanchion_catalog.products;
INSERT INTO stanchion_stock.stock SELECT sku, 100, 0, 1, 0, now() FROM stanchion_catalog.variants;
INSERT INTO stanchion_store.feed (topic, key, version, kind) SELECT 'other', sku, 1, 'created' FROM stanchion_catalog.variants;
ANALYZE stanchion_catalog.products, stanchion_catalog.variants, stanchion_stock.stock, stanchion_store.feed";

/// Lists the statements that ran for most requests, with the calls and plans for each request. Rarer ones belong to background tasks.
const STATEMENTS: &str = r"
SELECT round(calls / :requests.0), round(plans / :requests.0), regexp_replace(query, '\s+', ' ', 'g')
FROM pg_stat_statements WHERE toplevel AND calls > :requests / 2";

/// Parts of statements whose number depends on time: polls of the change feed and of the mitigations, notifications, and checks of
/// connections.
const SHARED: [&str; 4] = [
    "pg_current_snapshot",
    "FROM stanchion_guard.entries",
    "pg_notify",
    "transaction_read_only",
];

struct Shop {
    world: World,
    database: Database,
    key: String,
    _postgres: Postgres,
}

impl Shop {
    async fn start() -> Self {
        let settings = [
            ("shared_preload_libraries", "pg_stat_statements"),
            ("pg_stat_statements.track_planning", "on"),
            // New statistics make PostgreSQL plan again.
            ("autovacuum", "off"),
        ];
        let postgres = Postgres::start(PostgresOptions {
            settings: settings
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            ..PostgresOptions::default()
        })
        .await;
        let database = postgres.empty_database().await;
        let options = Options {
            // The search index would read each changed product.
            settings: "[search]\nenabled = false",
            database: Some(|config| config.max_connections = 3),
            caches_keys: true,
            ..Options::default()
        };
        let world = World::over(database.url(), options).await;
        let key = world
            .key(&[Scope::CatalogRead, Scope::CatalogWrite, Scope::StockWrite])
            .await;
        database.psql("CREATE EXTENSION pg_stat_statements").await;
        database.psql(FILL).await;
        Self {
            _postgres: postgres,
            world,
            database,
            key,
        }
    }

    /// Sends numbered requests one after another, and checks the statements that each needs. Returns the responses.
    async fn expect(
        &self,
        statements: u32,
        request: impl Fn(usize) -> (Method, String, Value),
    ) -> Vec<Value> {
        let mut responses = Vec::new();
        for n in 0..WARM_UP + MEASURED {
            if n == WARM_UP {
                self.database
                    .psql("SELECT pg_stat_statements_reset()")
                    .await;
            }
            let (method, path, body) = request(n);
            let mut request = self
                .world
                .overwrite(method.clone(), &path)
                .bearer_auth(&self.key);
            if method == Method::POST || path.starts_with("/v1/reservations") {
                request = request.header("idempotency-key", n);
            }
            if !body.is_null() {
                request = request.json(&body);
            }
            let response = request.fetch().await;
            assert!(
                response.status().is_success(),
                "{path}: {:?}",
                response.text().await
            );
            responses.push(response.json().await.unwrap());
        }
        let sql = STATEMENTS.replace(":requests", &MEASURED.to_string());
        let table = self.database.psql(&sql).await;
        let mut total = 0;
        let (method, path, _) = request(0);
        for row in table.lines() {
            let (calls, rest) = row.split_once('|').unwrap();
            assert!(
                rest.starts_with("0|"),
                "{method} {path} plans again: {rest}"
            );
            if !SHARED.iter().any(|part| rest.contains(part)) {
                total += calls.parse::<u32>().unwrap();
            }
        }
        assert_eq!(total, statements, "{method} {path}\n{table}");
        responses
    }
}

fn id(n: usize) -> String {
    format!("00000000-0000-7000-8000-{n:012}")
}

/// A cart whose variants are in no other one, so that none of them is cached.
fn cart(n: usize) -> Value {
    let line = |at| json!({"sku": format!("S-{}", 3 * n + at), "quantity": 1});
    json!({"lines": [line(0), line(1), line(2)]})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn main_routes_need_few_statements_and_no_planning() {
    let shop = Shop::start().await;
    let get = |path: String| (Method::GET, path, Value::Null);

    // The product with its variants and images, their stock, and the categories for the breadcrumbs.
    shop.expect(3, |n| get(format!("/v1/products/{}", id(n))))
        .await;
    shop.expect(0, |_| get(format!("/v1/products/{}", id(0))))
        .await;
    // A slug is resolved first.
    shop.expect(4, |n| get(format!("/v1/products/lamp-{}", n + 100)))
        .await;
    shop.expect(0, |_| get("/v1/products/lamp-100".into()))
        .await;
    shop.expect(1, |n| get(format!("/v1/variants/{}", id(n))))
        .await;
    shop.expect(2, |n| get(format!("/v1/availability?sku=S-{n}&sku=S-9000")))
        .await;

    // BEGIN, the lock timeout, the locks, the owners of the slug and the SKU, the product, the variant, the history, the change
    // feed, the idempotency key, COMMIT.
    shop.expect(10, |n| {
        (
            Method::POST,
            "/v1/products".into(),
            product(&format!("NEW-{n}"), "active"),
        )
    })
    .await;
    // The read, BEGIN, the lock timeout, the locks, the variant with its product's version, the history, the change feed, COMMIT.
    let reprice = |path: String| (Method::PATCH, path, json!({"regular_price": 200}));
    shop.expect(8, |n| reprice(format!("/v1/products/{}", id(n + 200))))
        .await;
    // The variant's product is looked up first.
    shop.expect(9, |n| reprice(format!("/v1/variants/{}", id(n + 300))))
        .await;

    // The idempotency key, the statuses, BEGIN, the locks, the write, COMMIT.
    let carts = shop
        .expect(6, |n| (Method::POST, "/v1/reservations".into(), cart(n)))
        .await;
    let path = |n: usize| format!("/v1/reservations/{}", id_of(&carts[n]));
    // The reservation is read as well, first to learn its SKUs and then under their locks.
    shop.expect(8, |n| (Method::PATCH, path(n), cart(n + 1_000)))
        .await;
    shop.expect(7, |n| (Method::POST, path(n) + "/confirm", Value::Null))
        .await;
    // Each of the two reads of an order also looks for renamed SKUs.
    shop.expect(9, |n| (Method::POST, path(n) + "/fulfill", Value::Null))
        .await;
}
