//! A server behind `PgBouncer` in transaction mode, with fewer connections than clients.

use futures_util::future::join_all;
use serde_json::json;
use stanchion_testkit::{PgBouncer, Postgres, TempDir, assert_contains, id_of};

use crate::process::{Arguments as _, new_key, stanchion, succeed};
use crate::server::{Server, serve};

const CLIENTS: usize = 32;
/// Tokens of a limit that all clients check.
const BURST: usize = 20;

/// Uses the catalog, stock, jobs and limits. Returns whether the limit allowed the check.
async fn client(server: &Server, number: usize) -> bool {
    let sku = format!("POOL-{number}");
    let path = format!("/v1/products/{}", server.product(&sku).await);
    assert_eq!(server.json(&path).await["variants"][0]["sku"], sku.as_str());

    let lines = json!({"lines": [{"sku": "HOT", "quantity": 1}], "ttl_seconds": 60});
    let reserved = server.post("/v1/reservations", lines).await;
    let confirm = format!("/v1/reservations/{}/confirm", id_of(&reserved));
    server.post(&confirm, json!({})).await;
    server.fulfill(id_of(&reserved), json!({})).await;

    let job = json!({"kind": "greet", "queue": "pool", "args": {}});
    server.post("/v1/jobs", job).await;
    let claim = json!({"worker": sku, "wait_seconds": 20});
    let claimed = server.post("/v1/queues/pool/claim", claim).await;
    let job = &claimed["jobs"][0];
    server.report(job, "complete", json!({})).await;

    let check = json!({"limit": "pool", "key": "k"});
    server.post("/v1/limits/check", check).await["allowed"] == true
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn two_connections_of_a_pooler_serve_32_clients() {
    let directory = TempDir::new().expect("a directory");
    let postgres = Postgres::shared().await;
    let pooler = PgBouncer::start(postgres, 2).await;
    let database = postgres.empty_database().await;
    let pooled = pooler.url(database.url());
    let on = |process: stanchion_testkit::Process| {
        process
            .on_database(&pooled)
            .env("STANCHION_DATABASE__POOLER", "transaction")
    };
    let migrate =
        on(stanchion(directory.path())).env("STANCHION_DATABASE__DIRECT_URL", database.url());
    succeed(migrate.arg("migrate")).await;
    let scopes = "catalog:write,stock:read,stock:write,jobs:enqueue,jobs:work,jobs:admin,limits:check,limits:admin";
    let key = new_key(on(stanchion(directory.path())), scopes).await;
    let server = Server::start(on(serve(directory.path()))).await.using(&key);
    server.product("HOT").await;
    server.adjust("HOT", CLIENTS as i64 + 7).await;
    let limit = json!({"rate": {"tokens": 1, "period_seconds": 86_400}, "burst": BURST});
    server.put("/v1/limits/pool", limit).await;

    let allowed = join_all((0..CLIENTS).map(|number| client(&server, number))).await;
    let count = allowed.into_iter().filter(|allowed| *allowed).count();
    assert_eq!(count, BURST);
    let stock = server.get("/v1/stock/HOT").await;
    assert_eq!(stock["on_hand"], 7, "{stock}");
    server.stop().await;
    let said = succeed(on(stanchion(directory.path())).arg("audit")).await;
    assert_contains(&said, "the ledger is consistent");
    succeed(on(stanchion(directory.path())).args(["backup", "copy"])).await;
}
