//! The change feed after the promotion of a real standby.

use std::time::Duration;

use futures_util::future::join_all;
use stanchion_store::feed::Start;
use stanchion_store::{Reserved, Store};
use stanchion_testkit::{PostgresPair, eventually};

use crate::databases::{backend, migrated};
use crate::feed::{append, change, commit, delivered, expected, keys_after_gap};

/// Waits until a store uses the new primary, without reading the feed.
async fn moved(store: &Store) {
    eventually("the store can write", Duration::from_mins(1), || async {
        let writes = join_all((0..6).map(|_| store.check_writable())).await;
        let feed = backend(store).reserved(Reserved::Feed).probe().await;
        writes.iter().all(Result::is_ok) && feed.is_ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_switchover_to_a_synchronous_standby_disturbs_no_consumer() {
    let pair = PostgresPair::synchronous().await;
    let store = migrated(pair.url()).await;
    commit(&store, vec![change("read", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let saved = tail.position();
    commit(&store, vec![change("waiting", 1)]).await;
    pair.switch_over().await;
    moved(&store).await;
    commit(&store, vec![change("new", 1)]).await;
    for page in join_all((0..4).map(|_| store.changes(&saved, 10))).await {
        assert_eq!(page.unwrap().unwrap().entries.len(), 2);
    }
    assert_eq!(
        delivered(&mut tail).await,
        expected(&[("waiting", 1), ("new", 1)])
    );
    assert_eq!(
        migrated(pair.url()).await.incarnation(),
        saved.incarnation()
    );

    // Going back to the old primary loses the new change.
    pair.standby.stop().await;
    pair.primary.start_again().await;
    let can_read = async || store.newest_change().await.is_ok();
    eventually(
        "the feed works without a standby",
        Duration::from_mins(1),
        can_read,
    )
    .await;
    assert_eq!(keys_after_gap(&store, &saved).await, ["waiting"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn one_process_that_saw_a_lost_commit_overrules_the_others() {
    let pair = PostgresPair::synchronous().await;
    let early = migrated(pair.url()).await;
    let late = migrated(pair.url()).await;
    let witness = migrated(pair.url()).await;
    let saved = early.newest_change().await.unwrap();
    pair.isolate_standby().await;
    // Like most sales, this write has no entry in the feed.
    let write = witness.send_heartbeat("lost", Duration::from_hours(1));
    let (written, ()) = tokio::join!(write, pair.terminate_waiting_commits());
    assert!(written.is_err() && witness.has_heartbeat("lost").await.unwrap());
    witness.newest_change().await.unwrap();
    pair.switch_over().await;
    join_all([&early, &witness, &late].map(moved)).await;
    assert!(early.changes(&saved, 1).await.unwrap().is_some());
    for store in [&witness, &late, &early] {
        assert!(store.changes(&saved, 1).await.unwrap().is_none());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_gap_is_followed_by_every_change_that_has_survived() {
    let pair = PostgresPair::asynchronous().await;
    let store = migrated(pair.url()).await;
    let other = migrated(pair.url()).await;
    let mut slow = store.begin().await.unwrap();
    append(&mut slow, vec![change("slow", 1)]).await;
    commit(&store, vec![change("read", 1)]).await;
    let behind = store.newest_change().await.unwrap();
    slow.commit().await.unwrap();
    commit(&store, vec![change("waiting", 1)]).await;
    pair.isolate_standby().await;
    for version in 1..=50 {
        commit(&other, vec![change("lost", version)]).await;
    }
    let ahead = other.newest_change().await.unwrap();
    pair.switch_over().await;
    moved(&store).await;

    // These reuse the transaction ids and numbers of lost changes, which `store` has never seen.
    let mut open = store.begin().await.unwrap();
    append(&mut open, vec![change("open", 1)]).await;
    commit(&store, vec![change("new", 1)]).await;
    assert_eq!(
        keys_after_gap(&store, &behind).await,
        ["slow", "waiting", "new"]
    );
    assert!(store.changes(&ahead, 1).await.unwrap().is_none());
    let position = store.position_after_gap(&ahead).await.unwrap();
    open.commit().await.unwrap();
    let changes = delivered(&mut store.tail_from("test", position)).await;
    assert!(
        changes.ends_with(&expected(&[("open", 1), ("new", 1)])),
        "{changes:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_cursor_reveals_a_loss_that_no_running_process_saw() {
    let pair = PostgresPair::synchronous().await;
    let store = migrated(pair.url()).await;
    let witness = migrated(pair.url()).await;
    let behind = store.newest_change().await.unwrap();
    commit(&store, vec![change("waiting", 1)]).await;
    pair.isolate_standby().await;
    let mut lost = witness.begin().await.unwrap();
    append(&mut lost, vec![change("lost", 1)]).await;
    let (committed, ()) = tokio::join!(lost.commit(), pair.terminate_waiting_commits());
    committed.unwrap_err();
    // The page is full, so that its cursor is between two snapshots.
    let page = witness.changes(&behind, 2).await.unwrap().unwrap();
    assert_eq!(page.entries.len(), 2);
    pair.switch_over().await;
    moved(&store).await;
    commit(&store, vec![change("new", 1)]).await;
    for position in [&page.next, &behind] {
        assert_eq!(keys_after_gap(&store, position).await, ["waiting", "new"]);
    }
}
