//! Buckets in the service's own database.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::{join_all, poll_immediate};
use rusqlite::Connection;
use sqlx::{Connection as _, PgConnection};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::backend::{
    Backend as _, BucketStore, Database, LeaseId, LeaseRequest, Leased, LeasedConfig, Lender as _,
};
use stanchion_limiter::conformance::{
    Admission, CASES, History, LENDER_CASES, LenderSubject, Sharing, Subject, examine,
};
use stanchion_limiter::operation::{Operation, Response};
use stanchion_limiter::registration::Registration;
use stanchion_limiter::{Check, Limit, LimiterError, Rate, ServerCount};
use stanchion_store::postgres::{query, query_as};
use stanchion_store::query::Query;
use stanchion_store::{Backend as Kind, Store, StoreError};
use stanchion_testkit::{
    Postgres, PostgresOptions, SqliteFile, TestDatabase, assert_matches, eventually,
    on_both_databases,
};

use crate::calls::{allows, assert_overflow_is_strict, check, daily, left, try_check};
use crate::databases::{execute, store};

const DEADLINE: Duration = Duration::from_secs(30);
const ROOM: usize = 1_000_000;

/// Deletes all rows, so that all buckets are full.
async fn clear(store: &Store) {
    let on_sqlite = "DELETE FROM stanchion_limiter_buckets";
    execute(store, on_sqlite, "DELETE FROM stanchion_limiter.buckets").await;
}

/// Lets time pass for all buckets by moving their times into the past.
async fn age(store: Store, by: Duration) {
    let by_us = i64::try_from(by.as_micros()).expect("a short time");
    move_back(&store, by_us).await;
}

async fn move_back(store: &Store, by_us: i64) {
    match store.backend() {
        Kind::Sqlite(sqlite) => {
            let age = move |connection: &Connection| -> Result<(), StoreError> {
                let mut rows =
                    connection.prepare("SELECT id, state FROM stanchion_limiter_buckets")?;
                let rows = rows.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
                for (id, state) in rows.collect::<Result<Vec<(Vec<u8>, _)>, _>>()? {
                    let update = "UPDATE stanchion_limiter_buckets SET state = ?2 WHERE id = ?1";
                    connection.execute(update, (id, earlier(state, by_us)))?;
                }
                Ok(())
            };
            sqlite.write_unhinted("age", age).await.expect("aged");
        }
        Kind::Postgres(postgres) => {
            let rows = query_as("SELECT id, state FROM stanchion_limiter.buckets");
            let rows: Vec<(Vec<u8>, Vec<u8>)> =
                rows.fetch_all(postgres.pool()).await.expect("rows");
            for (id, state) in rows {
                let update = "UPDATE stanchion_limiter.buckets SET state = $2 WHERE id = $1";
                let update = query(update).bind(id).bind(earlier(state, by_us));
                update.execute(postgres.pool()).await.expect("aged");
            }
        }
    }
}

/// Subtracts a time from all times in a stored bucket: its own, and the end of each lease.
fn earlier(mut state: Vec<u8>, by_us: i64) -> Vec<u8> {
    let leases = (40..state.len()).step_by(32).map(|lease| lease + 24);
    for at in std::iter::once(32).chain(leases) {
        let moment = state[at..at + 8].try_into().expect("eight bytes");
        let moment = i64::from_le_bytes(moment) - by_us;
        state[at..at + 8].copy_from_slice(&moment.to_le_bytes());
    }
    state
}

on_both_databases! {
    the_database_conforms
    the_database_lends
    a_limit_that_was_created_while_the_clock_was_ahead_fills
    a_bucket_that_was_emptied_while_the_clock_was_ahead_refills
    most_checks_of_a_leased_limit_cost_no_write
    denials_and_lookups_cost_no_write
    two_servers_admit_the_limit_and_a_lost_transaction_one_burst_more
    only_rows_of_full_buckets_are_deleted
    keys_beyond_the_bound_of_a_limit_share_a_bucket_until_others_are_full
    a_key_gets_one_burst_from_a_server_with_room_and_one_without
    registered_servers_are_counted
}

async fn the_database_conforms(database: TestDatabase) {
    let here = store(&database.url()).await;
    let there = store(&database.url()).await;
    let subject = async || {
        clear(&here).await;
        let aged = here.clone();
        Subject {
            backend: Arc::new(Database::new(&here, ROOM)),
            other: Arc::new(Database::new(&there, ROOM)),
            newborn: Arc::new(Database::new(&there, ROOM)),
            pass: Arc::new(move |time| Box::pin(age(aged.clone(), time))),
            clock: Clock::system(),
            sharing: Sharing::Exact,
        }
    };
    examine(CASES, subject).await;
}

async fn the_database_lends(database: TestDatabase) {
    let store = store(&database.url()).await;
    let subject = async || {
        clear(&store).await;
        let aged = store.clone();
        LenderSubject {
            lender: Arc::new(Database::new(&store, ROOM)),
            pass: Arc::new(move |time| Box::pin(age(aged.clone(), time))),
        }
    };
    examine(LENDER_CASES, subject).await;
}

async fn a_bucket_that_was_emptied_while_the_clock_was_ahead_refills(database: TestDatabase) {
    let store = store(&database.url()).await;
    let database = Database::new(&store, ROOM);
    let limit = Limit::new("clock", Rate::new(1, Duration::from_mins(1)), 1).expect("a limit");
    assert!(allows(&database, &limit, "spent").await);
    let request = LeaseRequest {
        limit: &limit,
        key: "leased",
        id: LeaseId(Ids::new(Clock::system(), Entropy::system()).next()),
        tokens: 1,
        lifetime: Duration::from_secs(5),
        settled: &[],
    };
    database.lend(&request).await.expect("a lease");
    let two_hours_us = 7_200_000_000;
    move_back(&store, -two_hours_us).await;
    for key in ["spent", "leased"] {
        assert!(!allows(&database, &limit, key).await, "{key}");
        age(store.clone(), Duration::from_secs(70)).await;
        assert!(allows(&database, &limit, key).await, "{key}");
    }
}

async fn a_limit_that_was_created_while_the_clock_was_ahead_fills(database: TestDatabase) {
    let store = store(&database.url()).await;
    crate::calls::assert_limit_from_the_future_fills(&Database::new(&store, ROOM)).await;
}

fn leased(buckets: Arc<impl BucketStore + 'static>, servers: &ServerCount) -> Leased {
    let clock = Clock::system();
    let ids = Ids::new(clock.clone(), Entropy::system());
    let mut config = LeasedConfig::default();
    config.terms.servers = servers.clone();
    Leased::new(buckets, config, clock, ids).expect("valid terms")
}

/// Counts the operations of a database.
#[derive(Debug)]
struct Counted {
    database: Database,
    operations: AtomicU32,
}

#[async_trait]
impl BucketStore for Counted {
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError> {
        self.operations.fetch_add(1, Ordering::Relaxed);
        self.database.perform(operation).await
    }
}

async fn most_checks_of_a_leased_limit_cost_no_write(database: TestDatabase) {
    let store = store(&database.url()).await;
    let counted = Arc::new(Counted {
        database: Database::new(&store, ROOM),
        operations: AtomicU32::new(0),
    });
    let leased = leased(Arc::clone(&counted), &ServerCount::default());
    let limit = Limit::new("leased", Rate::per_second(1), 100_000).expect("a limit");
    for _ in 0..20_000 {
        assert!(allows(&leased, &limit, "k").await);
    }
    let operations = counted.operations.load(Ordering::Relaxed);
    assert!(operations < 1_000, "{operations} operations");
    leased.give_back_all().await.expect("returned");
    let left = left(&*counted, &limit, "k").await;
    assert!((80_000..80_100).contains(&left), "{left}");
}

async fn denials_and_lookups_cost_no_write(database: TestDatabase) {
    let store = store(&database.url()).await;
    let here = Database::new(&store, ROOM);
    let there = Database::new(&store, ROOM);
    let limit = daily("limit", 2);
    assert!(check(&here, &limit, "empty", 2).await.allowed);
    assert!(!allows(&there, &limit, "empty").await);
    assert!(allows(&here, &limit, "short").await);
    assert!(!check(&here, &limit, "short", 2).await.allowed);

    // This transaction has SQLite's writer, or the locks of all rows.
    let mut tx = store.begin().await.expect("a transaction");
    let lock = Query::new("test", "UPDATE stanchion_limiter.buckets SET state = state");
    lock.run_in(&mut tx, |_| Ok(())).await.expect("locked");
    for server in [&here, &there] {
        assert!(!allows(server, &limit, "empty").await);
        assert_eq!(left(server, &limit, "short").await, 1);
    }
    assert!(!check(&here, &limit, "short", 2).await.allowed);
    tx.commit().await.expect("unlocked");

    let reset = Check::reset(&limit, "empty").expect("a check");
    there.refund(reset).await.expect("a result");
    assert!(allows(&here, &limit, "empty").await);
    assert_eq!(left(&there, &limit, "empty").await, 1);
}

/// Lets a server take single tokens until none are left.
async fn drain(server: Leased, limit: Limit, history: Arc<History>) {
    let clock = Clock::system();
    loop {
        let sent = clock.boot();
        if !allows(&server, &limit, "k").await {
            return;
        }
        let decided = clock.boot();
        let cost = 1;
        history.add(Admission {
            sent,
            decided,
            cost,
        });
    }
}

/// The second half loses the transactions of the first, like a failover to a replica that has
/// received none of them.
async fn two_servers_admit_the_limit_and_a_lost_transaction_one_burst_more(database: TestDatabase) {
    let stores = [store(&database.url()).await, store(&database.url()).await];
    let count = ServerCount::new(NonZeroU16::new(2).expect("not zero"));
    let servers = stores
        .each_ref()
        .map(|store| leased(Arc::new(Database::new(store, ROOM)), &count));
    let burst = 5_000;
    let limit = Limit::new("shared", Rate::per_second(10), burst).expect("a limit");
    let history = Arc::new(History::default());
    let drain_all = async || {
        let drains = servers.iter().cloned();
        let drains = drains.map(|server| drain(server, limit.clone(), Arc::clone(&history)));
        drains.collect::<tokio::task::JoinSet<_>>().join_all().await;
        history.excess(&limit).tokens
    };
    assert_eq!(drain_all().await, 0);
    // A server may deny calls while the other one has unspent leases.
    assert!(history.admitted() >= burst / 2, "{}", history.admitted());
    clear(&stores[0]).await;
    eventually("the burst is granted again", DEADLINE, || async {
        drain_all().await > 0
    })
    .await;
    assert!(drain_all().await <= burst);
}

async fn only_rows_of_full_buckets_are_deleted(database: TestDatabase) {
    let store = store(&database.url()).await;
    let database = Arc::new(Database::new(&store, ROOM));
    let quick = Limit::new("quick", Rate::per_second(1_000_000), 1).expect("a limit");
    let slow = Limit::new("slow", Rate::new(1, Duration::from_hours(24)), 1).expect("a limit");
    // A check waits for at most a second, in which a busy machine cannot serve all of them.
    for first in (0..1_200).step_by(50) {
        let mut checks = tokio::task::JoinSet::new();
        for key in first..first + 50 {
            let database = Arc::clone(&database);
            let quick = quick.clone();
            checks.spawn(async move { allows(&*database, &quick, &key.to_string()).await });
        }
        assert!(checks.join_all().await.into_iter().all(|allowed| allowed));
    }
    assert!(allows(&*database, &slow, "k").await);
    // Rows remain for some minutes after their buckets are full.
    assert_eq!(database.prune().await.expect("pruned"), 0);
    execute(
        &store,
        "UPDATE stanchion_limiter_buckets SET full_at_us = full_at_us - 660000000",
        "UPDATE stanchion_limiter.buckets SET full_at = full_at - interval '11 minutes'",
    )
    .await;
    for deleted in [1_200, 0] {
        assert_eq!(database.prune().await.expect("pruned"), deleted);
    }
    assert!(!allows(&*database, &slow, "k").await, "this row remains");
}

async fn keys_beyond_the_bound_of_a_limit_share_a_bucket_until_others_are_full(
    database: TestDatabase,
) {
    let buckets = Database::new(&store(&database.url()).await, 3);
    let count = async || assert_eq!(buckets.prune().await.expect("pruned"), 0);
    assert_overflow_is_strict(&buckets, count).await;
}

async fn a_key_gets_one_burst_from_a_server_with_room_and_one_without(database: TestDatabase) {
    let here = store(&database.url()).await;
    let there = store(&database.url()).await;
    let roomy = Database::new(&here, ROOM);
    let crowded = Database::new(&there, 1);
    for round in 0..30 {
        let limit = daily(&format!("slow-{round}"), 1);
        assert!(allows(&crowded, &limit, "first").await);
        let both = tokio::join!(allows(&roomy, &limit, "k"), allows(&crowded, &limit, "k"));
        assert!(both.0 != both.1, "{both:?}");
    }
    let limit = daily("slow-0", 1);
    let late = Database::new(&there, 1);
    late.prune().await.expect("counted");
    assert!(allows(&late, &limit, "10.1.0.1").await && !allows(&late, &limit, "10.1.0.2").await);
}

async fn registered_servers_are_counted(database: TestDatabase) {
    let store = store(&database.url()).await;
    let ids = Ids::new(Clock::system(), Entropy::system());
    let register = || Registration::new(&store, ids.next(), ServerCount::default());
    let first = register();
    let second = register();
    let crashed = register();
    for (server, count) in [(&first, 1), (&second, 2), (&crashed, 3), (&first, 3)] {
        assert_eq!(server.renew().await.expect("registered").get(), count);
    }
    execute(
        &store,
        "UPDATE stanchion_limiter_servers SET seen_at_us = seen_at_us - 31000000",
        "UPDATE stanchion_limiter.servers SET seen_at = seen_at - interval '31 seconds'",
    )
    .await;
    assert_eq!(first.renew().await.expect("renewed").get(), 1);
    assert_eq!(second.renew().await.expect("renewed").get(), 2);
    second.end().await.expect("ended");
    assert_eq!(first.renew().await.expect("renewed").get(), 1);
    let count = ServerCount::default();
    let early = Registration::new(&store, ids.next(), count.clone());
    for server in [&early, &second] {
        server.renew().await.expect("registered");
    }
    early.count_new_servers().await.expect("counted");
    assert_eq!(count.get().get(), 3, "before the next renewal");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_locked_row_of_an_expired_server_on_postgres_does_not_delay_renewals() {
    let database = Postgres::shared().await.empty_database().await;
    let store = store(database.url()).await;
    let ids = Ids::new(Clock::system(), Entropy::system());
    let register = || Registration::new(&store, ids.next(), ServerCount::default());
    register().renew().await.expect("registered");
    database
        .psql("UPDATE stanchion_limiter.servers SET seen_at = now() - interval '1 hour'")
        .await;
    let mut client = PgConnection::connect(database.url())
        .await
        .expect("a session");
    let mut client = client.begin().await.expect("a transaction");
    let lock = sqlx::query("SELECT id FROM stanchion_limiter.servers FOR UPDATE");
    lock.execute(&mut *client).await.expect("locked");
    assert_eq!(register().renew().await.expect("registered").get(), 1);
    client.rollback().await.expect("rolled back");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_row_that_another_client_has_locked_on_postgres_delays_only_its_own_bucket() {
    let database = Postgres::shared().await.empty_database().await;
    let store = store(database.url()).await;
    let buckets = Database::new(&store, ROOM);
    let limit = Limit::new("limit", Rate::per_second(1), 1_000).expect("a limit");
    for key in ["locked", "free"] {
        assert!(allows(&buckets, &limit, key).await);
    }
    let mut client = PgConnection::connect(database.url())
        .await
        .expect("a session");
    let mut client = client.begin().await.expect("a transaction");
    let lock = "SELECT id FROM stanchion_limiter.buckets WHERE id = 'limit:locked' FOR UPDATE";
    let lock = sqlx::query(lock).execute(&mut *client).await;
    assert_eq!(lock.expect("locked").rows_affected(), 1);
    for _ in 0..5 {
        let (locked, free, new) = tokio::join!(
            try_check(&buckets, &limit, "locked", 1),
            allows(&buckets, &limit, "free"),
            allows(&buckets, &limit, "new"),
        );
        assert_matches!(locked, Err(LimiterError::Unavailable(_)));
        assert!(free && new);
    }
    client.rollback().await.expect("unlocked");
    assert!(allows(&buckets, &limit, "locked").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_stopped_postgres_is_unavailable_and_forgets_nothing() {
    let server = Postgres::start(PostgresOptions::default()).await;
    let database = server.empty_database().await;
    let store = store(database.url()).await;
    let buckets = Database::new(&store, ROOM);
    let limit = Limit::new("slow", Rate::new(1, Duration::from_hours(24)), 10).expect("a limit");
    assert!(check(&buckets, &limit, "k", 7).await.allowed);
    server.sigkill().await;
    let refused = try_check(&buckets, &limit, "k", 1).await;
    assert_matches!(refused, Err(LimiterError::Unavailable(_)));
    server.start_again().await;
    eventually("the database responds again", DEADLINE, || async {
        let left = try_check(&buckets, &limit, "k", 0).await;
        left.is_ok_and(|left| left.remaining == 3)
    })
    .await;
}

#[tokio::test]
async fn a_flood_delays_another_limit_by_one_transaction_on_sqlite() {
    let file = SqliteFile::temporary();
    assert_limits_take_turns(&store(&file.url()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_flood_delays_another_limit_by_one_transaction_on_postgres() {
    let database = Postgres::shared().await.empty_database().await;
    assert_limits_take_turns(&store(database.url()).await).await;
}

/// Needs a runtime with one thread, so that no transaction begins before all calls wait.
async fn assert_limits_take_turns(store: &Store) {
    let buckets = Database::new(store, ROOM);
    let visitors = daily("visitors", 9);
    let addresses: Vec<_> = (0..1_000).map(|n| format!("address-{n}")).collect();
    let visit = |address| Box::pin(try_check(&buckets, &visitors, address, 1));
    let mut flood: Vec<_> = addresses.iter().map(String::as_str).map(visit).collect();
    for visit in &mut flood {
        assert!(poll_immediate(visit).await.is_none());
    }
    assert!(allows(&buckets, &daily("partners", 9), "checkout").await);
    let mut waiting = Vec::new();
    for mut visit in flood {
        if poll_immediate(tokio::task::unconstrained(&mut visit))
            .await
            .is_none()
        {
            waiting.push(visit);
        }
    }
    // 63 were in the same transaction. The next ones can end before this task runs again.
    let answered = 1_000 - waiting.len();
    assert!(answered < 500, "{answered} calls went first");

    // The flood goes on too, and costs nothing after its callers have left.
    waiting.truncate(100);
    assert!(join_all(waiting).await.iter().all(Result::is_ok));
    assert!(allows(&buckets, &visitors, "last").await);
    let count = Query::new(
        "test",
        "SELECT count(*) AS buckets FROM stanchion_limiter.buckets",
    );
    let count = count.read(store, |row| row.get::<i64>("buckets")).await;
    let expected = i64::try_from(answered + 102).expect("a small number");
    assert_eq!(count.expect("counted"), [expected]);
}
