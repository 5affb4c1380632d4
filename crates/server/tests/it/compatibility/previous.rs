//! Upgrades from the real binary of the previous release.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_testkit::{Fetch as _, assert_contains, id_of, in_repository, small_or_large};

use super::release::Release;
use super::shop::{SampleShop, serve, stop};
use crate::process::{Arguments as _, DEADLINE, binary_path, fail, succeed};
use crate::server::Server;
use crate::site::Site;

const VARIANTS_PER_PRODUCT: usize = 4;
/// Number of counts or jobs in one request.
const BATCH: usize = 1_000;
const CUSTOMERS: usize = 32;
const IMPORT_DEADLINE: Duration = Duration::from_mins(10);

/// Returns the previous release, unless `STANCHION_OLD_BINARY` replaces it.
fn old_binary() -> PathBuf {
    let given = std::env::var_os("STANCHION_OLD_BINARY");
    given.map_or_else(|| Release::previous().build(), in_repository)
}

async fn old_shop(site: Site) -> SampleShop {
    SampleShop::new(site, &old_binary(), Release::previous().path("")).await
}

#[tokio::test]
#[ignore = "needs git"]
async fn slow_two_releases_never_share_a_database_on_sqlite() {
    let shop = upgrade_a_running_shop(Site::new()).await;
    let backup = shop.command_of(&old_binary()).args(["backup", "of-copy"]);
    succeed(backup.on_database("sqlite:shop.db.before-upgrade")).await;
    go_back(&shop, "of-copy", Site::new()).await;
    go_back(&shop, "before", Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and git"]
async fn slow_two_releases_never_share_a_database_on_postgres() {
    let shop = upgrade_a_running_shop(Site::on_empty_postgres().await).await;
    go_back(&shop, "before", Site::on_empty_postgres().await).await;
}

/// Tries to migrate too early, and then follows the guide. Leaves the backup `before`.
async fn upgrade_a_running_shop(site: Site) -> SampleShop {
    let new = Path::new(binary_path());
    let mut shop = old_shop(site).await;
    let api_key = shop.install().await;
    let server = serve(shop.command(), &api_key).await;
    let mut variables = shop.fill(&server, 1).await;
    let worker = shop.command().arg("work").start();
    worker.wait_for_line("Stanchion worker", DEADLINE).await;
    let schema = shop.migrations().await;

    let refusal = fail(shop.command_of(new).arg("migrate")).await;
    assert_contains(&refusal, server.base.trim_start_matches("http://"));
    server.wait_for_status("/readyz", 200).await;
    stop(&server).await;
    let start = shop.command_of(new).serving();
    let refusal = fail(start.env("STANCHION_DATABASE__AUTO_MIGRATE", "true")).await;
    assert_contains(&refusal, &format!("/work-{})", worker.pid()));
    assert_eq!(shop.migrations().await, schema);

    worker.sigkill();
    succeed(shop.command_of(new).args(["backup", "before"])).await;
    let migration = shop.command_of(new).arg("migrate").start();
    let status = migration.wait(Duration::from_mins(1)).await;
    assert!(status.success(), "{}", migration.stderr());
    for arguments in [&["serve"][..], &["work"], &["migrate"], &["backup", "late"]] {
        assert_contains(&fail(shop.command().args(arguments)).await, "too new");
    }

    shop.binary = new.to_owned();
    let server = serve(shop.command(), &api_key).await;
    shop.run("finish.txt", &server, &mut variables).await;
    stop(&server).await;
    shop
}

/// Restores a backup of `shop` with the previous release.
async fn go_back(shop: &SampleShop, backup: &str, site: Site) {
    let restored = old_shop(site).await;
    let backup = shop.site.path().join(backup);
    succeed(restored.command().arg("restore").arg(backup)).await;
    succeed(restored.command().arg("audit")).await;
    assert_contains(&succeed(restored.command().arg("export")).await, "TENT-1");
}

#[tokio::test]
#[ignore = "needs git"]
async fn slow_a_large_shop_sells_again_after_its_upgrade_on_sqlite() {
    upgrade_a_large_shop(Site::new()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and git"]
async fn slow_a_large_shop_sells_again_after_its_upgrade_on_postgres() {
    upgrade_a_large_shop(Site::on_empty_postgres().await).await;
}

/// Prints the pause from the old server's exit to the first checkout.
async fn upgrade_a_large_shop(site: Site) {
    let size = small_or_large(BATCH, 100_000);
    let mut shop = old_shop(site).await;
    let api_key = shop.install().await;
    let lines: String = (0..size / VARIANTS_PER_PRODUCT).map(product_line).collect();
    let import = shop.command().args(["import", "-"]);
    let import = import.input(lines.as_bytes()).start();
    let status = import.wait(IMPORT_DEADLINE).await;
    assert!(status.success(), "{}", import.stderr());
    let server = serve(shop.command(), &api_key).await;
    let count = |number| {
        format!(
            "{}\n",
            json!({"sku": format!("SKU-{number}"), "on_hand": 10})
        )
    };
    for first in (0..size).step_by(BATCH) {
        let counts: String = (first..first + BATCH).map(count).collect();
        let request = server.request(Method::POST, "/v1/stock-counts");
        let request = request.header("content-type", "application/x-ndjson");
        let summary = request.body(counts).read_json().await;
        assert_eq!(summary["summary"]["updated"], BATCH);
    }
    stream::iter(0..size)
        .for_each_concurrent(CUSTOMERS, |number| check_out(&server, number))
        .await;
    for first in (0..size).step_by(BATCH) {
        let jobs: Vec<Value> = (first..first + BATCH).map(job).collect();
        server.post("/v1/jobs/bulk", json!({"jobs": jobs})).await;
    }
    server.terminate().await;

    let clock = Clock::system();
    let exited = clock.monotonic();
    shop.binary = binary_path().into();
    succeed(shop.command().arg("migrate")).await;
    let migrated = clock.monotonic().saturating_sub(exited);
    // Like a load balancer, this waits for `/readyz`.
    let server = serve(shop.command(), &api_key).await;
    check_out(&server, 0).await;
    let pause = clock.monotonic().saturating_sub(exited);
    eprintln!(
        "{size} variants, orders and jobs on {}: migrated after {migrated:.1?}, first checkout after {pause:.1?}",
        shop.database()
    );

    assert_eq!(server.get("/v1/stock/SKU-0").await["confirmed"], 2);
    let claim = json!({"worker": "erp", "max": 100});
    let claimed = server.post("/v1/queues/erp/claim", claim).await;
    let claimed = claimed["jobs"].as_array().expect("jobs");
    let mut numbers: Vec<u64> = claimed
        .iter()
        .map(|job| job["args"]["number"].as_u64().expect("a number"))
        .collect();
    numbers.sort_unstable();
    assert_eq!(numbers, [0, 2, 4, 6, 8], "the first job of each key");
    server.terminate().await;
}

fn product_line(number: usize) -> String {
    let variant = |size: usize| {
        json!({
            "sku": format!("SKU-{}", number * VARIANTS_PER_PRODUCT + size), "options": {"Size": size.to_string()},
            "regular_price": 1900,
        })
    };
    let product = json!({
        "name": format!("Product {number}"), "slug": format!("product-{number}"), "status": "active", "currency": "EUR",
        "description": "A light tent for two people, with a porch for their boots. ".repeat(10),
        "variants": (0..VARIANTS_PER_PRODUCT).map(variant).collect::<Vec<_>>(),
    });
    format!("{product}\n")
}

async fn check_out(server: &Server, number: usize) {
    let cart = json!({"lines": [{"sku": format!("SKU-{number}"), "quantity": 1}]});
    let cart = server.post("/v1/reservations", cart).await;
    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    server.post(&confirm, json!({})).await;
}

/// Half of the jobs wait behind five concurrency keys. The others are delayed or ready.
fn job(number: usize) -> Value {
    let args = json!({"number": number});
    match number % 4 {
        1 => json!({"kind": "mail.send", "queue": "mail", "args": args}),
        3 => json!({"kind": "mail.send", "queue": "mail", "args": args, "delay_seconds": 86_400}),
        _ => {
            let concurrency = json!({"key": format!("customer-{}", number % 10)});
            json!({"kind": "order.copy", "queue": "erp", "args": args, "concurrency": concurrency})
        }
    }
}
