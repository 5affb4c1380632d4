use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::objects::{
    Collected, IfAlive, Inbox, ObjectKey, Objects, ObjectsError, Wanted,
};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};
use stanchion_testkit::{
    Azure, Direction, Proxy, S3, TempDir, assert_contains, assert_matches, eventually,
    on_both_databases,
};
use tokio::task::JoinHandle;

use crate::databases::{Guard, Subject};

on_both_databases! {
    an_object_is_written_once_and_read_in_parts
    a_large_file_is_uploaded_atomically
    unreferenced_objects_are_collected_after_the_grace_period
    staged_objects_are_adopted_or_collected
    a_failed_deletion_does_not_delay_others
    referenced_objects_are_never_collected
    only_the_owner_of_a_store_deletes_objects
    a_snapshot_of_the_owner_deletes_no_objects
    a_store_without_the_newest_objects_gets_no_owner
    of_two_stores_only_the_first_to_be_written_is_used
    #[ignore = "needs moto (S3)"]
    a_slow_deletion_in_s3_delays_only_its_own_object
}

/// A grace period that is longer than any test.
const HOUR: Duration = Duration::from_hours(1);
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

fn open(store: &Store, directory: &TempDir) -> Objects {
    let url = format!("file:{}", directory.path().display());
    Objects::open(store, &url, &[]).unwrap()
}

fn key(text: &str) -> ObjectKey {
    text.parse().unwrap()
}

fn ids() -> Ids {
    Ids::new(Clock::system(), Entropy::system())
}

async fn read(objects: &Objects, key: &ObjectKey, wanted: Wanted) -> Result<Vec<u8>, ObjectsError> {
    let found = objects.get(key, wanted).await?;
    let parts: Vec<Bytes> = found.stream.try_collect().await?;
    Ok(parts.concat())
}

/// Writes a small object, and returns whether it is new.
async fn put(objects: &Objects, key: &ObjectKey) -> bool {
    objects.put(key, Bytes::from("bytes")).await.unwrap()
}

async fn assert_missing(objects: &Objects, key: &ObjectKey) {
    let found = objects.get(key, Wanted::All).await;
    assert_matches!(found, Err(ObjectsError::NotFound));
}

async fn try_hold(store: &Store, owner: Uuid, key: &ObjectKey) -> Result<(), StoreError> {
    let mut tx = store.begin().await.unwrap();
    // A repeated key has no effect.
    Objects::hold(&mut tx, owner, &[key.clone(), key.clone()]).await?;
    tx.commit().await
}

/// Adds a reference, after a deletion in progress.
async fn hold(store: &Store, owner: Uuid, key: &ObjectKey) {
    eventually("nobody deletes the object", TEST_TIMEOUT, || async {
        match try_hold(store, owner, key).await {
            Ok(()) => true,
            Err(StoreError::Busy(_)) => false,
            Err(error) => panic!("{error}"),
        }
    })
    .await;
}

async fn release(store: &Store, owner: Uuid) {
    let mut tx = store.begin().await.unwrap();
    Objects::release(&mut tx, owner).await.unwrap();
    tx.commit().await.unwrap();
}

async fn an_object_is_written_once_and_read_in_parts(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let key = key("media/ab/cd.jpeg");
    writes_once_and_reads_parts(&objects, &key).await;
    for (wanted, expected) in [
        (Wanted::Between(8, 50), "89"),
        (Wanted::Last(30), "0123456789"),
    ] {
        let bytes = read(&objects, &key, wanted).await.unwrap();
        assert_eq!(bytes, expected.as_bytes(), "{wanted:?}");
    }
    for wanted in [Wanted::Between(10, 12), Wanted::Last(0)] {
        let past = read(&objects, &key, wanted).await;
        assert_matches!(past, Err(ObjectsError::Range { bytes: 10 }));
    }
}

async fn writes_once_and_reads_parts(objects: &Objects, key: &ObjectKey) {
    assert_missing(objects, key).await;
    for (bytes, is_new) in [("0123456789", true), ("something else", false)] {
        assert_eq!(objects.put(key, Bytes::from(bytes)).await.unwrap(), is_new);
    }
    for (wanted, expected) in [
        (Wanted::All, "0123456789"),
        (Wanted::Between(2, 5), "234"),
        (Wanted::From(7), "789"),
        (Wanted::Last(3), "789"),
    ] {
        let bytes = read(objects, key, wanted).await.unwrap();
        assert_eq!(bytes, expected.as_bytes(), "{wanted:?}");
    }
    let past = read(objects, key, Wanted::From(10)).await;
    assert_matches!(past, Err(ObjectsError::Range { bytes: 10 }));
}

async fn uploads_a_large_file(objects: &Objects, key: &ObjectKey) {
    let file = tempfile::NamedTempFile::new().unwrap();
    let bytes: Vec<u8> = (0..11_000_003_u32)
        .map(|n| n.to_le_bytes()[n as usize % 3])
        .collect();
    std::fs::write(&file, &bytes).unwrap();
    assert!(objects.put_file(key, file.path()).await.unwrap());
    assert!(!objects.put_file(key, file.path()).await.unwrap());
    assert!(read(objects, key, Wanted::All).await.unwrap() == bytes);
}

async fn a_large_file_is_uploaded_atomically(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    uploads_a_large_file(&objects, &key("large")).await;
    let missing = objects
        .put_file(&key("none"), &directory.path().join("none"))
        .await;
    assert_matches!(missing, Err(ObjectsError::File(_)));
}

async fn staged_objects_are_adopted_or_collected(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let ids = ids();
    let adopted = key("adopted");
    let left = key("left");
    let owner = ids.next();
    let adopt = async |key: &ObjectKey| {
        let mut tx = store.begin().await.unwrap();
        let is_there = Objects::adopt(&mut tx, owner, key).await.unwrap();
        tx.commit().await.unwrap();
        is_there
    };
    assert!(!adopt(&adopted).await, "nothing was staged");
    for key in [&adopted, &left] {
        objects.stage(key).await.unwrap();
        assert!(put(&objects, key).await);
    }
    let collect = async |grace| objects.collect(grace, 10).await.unwrap();
    let nothing = Collected::default();
    assert_eq!(collect(HOUR).await, nothing, "the grace protects both");
    assert!(adopt(&adopted).await);
    let one = Collected {
        deleted: 1,
        ..nothing
    };
    assert_eq!(collect(Duration::ZERO).await, one);
    assert!(read(&objects, &adopted, Wanted::All).await.is_ok());
    assert!(!adopt(&left).await, "it was collected");
    // Staging a referenced object again does not affect the references.
    objects.stage(&adopted).await.unwrap();
    let kept = Collected { kept: 1, ..nothing };
    assert_eq!(collect(Duration::ZERO).await, kept);
    assert!(read(&objects, &adopted, Wanted::All).await.is_ok());
}

async fn unreferenced_objects_are_collected_after_the_grace_period(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let ids = ids();
    let shared = key("shared");
    let one = ids.next();
    let other = ids.next();
    for owner in [one, other] {
        hold(&store, owner, &shared).await;
        put(&objects, &shared).await;
    }
    let collect = async |grace| objects.collect(grace, 10).await.unwrap();
    let nothing = Collected::default();
    assert_eq!(collect(Duration::ZERO).await, nothing);
    release(&store, one).await;
    assert_eq!(
        collect(Duration::ZERO).await,
        Collected { kept: 1, ..nothing }
    );
    release(&store, other).await;
    assert_eq!(collect(HOUR).await, nothing);
    assert!(read(&objects, &shared, Wanted::All).await.is_ok());
    assert_eq!(
        collect(Duration::ZERO).await,
        Collected {
            deleted: 1,
            ..nothing
        }
    );
    assert_missing(&objects, &shared).await;
    assert_eq!(collect(Duration::ZERO).await, nothing);
}

async fn a_failed_deletion_does_not_delay_others(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    // The deletion fails, because the key is a directory that is not empty.
    std::fs::create_dir_all(directory.path().join("stuck/inside")).unwrap();
    for name in ["stuck", "other"] {
        let owner = ids().next();
        let key = key(name);
        hold(&store, owner, &key).await;
        if name == "other" {
            put(&objects, &key).await;
        }
        release(&store, owner).await;
    }
    let collected = objects.collect(Duration::ZERO, 10).await;
    assert_matches!(collected, Err(ObjectsError::Unavailable(_)));
    let collected = objects.collect(Duration::ZERO, 10).await.unwrap();
    assert_eq!(collected.deleted, 1);
    assert_missing(&objects, &key("other")).await;
}

/// Several owners write, use and release the same objects, while a collector without grace period
/// runs.
async fn referenced_objects_are_never_collected(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    // Between the first reference and its object, an unclaimed store looks like the wrong one.
    objects.claim().await.unwrap();
    let done = Arc::new(AtomicBool::new(false));
    let collector = tokio::spawn({
        let objects = objects.clone();
        let done = Arc::clone(&done);
        async move {
            let mut deleted = 0;
            while !done.load(Ordering::SeqCst) {
                deleted += objects.collect(Duration::ZERO, 10).await.unwrap().deleted;
                tokio::task::yield_now().await;
            }
            deleted
        }
    });
    let owners = (0..3).map(|owner: usize| {
        let store = store.clone();
        let objects = objects.clone();
        let ids = ids();
        tokio::spawn(async move {
            for round in 0..60 {
                let key = key(&format!("object-{}", (owner + round) % 2));
                let me = ids.next();
                hold(&store, me, &key).await;
                put(&objects, &key).await;
                tokio::task::yield_now().await;
                assert_eq!(read(&objects, &key, Wanted::All).await.unwrap(), b"bytes");
                release(&store, me).await;
            }
        })
    });
    for owner in owners.collect::<Vec<_>>() {
        owner.await.unwrap();
    }
    done.store(true, Ordering::SeqCst);
    assert!(
        collector.await.unwrap() > 0,
        "nothing was collected meanwhile"
    );
}

/// A second database refers to the same objects, like a copy of the first one.
async fn only_the_owner_of_a_store_deletes_objects(Subject { store, guard }: Subject) {
    let (copy, _guard) = match guard {
        Guard::File(_) => crate::databases::sqlite().await,
        _ => crate::databases::postgres().await,
    };
    let directory = TempDir::new().unwrap();
    let original = open(&store, &directory);
    let copied = open(&copy, &directory);
    let owner = ids().next();
    let key = key("shared");
    for store in [&store, &copy] {
        hold(store, owner, &key).await;
    }
    assert!(put(&original, &key).await);
    original.claim().await.unwrap();
    release(&copy, owner).await;
    for refused in [
        copied.collect(Duration::ZERO, 10).await.map(|_| ()),
        copied.tidy(Duration::ZERO).await.map(|_| ()),
        copied.claim().await,
    ] {
        assert_matches!(refused, Err(ObjectsError::NotOwner { .. }));
    }
    assert!(read(&original, &key, Wanted::All).await.is_ok());

    let take = async || copied.take_ownership(IfAlive::Refuse).await.unwrap();
    assert!(take().await.is_some());
    assert_eq!(take().await, None);
    assert_eq!(copied.collect(Duration::ZERO, 10).await.unwrap().deleted, 1);
    release(&store, owner).await;
    let refused = original.collect(Duration::ZERO, 10).await;
    assert_matches!(refused, Err(ObjectsError::NotOwner { .. }));
}

async fn a_snapshot_of_the_owner_deletes_no_objects(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let key = key("photo");
    objects.stage(&key).await.unwrap();
    assert!(put(&objects, &key).await);
    objects.take_ownership(IfAlive::Refuse).await.unwrap();
    objects.check_owner().await.unwrap();

    let go_back = "UPDATE stanchion_store.object_heartbeats SET beats = beats - 1";
    Query::new("test", go_back).execute(&store).await.unwrap();
    let refused = objects.collect(Duration::ZERO, 10).await;
    assert_matches!(refused, Err(ObjectsError::NotOwner { .. }));
    objects.take_ownership(IfAlive::Force).await.unwrap();
    assert_eq!(
        objects.collect(Duration::ZERO, 10).await.unwrap().deleted,
        1
    );
}

#[tokio::test]
async fn a_store_is_taken_only_after_the_heartbeat_of_its_owner_has_expired() {
    let (store, guard) = crate::databases::sqlite().await;
    let (copy, _guard) = crate::databases::sqlite().await;
    let directory = TempDir::new().unwrap();
    let original = open(&store, &directory);
    let copied = open(&copy, &directory);
    original.claim().await.unwrap();
    tokio::time::pause();
    let heartbeat = directory.path().join("HEARTBEAT");
    let expired = Clock::system().now().saturating_sub(Duration::from_mins(2));
    let expire = || std::fs::write(&heartbeat, expired.as_micros().to_string()).unwrap();
    let take_after_a_minute = async || {
        stanchion_testkit::hold("heartbeats are due", Duration::from_secs(70)).await;
        copied.take_ownership(IfAlive::Refuse).await
    };
    let during_an_outage = async {
        take_after_a_minute().await.unwrap_err();
        std::fs::remove_file(guard.url().trim_start_matches("sqlite:")).unwrap();
        expire();
        take_after_a_minute().await
    };
    tokio::select! {
        () = original.heartbeat() => unreachable!(),
        taken = during_an_outage => assert!(matches!(taken, Err(ObjectsError::OwnerAlive { .. }))),
    }
    expire();
    // The servers of the copy do not keep the owner alive.
    tokio::select! {
        () = copied.heartbeat() => unreachable!(),
        taken = take_after_a_minute() => assert!(taken.unwrap().is_some()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_object_is_found_if_its_volume_returns_during_the_read() {
    let (store, _guard) = crate::databases::postgres().await;
    let directory = TempDir::new().unwrap();
    let away = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let key = key("photo");
    objects.record_identity().await.unwrap();
    assert!(put(&objects, &key).await);
    std::fs::rename(directory.path(), away.path()).unwrap();
    std::fs::create_dir(directory.path()).unwrap();
    let read = || objects.get_checked(&key, Wanted::All);
    assert_matches!(read().await, Err(ObjectsError::OtherStore));

    // The lock stops the read between the missing object and the check of the store.
    let mut tx = store.begin().await.unwrap();
    let lock = Query::new("test", "LOCK TABLE stanchion_store.object_store");
    lock.run_in(&mut tx, |_| Ok(())).await.unwrap();
    let mount = async {
        let sql = "SELECT 1 FROM pg_locks JOIN pg_database ON oid = database
            WHERE NOT granted AND datname = current_database()";
        eventually("the read waits", TEST_TIMEOUT, || async {
            let waiting = Query::new("test", sql).read(&store, |_| Ok(()));
            !waiting.await.unwrap().is_empty()
        })
        .await;
        std::fs::rename(away.path(), directory.path()).unwrap();
        tx.rollback().await.unwrap();
    };
    let (found, ()) = tokio::join!(read(), mount);
    assert_eq!(found.unwrap().bytes, 5);
}

async fn a_store_without_the_newest_objects_gets_no_owner(Subject { store, .. }: Subject) {
    let directory = TempDir::new().unwrap();
    let other_directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let other = open(&store, &other_directory);
    other.check_content().await.unwrap();
    for (name, age) in [("old", 1), ("lost", 2)] {
        let owner = Uuid::from_u128(age);
        let key = key(name);
        if name == "old" {
            assert!(put(&objects, &key).await);
        }
        hold(&store, owner, &key).await;
    }
    objects.claim().await.unwrap();
    for refused in [other.claim().await, other.check_content().await] {
        assert_matches!(refused, Err(ObjectsError::OtherStore));
    }
    std::fs::write(other_directory.path().join("OWNER"), "another database").unwrap();
    let refused = other.claim().await;
    assert_matches!(refused, Err(ObjectsError::OtherStore));
    let previous = other.take_ownership(IfAlive::Refuse).await;
    assert!(previous.unwrap().is_some());
    other.claim().await.unwrap();
    other.check_content().await.unwrap();
    hold(&store, ids().next(), &key("new")).await;
    let refused = other.check_content().await;
    assert_matches!(refused, Err(ObjectsError::OtherStore));
}

async fn of_two_stores_only_the_first_to_be_written_is_used(Subject { store, .. }: Subject) {
    let directories = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    let [one, other] = directories.each_ref().map(|path| open(&store, path));
    one.claim().await.unwrap();
    other.claim().await.unwrap();
    let (first, second) = match tokio::join!(one.record_identity(), other.record_identity()) {
        (Ok(()), Err(ObjectsError::OtherStore)) => (one, other),
        (Err(ObjectsError::OtherStore), Ok(())) => (other, one),
        results => panic!("{results:?}"),
    };
    first.check_identity().await.unwrap();
    for refused in [
        second.check_identity().await,
        second.check_content().await,
        second.claim().await,
    ] {
        assert_matches!(refused, Err(ObjectsError::OtherStore));
    }

    second.take_ownership(IfAlive::Refuse).await.unwrap();
    second.record_identity().await.unwrap();
    let refused = first.record_identity().await;
    assert_matches!(refused, Err(ObjectsError::OtherStore));
}

/// Stages an object in S3 behind a proxy.
async fn staged_in_s3(store: &Store) -> (S3, Proxy, Objects, ObjectKey) {
    let s3 = S3::start().await;
    let mut settings = s3.settings();
    let endpoint = settings
        .iter_mut()
        .find(|(name, _)| name == "AWS_ENDPOINT_URL");
    let (_, endpoint) = endpoint.unwrap();
    let proxy = Proxy::start(endpoint.trim_start_matches("http://"));
    *endpoint = format!("http://{}", proxy.addr());
    let objects = Objects::open(store, &s3.url("here"), &settings).unwrap();
    let key = key("staged");
    objects.stage(&key).await.unwrap();
    assert!(put(&objects, &key).await);
    (s3, proxy, objects, key)
}

/// Collects while the object store does not respond, until the deletion has begun.
async fn collects_in_vain(
    proxy: &Proxy,
    objects: &Objects,
    key: &ObjectKey,
) -> JoinHandle<Result<Collected, ObjectsError>> {
    // The collector needs responses before it begins the deletion.
    proxy.delay(Duration::from_secs(1));
    let collector = objects.clone();
    let collecting = tokio::spawn(async move {
        loop {
            // A concurrent `stage` can hold the lock.
            match collector.collect(Duration::ZERO, 10).await {
                Ok(Collected { deleted: 0, .. }) => tokio::task::yield_now().await,
                ended => return ended,
            }
        }
    });
    eventually("the object is doomed", TEST_TIMEOUT, || async {
        match objects.stage(key).await {
            Err(StoreError::Busy(_)) => true,
            staged => {
                staged.unwrap();
                false
            }
        }
    })
    .await;
    proxy.drop_bytes(Direction::Both);
    collecting
}

async fn a_slow_deletion_in_s3_delays_only_its_own_object(Subject { store, .. }: Subject) {
    let (_s3, proxy, objects, key) = staged_in_s3(&store).await;
    let collecting = collects_in_vain(&proxy, &objects, &key).await;
    let owner = ids().next();
    let other = async { try_hold(&store, owner, &self::key("other")).await };
    tokio::time::timeout(Duration::from_secs(5), other)
        .await
        .expect("a write beside the deletion")
        .unwrap();
    let staged = objects.stage(&key).await;
    assert_matches!(staged, Err(StoreError::Busy(_)));
    let mut tx = store.begin().await.unwrap();
    assert!(!Objects::adopt(&mut tx, owner, &key).await.unwrap());
    tx.rollback().await.unwrap();
    assert!(!collecting.is_finished());
    proxy.heal();
    let collected = collecting.await.unwrap();
    // The library retries within its timeout.
    assert_eq!(collected.unwrap().deleted, 1);
    hold(&store, owner, &key).await;
    assert!(put(&objects, &key).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and moto (S3)"]
async fn another_collector_finishes_an_interrupted_deletion_in_s3_with_postgres() {
    let (store, guard) = crate::databases::postgres().await;
    let Guard::Database(database) = guard else {
        panic!("a database of PostgreSQL");
    };
    let (_s3, proxy, objects, key) = staged_in_s3(&store).await;
    collects_in_vain(&proxy, &objects, &key).await.abort();
    proxy.heal();
    // The mark is moved into the past, because the grace period applies before the first attempt.
    let earlier = "UPDATE stanchion_store.objects SET marked_at = marked_at - interval '2 hours'";
    database.psql(earlier).await;
    let nothing = objects.collect(HOUR, 10).await.unwrap();
    assert_eq!(
        nothing,
        Collected::default(),
        "the other one may still be at it"
    );
    let later = "UPDATE stanchion_store.objects SET doomed_at = doomed_at - interval '61 seconds'";
    database.psql(later).await;
    assert_eq!(objects.collect(HOUR, 10).await.unwrap().deleted, 1);
    assert_missing(&objects, &key).await;
    hold(&store, ids().next(), &key).await;
}

#[tokio::test]
async fn files_of_interrupted_uploads_are_removed() {
    let (store, _guard) = crate::databases::sqlite().await;
    let directory = TempDir::new().unwrap();
    let objects = open(&store, &directory);
    let key = key("media/object");
    put(&objects, &key).await;
    let left = directory.path().join("media/object#1");
    std::fs::write(&left, b"by").unwrap();
    let new = directory.path().join("media/object#2");
    std::fs::write(&new, b"byt").unwrap();
    let long_ago = std::fs::metadata(&left).unwrap().modified().unwrap() - 2 * HOUR;
    for path in [&left, &directory.path().join("media/object")] {
        let file = std::fs::File::options().write(true).open(path).unwrap();
        file.set_modified(long_ago).unwrap();
    }
    assert_eq!(objects.tidy(HOUR).await.unwrap(), 1);
    assert!(!left.exists() && new.exists());
    assert!(objects.get(&key, Wanted::All).await.is_ok());
}

/// Checks all operations on a cloud.
async fn keeps_objects(url: &str, settings: &[(String, String)]) {
    let (store, _guard) = crate::databases::sqlite().await;
    let objects = Objects::open(&store, url, settings).unwrap();
    let small = key("media/small.jpeg");
    writes_once_and_reads_parts(&objects, &small).await;
    uploads_a_large_file(&objects, &key("originals/large")).await;
    let owner = ids().next();
    hold(&store, owner, &small).await;
    release(&store, owner).await;
    let collected = objects.collect(Duration::ZERO, 10).await.unwrap();
    assert_eq!(collected.deleted, 1);
    assert_missing(&objects, &small).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs moto (S3)"]
async fn s3_keeps_objects() {
    let s3 = S3::start().await;
    keeps_objects(&s3.url("images/here"), &s3.settings()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Azurite"]
async fn azure_keeps_objects() {
    let azure = Azure::start().await;
    keeps_objects(&azure.url("images"), &azure.settings()).await;
}

/// Checks that every request fails with the description of the missing `root` and with its setting.
async fn assert_outage(objects: &Objects, inbox: &Inbox, root: &str) {
    let key = key("a");
    let large = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&large, vec![0; 5 << 20]).unwrap();
    let mut results = vec![
        objects.put(&key, Bytes::from("bytes")).await.map(drop),
        objects.put_file(&key, large.path()).await.map(drop),
        objects.get(&key, Wanted::From(1)).await.map(drop),
        objects.take_ownership(IfAlive::Force).await.map(drop),
        objects.claim().await,
        objects.ping().await,
    ];
    // So many failures would open the circuit breaker.
    for _ in 0..30 {
        results.push(objects.get(&key, Wanted::All).await.map(drop));
    }
    let expected = |setting| format!("the {root} does not exist: correct `{setting}`");
    for result in results {
        assert_contains(&result.unwrap_err().to_string(), &expected("media.store"));
    }
    let error = inbox.read("a").await.map(drop).unwrap_err();
    assert_contains(&error.to_string(), &expected("media.inbox"));
}

#[tokio::test]
async fn a_missing_directory_is_an_outage_until_it_returns() {
    let (store, _guard) = crate::databases::sqlite().await;
    let parent = TempDir::new().unwrap();
    let path = parent.path().join("media");
    let away = parent.path().join("away");
    let url = format!("file:{}", path.display());
    let objects = Objects::open(&store, &url, &[]).unwrap();
    let inbox = Inbox::open(&url, &[]).unwrap();
    std::fs::rename(&path, &away).unwrap();
    assert_outage(&objects, &inbox, &format!("directory {}", path.display())).await;
    assert!(!path.exists());
    std::fs::rename(&away, &path).unwrap();
    writes_once_and_reads_parts(&objects, &key("a")).await;
}

/// `url` exists, and `typo` does not.
async fn tells_missing_files_from_a_missing_root(
    (url, settings): (&str, &[(String, String)]),
    typo: &str,
    root: &str,
) {
    let (store, _guard) = crate::databases::sqlite().await;
    let objects = Objects::open(&store, typo, settings).unwrap();
    assert_outage(&objects, &Inbox::open(typo, settings).unwrap(), root).await;
    let error = Objects::probe(typo, settings).await.unwrap_err();
    assert_contains(&error.to_string(), root);
    Objects::probe(url, settings).await.unwrap();
    let inbox = Inbox::open(url, settings).unwrap();
    for name in ["a", "<Code>NoSuchBucket</Code>"] {
        let read = inbox.read(name).await.map(drop);
        assert_matches!(read, Err(ObjectsError::NotFound));
        assert_matches!(inbox.contains(name).await, Ok(false));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs moto (S3)"]
async fn a_missing_s3_bucket_is_an_outage() {
    let s3 = S3::start().await;
    let existing = (&*s3.url("images"), &*s3.settings());
    tells_missing_files_from_a_missing_root(existing, "s3://typo/images", "bucket typo").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Azurite"]
async fn a_missing_azure_container_is_an_outage() {
    let azure = Azure::start().await;
    let existing = (&*azure.url("images"), &*azure.settings());
    tells_missing_files_from_a_missing_root(existing, "az://typo/images", "container typo").await;
}

#[tokio::test]
async fn an_invalid_url_is_rejected() {
    let (store, _guard) = crate::databases::sqlite().await;
    for url in ["", "media", "ftp://host/", "s3://", "az:///prefix"] {
        let refused = Objects::open(&store, url, &[]);
        assert!(
            matches!(refused, Err(ObjectsError::Config(_))),
            "{url}: {refused:?}"
        );
    }
}
