//! Hints between servers.

use std::time::Duration;

use stanchion_testkit::{Postgres, eventually};

use crate::databases::migrated;
use crate::postgres_pooler::LISTENERS;

const DEADLINE: Duration = Duration::from_secs(30);

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn only_hints_about_their_queues_wake_the_workers_of_another_server() {
    let database = Postgres::shared().await.empty_database().await;
    let here = migrated(database.url().to_owned()).await;
    let there = migrated(database.url().to_owned()).await;
    eventually("both stores listen", DEADLINE, || async {
        let listeners = format!("{LISTENERS} AND state = 'idle'");
        database.psql(&listeners).await.trim() == "2"
    })
    .await;
    let mut consumer = there.listen();
    let mut worker = there.listen_for_jobs(["mail".to_owned()].into());

    here.hint();
    assert!(consumer.wait(DEADLINE).await);
    assert!(!worker.wait(Duration::ZERO).await);

    here.hint_jobs(["erp".to_owned()].into());
    assert!(consumer.wait(DEADLINE).await);
    assert!(!worker.wait(Duration::ZERO).await);

    // These hints share a notification, because the test has a single thread.
    here.hint();
    here.hint_jobs(["mail".to_owned()].into());
    here.hint_jobs(["erp".to_owned()].into());
    here.hint();
    assert!(worker.wait(DEADLINE).await);
    assert!(consumer.wait(DEADLINE).await);

    here.hint_all_queues();
    assert!(worker.wait(DEADLINE).await);
}
