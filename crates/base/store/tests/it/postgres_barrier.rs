//! Barriers, with a real standby.

use std::time::Duration;

use stanchion_store::StoreError;
use stanchion_store::feed::Start;
use stanchion_store::postgres::script;
use stanchion_testkit::{PostgresPair, assert_contains, assert_matches, eventually};

use crate::databases::{backend, migrated};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_barrier_needs_the_standby_of_the_server_that_was_read() {
    let pair = PostgresPair::synchronous().await;
    let store = migrated(pair.url()).await;
    pair.isolate_standby().await;
    let (waited, ()) = tokio::join!(store.barrier().wait(), pair.terminate_waiting_commits());
    assert_matches!(waited, Err(StoreError::CommitUnknown(_)));
    pair.link.heal();
    store.barrier().wait().await.unwrap();

    let before = store.barrier();
    pair.switch_over().await;
    let has_moved = async || store.check_writable().await.is_ok();
    eventually("the store can write", Duration::from_mins(1), has_moved).await;
    assert_contains(&before.wait().await.unwrap_err().to_string(), "failed over");

    // The new primary has no standby, so a barrier does not even need the database.
    pair.standby.stop().await;
    store.barrier().wait().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_waiting_barrier_leaves_the_feed_its_connection() {
    let pair = PostgresPair::synchronous().await;
    let store = migrated(pair.url()).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let mut shared_connections = Vec::new();
    while let Ok(connection) = backend(&store).acquire().await {
        shared_connections.push(connection);
    }
    pair.isolate_standby().await;
    let poll = async {
        let waiting = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        let is_waiting = async || !pair.primary.psql(waiting).await.is_empty();
        eventually("the barrier waits", Duration::from_mins(1), is_waiting).await;
        tail.poll().await.unwrap();
        pair.link.heal();
    };
    let (waited, ()) = tokio::join!(store.barrier().wait(), poll);
    waited.unwrap();
    drop(shared_connections);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_canceled_barrier_fails() {
    let pair = PostgresPair::synchronous().await;
    let quiet = "ALTER ROLE ALL SET client_min_messages = error";
    pair.primary.psql(quiet).await;
    let store = migrated(pair.url()).await;
    store.barrier().wait().await.unwrap();
    // The warning of another statement must neither fail a barrier nor hide later warnings.
    let warn = "DO $$ BEGIN SET LOCAL client_min_messages = warning; RAISE WARNING 'other'; END $$";
    let warn = script(warn).execute(backend(&store).pool());
    warn.await.unwrap();
    store.barrier().wait().await.unwrap();

    pair.isolate_standby().await;
    let cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    let has_canceled = async || !pair.primary.psql(cancel).await.is_empty();
    let operator = eventually("the barrier waits", Duration::from_mins(1), has_canceled);
    let (waited, ()) = tokio::join!(store.barrier().wait(), operator);
    assert_contains(&waited.unwrap_err().to_string(), "interrupted");
    pair.link.heal();
    store.barrier().wait().await.unwrap();
}
