//! The round trips to PostgreSQL of each main route, and whether its statements are planned again.
//! Unlike a duration, neither depends on the machine. Run the tests with `--nocapture` to see every
//! pipeline.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Database, Exchange, Fetch as _, PgBouncer, Postgres, PostgresOptions, PostgresProxy, id_of,
};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{Options, World, daily_quota, open, product};

/// Requests before the measurement. PostgreSQL plans the first six executions on each connection,
/// and a route uses up to four.
const WARM_UP: usize = 30;
const MEASURED: usize = 20;

/// A catalog that is large enough to give the planner a choice. Each product has one variant, with
/// the same id.
const FILL: &str = "
INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, 'EUR');
INSERT INTO stanchion_catalog.categories (key, name, slug, position, description, in_menu, created_at)
VALUES ('lamps', 'Lamps', 'lamps', 0, '', true, now());
INSERT INTO stanchion_catalog.products (id, slug, name, name_key, categories, status, listing, version, created_at, updated_at, edited_at)
SELECT ('00000000-0000-7000-8000-' || lpad(n::text, 12, '0'))::uuid, 'lamp-' || n, 'Lamp', 'lamp', '[\"lamps\"]', 'active', 'active', 1,
    now(), now(), now()
FROM generate_series(0, 10000) AS n;
INSERT INTO stanchion_catalog.variants (id, product_id, sku, regular_price, currency, version, created_at, updated_at)
SELECT id, id, replace(slug, 'lamp', 'S'), 100, 'EUR', 1, created_at, updated_at FROM stanchion_catalog.products;
UPDATE stanchion_catalog.variants SET sale_price = 50 WHERE sku LIKE 'S-5__';
INSERT INTO stanchion_stock.stock SELECT sku, 100, 0, 1, 0, now() FROM stanchion_catalog.variants;
INSERT INTO stanchion_store.feed (topic, key, version, kind) SELECT 'other', sku, 1, 'created' FROM stanchion_catalog.variants;
ANALYZE stanchion_catalog.products, stanchion_catalog.variants, stanchion_stock.stock, stanchion_store.feed";

/// Lists the statements that were planned for most requests. Rarer ones belong to background tasks.
const PLANNED: &str = r"
SELECT regexp_replace(query, '\s+', ' ', 'g') FROM pg_stat_statements WHERE toplevel AND plans > :requests / 2";

/// Parts of the statements of background tasks, whose number depends on time.
const BACKGROUND: [&str; 5] = [
    // The change feed, and the cache's search for the pages that a change affects.
    "FROM stanchion_store.feed",
    "pg_notify",
    "AS is_component",
    // Mitigations.
    "stanchion_guard.",
    // Checks of connections.
    "AS is_read_only",
];

/// A server behind a proxy that counts its round trips to PostgreSQL.
struct MeasuredServer {
    world: World,
    key: String,
    report: String,
    failures: Vec<String>,
    proxy: PostgresProxy,
    pooler: Option<PgBouncer>,
    database: Database,
    _postgres: Postgres,
}

impl MeasuredServer {
    async fn start(is_pooled: bool) -> Self {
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
        let mut options = Options {
            // The search index would read each changed product.
            settings: "[search]\nenabled = false",
            database: Some(|config| config.max_connections = 3),
            caches_keys: true,
            ..Options::default()
        };
        let mut url = database.url().to_owned();
        let mut pooler = None;
        if is_pooled {
            // Migrations have to bypass the pooler.
            open(&url).await;
            url = pooler
                .insert(PgBouncer::start(&postgres, 4).await)
                .url(&url);
            options.database = Some(|config| config.pooler = true);
        }
        let proxy = PostgresProxy::start(&url).await;
        let world = World::over(proxy.url(), options).await;
        let key = world
            .key(&[
                Scope::CatalogRead,
                Scope::CatalogWrite,
                Scope::StockWrite,
                Scope::JobsEnqueue,
                Scope::JobsWork,
                Scope::LimitsAdmin,
                Scope::LimitsCheck,
            ])
            .await;
        database.psql("CREATE EXTENSION pg_stat_statements").await;
        database.psql(FILL).await;
        Self {
            world,
            key,
            report: String::new(),
            failures: Vec::new(),
            proxy,
            pooler,
            database,
            _postgres: postgres,
        }
    }

    /// Sends numbered requests one after another, and checks the round trips that each needs.
    /// Returns the responses.
    async fn expect(
        &mut self,
        name: &str,
        max_round_trips: usize,
        request: impl Fn(usize) -> (Method, String, Value),
    ) -> Vec<Value> {
        let mut responses = Vec::new();
        for n in 0..WARM_UP + MEASURED {
            if n == WARM_UP {
                self.database
                    .psql("SELECT pg_stat_statements_reset()")
                    .await;
                self.proxy.take_exchanges();
            }
            let (method, path, body) = request(n);
            let mut request = self
                .world
                .overwrite(method.clone(), &path)
                .bearer_auth(&self.key);
            let is_worker = path.ends_with("/claim") || path.ends_with("/complete");
            let takes_key = !is_worker && !path.starts_with("/v1/limits");
            if (method == Method::POST && takes_key) || path.starts_with("/v1/reservations") {
                request = request.header("idempotency-key", n);
            }
            if !body.is_null() {
                request = request.json(&body);
            }
            let response = request.fetch().await;
            assert!(
                response.status().is_success(),
                "{}\n{path}: {:?}",
                self.report,
                response.text().await
            );
            responses.push(response.json().await.unwrap_or_default());
        }
        let for_pooler = usize::from(self.pooler.is_some() && max_round_trips > 0);
        self.check_round_trips(name, max_round_trips + for_pooler);
        // An older PgBouncer cannot keep statements prepared.
        if self.pooler.is_none() {
            self.check_plans(name).await;
        }
        responses
    }

    fn check_round_trips(&mut self, name: &str, limit: usize) {
        let mut pipelines = 0;
        let mut counts = BTreeMap::<Exchange, usize>::new();
        for exchange in self.proxy.take_exchanges() {
            if !is_background(&exchange) {
                pipelines += exchange.pipelines.len();
                *counts.entry(exchange).or_default() += 1;
            }
        }
        // Rounding ignores rare work, such as a new connection.
        let round_trips = (pipelines + MEASURED / 2) / MEASURED;
        let summary = format!("{name}: {round_trips} round trips, at most {limit}");
        writeln!(self.report, "{summary}").unwrap();
        for (exchange, count) in counts {
            writeln!(self.report, "  {count} times in {MEASURED} requests").unwrap();
            for (number, pipeline) in (1..).zip(exchange.pipelines) {
                for sql in pipeline {
                    writeln!(self.report, "    {number}: {:.110}", one_line(&sql)).unwrap();
                }
            }
        }
        // Without any round trip, the test has measured a cache by mistake.
        if round_trips > limit || (round_trips == 0 && limit > 0) {
            self.failures.push(summary);
        }
    }

    async fn check_plans(&mut self, name: &str) {
        let planned = PLANNED.replace(":requests", &MEASURED.to_string());
        for sql in self.database.psql(&planned).await.lines() {
            self.failures.push(format!("{name} plans again: {sql}"));
        }
    }
}

fn is_background(exchange: &Exchange) -> bool {
    let mut statements = exchange.pipelines.iter().flatten();
    statements.any(|sql| BACKGROUND.iter().any(|part| sql.contains(part)))
}

fn one_line(sql: &str) -> String {
    let words: Vec<_> = sql
        .lines()
        .filter(|line| !line.trim_start().starts_with("--"))
        .flat_map(str::split_whitespace)
        .collect();
    words.join(" ")
}

fn id(n: usize) -> String {
    format!("00000000-0000-7000-8000-{n:012}")
}

/// A cart whose variants are in no other one, so that none of them is cached.
fn cart(n: usize) -> Value {
    let line = |at| json!({"sku": format!("S-{}", 3 * n + at), "quantity": 1});
    json!({"lines": [line(0), line(1), line(2)]})
}

async fn check_main_routes(mut server: MeasuredServer) {
    let get = |path: String| (Method::GET, path, Value::Null);
    let post = |path: &str, body| (Method::POST, path.to_owned(), body);

    let by_id = |n| get(format!("/v1/products/{}", id(n)));
    let by_slug = |n: usize| get(format!("/v1/products/lamp-{n}"));
    server.expect("a page by id", 1, by_id).await;
    server.expect("a cached page by id", 0, |_| by_id(0)).await;
    server
        .expect("a page by slug", 2, |n| by_slug(n + 100))
        .await;
    server
        .expect("a cached page by slug", 0, |_| by_slug(100))
        .await;
    let pages = server
        .expect("a page with a sale", 2, |n| by_slug(n + 500))
        .await;
    assert_eq!(pages[0]["variants"][0]["price"]["amount"], 50);
    server
        .expect("a variant", 1, |n| get(format!("/v1/variants/{}", id(n))))
        .await;
    let availability = |n| get(format!("/v1/availability?sku=S-{}&sku=S-9000", n + 8_000));
    server.expect("availability", 1, availability).await;
    let details = |n| get(format!("/v1/availability?sku=S-{}&details=true", n + 500));
    server.expect("availability with details", 1, details).await;

    let create = |n| post("/v1/products", product(&format!("NEW-{n}"), "active"));
    server.expect("create a product", 2, create).await;
    for (resource, first) in [("product", 200), ("variant", 300)] {
        let reprice = |n| {
            let path = format!("/v1/{resource}s/{}", id(first + n));
            (Method::PATCH, path, json!({"regular_price": 200}))
        };
        server
            .expect(&format!("change a {resource}'s price"), 3, reprice)
            .await;
    }

    let carts = server
        .expect("reserve a cart", 3, |n| post("/v1/reservations", cart(n)))
        .await;
    let path = |n: usize| format!("/v1/reservations/{}", id_of(&carts[n]));
    server
        .expect("change a cart", 3, |n| {
            (Method::PATCH, path(n), cart(n + 1_000))
        })
        .await;
    for step in ["confirm", "fulfill"] {
        server
            .expect(step, 3, |n| {
                post(&format!("{}/{step}", path(n)), Value::Null)
            })
            .await;
    }
    let adjust = |n| {
        post(
            &format!("/v1/stock/S-{}/adjustments", n + 7_000),
            json!({"delta": 5}),
        )
    };
    server.expect("adjust the stock", 3, adjust).await;

    let enqueue = |_| post("/v1/jobs", json!({"kind": "mail", "queue": "mail"}));
    server.expect("enqueue a job", 2, enqueue).await;
    let claim = |_| {
        post(
            "/v1/queues/mail/claim",
            json!({"worker": "test", "kinds": ["mail"]}),
        )
    };
    let claims = server.expect("claim a job", 1, claim).await;
    let complete = |n: usize| {
        let job = &claims[n]["jobs"][0];
        let report = json!({"attempt": job["attempt"], "lease": job["lease"]});
        post(&format!("/v1/jobs/{}/complete", id_of(job)), report)
    };
    server.expect("complete a job", 1, complete).await;

    let put = server.world.request(Method::PUT, "/v1/limits/plan");
    put.bearer_auth(&server.key)
        .json(&daily_quota(5))
        .fetch()
        .await;
    let check = |n| {
        post(
            "/v1/limits/check",
            json!({"limit": "plan", "key": id(n), "receipt": true}),
        )
    };
    let decisions = server
        .expect("check a quota with a receipt", 2, check)
        .await;
    let give_back = |n: usize| {
        post(
            "/v1/limits/plan/return",
            json!({"key": id(n), "receipt": decisions[n]["receipt"]}),
        )
    };
    server.expect("return its tokens", 2, give_back).await;

    eprintln!("{}", server.report);
    assert!(server.failures.is_empty(), "{:#?}", server.failures);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn main_routes_need_few_round_trips_and_no_planning() {
    check_main_routes(MeasuredServer::start(false).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_pooler_adds_at_most_one_round_trip() {
    check_main_routes(MeasuredServer::start(true).await).await;
}

/// Counts the round trips of the transactions and reads that have one of these parts in a
/// statement.
fn round_trips_with(proxy: &PostgresProxy, parts: &[&str]) -> usize {
    let is_counted = |exchange: &Exchange| {
        let mut statements = exchange.pipelines.iter().flatten();
        statements.any(|sql| parts.iter().any(|part| sql.contains(part)))
    };
    proxy
        .take_exchanges()
        .into_iter()
        .filter(is_counted)
        .map(|exchange| exchange.pipelines.len())
        .sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn deleting_and_restoring_a_product_needs_no_round_trip_for_each_variant() {
    const VARIANTS: usize = 100;
    let database = Postgres::shared().await.empty_database().await;
    let proxy = PostgresProxy::start(database.url()).await;
    let shop = Shop::new(World::over(proxy.url(), Options::default()).await).await;
    // Each variant has another quantity, so that a batch cannot mix them up unnoticed.
    let variant = |n: usize| {
        json!({
            "sku": format!("R{n}"), "options": {"Size": n.to_string()},
            "regular_price": 100, "stock": {"on_hand": n},
        })
    };
    let variants: Value = (1..=VARIANTS).map(variant).collect();
    let rug = json!({"name": "Rug", "currency": "EUR", "variants": variants});
    let path = format!("/v1/products/{}", id_of(&shop.create_product(rug).await));

    proxy.take_exchanges();
    assert_eq!(shop.overwrite(Method::DELETE, &path).status().await, 204);
    let round_trips = round_trips_with(&proxy, &["deleted_skus"]);
    assert!((1..VARIANTS).contains(&round_trips), "{round_trips}");

    let deletion = shop.last_action().await;
    let undo = json!({"type": "undo", "action_id": deletion["id"], "stock": true});
    let restore = shop.run(json!({"operation": undo})).await;
    assert_eq!(restore["skips"], json!([]));
    // The plan reads each ledger outside of the transaction.
    let round_trips = round_trips_with(&proxy, &["deleted_skus", "AS is_recounted"]);
    assert!((1..VARIANTS).contains(&round_trips), "{round_trips}");
    for n in [1, 2, 37, VARIANTS] {
        assert_eq!(shop.get(&format!("/v1/stock/R{n}")).await["on_hand"], n);
    }
    shop.assert_sound().await;
}
