//! A restore grants nobody a new quota.

use serde_json::json;
use stanchion_testkit::{Postgres, time_zone_at_noon};

use super::{SHOP, name, process, serve, start};
use crate::process::succeed;
use crate::site::Site;

/// Uses a token of a quota and of a durable limit in `SHOP`, and again after each move to one of
/// these databases.
async fn used_tokens_move_to(databases: &[&str]) {
    let site = Site::on_sqlite().await;
    let directory = site.path();
    let mut database = SHOP;
    let mut server = start(directory, database).await;
    let key = server.key.clone();
    let quota = json!({"burst": 9, "quota": {"period": "month", "time_zone": time_zone_at_noon()}});
    server.put("/v1/limits/plan", quota).await;
    // The quota's buckets are named after its creation, which this change must not hide.
    server
        .put("/v1/limits/plan", json!({"burst": 7, "plans": {"free": 5}}))
        .await;
    let slow =
        json!({"burst": 5, "rate": {"tokens": 1, "period_seconds": 86_400}, "durable": true});
    server.put("/v1/limits/resets", slow).await;
    let checks = [
        json!({"limit": "plan", "key": "ada", "plan": "free"}),
        json!({"limit": "resets", "key": "ada"}),
    ];
    for check in &checks {
        server.post("/v1/limits/check", check.clone()).await;
    }

    let mut remaining = 4;
    for next in databases {
        let backup = format!("backup-of-{}", name(database));
        succeed(process(directory, database, &["backup", &backup])).await;
        server.stop().await;
        succeed(process(directory, next, &["restore", &backup])).await;
        server = serve(directory, next, &key).await;
        remaining -= 1;
        for check in &checks {
            let decision = server.post("/v1/limits/check", check.clone()).await;
            assert_eq!(decision["remaining"], remaining, "{check} in {next}");
        }
        let usage = server.get("/v1/limits/plan/usage").await;
        assert_eq!(
            usage["items"],
            json!([{"key": "ada", "used": 5 - remaining}])
        );
        database = next;
    }
}

#[tokio::test]
async fn used_tokens_are_restored_on_sqlite() {
    used_tokens_move_to(&["sqlite:moved.db"]).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn used_tokens_move_to_postgres_and_back() {
    let postgres = Postgres::shared().await.empty_database().await;
    used_tokens_move_to(&[postgres.url(), "sqlite:moved.db"]).await;
}
