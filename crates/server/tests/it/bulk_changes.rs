//! Bulk changes with faults. Each one raises prices from 1 to 2, so a product that it reaches twice
//! would cost 3.

use reqwest::Method;
use serde_json::{Value, json};
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{Fetch as _, assert_contains, id_of};

use crate::process::DEADLINE;
use crate::server::{Server, product_lines};
use crate::site::Site;

/// Makes the second batch hang after it has written its prices.
const HANG_ON_SQLITE: &str = "CREATE TRIGGER hang BEFORE INSERT ON stanchion_catalog_changes
    WHEN (SELECT done FROM stanchion_catalog_runs) > 100
    BEGIN SELECT count(*) FROM (WITH RECURSIVE endless (n) AS (SELECT 1 UNION ALL SELECT n FROM endless) SELECT n FROM endless); END";
const HANG_ON_POSTGRES: &str = "CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM pg_sleep(600) FROM stanchion_catalog.runs WHERE done > 100; RETURN NULL; END $$;
    CREATE TRIGGER hang BEFORE INSERT ON stanchion_catalog.changes EXECUTE FUNCTION hang()";
/// A sleeping session does not notice that its client has gone.
const RELEASE_ON_POSTGRES: &str = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE datname = current_database() AND application_name = 'stanchion';
    DROP FUNCTION hang CASCADE";

async fn open(site: &Site, products: usize) -> Server {
    let server = Server::with_key(site.serve()).await;
    let import = server.request(Method::POST, "/v1/catalog/import");
    let report = import.body(product_lines(products)).read_text().await;
    assert_contains(&report, r#""failed":0"#);
    server
}

/// Lists a field of each variant, by SKU.
async fn variants(server: &Server, field: &str) -> Value {
    let page = server.get("/v1/variants?limit=200").await;
    let items = page["items"].as_array().expect("items");
    items.iter().map(|variant| variant[field].clone()).collect()
}

/// Starts the change, and returns the path of its action.
async fn raise_prices(server: &Server) -> String {
    let ids = variants(server, "product_id").await;
    let body = json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": ids});
    let action = server.post("/v1/actions", body).await;
    format!("/v1/actions/{}", id_of(&action))
}

fn is_finished(action: &Value) -> bool {
    action["progress"]["finished"] == true
}

#[tokio::test]
async fn a_bulk_change_survives_a_kill_on_sqlite() {
    survive_a_kill(Site::on_sqlite().await, HANG_ON_SQLITE, "DROP TRIGGER hang").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_bulk_change_survives_a_kill_on_postgres() {
    let site = Site::on_postgres().await;
    survive_a_kill(site, HANG_ON_POSTGRES, RELEASE_ON_POSTGRES).await;
}

async fn survive_a_kill(site: Site, hang: &str, release: &str) {
    let killed = open(&site, 150).await;
    site.execute(hang).await;
    let path = raise_prices(&killed).await;
    killed
        .until(&path, |action| action["progress"]["done"] == 100)
        .await;
    killed.running.sigkill();
    killed.running.wait(DEADLINE).await;
    site.execute(release).await;

    let server = Server::with_key(site.serve()).await;
    assert_eq!(server.until(&path, is_finished).await["change_count"], 150);
    assert_eq!(
        variants(&server, "regular_price").await,
        json!(vec![2; 150])
    );
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_product_is_skipped() {
    let site = Site::on_postgres().await;
    let server = open(&site, 3).await;
    let mut other = PgConnection::connect(site.postgres().url()).await.unwrap();
    let lock = "BEGIN; SELECT FROM stanchion_catalog.variants WHERE sku = 'P-1' FOR UPDATE";
    sqlx::raw_sql(lock).execute(&mut other).await.unwrap();
    assert_skips_the_second(&server, "Someone else").await;
}

#[tokio::test]
async fn a_product_that_the_database_rejects_is_skipped() {
    let site = Site::on_sqlite().await;
    let server = open(&site, 3).await;
    let reject =
        "CREATE TRIGGER reject BEFORE UPDATE ON stanchion_catalog_variants WHEN old.sku = 'P-1'
        BEGIN SELECT RAISE(ABORT, 'a local rule'); END";
    site.execute(reject).await;
    assert_skips_the_second(&server, "a technical problem").await;
    server.logs("a local rule").await;
}

async fn assert_skips_the_second(server: &Server, detail: &str) {
    let path = raise_prices(server).await;
    assert_eq!(
        server.until(&path, is_finished).await["progress"],
        json!({"total": 3, "done": 3, "skipped": 1, "finished": true})
    );
    assert_eq!(variants(server, "regular_price").await, json!([2, 1, 2]));
    let page = server.get(&format!("{path}/skipped")).await;
    let skipped = &page["items"][0];
    assert_eq!(skipped["name"], "Product P-1");
    assert_eq!(skipped["reason"], "failed");
    assert_contains(skipped["detail"].as_str().expect("a sentence"), detail);
}
