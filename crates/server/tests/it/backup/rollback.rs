//! A restore repairs the jobs that a rollback to release 0.2 has left in a backup.

use serde_json::json;
use stanchion_testkit::{Postgres, id_of};

use super::{SHOP, process, serve, start};
use crate::process::succeed;
use crate::site::Site;

async fn assert_admits_a_stranded_job(target: &str) {
    let site = Site::on_sqlite().await;
    let directory = site.path();
    let server = start(directory, SHOP).await;
    let job = json!({"kind": "letter", "queue": "mail", "concurrency": {"key": "Ann"}});
    server.post("/v1/jobs", job.clone()).await;
    let second = server.post("/v1/jobs", job).await;
    let path = format!("/v1/jobs/{}", id_of(&second));
    assert_eq!(server.get(&path).await["blocked"], true);
    server.stop().await;

    // Release 0.2 ends the first job without admitting the second, on the schema of 0.3.
    let roll_back = "DELETE FROM stanchion_jobs.jobs WHERE run_at_us = concurrency_since_us;
        DELETE FROM stanchion_jobs.migrations WHERE version > 7";
    site.execute(roll_back).await;
    succeed(process(directory, SHOP, &["backup", "one"])).await;
    succeed(process(directory, target, &["restore", "one"])).await;
    let restored = serve(directory, target, &server.key).await;
    restored.until(&path, |job| job["blocked"] == false).await;
}

#[tokio::test]
async fn a_job_beside_a_free_slot_is_admitted_after_a_restore_to_sqlite() {
    assert_admits_a_stranded_job("sqlite:moved.db").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_job_beside_a_free_slot_is_admitted_after_a_restore_to_postgres() {
    let postgres = Postgres::shared().await.empty_database().await;
    assert_admits_a_stranded_job(postgres.url()).await;
}
