use stanchion_testkit::SqliteFile;
use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_cache::{Changes, Invalidator};
use stanchion_store::feed::{Change, Entry, Kind, append_sqlite};
use stanchion_store::{MIGRATIONS, Store, StoreConfig, StoreError, TxKind};
use stanchion_testkit::eventually;
use tokio::task::JoinSet;

const SOON: Duration = Duration::from_secs(10);

async fn open(file: &SqliteFile) -> Store {
    let config = StoreConfig {
        // Only calls of `catch_up` start a read in time.
        feed_poll: Duration::from_mins(10),
        ..StoreConfig::new(file.url())
    };
    let store = Store::connect(config).await.unwrap();
    store.migrate(&[MIGRATIONS]).await.unwrap();
    store.ready().await.unwrap();
    store
}

async fn change(store: &Store, keys: std::ops::Range<usize>) {
    let changes: Vec<Change> = keys
        .map(|key| Change {
            topic: "thing".into(),
            key: key.to_string(),
            version: 1,
            kind: Kind::Updated,
            state: None,
        })
        .collect();
    let mut tx = store.begin().await.unwrap();
    let TxKind::Sqlite(sqlite, clock) = tx.kind() else {
        panic!("not an SQLite database")
    };
    let now = clock.now();
    let append = move |connection: &_| append_sqlite(connection, now, &changes);
    sqlite.run(append).await.unwrap();
    tx.commit().await.unwrap();
}

type Task = JoinSet<Result<Infallible, StoreError>>;
type Keys = Arc<Mutex<Vec<String>>>;

/// Follows the feed and collects the changed keys.
fn follow(invalidator: &Invalidator) -> (Task, Keys) {
    let keys = Arc::new(Mutex::new(Vec::new()));
    let invalidator = invalidator.clone();
    let seen = Arc::clone(&keys);
    let mut task = JoinSet::new();
    task.spawn(async move {
        let apply = |changes: Changes<'_>| {
            if let Changes::One(entry) = changes {
                seen.lock().unwrap().push(entry.change.key.clone());
            }
        };
        invalidator.follow(apply).await
    });
    (task, keys)
}

#[tokio::test]
async fn catching_up_applies_all_changes_that_other_processes_have_committed() {
    let file = SqliteFile::temporary();
    let here = open(&file).await;
    let elsewhere = open(&file).await;
    let invalidator = Invalidator::new(&here, Duration::ZERO);
    let (_task, keys) = follow(&invalidator);
    let age = invalidator.age();
    eventually("a first read", SOON, || async { age.is_followed() }).await;
    // The first range has more than one page.
    let mut expected = 0;
    for count in [5_000, 1, 1] {
        change(&elsewhere, expected..expected + count).await;
        expected += count;
        invalidator.catch_up().await.unwrap();
        assert_eq!(keys.lock().unwrap().len(), expected);
    }
}

#[tokio::test]
async fn concurrent_writes_are_applied_before_they_are_acknowledged() {
    let file = SqliteFile::temporary();
    let store = open(&file).await;
    let invalidator = Invalidator::new(&store, Duration::ZERO);
    let (_task, keys) = follow(&invalidator);
    let age = invalidator.age();
    eventually("a first read", SOON, || async { age.is_followed() }).await;
    let next = Arc::new(AtomicUsize::new(0));
    let mut writers = JoinSet::new();
    for _ in 0..8 {
        let store = store.clone();
        let invalidator = invalidator.clone();
        let keys = Arc::clone(&keys);
        let next = Arc::clone(&next);
        writers.spawn(async move {
            for _ in 0..20 {
                let key = next.fetch_add(1, Ordering::SeqCst);
                change(&store, key..key + 1).await;
                invalidator.catch_up().await.unwrap();
                assert!(keys.lock().unwrap().contains(&key.to_string()));
            }
        });
    }
    writers.join_all().await;
}

#[tokio::test]
async fn entries_become_unusable_when_the_invalidator_ends() {
    let file = SqliteFile::temporary();
    let store = open(&file).await;
    let invalidator = Invalidator::new(&store, Duration::from_mins(5));
    let (mut task, _) = follow(&invalidator);
    let age = invalidator.age();
    eventually("a first read", SOON, || async { age.is_followed() }).await;
    task.shutdown().await;
    assert!(!age.is_followed());
    invalidator.catch_up().await.expect("no cache is in use");
}

#[tokio::test]
async fn a_change_counts_as_applied_only_after_its_lookup_has_succeeded() {
    let file = SqliteFile::temporary();
    let store = open(&file).await;
    let invalidator = Invalidator::new(&store, Duration::ZERO);
    let is_broken = AtomicBool::new(true);
    let looked_up = AtomicUsize::new(0);
    let look_up = |entries: &[Entry]| {
        let result = if !entries.is_empty() && is_broken.load(Ordering::SeqCst) {
            Err(StoreError::Busy("no connection is free"))
        } else {
            looked_up.fetch_add(entries.len(), Ordering::SeqCst);
            Ok(())
        };
        std::future::ready(result)
    };
    let check = async {
        invalidator.started().await;
        change(&store, 0..1).await;
        assert!(invalidator.catch_up().await.is_err());
        is_broken.store(false, Ordering::SeqCst);
        let has_recovered = || async { invalidator.catch_up().await.is_ok() };
        eventually("the lookup is repeated", SOON, has_recovered).await;
        assert_eq!(looked_up.load(Ordering::SeqCst), 1);
    };
    tokio::select! {
        Err(error) = invalidator.follow_with(|_: Changes<'_>| {}, look_up) => panic!("{error}"),
        () = check => {}
    }
}
