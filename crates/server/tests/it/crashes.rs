//! Reservations while servers are killed and connections are lost: the database contains exactly
//! the acknowledged reservations, each amended exactly once, and no reservation without a request.

mod faults;
mod pair;
mod quotas;
mod storm;

use stanchion_testkit::{
    PgBouncer, Postgres, Proxy, UNUSUAL_DEFAULTS, assert_contains, eventually, small_or_large,
};

use self::faults::{ACQUIRE_TIMEOUT_MS, FaultPlan, Targets};
use self::pair::{ServerPair, Stored};
use crate::process::{Arguments as _, DEADLINE, stanchion, succeed};
use crate::site::Site;

/// Reservations, each with the idempotency key of its request.
const STORED_ON_POSTGRES: &str = "SELECT r.id, q.key FROM stanchion_stock.reservations AS r
    LEFT JOIN stanchion_stock.requests AS q ON q.outcome::jsonb -> 'reserved' ->> 'id' = r.id::text";
const STORED_ON_SQLITE: &str =
    "SELECT lower(hex(r.id)), coalesce(q.key, '') FROM stanchion_stock_reservations AS r
    LEFT JOIN stanchion_stock_requests AS q ON replace(q.outcome ->> '$.reserved.id', '-', '') = lower(hex(r.id))";
/// Number of reservations that were not amended exactly once. Each amendment raises the version,
/// even if it changes no line.
const NOT_AMENDED_ONCE: &str = "SELECT count(*) FROM stanchion_stock.reservations
    WHERE version <> 2 OR CAST(lines -> 0 ->> 'quantity' AS integer) <> 2";
/// Number of open connections of servers.
const OPEN_CONNECTIONS: &str =
    "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'stanchion'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn acknowledged_reservations_survive_kills_and_lost_connections_on_postgres() {
    survive_kills_and_lost_connections(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn slow_acknowledged_reservations_survive_kills_and_lost_connections_through_a_pooler() {
    survive_kills_and_lost_connections(true).await;
}

async fn survive_kills_and_lost_connections(is_pooled: bool) {
    let faults = FaultPlan::new();
    let postgres = Postgres::start_durable().await;
    postgres.psql(UNUSUAL_DEFAULTS).await;
    let mut port = postgres.port();
    let mut pooler = None;
    if is_pooled {
        port = pooler.insert(PgBouncer::start(&postgres, 8).await).port();
    }
    let proxies = [(); 2].map(|()| Proxy::start(("127.0.0.1", port)));
    let site = Site::new();
    let process = || stanchion(site.path()).on_database(postgres.url());
    succeed(process().arg("migrate")).await;
    let serve = |server: usize| {
        let postgres_port = postgres.port().to_string();
        let proxy_port = proxies[server].addr().port().to_string();
        let through = postgres.url().replace(&postgres_port, &proxy_port);
        stanchion(site.path())
            .on_database(through)
            .envs(is_pooled.then_some(("STANCHION_DATABASE__POOLER", "transaction")))
            .env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", ACQUIRE_TIMEOUT_MS)
            .without_search()
            .serving()
    };
    let pair = ServerPair::open(serve(0), serve(1)).await;
    let targets = Targets {
        pair: &pair,
        postgres: &postgres,
        proxies: &proxies,
        serve,
    };
    let history = pair
        .under_faults(&faults.acknowledged_between(), |number| {
            faults.inject(number, &targets)
        })
        .await;
    drop(pooler);
    eventually("all connections are closed", DEADLINE, || async {
        postgres.psql(OPEN_CONNECTIONS).await.trim() == "0"
    })
    .await;
    let stored = postgres.psql(STORED_ON_POSTGRES).await;
    let stored = stored.lines().map(|line| {
        let (id, key) = line.split_once('|').expect("two columns");
        (id.to_owned(), key.to_owned())
    });
    pair.check_history(&history, &stored.collect());
    assert_eq!(postgres.psql(NOT_AMENDED_ONCE).await.trim(), "0");
    let said = succeed(process().arg("audit")).await;
    assert_contains(&said, "the ledger is consistent");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_reservations_survive_kills_of_servers_on_one_file() {
    let site = Site::on_sqlite().await;
    let process = || site.command(&[]);
    let serve = || site.serve().without_search();
    let pair = ServerPair::open(serve(), serve()).await;
    let crash = |round: usize| pair.crash(round % 2, serve());
    let acknowledged_between = small_or_large(vec![20; 2], vec![60; 4]);
    let history = pair.under_faults(&acknowledged_between, crash).await;
    let database = site.connect();
    let mut stored = database.prepare(STORED_ON_SQLITE).expect("a statement");
    let stored = stored.query_map([], |row| Ok((row.get(0)?, row.get(1)?)));
    let stored: Result<Stored, _> = stored.expect("rows").collect();
    pair.check_history(&history, &stored.expect("ids and keys"));
    let wrong = database.query_row(&NOT_AMENDED_ONCE.replace('.', "_"), [], |row| row.get(0));
    assert_eq!(wrong, Ok(0));
    let said = succeed(process().arg("audit")).await;
    assert_contains(&said, "the ledger is consistent");
}
