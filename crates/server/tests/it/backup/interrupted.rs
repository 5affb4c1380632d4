//! Backups and restores that are interrupted. They use only the tables of `store`.
#![expect(clippy::unwrap_used, reason = "an unexpected error fails the test")]

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use stanchion::backup::{
    Archive, ArchiveError, Counts, Event, Manifest, NewArchive, Schema, Target,
};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::feed::{Change, Kind, append};
use stanchion_store::objects::{ObjectKey, Objects};
use stanchion_store::{MIGRATIONS, Store, StoreConfig, StoreError};
use stanchion_testkit::{
    DatabaseKind, Fixture, Postgres, TempDir, TestDatabase, assert_matches, on_both_databases,
};
use tokio::sync::Notify;

on_both_databases! {
    an_interrupted_backup_leaves_nothing_and_can_be_repeated
    unreadable_objects_are_reported_and_the_others_are_copied
    #[ignore = "needs PostgreSQL"]
    an_interrupted_restore_to_sqlite_or_postgres_can_be_repeated
    #[ignore = "needs PostgreSQL"]
    durable_consumers_learn_of_a_restore_to_sqlite_or_postgres
}

const SCHEMA: Schema = Schema {
    migrations: &[MIGRATIONS],
    excluded: &[
        "stanchion_store_feed_pending",
        "stanchion_store_feed_pruned",
        "stanchion_store_timelines",
        "stanchion_store_collection_pauses",
        "stanchion_store_heartbeats",
        "stanchion_store_feed.xid",
        "stanchion_store_instance.cluster",
        "stanchion_store_instance.written_by",
    ],
    missing_objects: "SELECT DISTINCT key FROM stanchion_store_object_references
        WHERE key NOT IN (SELECT key FROM archived_objects) ORDER BY key",
    damaged_objects: "SELECT key, bytes FROM archived_objects WHERE bytes = 0",
    positions: |_| Ok(Vec::new()),
};

const OBJECTS: u64 = 20;

/// A database and its object store, to be backed up.
struct Source {
    directory: TempDir,
    store: Store,
    objects: Objects,
    _database: TestDatabase,
}

impl Fixture for Source {
    async fn on(kind: DatabaseKind) -> Self {
        let database = TestDatabase::on(kind).await;
        let store = use_database(&database.url()).await.unwrap();
        let directory = TempDir::new().unwrap();
        let objects = format!("file:{}", directory.path().join("media").display());
        let objects = Objects::open(&store, &objects, &[]).unwrap();
        let owner = Ids::new(Clock::system(), Entropy::system()).next();
        let keys = (0..OBJECTS).map(|n| format!("o-{n}").parse().unwrap());
        let keys: Vec<ObjectKey> = keys.collect();
        let mut tx = store.begin().await.unwrap();
        Objects::hold(&mut tx, owner, &keys).await.unwrap();
        tx.commit().await.unwrap();
        for key in &keys {
            let bytes = Bytes::from(key.to_string());
            assert!(objects.put(key, bytes).await.unwrap());
        }
        Self {
            directory,
            store,
            objects,
            _database: database,
        }
    }
}

impl Source {
    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    async fn back_up(&self, name: &str, interrupt: bool) -> Option<Manifest> {
        let path = self.path(name);
        let new = NewArchive::open(path.to_str().unwrap(), &[], self.directory.path()).unwrap();
        let data = (&self.store, &self.objects);
        until(interrupt, async |on_event| {
            new.create(data, &SCHEMA, on_event).await
        })
        .await
    }

    async fn restore(&self, name: &str, url: &str, interrupt: bool) -> Option<Manifest> {
        let archive = Archive::open(self.path(name).to_str().unwrap(), &[]).unwrap();
        let target = self.target(url).await.unwrap();
        let directory = self.directory.path();
        until(interrupt, async |on_event| {
            let restored = archive.restore(Some(&target), &SCHEMA, directory, |_| Ok(()), on_event);
            restored.await
        })
        .await
    }

    async fn target(&self, url: &str) -> Result<Target, ArchiveError> {
        let media = format!("file:{}", self.path("restored-media").display());
        let sources = (Clock::system(), Entropy::system());
        Target::open(StoreConfig::new(url), sources, (&media, &[])).await
    }
}

/// Runs an operation. With `interrupt`, drops it after its first object, as a signal does.
async fn until(
    interrupt: bool,
    run: impl AsyncFnOnce(&mut (dyn FnMut(Event) + Send)) -> Result<Manifest, ArchiveError>,
) -> Option<Manifest> {
    let copied = Notify::new();
    let mut on_event = |event| {
        if let Event::Objects(Counts { objects: 1.., .. }) = event {
            copied.notify_one();
        }
    };
    tokio::select! {
        biased;
        () = copied.notified(), if interrupt => None,
        done = run(&mut on_event) => Some(done.unwrap()),
    }
}

async fn an_interrupted_backup_leaves_nothing_and_can_be_repeated(source: Source) {
    assert!(source.back_up("monday", true).await.is_none());
    assert!(!source.path("monday").exists());
    let manifest = source.back_up("monday", false).await.unwrap();
    assert_eq!(manifest.counts.objects, OBJECTS);
    let directory = source.path("monday").metadata().unwrap();
    assert_eq!(directory.mode() & 0o777, 0o700);
    let again = NewArchive::open(source.path("monday").to_str().unwrap(), &[], Path::new("."));
    assert!(matches!(again, Err(ArchiveError::NotEmpty(_))));
}

/// Opens a database like a server that creates missing ones.
async fn use_database(url: &str) -> Result<Store, StoreError> {
    let clock = Clock::system();
    let entropy = Entropy::system();
    let store = Store::open(StoreConfig::new(url), clock, entropy).await?;
    store.migrate(&[MIGRATIONS]).await?;
    store.ready().await?;
    Ok(store)
}

async fn an_interrupted_restore_to_sqlite_or_postgres_can_be_repeated(source: Source) {
    source.back_up("monday", false).await.unwrap();
    let postgres = Postgres::shared().await.empty_database().await;
    let sqlite = format!("sqlite:{}", source.path("restored.db").display());
    for url in [sqlite.as_str(), postgres.url()] {
        assert!(source.restore("monday", url, true).await.is_none());
        let used = use_database(url).await;
        assert_matches!(used, Err(StoreError::IncompleteRestore(_)));
        source.restore("monday", url, false).await.unwrap();
        use_database(url).await.unwrap();
        let refused = source.target(url).await;
        assert!(matches!(refused, Err(ArchiveError::TargetInUse(_))));
    }
}

/// Replaces a file by a link to itself, which no user can read.
fn make_unreadable(path: &Path) {
    std::fs::remove_file(path).unwrap();
    std::os::unix::fs::symlink(path, path).unwrap();
}

async fn unreadable_objects_are_reported_and_the_others_are_copied(source: Source) {
    let directory = source.directory.path();
    let data = (&source.store, &source.objects);
    let new = |name: &str| NewArchive::open(source.path(name).to_str().unwrap(), &[], directory);
    let mut missing = Vec::new();
    let mut on_event = |event| missing.extend(missing_key(event));

    make_unreadable(&source.path("media/o-7"));
    let created = new("monday").unwrap();
    let created = created.create(data, &SCHEMA, &mut on_event).await;
    assert_eq!(created.unwrap().counts.objects, OBJECTS - 1);
    make_unreadable(&source.path("monday/objects/o-8"));
    let backup = Archive::open(source.path("monday").to_str().unwrap(), &[]).unwrap();
    let checked = backup.restore(None, &SCHEMA, directory, |_| Ok(()), &mut on_event);
    checked.await.unwrap();

    std::fs::remove_dir_all(source.path("media")).unwrap();
    std::os::unix::fs::symlink("media", source.path("media")).unwrap();
    let failed = new("tuesday").unwrap();
    let failed = failed.create(data, &SCHEMA, &mut on_event).await;
    // Without the whole object store, the backup fails.
    assert_matches!(failed, Err(ArchiveError::Unreadable { .. }));
    assert_eq!(missing, ["o-7", "o-7", "o-8"]);
}

fn missing_key(event: Event) -> Option<String> {
    match event {
        Event::Missing(key) => Some(key),
        Event::Objects(_) => None,
    }
}

async fn durable_consumers_learn_of_a_restore_to_sqlite_or_postgres(source: Source) {
    let change = Change {
        topic: "thing".into(),
        key: "key".to_owned(),
        version: 1,
        kind: Kind::Updated,
        state: None,
    };
    let mut tx = source.store.begin().await.unwrap();
    append(&mut tx, vec![change]).await.unwrap();
    tx.commit().await.unwrap();
    let position = source.store.newest_change().await.unwrap();
    assert!(source.store.changes(&position, 1).await.unwrap().is_some());
    source.back_up("monday", false).await.unwrap();
    let postgres = Postgres::shared().await.empty_database().await;
    let sqlite = format!("sqlite:{}", source.path("restored.db").display());
    for url in [sqlite.as_str(), postgres.url()] {
        source.restore("monday", url, false).await.unwrap();
        let restored = use_database(url).await.unwrap();
        assert_ne!(restored.incarnation(), source.store.incarnation());
        assert!(restored.changes(&position, 1).await.unwrap().is_none());
    }
}
