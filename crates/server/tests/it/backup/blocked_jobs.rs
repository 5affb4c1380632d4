//! A restore applies the job migrations to an old backup.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rusqlite::Connection;
use serde_json::{Value, json};
use stanchion_jobs::backend::{Claim, Holder, Quota};
use stanchion_jobs::{LeaseId, Outcome, Priority, QueueName, Settlement, Uuid, Worker};
use stanchion_store::Store;
use stanchion_testkit::{Process, TestDatabase, in_repository, on_both_databases};

use super::process;
use crate::process::succeed;
use crate::site::Site;

on_both_databases! {
    the_blocked_jobs_of_an_old_backup_run_in_their_order
}

/// Adds the wait list of a key whose slot is free, and for which no sweep is requested. Its order
/// differs from that of the ids, and its last job is delayed until the year 2900.
const WAIT_LIST: &str = "
    INSERT INTO stanchion_jobs_jobs (
        id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
        backoff_cap_us, jitter, created_at_us, run_at_us, concurrency_key, concurrency_max, concurrency_since_us
    )
    SELECT unhex(printf('%032x', column1)), 'letters', 'letter', 4, 'waiting', '1', zeroblob(32), 1, 1, 60000000, 0,
        0, 'none', 0, 32503680000000000, 'Ann', 1, column2
    FROM (VALUES (1, 30), (2, 29348006400000000), (3, 10), (4, 20))";

/// Copies a backup that release 0.3 made of PostgreSQL, and adds [`WAIT_LIST`].
async fn write_old_backup(backup: &Path) {
    let recorded = in_repository("compatibility/releases/0.3.0/postgres/backup");
    succeed(Process::new("cp").arg("-R").arg(recorded).arg(backup)).await;
    let database = backup.join("database.sqlite");
    let connection = Connection::open(&database).expect("the database");
    connection.execute_batch(WAIT_LIST).expect("new rows");
    drop(connection);

    let bytes = fs::read(database).expect("the database");
    let path = backup.join("manifest.json");
    let manifest = fs::read(&path).expect("the manifest");
    let mut manifest: Value = serde_json::from_slice(&manifest).expect("JSON");
    manifest["database"] = json!({"bytes": bytes.len(), "hash": blake3::hash(&bytes).to_string()});
    fs::write(path, manifest.to_string()).expect("a writable copy");
}

fn claim() -> Claim {
    Claim {
        holder: Holder {
            worker: Worker::new("post").expect("a name"),
            lease: LeaseId(Uuid::from_u128(1)),
            lease_for: Duration::from_mins(1),
        },
        quotas: vec![Quota {
            queue: QueueName::new("letters").expect("a name"),
            priority: Priority::NORMAL,
            jobs: 9,
        }],
        max_jobs: 9,
        starts: true,
    }
}

async fn the_blocked_jobs_of_an_old_backup_run_in_their_order(target: TestDatabase) {
    let site = Site::new();
    write_old_backup(&site.path().join("old")).await;
    let settings = in_repository("compatibility/releases/0.3.0/stanchion.toml");
    let restore = process(site.path(), &target.url(), &["restore", "old"]);
    succeed(restore.env("STANCHION_CONFIG", settings)).await;

    let store = Store::connect(target.url().as_str())
        .await
        .expect("a store");
    let jobs = stanchion_jobs::open(&store);
    jobs.sweep(9).await.expect("a sweep");
    let mut order = Vec::new();
    while let [job] = &jobs.claim(claim()).await.expect("a claim")[..] {
        order.push(job.fence.job.0.as_u128());
        let completion = Settlement {
            fence: job.fence,
            outcome: Outcome::Completed(None),
        };
        jobs.settle(vec![completion]).await.expect("a completion");
    }
    assert_eq!(order, [3, 4, 1]);
}
