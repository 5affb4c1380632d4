use std::time::Duration;

use stanchion_store::postgres::{query, query_scalar};
use stanchion_store::{Reserved, Store, StoreConfig, StoreError, Tx, TxKind};
use stanchion_testkit::{
    Certificate, Database, Postgres, PostgresOptions, Proxy, assert_contains, assert_matches,
    eventually, hold,
};

use crate::databases::{Guard, backend, migrated, open, postgres};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_lost_server_is_unavailable_until_it_returns() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let store = migrated(server.url()).await;
    let mut tail = store
        .tail("test", stanchion_store::feed::Start::Now)
        .await
        .unwrap();
    server.sigkill().await;
    let lost = store.ping().await.unwrap_err();
    assert!(lost.retry_after().is_some(), "{lost}");
    assert!(tail.poll().await.is_err());
    server.start_again().await;
    eventually(
        "the server responds again",
        Duration::from_secs(20),
        || async { store.ping().await.is_ok() },
    )
    .await;
    assert!(
        !tail.poll().await.unwrap().lagged,
        "a crash is no other history"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn waiting_calls_fail_with_the_reason_as_soon_as_the_server_is_unreachable() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let config = StoreConfig {
        acquire_timeout: Duration::from_mins(10),
        ..StoreConfig::new(server.url())
    };
    let store = open(config.clone()).await;
    server.sigkill().await;
    let refused = format!(
        "the database is unavailable: cannot connect to 127.0.0.1:{}: connection refused",
        server.port()
    );
    let postgres = backend(&store);
    let limit = Duration::from_secs(30);
    let write = || async {
        let write = query("SELECT 1").execute(postgres.pool()).await;
        StoreError::of_commit(write.unwrap_err()).to_string() == refused
    };
    eventually("a write fails without a connection", limit, write).await;
    assert_eq!(store.begin().await.unwrap_err().to_string(), refused);
    let opened = Store::connect(config).await;
    assert_eq!(opened.unwrap_err().to_string(), refused);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_pool_without_a_free_connection_is_busy() {
    let (_store, guard) = postgres().await;
    let store = guard
        .open_with(|config| config.acquire_timeout = Duration::from_millis(100))
        .await;
    let mut held = Vec::new();
    let refused = loop {
        match store.begin().await {
            Ok(tx) => held.push(tx),
            Err(error) => break error,
        }
        assert!(held.len() <= 6);
    };
    assert_matches!(refused, StoreError::Busy(_));
    drop(held);
    eventually(
        "a connection comes free",
        Duration::from_secs(5),
        || async { store.begin().await.is_ok() },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_connection_is_encrypted_and_the_server_verified() {
    let server = Postgres::start(PostgresOptions {
        tls: true,
        ..PostgresOptions::default()
    })
    .await;
    let address = format!("127.0.0.1:{}", server.port());
    let authority = server.authority();
    let config = |query: &str| StoreConfig::new(format!("postgres://postgres@{address}?{query}"));
    let verified = format!("sslmode=verify-full&sslrootcert={}", authority.display());
    open(config(&verified)).await.ping().await.unwrap();
    let other_name = format!("{verified}&host=db.example&hostaddr=127.0.0.1");
    for (query, state) in [
        (&*verified, "is encrypted and verified"),
        ("sslmode=require", "is encrypted, but NOT verified"),
        ("", "is encrypted, but NOT verified"),
        ("sslmode=verify-full", "UnknownIssuer"),
        ("sslmode=verify-full", "with `sslrootcert` in the URL"),
        ("sslrootcert=system", "UnknownIssuer"),
        (&other_name, "not valid for name"),
    ] {
        let lines = config(query).check_encryption().await.unwrap();
        assert!(lines[0].contains(state), "{query}: {lines:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn each_new_connection_reads_the_certificate_files_again() {
    let server = Postgres::start(PostgresOptions {
        tls: true,
        ..PostgresOptions::default()
    })
    .await;
    let config = StoreConfig::new(server.url());
    let postgres = stanchion_store::Postgres::open(&config, &stanchion_kernel::Clock::system())
        .await
        .unwrap();
    let _first = postgres.acquire().await.unwrap();
    std::fs::write(server.authority(), Certificate::for_loopback().authority).unwrap();
    let error = postgres.acquire().await.unwrap_err().to_string();
    assert!(error.contains("invalid peer certificate"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn required_channel_binding_refuses_a_login_without_it() {
    let server = Postgres::start(PostgresOptions {
        tls: true,
        ..PostgresOptions::default()
    })
    .await;
    let url = format!(
        "{}&channel_binding=require&connect_timeout=30",
        server.url()
    );
    let trusted = Store::connect(&url).await.unwrap_err();
    assert_contains(&trusted.to_string(), "channel binding");

    let database = server.empty_database().await;
    let require_password = "ALTER ROLE postgres PASSWORD 'secret';
        COPY (SELECT 'hostssl all all 127.0.0.1/32 scram-sha-256') TO PROGRAM 'cat > pg_hba.conf';
        SELECT pg_reload_conf()";
    database.psql(require_password).await;
    let url = format!("{url}&password=secret");
    eventually("the login is bound", Duration::from_secs(30), || async {
        Store::connect(&url).await.is_ok()
    })
    .await;
}

#[test]
fn connect_timeout_limits_the_wait_for_a_silent_server() {
    stanchion_testkit::in_clean_environment(|| {
        assert_eq!(wait_for_a_silent_server("connect_timeout=1").as_secs(), 1);
        assert_eq!(wait_for_a_silent_server("connect_timeout=40").as_secs(), 40);
        assert_eq!(wait_for_a_silent_server("connect_timeout=0").as_secs(), 5);
    });
}

/// Returns the time until the start fails, by a clock that skips all waiting.
#[tokio::main(flavor = "current_thread", start_paused = true)]
#[expect(clippy::disallowed_methods, reason = "only this clock is paused")]
async fn wait_for_a_silent_server(parameter: &str) -> Duration {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("postgres://u@{}?{parameter}", silent.local_addr().unwrap());
    let started = tokio::time::Instant::now();
    assert_matches!(Store::connect(url).await, Err(StoreError::Unavailable(_)));
    started.elapsed()
}

#[test]
fn url_parameters_that_would_be_ignored_are_rejected() {
    stanchion_testkit::in_clean_environment(reject_ignored_parameters);
}

#[tokio::main]
async fn reject_ignored_parameters() {
    for (url, named) in [
        ("postgres://h/d?ssl=true", "`ssl`"),
        ("postgres://h/d?ssl_mode=verify-full", "`ssl_mode`"),
        (
            "postgres://h/d?channel_binding=required",
            "`channel_binding`",
        ),
        ("postgres://h/d#?gssencmode=require", "`gssencmode`"),
        ("postgres://h/d?connect_timeout=5s", "`connect_timeout`"),
        ("postgres://h/d?sslmode=allow", "`sslmode`"),
        ("postgres://h/d?sslmode=verify-ca", "verify-full"),
        (
            "postgres://h/d?sslmode=require&sslrootcert=a",
            "verify-full",
        ),
        ("postgres://h/d?target_session_attrs=standby", "read-write"),
        (
            "postgres://h/d?options=--Lock-Timeout%3D0",
            "`lock_timeout`",
        ),
        ("postgres://a,b,c/d?port=1,2", "`port`"),
        ("postgres://h/d?password=a&secret=b", "`***`"),
        ("postgres://u:1?secret=@h/d", "%3F"),
        ("postgres://u:1/secret@h/d", "%2F"),
        (
            "postgres://h/d?sslmode=disable&sslrootcert=system",
            "verify-full",
        ),
        ("sqlite:/dev/null/shop.db?mode=ro", "parameters"),
        ("sqlite:/dev/null/shop.db?immutable", "parameters"),
        ("sqlite:file:/dev/null/shop.db", "a path"),
        ("sqlite::memory:", "a path"),
    ] {
        let opened = Store::connect(url).await;
        let is_named = matches!(&opened, Err(StoreError::Config(text)) if text.contains(named));
        assert!(is_named, "{url}: {opened:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_unreachable_server_is_unavailable() {
    let port = stanchion_testkit::free_port();
    let config = StoreConfig {
        acquire_timeout: Duration::from_millis(500),
        ..StoreConfig::new(format!("postgres://postgres@127.0.0.1:{port}/x"))
    };
    let refused = Store::connect(config).await;
    assert_matches!(refused, Err(StoreError::Unavailable(_)));
}

/// Creates a table whose rows make a commit slow.
const SLOW: &str = "
CREATE TABLE slow (n int);
CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(60); RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER waits AFTER INSERT ON slow DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait();
";

/// Waits for a session that matches the condition and terminates it.
async fn end_session(database: &Database, what: &str) {
    let end = format!(
        "SELECT count(pg_terminate_backend(pid, 5000)) FROM pg_stat_activity
        WHERE datname = current_database() AND application_name = 'stanchion' AND {what}"
    );
    let ended = || async { database.psql(&end).await.trim() == "1" };
    eventually("the session is ended", Duration::from_secs(20), ended).await;
}

async fn insert(tx: &mut Tx) -> Result<(), StoreError> {
    let TxKind::Postgres(connection) = tx.kind() else {
        panic!("PostgreSQL")
    };
    let insert = query("INSERT INTO slow VALUES (1)").execute(connection);
    Ok(insert.await.map(|_| ())?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_lost_session_makes_only_a_commit_unknown() {
    let (store, guard) = postgres().await;
    let Guard::Database(database) = guard else {
        panic!("a database")
    };
    database.psql(SLOW).await;
    let mut tx = store.begin().await.unwrap();
    insert(&mut tx).await.unwrap();
    end_session(&database, "state = 'idle in transaction'").await;
    let before = insert(&mut tx).await;
    assert_matches!(before, Err(StoreError::Unavailable(_)));
    let mut tx = store.begin().await.unwrap();
    insert(&mut tx).await.unwrap();
    let commit = tokio::spawn(tx.commit());
    end_session(&database, "state = 'active' AND wait_event = 'PgSleep'").await;
    let during = commit.await.unwrap();
    assert_matches!(during, Err(StoreError::CommitUnknown(_)));
    let stored = database.psql("SELECT count(*) FROM slow").await;
    assert_eq!(stored.trim(), "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn connections_to_a_dead_server_time_out_and_are_closed() {
    let (_store, guard) = postgres().await;
    let address = guard.url().split(['@', '/']).nth(3).map(str::to_owned);
    let address = address.expect("a URL with an address");
    let proxy = Proxy::start(address.as_str());
    let config = StoreConfig {
        acquire_timeout: Duration::from_millis(300),
        statement_timeout: Duration::from_millis(300),
        ..StoreConfig::new(guard.url().replace(&address, &proxy.addr().to_string()))
    };
    let store = open(config).await;
    store.ready().await.unwrap();
    let limit = Duration::from_secs(30);
    let held = store.begin().await.unwrap();
    let mut appending = store.begin().await.unwrap();
    let idle = store.begin().await.unwrap();
    idle.rollback().await.unwrap();
    let postgres = backend(&store);
    // Background tasks of the store can use further connections.
    let is_idle = || async { postgres.pool().num_idle() > 0 };
    eventually("another connection is idle", limit, is_idle).await;
    proxy.blackhole();
    let lost = tokio::time::timeout(limit, store.ping()).await;
    let lost = lost.expect("a response, though the server gives none");
    assert_matches!(lost, Err(StoreError::Unavailable(_)));
    let append = stanchion_store::feed::append(&mut appending, Vec::new());
    let appended = tokio::time::timeout(limit, append).await;
    assert_matches!(appended, Ok(Err(StoreError::Unavailable(_))));
    drop(appending);
    let committed = tokio::time::timeout(limit, held.commit()).await;
    let committed = committed.expect("a response, though the server gives none");
    assert_matches!(committed, Err(StoreError::CommitUnknown(_)));
    eventually("new connections are made", limit, || async {
        store.ping().await.is_ok() && store.begin().await.is_ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_file_size_limit_is_reported_as_a_full_disk() {
    let options = PostgresOptions {
        wal_segment_mb: 1,
        ..PostgresOptions::default()
    };
    let server = Postgres::start(options).await;
    let store = open(server.url()).await;
    let postgres = backend(&store);
    server.psql("CREATE TABLE grown (text text)").await;
    let grow = "INSERT INTO grown SELECT repeat('x', 1000) FROM generate_series(1, 4000)";
    server.psql(grow).await;
    // One file is larger than the limit already.
    server.bound_files(1 << 20).await;
    let refused = query(grow).execute(postgres.pool()).await;
    let refused = StoreError::from(refused.unwrap_err());
    assert_matches!(refused, StoreError::Full(_));
    server.unbound_files().await;
    query(grow).execute(postgres.pool()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_error_of_a_read_only_database_names_the_reason() {
    let (_store, guard) = postgres().await;
    let Guard::Database(database) = &guard else {
        panic!("a database")
    };
    let read_only = "DO $$ BEGIN EXECUTE format(
        'ALTER DATABASE %I SET default_transaction_read_only = on', current_database()); END $$";
    database.psql(read_only).await;
    let store = open(guard.url()).await;
    store.ready().await.unwrap();
    let refused = store.check_writable().await;
    let Err(StoreError::ReadOnly(reason)) = refused else {
        panic!("{refused:?}")
    };
    assert!(reason.contains("it is a standby, or"), "{reason}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_futures_of_statements_are_small() {
    let database = Postgres::shared().await.empty_database().await;
    let store = open(database.url()).await;
    let postgres = backend(&store);
    let large = || async {
        let state = [0_u8; 100_000];
        tokio::task::yield_now().await;
        Ok::<_, StoreError>(state.len())
    };
    let sizes = [
        size_of_val(&postgres.acquire()),
        size_of_val(&postgres.begin()),
        size_of_val(&postgres.timed("test", large())),
        size_of_val(&postgres.timed_commit("test", large())),
    ];
    // Each caller contains its future several times in a debug build, and the stack of a thread has
    // 2 MB.
    assert!(sizes.iter().all(|size| *size < 4_096), "{sizes:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_cancelled_begin_leaves_no_open_transaction() {
    let server = Postgres::shared().await;
    let database = server.empty_database().await;
    database.psql("CREATE TABLE written (n int)").await;
    let port = server.port();
    let proxy = Proxy::start(("127.0.0.1", port));
    let proxied = format!(":{}/", proxy.addr().port());
    let config = StoreConfig {
        max_connections: 2,
        ..StoreConfig::new(database.url().replace(&format!(":{port}/"), &proxied))
    };
    let store = open(config).await;
    let postgres = backend(&store);
    let write = || async {
        let write = query("INSERT INTO written VALUES (1)");
        write.execute(postgres.pool()).await.unwrap();
    };
    write().await;
    proxy.delay(Duration::from_millis(200));
    for _ in 0..4 {
        let cancelled = tokio::time::timeout(Duration::from_millis(50), postgres.begin()).await;
        assert!(cancelled.is_err());
    }
    proxy.delay(Duration::ZERO);
    for _ in 0..10 {
        write().await;
    }
    let written = database.psql("SELECT count(*) FROM written").await;
    assert_eq!(written.trim(), "11");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn open_connections_are_used_while_the_server_rejects_new_ones() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let config = StoreConfig {
        max_connections: 2,
        ..StoreConfig::new(server.url())
    };
    let store = open(config).await;
    let postgres = backend(&store);
    let held = [
        postgres.begin().await.unwrap(),
        postgres.begin().await.unwrap(),
    ];
    server.psql("ALTER ROLE CURRENT_USER NOLOGIN").await;
    let limit = Duration::from_secs(30);
    let rejected = || async { matches!(postgres.begin().await, Err(StoreError::Unavailable(_))) };
    eventually("new connections are rejected", limit, rejected).await;
    drop(held);
    let begun = || async { postgres.begin().await.is_ok() };
    eventually("a free connection is used", limit, begun).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_truncated_result_ends_with_a_whole_group() {
    let (store, _guard) = postgres().await;
    for (max_bytes, kept) in [(0, 3), (3_500, 6), (usize::MAX, 100)] {
        let numbers =
            query_scalar::<i32>("SELECT n, repeat('x', 1000) FROM generate_series(0, 99) AS n")
                .truncate(max_bytes, |row| row.try_get::<i32, _>(0).unwrap() % 3 == 0)
                .fetch_all(backend(&store).pool())
                .await;
        assert_eq!(numbers.unwrap(), (0..kept).collect::<Vec<_>>());
    }
}

#[test]
fn a_transaction_can_be_borrowed_across_threads() {
    fn assert_sync<T: Send + Sync>() {}
    assert_sync::<Tx>();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_reserved_connection_to_a_distant_server_is_opened_once_and_survives_a_pause() {
    let server = Postgres::shared().await;
    let database = server.empty_database().await;
    let port = server.port();
    let proxy = Proxy::start(("127.0.0.1", port));
    let proxied = format!(":{}/", proxy.addr().port());
    let config = StoreConfig {
        acquire_timeout: Duration::from_mins(1),
        ..StoreConfig::new(database.url().replace(&format!(":{port}/"), &proxied))
    };
    let store = open(config).await;
    let shared = backend(&store);
    let sales = shared.reserved(Reserved::Sales);
    proxy.delay(Duration::from_millis(100));
    let own_process = async || {
        // A shared connection is ready long before the reserved one has been opened or checked.
        drop(tokio::try_join!(shared.acquire(), shared.acquire()).unwrap());
        drop(sales.acquire().await.unwrap());
        let is_ready = || async { sales.pool().num_idle() == 1 };
        eventually(
            "the reserved connection is ready",
            Duration::from_secs(20),
            is_ready,
        )
        .await;
        query_scalar::<i32>("SELECT pg_backend_pid()")
            .fetch_one(sales.pool())
            .await
            .unwrap()
    };
    let first = own_process().await;
    hold("the pause", Duration::from_secs(2)).await;
    assert_eq!(own_process().await, first);
}
