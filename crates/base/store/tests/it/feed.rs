use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::feed::{
    Change, ClientPosition, Kind, Polled, Start, Tail, append_postgres, append_sqlite,
};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError, Tx, TxKind};
use stanchion_testkit::{eventually, on_both_databases};

use crate::databases::{Guard, Subject, backend, postgres, postgres_alone, sqlite};

on_both_databases! {
    changes_since_a_restore_follow_its_gap
    a_restored_position_continues_within_a_transaction
    a_tail_reads_changes_after_its_start
    rolled_back_changes_are_not_delivered
    changes_reach_other_processes
    a_long_backlog_is_delivered_completely_and_in_order
    a_consumer_knows_the_transactions_that_it_has_read
    a_tail_from_the_middle_of_a_read_continues_until_it_has_all_changes
}

pub(crate) fn change(key: &str, version: i64) -> Change {
    Change {
        topic: "thing".into(),
        key: key.to_owned(),
        version,
        kind: Kind::Updated,
        state: None,
    }
}

pub(crate) async fn append(tx: &mut Tx, changes: Vec<Change>) {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            tx.run(move |connection| append_sqlite(connection, now, &changes))
                .await
                .unwrap();
        }
        TxKind::Postgres(tx) => append_postgres(&changes)
            .execute(tx)
            .await
            .map(drop)
            .unwrap(),
    }
}

pub(crate) async fn commit(store: &Store, changes: Vec<Change>) {
    let mut tx = store.begin().await.unwrap();
    append(&mut tx, changes).await;
    tx.commit().await.unwrap();
}

pub(crate) async fn delivered(tail: &mut Tail) -> Vec<(String, i64)> {
    let mut all = Vec::new();
    loop {
        let Polled {
            entries, lagged, ..
        } = tail.poll().await.unwrap();
        assert!(!lagged);
        if entries.is_empty() {
            return all;
        }
        all.extend(
            entries
                .into_iter()
                .map(|entry| (entry.change.key, entry.change.version)),
        );
    }
}

pub(crate) fn expected(pairs: &[(&str, i64)]) -> Vec<(String, i64)> {
    pairs
        .iter()
        .map(|(key, version)| ((*key).to_owned(), *version))
        .collect()
}

async fn a_tail_from_the_middle_of_a_read_continues_until_it_has_all_changes(
    Subject { store, .. }: Subject,
) {
    let mut tail = store.tail("test", Start::Now).await.unwrap().page(2);
    commit(&store, ["a", "b", "c"].map(|key| change(key, 1)).into()).await;
    assert!(tail.poll().await.unwrap().continues);
    commit(&store, vec![change("later", 1)]).await;
    let mut resumed = store.tail_from("test", tail.position());
    let mut keys = Vec::new();
    loop {
        let polled = resumed.poll().await.unwrap();
        keys.extend(polled.entries.into_iter().map(|entry| entry.change.key));
        if !polled.continues {
            break;
        }
    }
    assert_eq!(keys, ["c", "later"]);
}

async fn a_tail_reads_changes_after_its_start(Subject { store, .. }: Subject) {
    commit(&store, vec![change("before", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("a", 1), change("b", 1)]).await;
    commit(&store, vec![change("a", 2)]).await;
    assert_eq!(
        delivered(&mut tail).await,
        expected(&[("a", 1), ("b", 1), ("a", 2)])
    );
    assert_eq!(delivered(&mut tail).await, []);
    let mut oldest = store.tail("test", Start::Oldest).await.unwrap();
    assert_eq!(delivered(&mut oldest).await[0], ("before".to_owned(), 1));
}

async fn rolled_back_changes_are_not_delivered(Subject { store, .. }: Subject) {
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let mut tx = store.begin().await.unwrap();
    append(&mut tx, vec![change("a", 1)]).await;
    tx.rollback().await.unwrap();
    let mut dropped = store.begin().await.unwrap();
    append(&mut dropped, vec![change("a", 1)]).await;
    drop(dropped);
    commit(&store, vec![change("b", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("b", 1)]));
}

async fn changes_reach_other_processes(Subject { store, guard }: Subject) {
    let other = guard.open_again().await;
    let mut tail = other.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("a", 1)]).await;
    let mut heard = Vec::new();
    let hear = async {
        while heard.is_empty() {
            heard = tail.next().await.unwrap().entries;
        }
    };
    tokio::time::timeout(Duration::from_secs(5), hear)
        .await
        .expect("heard in time");
    assert_eq!(heard[0].change, change("a", 1));
}

async fn a_consumer_knows_the_transactions_that_it_has_read(Subject { store, .. }: Subject) {
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let start = tail.transactions();
    commit(&store, vec![change("a", 1)]).await;
    let entry = tail.poll().await.unwrap().entries.remove(0);
    let end = tail.transactions();
    assert_eq!(start.incarnation, end.incarnation);
    assert!(start.next <= entry.transaction && entry.transaction < end.next);
    // Other tests can have older transactions that are still running.
    assert!(start.finished_before <= end.finished_before && end.finished_before <= end.next);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_consumer_can_start_with_the_newest_entries_on_postgres() {
    let (store, _guard) = postgres_alone().await;
    let mut slow = store.begin().await.unwrap();
    append(&mut slow, vec![change("slow", 1)]).await;
    for key in ["a", "b", "c"] {
        commit(&store, vec![change(key, 1)]).await;
    }
    let mut tail = store.tail("test", Start::Newest(2)).await.unwrap();
    let start = tail.transactions();
    let newest = tail.poll().await.unwrap().entries;
    let keys: Vec<&str> = newest.iter().map(|entry| &*entry.change.key).collect();
    assert_eq!(keys, ["b", "c"]);
    assert!(newest.iter().all(|entry| entry.transaction >= start.next));
    let during = tail.transactions();
    slow.commit().await.unwrap();
    let slow = tail.poll().await.unwrap().entries.remove(0);
    assert_eq!(slow.change, change("slow", 1));
    assert!(slow.transaction >= during.finished_before && slow.transaction < start.next);
    assert!(slow.transaction < tail.transactions().finished_before);
    let mut all = store.tail("test", Start::Newest(100)).await.unwrap();
    assert_eq!(delivered(&mut all).await.len(), 4);
}

async fn a_long_backlog_is_delivered_completely_and_in_order(Subject { store, .. }: Subject) {
    let mut tail = store.tail("test", Start::Now).await.unwrap().page(7);
    for round in 0..10 {
        commit(
            &store,
            (0..10)
                .map(|key| change(&format!("k{key}"), round))
                .collect(),
        )
        .await;
    }
    let all = delivered(&mut tail).await;
    assert_eq!(all.len(), 100);
    for key in 0..10 {
        let name = format!("k{key}");
        let versions: Vec<i64> = all
            .iter()
            .filter(|(k, _)| *k == name)
            .map(|(_, v)| *v)
            .collect();
        assert_eq!(versions, (0..10).collect::<Vec<_>>());
    }
}

#[tokio::test]
async fn by_default_a_change_outlasts_a_long_weekend() {
    const DAY: Duration = Duration::from_hours(24);
    let (store, _guard) = sqlite().await;
    commit(&store, vec![change("a", 1)]).await;
    let prune_after = async |time: Duration| {
        let backdate = Query::new("test", "UPDATE stanchion_store.feed SET at_us = at_us - $1");
        let backdate = backdate.bind(i64::try_from(time.as_micros()).unwrap());
        backdate.execute(&store).await.unwrap();
        store.prune_feed().await.unwrap()
    };
    // From the Thursday before Easter to the Tuesday after it.
    assert_eq!(prune_after(5 * DAY).await, 0);
    assert_eq!(prune_after(3 * DAY).await, 1);
}

/// Opens the database with the shortest retention.
///
/// A consumer cannot know what a transaction wrote that was open at its last poll and is older than
/// a pruned entry, so it reports missed changes. Without a retention, any transaction of another
/// test on the same server can be such a transaction.
pub(crate) async fn without_retention(guard: &Guard) -> Store {
    let is_shared = matches!(guard, Guard::Database(_));
    assert!(!is_shared, "use `postgres_alone` for a test that prunes");
    guard
        .open_with(|config| config.feed_retention = Duration::ZERO)
        .await
}

/// Prunes old entries. On PostgreSQL the newest one stays.
async fn pruned(store: &Store) {
    eventually(
        "the rows are older than the retention",
        Duration::from_secs(5),
        || async { store.prune_feed().await.unwrap() > 0 },
    )
    .await;
    store.prune_feed().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_consumer_that_was_offline_too_long_gets_a_notice_on_sqlite() {
    let (_store, guard) = sqlite().await;
    a_consumer_that_was_offline_too_long_gets_a_notice(guard).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_consumer_that_was_offline_too_long_gets_a_notice_on_postgres() {
    let (_store, guard) = postgres_alone().await;
    a_consumer_that_was_offline_too_long_gets_a_notice(guard).await;
}

async fn a_consumer_that_was_offline_too_long_gets_a_notice(guard: Guard) {
    let store = without_retention(&guard).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let mut quick = store.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("a", 1)]).await;
    commit(&store, vec![change("a", 2)]).await;
    assert_eq!(delivered(&mut quick).await.len(), 2);
    pruned(&store).await;
    assert!(tail.poll().await.unwrap().lagged, "it missed two changes");
    commit(&store, vec![change("a", 3)]).await;
    assert_eq!(
        delivered(&mut tail).await,
        expected(&[("a", 3)]),
        "it goes on from then"
    );
    assert_eq!(
        delivered(&mut quick).await,
        expected(&[("a", 3)]),
        "it had missed nothing"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_slow_transaction_delays_only_its_own_changes_on_postgres() {
    let (store, _guard) = postgres().await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let mut slow = store.begin().await.unwrap();
    let mut middle = store.begin().await.unwrap();
    let mut quick = store.begin().await.unwrap();
    append(&mut slow, vec![change("slow", 1)]).await;
    append(&mut middle, vec![change("middle", 1)]).await;
    append(&mut quick, vec![change("quick", 1)]).await;
    quick.commit().await.unwrap();
    assert_eq!(
        delivered(&mut tail).await,
        expected(&[("quick", 1)]),
        "two are still open"
    );
    append(&mut slow, vec![change("slow", 2)]).await;
    middle.commit().await.unwrap();
    assert_eq!(delivered(&mut tail).await, expected(&[("middle", 1)]));
    commit(&store, vec![change("third", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("third", 1)]));
    slow.commit().await.unwrap();
    assert_eq!(
        delivered(&mut tail).await,
        expected(&[("slow", 1), ("slow", 2)])
    );
    assert_eq!(delivered(&mut tail).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn pruning_during_a_slow_transaction_loses_nothing_on_postgres() {
    let (_store, guard) = postgres_alone().await;
    let store = without_retention(&guard).await;
    let mut slow = store.begin().await.unwrap();
    append(&mut slow, vec![change("slow", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let mut behind = store.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("quick", 1)]).await;
    commit(&store, vec![change("quick", 2)]).await;
    assert_eq!(delivered(&mut tail).await.len(), 2);
    pruned(&store).await;
    assert!(behind.poll().await.unwrap().lagged, "it missed a change");
    assert_eq!(delivered(&mut tail).await, []);
    slow.commit().await.unwrap();
    assert_eq!(delivered(&mut tail).await, expected(&[("slow", 1)]));
    assert_eq!(delivered(&mut behind).await, expected(&[("slow", 1)]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_backlog_that_is_pruned_between_two_pages_is_reported_on_postgres() {
    let (_store, guard) = postgres_alone().await;
    let store = without_retention(&guard).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap().page(2);
    let changes = (1..=6).map(|version| change("a", version)).collect();
    commit(&store, changes).await;
    assert_eq!(tail.poll().await.unwrap().entries.len(), 2);
    pruned(&store).await;
    assert!(tail.poll().await.unwrap().lagged);
    commit(&store, vec![change("a", 7)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("a", 7)]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn random_interleavings_deliver_every_commit_once_and_in_order_on_postgres() {
    let (store, _guard) = postgres().await;
    let mut tail = store.tail("test", Start::Now).await.unwrap().page(3);
    let entropy = stanchion_kernel::Entropy::seeded(11);
    let mut open: Vec<(Tx, i64)> = Vec::new();
    let mut got = Vec::new();
    let mut committed = 0;
    for n in 0..120_i64 {
        if open.len() < 3 && entropy.below(2) == 0 {
            let mut tx = store.begin().await.unwrap();
            append(
                &mut tx,
                vec![change(&format!("k{n}"), 1), change(&format!("k{n}"), 2)],
            )
            .await;
            open.push((tx, n));
        } else if !open.is_empty() {
            let at = usize::try_from(entropy.below(open.len() as u64)).unwrap();
            let (tx, _) = open.swap_remove(at);
            if entropy.below(4) == 0 {
                tx.rollback().await.unwrap();
            } else {
                tx.commit().await.unwrap();
                committed += 1;
            }
        }
        if entropy.below(3) == 0 {
            let polled = tail.poll().await.unwrap();
            got.extend(
                polled
                    .entries
                    .into_iter()
                    .map(|e| (e.change.key, e.change.version)),
            );
        }
    }
    for (tx, _) in open {
        tx.commit().await.unwrap();
        committed += 1;
    }
    got.extend(delivered(&mut tail).await);
    assert_eq!(got.len(), committed * 2);
    let mut per_key = std::collections::HashMap::<String, Vec<i64>>::new();
    for (key, version) in got {
        per_key.entry(key).or_default().push(version);
    }
    assert!(
        per_key.values().all(|versions| *versions == [1, 2]),
        "{per_key:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumers_detect_that_a_sqlite_file_was_replaced() {
    let (store, _guard) = sqlite().await;
    commit(&store, vec![change("a", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let sqlite = crate::sqlite::file(&store);
    let forget = |connection: &rusqlite::Connection| -> Result<(), StoreError> {
        connection
            .execute_batch("DELETE FROM stanchion_store_feed; DELETE FROM sqlite_sequence;")?;
        append_sqlite(connection, Timestamp::default(), &[])
    };
    let before = store.incarnation();
    sqlite.write("forget", forget).await.unwrap();
    assert!(tail.poll().await.unwrap().lagged);
    assert_ne!(store.incarnation(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumers_detect_a_replaced_sqlite_file_with_as_many_changes() {
    let (store, _guard) = sqlite().await;
    commit(&store, vec![change("a", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let sqlite = crate::sqlite::file(&store);
    let replace = |connection: &rusqlite::Connection| -> Result<(), StoreError> {
        connection
            .execute_batch("DELETE FROM stanchion_store_feed; DELETE FROM sqlite_sequence")?;
        append_sqlite(connection, Timestamp::default(), &[change("other", 1)])
    };
    sqlite.write("replace", replace).await.unwrap();
    assert!(tail.poll().await.unwrap().lagged);
    assert_eq!(delivered(&mut tail).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_continues_at_its_cursor_until_changes_are_pruned_on_sqlite() {
    let (store, guard) = sqlite().await;
    a_client_continues_at_its_cursor_until_changes_are_pruned(store, guard).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_client_continues_at_its_cursor_until_changes_are_pruned_on_postgres() {
    let (store, guard) = postgres_alone().await;
    a_client_continues_at_its_cursor_until_changes_are_pruned(store, guard).await;
}

async fn a_client_continues_at_its_cursor_until_changes_are_pruned(store: Store, guard: Guard) {
    commit(&store, vec![change("before", 1)]).await;
    let start = store.change_cursor(&store.newest_change().await.unwrap());
    for version in 1..=5 {
        commit(&store, vec![change("a", version), change("b", version)]).await;
    }
    let mut cursor = start.clone();
    let mut read = Vec::new();
    while read.len() < 10 {
        // Each page is requested from another server.
        let server = guard.open_again().await;
        let position = server.read_change_cursor(&cursor).unwrap();
        let page = server.changes(&position, 3).await.unwrap().unwrap();
        assert!(page.entries.len() <= 3);
        read.extend(page.entries.into_iter().map(|entry| entry.change));
        cursor = server.change_cursor(&page.next);
    }
    let position = store.read_change_cursor(&start).unwrap();
    let page = store.changes(&position, 3).await.unwrap().unwrap();
    let first_page = store.change_cursor(&page.next);
    for key in ["a", "b"] {
        let versions = read.iter().filter(|change| change.key == key);
        let versions: Vec<i64> = versions.map(|change| change.version).collect();
        assert_eq!(versions, [1, 2, 3, 4, 5]);
    }
    without_retention(&guard).await.prune_feed().await.unwrap();
    for cursor in [start, first_page] {
        let position = store.read_change_cursor(&cursor).unwrap();
        assert!(store.changes(&position, 3).await.unwrap().is_none());
    }
    let position = store.read_change_cursor(&cursor).unwrap();
    let end = store.changes(&position, 3).await.unwrap().unwrap();
    assert!(end.entries.is_empty());
}

/// Checks that a position has a gap, and returns the keys of the changes that follow it.
pub(crate) async fn keys_after_gap(store: &Store, lost: &ClientPosition) -> Vec<String> {
    assert!(store.changes(lost, 1).await.unwrap().is_none());
    let position = store.position_after_gap(lost).await.unwrap();
    let changes = delivered(&mut store.tail_from("test", position)).await;
    changes.into_iter().map(|(key, _)| key).collect()
}

async fn changes_since_a_restore_follow_its_gap(Subject { store, .. }: Subject) {
    let saved = store.newest_change().await.unwrap();
    store.renew_incarnation().await.unwrap();
    commit(&store, vec![change("new", 1)]).await;
    assert_eq!(keys_after_gap(&store, &saved).await, ["new"]);
}

async fn a_restored_position_continues_within_a_transaction(Subject { store, .. }: Subject) {
    commit(&store, vec![change("read", 1), change("waiting", 1)]).await;
    commit(&store, vec![change("new", 1)]).await;
    let restored = ClientPosition::restored(1);
    assert_eq!(keys_after_gap(&store, &restored).await, ["waiting", "new"]);
}

#[tokio::test]
async fn a_search_by_time_allows_for_a_clock_that_was_set_back() {
    let (store, _guard) = sqlite().await;
    let keys = ["old", "wanted", "set back", "new"];
    commit(&store, keys.map(|key| change(key, 1)).into()).await;
    for (key, minutes) in [("old", 120_i64), ("set back", 30)] {
        let sql = "UPDATE stanchion_store.feed SET at_us = at_us - $2 * 60000000 WHERE key = $1";
        let backdate = Query::new("test", sql).bind(key.to_owned()).bind(minutes);
        backdate.execute(&store).await.unwrap();
    }
    let since = store.clock().now().saturating_sub(Duration::from_mins(10));
    let position = store.position_before(since).await.unwrap();
    assert_eq!(
        delivered(&mut store.tail_from("test", position)).await,
        expected(&[("wanted", 1), ("set back", 1), ("new", 1)])
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_first_unread_entry_on_postgres_can_be_older_than_a_read_one() {
    let (store, _guard) = postgres().await;
    let first_unread = async |position: &ClientPosition| {
        let mut snapshot = backend(&store).begin().await.unwrap();
        position.first_unread_postgres(&mut snapshot).await.unwrap()
    };
    commit(&store, vec![change("read", 1)]).await;
    let mut slow = store.begin().await.unwrap();
    append(&mut slow, vec![change("slow", 1), change("slow", 2)]).await;
    commit(&store, vec![change("fast", 1)]).await;
    let position = store.newest_change().await.unwrap();
    assert_eq!(first_unread(&position).await, None);
    slow.commit().await.unwrap();
    assert_eq!(first_unread(&position).await, Some(2));
    let page = store.changes(&position, 1).await.unwrap().unwrap();
    assert_eq!(first_unread(&page.next).await, Some(3));
}
