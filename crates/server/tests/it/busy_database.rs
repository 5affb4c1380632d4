//! The server's own work while the database is too busy to respond in time.

use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{Process, assert_contains};

use crate::process::{DEADLINE, assert_exit};
use crate::server::Server;
use crate::site::Site;

const WAITING: &str = "bulk work is waiting for the database";

/// Makes a process give up a wait for a lock soon, and log each further attempt.
fn with_short_deadline(process: Process) -> Process {
    process.env("STANCHION_STOCK__DEADLINE_MS", "300").env(
        "STANCHION_TELEMETRY__LEVEL",
        "info,stanchion_shop=debug,stanchion_merchant=debug,stanchion_web::failure_log=debug",
    )
}

/// Runs statements that take a lock, which lasts until the connection is closed.
async fn lock(site: &Site, statements: &'static str) -> PgConnection {
    let other = PgConnection::connect(site.postgres().url()).await;
    let mut other = other.expect("a session");
    let locked = sqlx::raw_sql(statements).execute(&mut other).await;
    locked.expect("a lock");
    other
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_search_for_actions_warns_once_during_an_outage() {
    let site = Site::on_postgres().await;
    let server = Server::start(with_short_deadline(site.serve())).await;
    let warning = "cannot look for unfinished actions";
    let other = lock(&site, "BEGIN; LOCK TABLE stanchion_catalog.runs").await;
    server
        .logs("still unable to look for unfinished actions")
        .await;
    other.close().await.expect("the lock is free");
    server.logs("can look for unfinished actions again").await;
    let log = server.running.stderr();
    let warnings: Vec<_> = log.lines().filter(|line| line.contains(warning)).collect();
    assert!(
        matches!(warnings[..], [line] if line.contains("WARN")),
        "{log}"
    );
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_demo_waits_for_the_stock_beyond_the_deadline_of_a_request() {
    let site = Site::on_postgres().await;
    // The first delivery of this SKU cannot be decided until the row is gone again.
    let insert = "BEGIN; INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at) VALUES ('KIT-000001', 0, 0, 1, now())";
    let other = lock(&site, insert).await;
    let demo = with_short_deadline(site.serve().arg("--demo")).start();
    demo.wait_for_line("too many changes are waiting", DEADLINE)
        .await;
    other.close().await.expect("the lock is free");
    demo.wait_for_line("filled the demo catalog", DEADLINE)
        .await;
    assert_contains(&demo.stderr(), WAITING);
    let deliveries =
        "SELECT count(*) FROM stanchion_stock.stock_movements WHERE reason = 'first delivery'";
    let deliveries = site.postgres().psql(deliveries).await;
    assert_eq!(deliveries.trim(), stanchion::demo::VARIANTS.to_string());
}

#[tokio::test]
async fn an_import_waits_for_the_stock_beyond_the_deadline_of_a_request() {
    let site = Site::new();
    let header = "Handle,Title,SKU,Price";
    let product = format!("{header}\nmug,Mug,A,9");
    site.write("mug.csv", &product);
    site.succeed(&["import", "mug.csv", "--create", "--currency", "EUR"])
        .await;
    // None of these files changes the product itself.
    for (column, cell) in [
        ("Inventory quantity", "7"),
        ("Inventory policy", "continue"),
        ("Image Src", "https://shop.example/mug.jpg"),
    ] {
        site.write(
            "later.csv",
            format!("{header},{column}\nmug,Mug,A,9,{cell}"),
        );
        let other = site.connect();
        other.execute_batch("BEGIN IMMEDIATE").expect("a lock");
        let import = site
            .command(&["import", "later.csv", "--set-stock"])
            .env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "300");
        let import = with_short_deadline(import).start();
        import.wait_for_line(WAITING, DEADLINE).await;
        drop(other);
        assert_exit(&import, 0).await;
    }
    let stock = site.connect().query_row(
        "SELECT on_hand, backorder_limit FROM stanchion_stock_stock",
        [],
        |row| Ok((row.get(0)?, row.get(1)?)),
    );
    assert_eq!(stock, Ok((7, 1_000_000)));
}
