use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use rusqlite::Connection;
use stanchion_store::{Backend, MIGRATIONS, Sqlite, Store, StoreConfig, StoreError};
use stanchion_testkit::assert_matches;

use crate::databases::{open, sqlite};

pub(crate) fn file(store: &Store) -> &Sqlite {
    match store.backend() {
        Backend::Sqlite(sqlite) => sqlite,
        Backend::Postgres(_) => panic!("SQLite was asked for"),
    }
}

async fn table(store: &Store) {
    let create = |connection: &Connection| -> Result<(), StoreError> {
        Ok(connection.execute_batch("CREATE TABLE t (n INTEGER PRIMARY KEY, text TEXT)")?)
    };
    file(store).write("create", create).await.unwrap();
}

async fn insert(store: &Store, n: i64) -> Result<(), StoreError> {
    let write = move |connection: &Connection| -> Result<(), StoreError> {
        connection.execute(
            "INSERT INTO t (n, text) VALUES (?1, hex(randomblob(2000)))",
            [n],
        )?;
        Ok(())
    };
    file(store).write("insert", write).await
}

async fn count(store: &Store) -> i64 {
    let read = |connection: &Connection| -> Result<i64, StoreError> {
        Ok(connection.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?)
    };
    file(store).read("count", read).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_of_a_group_fail_alone() {
    let (store, _guard) = sqlite().await;
    table(&store).await;
    let mut tasks = Vec::new();
    for n in 0..200_i64 {
        let store = store.clone();
        // Every fourth number occurs twice and violates the key.
        tasks.push(tokio::spawn(
            async move { insert(&store, n - n % 4 / 3).await },
        ));
    }
    let mut failed = 0;
    for task in tasks {
        failed += i64::from(task.await.unwrap().is_err());
    }
    assert_eq!((failed, count(&store).await), (50, 150));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_panics_is_undone_and_the_writer_goes_on() {
    let (store, _guard) = sqlite().await;
    table(&store).await;
    let write = |connection: &Connection| -> Result<(), StoreError> {
        connection.execute("INSERT INTO t (n) VALUES (1)", [])?;
        panic!("as a test");
    };
    assert!(file(&store).write("panic", write).await.is_err());
    insert(&store, 2).await.unwrap();
    assert_eq!(count(&store).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_of_many_rows_has_its_own_transaction_without_a_savepoint() {
    let (store, _guard) = sqlite().await;
    table(&store).await;
    let write = |result: Result<(), StoreError>| {
        move |connection: &Connection| {
            connection.execute("INSERT INTO t (n) VALUES (1)", [])?;
            assert!(connection.execute_batch("RELEASE write").is_err());
            result
        }
    };
    let failure = Err(StoreError::Conflict("as a test".to_owned()));
    let failed = file(&store).write_many("many", write(failure)).await;
    assert_matches!(failed, Err(StoreError::Conflict(_)));
    file(&store)
        .write_many("many", write(Ok(())))
        .await
        .unwrap();
    assert_eq!(count(&store).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_transaction_is_rolled_back() {
    let (_store, guard) = sqlite().await;
    let store = guard
        .open_with(|config| config.idle_transaction_timeout = Duration::from_millis(50))
        .await;
    table(&store).await;
    let held = store.begin().await.unwrap();
    insert(&store, 1).await.unwrap();
    assert_matches!(held.commit().await, Err(StoreError::Unavailable(_)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_locked_file_is_busy_and_loses_nothing() {
    let (_store, guard) = sqlite().await;
    let store = guard
        .open_with(|config| config.acquire_timeout = Duration::from_millis(100))
        .await;
    table(&store).await;
    let other = Connection::open(file(&store).path()).unwrap();
    other.execute_batch("BEGIN IMMEDIATE").unwrap();
    assert_matches!(insert(&store, 1).await, Err(StoreError::Busy(_)));
    assert_eq!(count(&store).await, 0, "reads go on");
    other.execute_batch("ROLLBACK").unwrap();
    // The lock timeout is short, so that a busy machine can cause further timeouts.
    stanchion_testkit::eventually(
        "the file is free again",
        Duration::from_secs(10),
        || async { insert(&store, 1).await.is_ok() },
    )
    .await;
    assert_eq!(count(&store).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_file_is_full_and_loses_nothing() {
    let (_store, guard) = sqlite().await;
    let store = guard
        .open_with(|config| config.max_bytes = 512 * 1024)
        .await;
    table(&store).await;
    let mut stored = 0;
    let refused = loop {
        match insert(&store, stored).await {
            Ok(()) => stored += 1,
            Err(error) => break error,
        }
    };
    assert_matches!(refused, StoreError::Full(_));
    assert_eq!(
        count(&store).await,
        stored,
        "what was acknowledged is there"
    );
    assert_matches!(insert(&store, stored).await, Err(StoreError::Full(_)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_read_has_a_timeout() {
    let (_store, guard) = sqlite().await;
    let store = guard
        .open_with(|config| config.statement_timeout = Duration::from_millis(50))
        .await;
    let endless = |connection: &Connection| -> Result<i64, StoreError> {
        let sql = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        Ok(connection.query_row(sql, [], |row| row.get(0))?)
    };
    let ended = file(&store).read("endless", endless).await;
    assert_matches!(ended, Err(StoreError::StatementTimeout));
    store.ping().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_handles_on_one_file_write_in_turns() {
    let (store, guard) = sqlite().await;
    table(&store).await;
    let other = guard.open_again().await;
    let mut tasks = Vec::new();
    for n in 0..100_i64 {
        let store = if n % 2 == 0 {
            store.clone()
        } else {
            other.clone()
        };
        tasks.push(tokio::spawn(async move { insert(&store, n).await }));
    }
    for task in tasks {
        task.await.unwrap().unwrap();
    }
    assert_eq!((count(&store).await, count(&other).await), (100, 100));
}

#[tokio::test]
async fn an_invalid_file_or_url_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("no.db");
    std::fs::write(
        &path,
        "this is no database at all, it is plain text".repeat(100),
    )
    .unwrap();
    for url in [
        format!("sqlite:{}", path.display()),
        "mysql://x".to_owned(),
        "sqlite:".to_owned(),
    ] {
        assert!(Store::connect(url).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_store_leaves_one_complete_file() {
    let (store, guard) = sqlite().await;
    table(&store).await;
    let reads_and_writes = (0..100).map(|n| {
        let store = store.clone();
        tokio::spawn(async move { (insert(&store, n).await, count(&store).await) })
    });
    let reads_and_writes: Vec<_> = reads_and_writes.collect();
    for task in reads_and_writes {
        task.await.unwrap().0.unwrap();
    }
    let path = file(&store).path().to_owned();
    let log = path.with_extension("db-wal");
    assert!(log.exists());
    let other = guard.open_again().await;
    store.close().await;
    assert!(log.exists(), "another process uses it");
    assert_matches!(insert(&store, 100).await, Err(StoreError::Unavailable(_)));
    assert_matches!(store.ping().await, Err(StoreError::Unavailable(_)));
    other.close().await;
    assert!(!log.exists());
    let copy = path.with_extension("copy");
    std::fs::copy(&path, &copy).unwrap();
    let rows = Connection::open(copy)
        .unwrap()
        .query_row("SELECT count(*) FROM t", [], |row| row.get(0));
    assert_eq!(rows, Ok(100));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_shrinks_after_a_long_reader() {
    const MIB: u64 = 1024 * 1024;
    let (store, _guard) = sqlite().await;
    table(&store).await;
    let reader = Connection::open(file(&store).path()).unwrap();
    reader.execute_batch("BEGIN").unwrap();
    let rows = reader.query_row("SELECT count(*) FROM t", [], |row| row.get(0));
    assert_eq!(rows, Ok(0));
    let add_8_mib = |connection: &Connection| -> Result<usize, StoreError> {
        Ok(connection.execute("INSERT INTO t (text) VALUES (zeroblob(8 << 20))", [])?)
    };
    for _ in 0..9 {
        file(&store).write("add", add_8_mib).await.unwrap();
    }
    assert!(file(&store).wal_bytes().unwrap() > 72 * MIB);
    drop(reader);
    // The first commit copies the log, and the second starts it again.
    insert(&store, 100).await.unwrap();
    insert(&store, 101).await.unwrap();
    assert_eq!(file(&store).wal_bytes(), Some(64 * MIB));
    assert_eq!(count(&store).await, 11);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closing_interrupts_a_survey() {
    let (store, _guard) = sqlite().await;
    let (started, wait) = tokio::sync::oneshot::channel();
    let endless = move |connection: &Connection| -> Result<i64, StoreError> {
        started.send(()).unwrap();
        let sql = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
        Ok(connection.query_row(sql, [], |row| row.get(0))?)
    };
    let surveying = store.clone();
    let survey = tokio::spawn(async move { file(&surveying).survey("endless", endless).await });
    wait.await.unwrap();
    store.close().await;
    assert!(survey.await.unwrap().is_err());
}

#[tokio::test]
async fn a_database_is_found_while_its_tables_are_only_in_the_log() {
    let (store, guard) = sqlite().await;
    let path = file(&store).path();
    assert_eq!(
        path.metadata().unwrap().len(),
        4096,
        "the file has no tables yet"
    );
    let config = StoreConfig {
        create: false,
        ..StoreConfig::new(guard.url())
    };
    open(config)
        .await
        .check_schema(&[stanchion_store::MIGRATIONS])
        .await
        .unwrap();
}

#[tokio::test]
async fn a_missing_database_is_created_only_on_request() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a #?%41").join("ü.db");
    let open = |create| {
        let config = StoreConfig {
            create,
            ..StoreConfig::new(format!("sqlite:{}", path.display()))
        };
        Store::connect(config)
    };
    let is_missing = |result| matches!(result, Err(StoreError::Missing(at)) if at == path);
    assert!(is_missing(open(false).await));
    assert!(!path.parent().unwrap().exists());
    let store = open(true).await.unwrap();
    assert!(
        is_missing(open(false).await),
        "a file without tables is not a database"
    );
    store.migrate(&[stanchion_store::MIGRATIONS]).await.unwrap();
    open(false).await.unwrap();
}

#[tokio::test]
async fn a_file_opens_after_a_crash_during_a_checkpoint() {
    let (store, _guard) = sqlite().await;
    store.migrate(&[MIGRATIONS]).await.unwrap();
    table(&store).await;
    let directory = tempfile::tempdir().unwrap();
    let copy = directory.path().join("copy.db");
    let path = file(&store).path().display().to_string();
    for suffix in ["", "-wal"] {
        let copy = format!("{}{suffix}", copy.display());
        std::fs::copy(format!("{path}{suffix}"), copy).unwrap();
    }
    // The first page contains the number of pages. It is already in the file, and the new pages are
    // only in the log.
    let first_page = std::fs::OpenOptions::new().write(true).open(&copy).unwrap();
    first_page
        .write_all_at(&10_000_u32.to_be_bytes(), 28)
        .unwrap();
    let copied = open(format!("sqlite:{}", copy.display())).await;
    assert_eq!(count(&copied).await, 0);
}
