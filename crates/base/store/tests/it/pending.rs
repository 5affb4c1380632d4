//! Changes that are merged before they enter the feed.

use std::time::Duration;

use stanchion_store::feed::{Pending, note_postgres, note_sqlite};
use stanchion_store::query::Query;
use stanchion_store::{Store, Tx, TxKind};
use stanchion_testkit::on_both_databases;

use crate::databases::{Subject, postgres};
use crate::feed::change;

on_both_databases! {
    only_one_of_two_servers_announces_the_notes
    a_failed_announcement_keeps_its_notes
    a_backlog_is_announced_in_bounded_batches
    a_damaged_note_from_the_future_holds_up_nothing
}

const HOUR: Duration = Duration::from_hours(1);

async fn begin_note(store: &Store, keys: &'static [&'static str]) -> Tx {
    let mut tx = store.begin().await.unwrap();
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            tx.run(move |connection| note_sqlite(connection, now, keys))
                .await
                .unwrap();
        }
        TxKind::Postgres(tx) => {
            for statement in note_postgres(keys) {
                statement.execute(&mut *tx).await.unwrap();
            }
        }
    }
    tx
}

async fn note(store: &Store, keys: &'static [&'static str]) {
    begin_note(store, keys).await.commit().await.unwrap();
}

async fn read(store: &Store) -> Pending {
    Pending::read(store, Duration::ZERO).await.unwrap().unwrap()
}

/// Returns the keys that have entered the feed.
async fn announce(store: &Store, pending: Pending) -> Vec<String> {
    let before = store.newest_change().await.unwrap();
    let changes = pending.keys.iter().map(|key| change(key, 1)).collect();
    pending.replace(store, changes).await.unwrap();
    let page = store.changes(&before, 100).await.unwrap().unwrap();
    page.entries
        .into_iter()
        .map(|entry| entry.change.key)
        .collect()
}

async fn execute(store: &Store, sql: &'static str) {
    Query::new("test", sql).execute(store).await.unwrap();
}

async fn only_one_of_two_servers_announces_the_notes(Subject { store, guard }: Subject) {
    let other = guard.open_again().await;
    note(&store, &["a", "b"]).await;
    note(&store, &["a"]).await;
    assert!(Pending::read(&store, HOUR).await.unwrap().is_none());
    let slow = read(&other).await;
    assert_eq!(announce(&store, read(&store).await).await, ["a", "b"]);
    // On SQLite, these get the ids that the slow server has read.
    note(&store, &["c"]).await;
    note(&store, &["d"]).await;
    assert!(announce(&other, slow).await.is_empty());
    assert_eq!(announce(&other, read(&other).await).await, ["c", "d"]);
    assert!(
        Pending::read(&store, Duration::ZERO)
            .await
            .unwrap()
            .is_none()
    );
}

async fn a_failed_announcement_keeps_its_notes(Subject { store, .. }: Subject) {
    note(&store, &["a"]).await;
    execute(&store, "ALTER TABLE stanchion_store.feed RENAME TO gone").await;
    let pending = read(&store).await;
    pending
        .replace(&store, vec![change("a", 1)])
        .await
        .unwrap_err();
    assert!(read(&store).await.keys.contains("a"));
}

async fn a_backlog_is_announced_in_bounded_batches(Subject { store, .. }: Subject) {
    note(&store, vec!["a"; 20_000].leak()).await;
    note(&store, &["b"]).await;
    for key in ["a", "b"] {
        assert_eq!(announce(&store, read(&store).await).await, [key]);
    }
}

async fn a_damaged_note_from_the_future_holds_up_nothing(Subject { store, .. }: Subject) {
    let insert =
        "INSERT INTO stanchion_store.feed_pending (keys, created_at) VALUES ('?', now() + $1)";
    Query::new("test", insert)
        .bind_duration(2 * HOUR)
        .execute(&store)
        .await
        .unwrap();
    note(&store, &["a"]).await;
    let pending = Pending::read(&store, HOUR).await.unwrap().unwrap();
    assert_eq!(announce(&store, pending).await, ["a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_note_that_commits_after_a_later_one_is_not_lost() {
    let (store, _guard) = postgres().await;
    let slow = begin_note(&store, &["slow"]).await;
    note(&store, &["fast"]).await;
    let pending = read(&store).await;
    slow.commit().await.unwrap();
    assert_eq!(announce(&store, pending).await, ["fast"]);
    assert_eq!(announce(&store, read(&store).await).await, ["slow"]);
}
