//! Failovers to a real standby, under sales, jobs and edits. Everything that a client was told must
//! still be true afterward.

use std::cell::{Cell, RefCell};

use futures_util::{StreamExt as _, stream};
use reqwest::{Body, Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, PgBouncer, PostgresPair, Proxy, assert_contains, eventually, id_of,
};
use tokio_util::sync::CancellationToken;

use crate::process::{Arguments as _, DEADLINE, fail, stanchion, succeed};
use crate::server::{Server, status};
use crate::site::Site;
use crate::webhook::Webhook;

const TENT: &str = "/v1/products/product-tent";

/// A server on a primary with a synchronous standby, and its clients.
struct Cluster {
    server: Server,
    pair: PostgresPair,
    /// The pooler, and the address at which it expects the primary.
    pooler: Option<(PgBouncer, Proxy)>,
    hook: Webhook,
    site: Site,
    /// Products whose events wait for a paused webhook.
    waiting: Vec<String>,
    round: Cell<u32>,
    told: RefCell<Told>,
}

/// The writes that were acknowledged.
#[derive(Clone, Debug, Default, PartialEq)]
struct Told {
    reservations: Vec<String>,
    orders: Vec<String>,
    jobs: Vec<String>,
    /// The product's version after each edit.
    versions: Vec<i64>,
}

/// Sends a write up to three times, and returns the body of its success.
async fn with_retries(request: RequestBuilder) -> Option<Value> {
    for _ in 0..3 {
        let attempt = request.try_clone().expect("a body in memory");
        let (status, body) = attempt.status_and_json().await;
        if status < 300 {
            return Some(body);
        }
        assert!([503, 504].contains(&status), "{status} {body}");
    }
    None
}

impl Cluster {
    async fn start(is_pooled: bool) -> Self {
        let pair = PostgresPair::synchronous().await;
        let hook = Webhook::start().await;
        let site = Site::new();
        let mut process = site
            .configured(&hook.section("shop", "product.*"))
            .migrating(pair.url())
            .env("STANCHION_STOCK__DEADLINE_MS", "5000");
        let mut pooler = None;
        if is_pooled {
            let primary = Proxy::start(("127.0.0.1", pair.primary.port()));
            let bouncer = PgBouncer::in_front_of(primary.addr().port(), 8).await;
            process = process
                .on_database(format!(
                    "postgres://postgres@127.0.0.1:{}/postgres",
                    bouncer.port()
                ))
                .env("STANCHION_DATABASE__POOLER", "transaction")
                .env("STANCHION_DATABASE__DIRECT_URL", pair.url());
            pooler = Some((bouncer, primary));
        }
        let server = Server::with_key(process.serving()).await;
        hook.event("product.created", &server.product("TENT").await)
            .await;
        server.adjust("TENT", 1_000_000).await;
        server.wait_for_status("/v1/search?q=tent", 200).await;
        server.set_switch("webhook.shop", false).await;
        let mut waiting = Vec::new();
        for number in 0..22 {
            waiting.push(server.product(&format!("P-{number}")).await);
        }
        let cluster = Self {
            server,
            pair,
            pooler,
            hook,
            site,
            waiting,
            round: Cell::default(),
            told: RefCell::default(),
        };
        cluster.write_until_healthy().await;
        cluster
    }

    async fn switch_over(&self) {
        self.pair.switch_over().await;
        if let Some((_, primary)) = &self.pooler {
            primary.redirect(self.pair.standby.port());
        }
    }

    /// Makes a write of each kind, and returns whether all were acknowledged.
    async fn write(&self) -> bool {
        let name = format!("round-{}", self.round.replace(self.round.get() + 1));
        let (sale, job, edit) =
            tokio::join!(self.sell(&name), self.enqueue(&name), self.edit(&name));
        sale.and(job).and(edit).is_some()
    }

    async fn write_until_healthy(&self) {
        eventually("all writes succeed", DEADLINE, || self.write()).await;
    }

    async fn sell(&self, key: &str) -> Option<()> {
        self.confirm(self.reserve(key).await?).await
    }

    async fn reserve(&self, key: &str) -> Option<String> {
        let cart = json!({"lines": [{"sku": "TENT", "quantity": 1}]});
        let request = self.server.request(Method::POST, "/v1/reservations");
        let made = with_retries(request.header("idempotency-key", key).json(&cart)).await?;
        let path = format!("/v1/reservations/{}", id_of(&made));
        self.told.borrow_mut().reservations.push(path.clone());
        Some(path)
    }

    async fn confirm(&self, path: String) -> Option<()> {
        let request = self
            .server
            .request(Method::POST, &format!("{path}/confirm"));
        with_retries(request.header("if-match", "*")).await?;
        self.told.borrow_mut().orders.push(path);
        Some(())
    }

    async fn enqueue(&self, key: &str) -> Option<()> {
        let job = json!({"kind": "mail", "queue": "mail", "unique": {"key": key}});
        let job = with_retries(self.server.request(Method::POST, "/v1/jobs").json(&job)).await?;
        let path = format!("/v1/jobs/{}", id_of(&job));
        self.told.borrow_mut().jobs.push(path);
        Some(())
    }

    async fn edit(&self, text: &str) -> Option<()> {
        let product = with_retries(self.describe(TENT, "*", text)).await?;
        let version = product["version"].as_i64().expect("a version");
        self.told.borrow_mut().versions.push(version);
        Some(())
    }

    fn describe(&self, path: &str, etag: &str, text: &str) -> RequestBuilder {
        self.server
            .request(Method::PATCH, path)
            .header("content-type", "application/merge-patch+json")
            .header("if-match", etag)
            .json(&json!({"description": text}))
    }

    /// Returns a request with a current cursor, and one with a current `ETag`.
    async fn cursor_and_etag(&self) -> [RequestBuilder; 2] {
        let page = self.server.get("/v1/changes?topic=product&after=now").await;
        let cursor = page["next_cursor"].as_str().expect("a cursor");
        let changes = format!("/v1/changes?topic=product&after={cursor}");
        let path = format!("/v1/products/{}", self.waiting[0]);
        let product = self.server.request(Method::GET, &path).fetch().await;
        let etag = product.headers()["etag"].to_str().expect("text");
        [
            self.server.request(Method::GET, &changes),
            self.describe(&path, etag, "edited"),
        ]
    }

    /// Cuts off the standby, and cancels every commit that waits for it while the clients run.
    async fn while_canceling_commits(&self, clients: impl Future<Output = ()>) {
        self.pair.isolate_standby().await;
        let cancel =
            "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        let operator = async {
            loop {
                self.pair.primary.psql(cancel).await;
            }
        };
        tokio::select! {
            () = operator => {}
            () = clients => {}
        }
    }

    /// Checks that nothing acknowledged is missing, and that all waiting events arrive.
    async fn check(&self) {
        self.write_until_healthy().await;
        let told = self.told.take();
        for path in told.reservations.iter().chain(&told.jobs) {
            self.server.get(path).await;
        }
        for path in &told.orders {
            assert!(self.server.get(path).await["confirmed_at"].is_string());
        }
        assert!(
            told.versions.is_sorted_by(|earlier, later| earlier < later),
            "{told:?}"
        );
        self.server.set_switch("webhook.shop", true).await;
        for id in &self.waiting {
            self.hook.event("product.created", id).await;
        }
        let audit = stanchion(self.site.path()).arg("audit");
        succeed(audit.on_database(self.pair.standby.url())).await;
    }
}

async fn a_switchover_under_load_goes_unnoticed(cluster: Cluster) {
    let [cursor, etag] = cluster.cursor_and_etag().await;
    let is_promoted = Cell::new(false);
    let switchover = async {
        cluster.switch_over().await;
        is_promoted.set(true);
    };
    let load = async {
        while !is_promoted.get() {
            cluster.write().await;
        }
    };
    tokio::join!(load, switchover);
    cluster.check().await;
    assert_eq!([status(cursor).await, status(etag).await], [200, 200]);
    let events = cluster.hook.accepted();
    assert!(events.iter().all(|event| event["type"] != "feed.gap"));
    let id = cluster.server.product("DESK").await;
    let is_found = async || cluster.server.text("/v1/search?q=desk").await.contains(&id);
    eventually("the search finds a new product", DEADLINE, is_found).await;
    let log = cluster.server.running.stderr();
    assert_eq!(log.matches("built the search index").count(), 1, "{log}");
}

async fn no_retry_is_acknowledged_without_the_standby(cluster: Cluster) {
    let cart = cluster.reserve("cart").await.expect("a reservation");
    let told = cluster.told.borrow().clone();
    let [cursor, etag] = cluster.cursor_and_etag().await;
    cluster.pair.isolate_standby().await;
    let operator = async {
        loop {
            cluster.pair.terminate_waiting_commits().await;
        }
    };
    let clients = async {
        cluster.write().await;
        cluster.confirm(cart.clone()).await;
        assert!(cluster.server.get(&cart).await["confirmed_at"].is_string());
    };
    tokio::select! {
        () = operator => {}
        () = clients => {}
    }
    assert_eq!(*cluster.told.borrow(), told);
    cluster.switch_over().await;
    cluster.check().await;
    cluster.hook.event("feed.gap", "feed").await;
    assert_eq!([status(cursor).await, status(etag).await], [410, 412]);
}

async fn no_canceled_commit_is_acknowledged(cluster: Cluster) {
    let server = &cluster.server;
    let key = json!({"name": "leaked", "scopes": ["catalog:read"]});
    let key = server.post("/v1/keys", key).await;
    let command = || stanchion(cluster.site.path()).on_database(cluster.pair.url());
    let clients = async {
        assert_eq!(cluster.reserve("cart").await, None);
        // The first attempt revokes the key on the primary, and the others find it revoked.
        let revoke = server.request(Method::DELETE, &format!("/v1/keys/{}", id_of(&key)));
        assert_eq!(with_retries(revoke).await, None);
        let error = fail(command().args(["key", "revoke", id_of(&key)])).await;
        assert_contains(&error, "standby has not confirmed");
        let error = fail(command().args(["jobs", "cancel", "--queue", "empty"])).await;
        assert_contains(&error, "standby has not confirmed");
        succeed(command().args(["key", "list"])).await;
        let switch = server.put("/v1/switches/search", json!({"enabled": false}));
        assert_eq!(switch.await["stored"], false);
    };
    cluster.while_canceling_commits(Box::pin(clients)).await;
}

async fn the_summary_of_a_stream_waits_for_the_standby(cluster: Cluster) {
    let end = CancellationToken::new();
    let mut responses = Vec::new();
    for path in ["/v1/catalog/import", "/v1/stock-counts"] {
        // A rejected line starts the response while the standby is still there.
        let rest = end.clone().cancelled_owned();
        let rest = stream::once(rest).map(|()| "\n");
        let body = stream::iter(["{}\n"]).chain(rest).map(std::io::Result::Ok);
        let request = cluster.server.request(Method::POST, path);
        let request = request.header("content-type", "application/x-ndjson");
        let response = request.body(Body::wrap_stream(body)).fetch().await;
        assert_eq!(response.status(), 200, "{path}");
        responses.push(response);
    }
    let clients = async {
        end.cancel();
        for response in responses {
            let text = response.text().await.expect("a valid value");
            let last: Value = serde_json::from_str(text.lines().last().expect("a valid value"))
                .expect("a valid value");
            assert_eq!(last["error"]["status"], 503, "{last}");
        }
    };
    cluster.while_canceling_commits(clients).await;
}

macro_rules! with_and_without_a_pooler {
    ($($name:ident)*) => {
        mod directly {
            $(#[tokio::test]
            #[ignore = "needs PostgreSQL"]
            async fn $name() {
                super::$name(super::Cluster::start(false).await).await;
            })*
        }
        mod through_a_pooler {
            $(#[tokio::test]
            #[ignore = "needs PostgreSQL and PgBouncer"]
            async fn $name() {
                super::$name(super::Cluster::start(true).await).await;
            })*
        }
    };
}

with_and_without_a_pooler! {
    a_switchover_under_load_goes_unnoticed
    no_retry_is_acknowledged_without_the_standby
    no_canceled_commit_is_acknowledged
    the_summary_of_a_stream_waits_for_the_standby
}
