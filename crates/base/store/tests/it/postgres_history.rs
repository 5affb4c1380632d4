//! The change feed after restores, crashes and failovers of PostgreSQL.

use std::process::Command;
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_store::feed::Start;
use stanchion_store::objects::{Objects, ObjectsError};
use stanchion_store::{Reserved, Store, StoreConfig};
use stanchion_testkit::{Postgres, PostgresOptions, Proxy, assert_matches, eventually};

use crate::databases::{Guard, backend, migrated, postgres_alone};
use crate::feed::{append, change, commit, delivered, expected, keys_after_gap, without_retention};

/// Uses transaction ids up to a number.
async fn use_ids_until(server: &Postgres, last: u64) {
    let until = format!(
        "DO $$ BEGIN WHILE pg_current_xact_id()::text::bigint < {last} LOOP COMMIT; END LOOP; END $$"
    );
    server.psql(&until).await;
}

async fn next_id(server: &Postgres) -> u64 {
    let id = server.psql("SELECT pg_current_xact_id()").await;
    id.trim().parse().unwrap()
}

/// Waits until all connections of the pool, and that of the feed, work again.
async fn reconnected(store: &Store) {
    eventually("the server responds", Duration::from_secs(30), || async {
        let pings = join_all((0..6).map(|_| store.ping())).await;
        let feed = backend(store).reserved(Reserved::Feed).probe().await;
        pings.iter().all(Result::is_ok) && feed.is_ok()
    })
    .await;
}

fn server(guard: &Guard) -> &Postgres {
    match guard {
        Guard::Server(server) => server,
        _ => panic!("a server"),
    }
}

/// Stops a server, so that it starts again as a standby.
async fn demote(server: &Postgres) {
    let signal = server.directory().join("data/standby.signal");
    let signal = format!("COPY (SELECT) TO '{}'", signal.display());
    server.psql(&signal).await;
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_dump_from_a_cluster_with_higher_transaction_ids_disturbs_no_consumer() {
    let old = Postgres::start(PostgresOptions::default()).await;
    let source = old.empty_database().await;
    let config = StoreConfig {
        feed_retention: Duration::ZERO,
        ..StoreConfig::new(source.url())
    };
    let store = migrated(config).await;
    use_ids_until(&old, 2_000).await;
    commit(&store, vec![change("pruned", 1)]).await;
    commit(&store, vec![change("restored", 1)]).await;
    eventually(
        "an old change is pruned",
        Duration::from_secs(20),
        || async { store.prune_feed().await.unwrap() > 0 },
    )
    .await;
    let saved = store.newest_change().await.unwrap();

    let young = Postgres::start(PostgresOptions::default()).await;
    let target = young.empty_database().await;
    target.psql(&source.dump().await).await;
    let restored = migrated(target.url()).await;
    assert_ne!(restored.incarnation(), store.incarnation());
    let mut tail = restored.tail("test", Start::Now).await.unwrap();
    assert_eq!(delivered(&mut tail).await, []);
    assert!(restored.changes(&saved, 1).await.unwrap().is_none());
    let saved = restored.newest_change().await.unwrap();
    commit(&restored, vec![change("new", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("new", 1)]));
    let page = restored.changes(&saved, 10).await.unwrap().unwrap();
    assert_eq!(page.entries.len(), 1);
    use_ids_until(&young, 4_000).await;
    assert_eq!(delivered(&mut tail).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn slow_waiting_changes_follow_the_gap_after_pg_upgrade() {
    let (store, guard) = postgres_alone().await;
    let server = server(&guard);
    commit(&store, vec![change("read", 1)]).await;
    let saved = store.newest_change().await.unwrap();
    commit(&store, vec![change("waiting", 1)]).await;

    server.upgrade().await;
    let upgraded = migrated(&server.url()).await;
    commit(&upgraded, vec![change("new", 1)]).await;
    assert_eq!(keys_after_gap(&upgraded, &saved).await, ["waiting", "new"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn another_postgres_cluster_keeps_the_feed_even_if_it_is_from_the_future() {
    let (store, guard) = postgres_alone().await;
    let server = server(&guard);
    let move_cluster =
        "UPDATE stanchion_store.instance SET cluster = 1, written_by = pg_current_xact_id()";
    let saved = store.newest_change().await.unwrap();
    commit(&store, vec![change("waiting", 1)]).await;
    server.psql(move_cluster).await;
    assert_eq!(keys_after_gap(&store, &saved).await, ["waiting"]);

    let dumped = "UPDATE stanchion_store.feed SET xid = '1000000'";
    server.psql(dumped).await;
    server.psql(move_cluster).await;
    assert!(store.is_new_from_dump().await.unwrap());
    let saved = saved.in_dump(backend(&store)).await.unwrap();
    assert_eq!(keys_after_gap(&store, &saved).await, ["waiting"]);
    assert!(!store.is_new_from_dump().await.unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn consumers_detect_that_postgres_was_replaced_by_an_older_copy() {
    let (store, guard) = postgres_alone().await;
    let server = server(&guard);
    let copy = |from: &str, to: &str| {
        let from = server.directory().join(from);
        let to = server.directory().join(to);
        let _missing = std::fs::remove_dir_all(&to);
        let copied = Command::new("cp").arg("-a").args([from, to]).status();
        assert!(copied.unwrap().success());
    };
    commit(&store, vec![change("before", 1)]).await;
    server.stop().await;
    copy("data", "copy");
    server.start_again().await;
    reconnected(&store).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    assert!(!tail.poll().await.unwrap().lagged);
    commit(&store, vec![change("lost", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("lost", 1)]));
    assert_eq!(
        without_retention(&guard).await.prune_feed().await.unwrap(),
        1
    );
    assert_eq!(delivered(&mut tail).await, []);
    let before = store.incarnation();
    let last = next_id(server).await;

    server.stop().await;
    copy("copy", "data");
    server.start_again().await;
    // The copy has as many transactions and changes again before the consumer continues.
    let other = migrated(&server.url()).await;
    commit(&other, vec![change("other", 1)]).await;
    use_ids_until(server, last + 10).await;
    reconnected(&store).await;
    assert!(tail.poll().await.unwrap().lagged);
    assert_ne!(store.incarnation(), before);
    commit(&other, vec![change("new", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("new", 1)]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn transaction_ids_that_postgres_uses_again_after_a_crash_hide_no_change() {
    let settings = [("wal_writer_delay", "10s"), ("checkpoint_timeout", "1d")];
    let options = PostgresOptions {
        settings: settings
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
        ..PostgresOptions::default()
    };
    let server = Postgres::start(options).await;
    let store = migrated(&server.url()).await;
    commit(&store, vec![change("before", 1)]).await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    // PostgreSQL forgets the ids only if it has not written its log since the rollbacks, and no
    // setting rules that out.
    for crash in 1..=5 {
        for _ in 0..20 {
            let mut tx = store.begin().await.unwrap();
            append(&mut tx, vec![change("rolled back", 1)]).await;
            tx.rollback().await.unwrap();
        }
        let used = next_id(&server).await;
        assert_eq!(delivered(&mut tail).await, []);
        server.sigkill().await;
        server.start_again().await;
        reconnected(&store).await;
        assert!(!tail.poll().await.unwrap().lagged);
        commit(&store, vec![change("after", crash)]).await;
        assert_eq!(delivered(&mut tail).await, expected(&[("after", crash)]));
        let newest = server
            .psql("SELECT max(xid::text::bigint) FROM stanchion_store.feed")
            .await;
        if newest.trim().parse::<u64>().unwrap() < used {
            return;
        }
    }
    panic!("PostgreSQL has used no transaction id again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_feed_is_not_read_from_a_standby_and_a_promotion_is_detected() {
    let (store, guard) = postgres_alone().await;
    let server = server(&guard);
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    demote(server).await;
    server.start_again().await;
    reconnected(&store).await;
    let rejected = tail.poll().await.unwrap_err();
    assert!(rejected.to_string().contains("standby"), "{rejected}");
    let before = store.incarnation();
    server.psql("SELECT pg_promote()").await;
    assert!(tail.poll().await.unwrap().lagged);
    assert_ne!(store.incarnation(), before);
    commit(&store, vec![change("after", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("after", 1)]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_role_without_administrative_functions_detects_a_dump_and_a_promotion() {
    let start = || Postgres::start(PostgresOptions::default());
    let (server, other) = tokio::join!(start(), start());
    let (source, target) = tokio::join!(server.empty_database(), other.empty_database());
    let store = migrated(source.restricted_url().await).await;
    assert!(!backend(&store).check_feed().await.unwrap());
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("before", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("before", 1)]));
    let superuser = migrated(source.url()).await;
    assert_eq!(superuser.incarnation(), store.incarnation());
    let directory = tempfile::tempdir().unwrap();
    let images = format!("file:{}", directory.path().display());
    let claim = async |store| Objects::open(store, &images, &[]).unwrap().claim().await;
    claim(&store).await.unwrap();

    // The copy has the same OID in its cluster.
    let url = target.restricted_url().await;
    target.psql(&source.dump().await).await;
    let copy = migrated(url).await;
    assert_matches!(claim(&copy).await, Err(ObjectsError::NotOwner { .. }));
    let mut copied = copy.tail("test", Start::Oldest).await.unwrap();
    assert_eq!(delivered(&mut copied).await, expected(&[("before", 1)]));

    demote(&server).await;
    server.start_again().await;
    server.psql("SELECT pg_promote()").await;
    reconnected(&store).await;
    assert!(tail.poll().await.unwrap().lagged);
    commit(&store, vec![change("after", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("after", 1)]));
    claim(&store).await.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_start_of_another_server_keeps_the_history_of_postgres() {
    let (store, guard) = postgres_alone().await;
    let mut tail = store.tail("test", Start::Now).await.unwrap();
    let incarnation = store.incarnation();
    let other = migrated(&server(&guard).url()).await;
    other.check_writable().await.unwrap();
    assert!(backend(&other).check_feed().await.unwrap());
    commit(&other, vec![change("new", 1)]).await;
    assert_eq!(delivered(&mut tail).await, expected(&[("new", 1)]));
    assert_eq!(store.incarnation(), incarnation);
    assert_eq!(other.incarnation(), incarnation);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn writes_follow_a_switchover_with_one_address_and_with_several_hosts() {
    let start = || Postgres::start(PostgresOptions::default());
    let (old, new) = tokio::join!(start(), start());
    let proxy = Proxy::start(("127.0.0.1", old.port()));
    let url = |hosts| format!("postgres://postgres@{hosts}/postgres");
    let both = url(format!("127.0.0.1:{},127.0.0.1:{}", old.port(), new.port()));
    let stores = [
        migrated(&url(proxy.addr().to_string())).await,
        migrated(&both).await,
        migrated(&format!("{both}?target_session_attrs=read-write")).await,
    ];
    tokio::join!(demote(&old), new.stop());
    // The second server becomes a standby with all data of the first one.
    let copy = r#"mv data own && cp -a "$0/data" . && cp own/postgresql.conf data"#;
    let mut shell = Command::new("sh");
    shell.args(["-c", copy]).arg(old.directory());
    assert!(
        shell
            .current_dir(new.directory())
            .status()
            .unwrap()
            .success()
    );
    tokio::join!(old.start_again(), new.start_again());
    reconnected(&stores[0]).await;
    reconnected(&stores[1]).await;
    let limit = Duration::from_secs(20);
    eventually("`read-write` rejects both standbys", limit, || async {
        let error = stores[2].ping().await.unwrap_err().to_string();
        error.matches("is read-only").count() == 2
    })
    .await;

    new.psql("SELECT pg_promote()").await;
    proxy.redirect(new.port());
    for store in &stores {
        eventually("all connections can write", limit, || async {
            let writes = join_all((0..12).map(|_| store.check_writable())).await;
            writes.iter().all(Result::is_ok)
        })
        .await;
    }
    let listeners = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'LISTEN%'";
    let listen = || async { new.psql(listeners).await == "3" };
    eventually("all stores listen to the new primary", limit, listen).await;
}
