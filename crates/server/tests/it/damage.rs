//! A server that finds damage in its database is not ready.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_testkit::{Fetch as _, assert_contains};

use crate::process::Arguments as _;
use crate::server::Server;
use crate::site::Site;

/// Overwrites a table and its indexes.
fn damage(database: &Path, table: &str) {
    let connection = Connection::open(database).expect("a database");
    let pages = "SELECT rootpage FROM sqlite_schema WHERE tbl_name = ?1 AND rootpage > 0";
    let mut pages = connection.prepare(pages).expect("a statement");
    let pages = pages.query_map([table], |row| row.get(0)).expect("pages");
    let file = File::options().write(true).open(database);
    let file = file.expect("the file");
    for page in pages {
        let page: u32 = page.expect("a page");
        file.write_all_at(&[0xff; 4096], u64::from(page - 1) * 4096)
            .expect("a damaged page");
    }
}

async fn assert_not_ready(server: &Server) {
    let response = server.visit("/readyz").fetch().await;
    assert_eq!(response.status(), 503);
    let reason = response.text().await.expect("a body");
    assert_contains(&reason, "the database is damaged");
    assert_eq!(server.status("/healthz").await, 200);
    let metrics = server.scrape().await;
    let counts = |line: &str| {
        line.starts_with(r#"stanchion_db_faults_total{fault="damaged"}"#) && !line.ends_with(" 0")
    };
    assert!(metrics.lines().any(counts), "{metrics}");
}

#[tokio::test]
async fn damage_that_a_background_task_finds_ends_readiness() {
    let site = Site::on_sqlite().await;
    let database = site.path().join("shop.db");
    damage(&database, "stanchion_stock_reservations");
    let server = Server::start(site.serve().with_metrics_listener()).await;
    server.wait_for_status("/readyz", 503).await;
    assert_not_ready(&server).await;
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn damage_that_a_request_finds_on_postgres_ends_readiness() {
    let site = Site::on_postgres().await;
    let server = Server::with_key(site.serve()).await;
    let damage = "CREATE FUNCTION damage() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN RAISE 'invalid page in block 7' USING ERRCODE = 'XX001'; END $$;
        CREATE TRIGGER damage BEFORE INSERT ON stanchion_catalog.products EXECUTE FUNCTION damage();";
    site.postgres().psql(damage).await;
    assert_eq!(server.status("/readyz").await, 200);
    assert_eq!(server.create(&server.key, "A").await.status(), 500);
    assert_not_ready(&server).await;
    server.stop().await;
}
