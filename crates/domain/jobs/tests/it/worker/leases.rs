use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Context, JobsError, State, Worker, WorkerConfig};
use stanchion_kernel::Clock;
use stanchion_store::TxKind;
use stanchion_store::postgres::script;
use stanchion_testkit::{Proxy, eventually, hold, on_both_databases};
use tokio::sync::oneshot;

use super::alone::{claim, crash, holder};
use super::bench::{
    Gate, LONG, Work, becomes, config, enqueue, enqueue_several, gated, handlers, nothing, queue,
    row, runner, spawn, start, works,
};
use crate::databases::TestQueue;
use crate::faulty::Faulty;

on_both_databases! {
    a_lease_is_kept_while_all_async_threads_are_blocked
    a_worker_that_lost_its_lease_changes_nothing
    no_lease_is_lost_while_the_database_is_blocked
}

const LEASE: Duration = Duration::from_secs(2);

/// A worker of another queue, which still looks for expired leases.
fn rescuer() -> WorkerConfig {
    WorkerConfig {
        queues: vec![queue("other")],
        ..config("rescuer")
    }
}

async fn a_lease_is_kept_while_all_async_threads_are_blocked(TestQueue { subject, .. }: TestQueue) {
    // A gap in these ticks shows that no thread was free.
    let longest_gap = Arc::new(Mutex::new(Duration::ZERO));
    let gap = Arc::clone(&longest_gap);
    let ticking = tokio::spawn(async move {
        let clock = Clock::system();
        let mut last = clock.monotonic();
        let mut ticks = tokio::time::interval(Duration::from_millis(5));
        loop {
            ticks.tick().await;
            let now = clock.monotonic();
            let mut longest = gap.lock().unwrap();
            *longest = (*longest).max(now.saturating_sub(last));
            last = now;
        }
    });
    let other = start(&subject, handlers::<Work>(nothing), rescuer());
    let ended = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&ended);
    let worker = works(&subject, move |_what: String, _context: Context| {
        let count = Arc::clone(&count);
        async move {
            let (_open, never) = mpsc::channel::<()>();
            let waited = never.recv_timeout(3 * LEASE);
            assert_eq!(waited, Err(RecvTimeoutError::Timeout));
            count.fetch_add(1, Ordering::SeqCst);
            Ok(())
        }
    });
    // One job for each thread of the runtime. The database is not asked while they are blocked.
    let ids = enqueue_several(&subject, 2).await;
    let all_ended = || async { ended.load(Ordering::SeqCst) == 2 };
    eventually("the threads are free again", LONG, all_ended).await;
    for id in ids {
        let done = becomes(&subject, id, State::Completed).await;
        assert_eq!((done.attempt, done.lost_leases), (1, 0));
    }
    ticking.abort();
    let gap = *longest_gap.lock().unwrap();
    assert!(gap > 2 * LEASE, "the threads were not blocked");
    worker.stop().await;
    other.stop().await;
}

async fn a_worker_that_lost_its_lease_changes_nothing(TestQueue { subject, .. }: TestQueue) {
    let gate = Gate::new();
    let (told, result) = oneshot::channel();
    let inside = (Arc::clone(&gate), subject.store.clone());
    let told = Arc::new(Mutex::new(Some(told)));
    let sleeps = move |_what: String, context: Context| {
        let (gate, store) = inside.clone();
        let told = Arc::clone(&told);
        async move {
            gate.pass().await;
            let mut tx = store.begin().await?;
            let held = context.hold(&mut tx).await;
            told.lock().unwrap().take().unwrap().send(held).unwrap();
            Ok(())
        }
    };
    let paused = Faulty::paused(&subject.backend);
    let config = WorkerConfig {
        lease: Duration::from_millis(200),
        ..config("paused")
    };
    let worker = spawn(runner(paused, handlers::<Work>(sleeps), config));
    let id = enqueue(&subject, "slow").await;
    gate.entered(1).await;
    worker.request_stop();
    let next = works(&subject, nothing);
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!((done.attempt, done.lost_leases), (2, 1));
    gate.open(1);
    let held = tokio::time::timeout(LONG, result).await.unwrap().unwrap();
    worker.ended().await;
    assert!(
        matches!(held, Err(JobsError::Lost(lost)) if lost == id),
        "{held:?}"
    );
    assert_eq!(row(&subject, id).await, done);
    next.stop().await;
}

/// Blocks all writes for longer than a lease.
async fn block_database(subject: &Subject) {
    let mut tx = subject.store.begin().await.unwrap();
    if let TxKind::Postgres(tx) = tx.kind() {
        script("LOCK TABLE stanchion_jobs.jobs")
            .execute(tx)
            .await
            .unwrap();
    }
    hold("the database is blocked", LEASE * 3 / 2).await;
    tx.rollback().await.unwrap();
}

async fn no_lease_is_lost_while_the_database_is_blocked(TestQueue { subject, .. }: TestQueue) {
    let hasty = |n| WorkerConfig {
        scan: Duration::from_millis(5),
        name: Worker::new(&format!("rescuer {n}")).unwrap(),
        ..rescuer()
    };
    let others = [0, 1, 2, 3].map(|n| start(&subject, handlers::<Work>(nothing), hasty(n)));
    let gate = Gate::new();
    let worker = works(&subject, gated(&gate));
    let id = enqueue(&subject, "a").await;
    gate.entered(1).await;
    let before = row(&subject, id).await.leased_until;
    block_database(&subject).await;
    let is_renewed = || async { row(&subject, id).await.leased_until > before };
    eventually("the lease is renewed", LONG, is_renewed).await;
    // A prolonged lease would expire in this time if it were not renewed.
    hold("leases are prolonged", LEASE).await;
    gate.open(1);
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!((done.attempt, done.lost_leases), (1, 0));
    worker.stop().await;
    for other in others {
        other.stop().await;
    }
}

const SLOW_FOR: Duration = Duration::from_millis(300);
/// Delays the update of claimed rows.
const SLOW: &str = "
CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(0.3); RETURN NULL; END$$;
CREATE TRIGGER slow BEFORE UPDATE ON stanchion_jobs.jobs EXECUTE FUNCTION slow();
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_slow_claim_gives_a_full_lease_on_postgres() {
    let (subject, database) = crate::databases::postgres().await;
    enqueue(&subject, "suspected").await;
    crash(&subject, 1).await;
    enqueue(&subject, "plain").await;
    database.psql(SLOW).await;
    let plain = claim(holder(&subject, LEASE), 1);
    let mut claimed = subject.backend.claim(plain).await.unwrap();
    let mut suspected = holder(&subject, LEASE);
    suspected.worker = stanchion_jobs::Worker::new("idle").unwrap();
    let suspected = subject
        .backend
        .claim_suspected(vec![queue("main")], suspected);
    claimed.extend(suspected.await.unwrap());
    assert_eq!(claimed.len(), 2);
    for one in claimed {
        let until = row(&subject, one.fence.job).await.leased_until;
        let full = one.claimed_at.saturating_add(SLOW_FOR + LEASE);
        assert!(until >= Some(full), "{until:?}, not {full:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn leases_are_renewed_if_connecting_takes_longer_than_a_call_may_on_postgres() {
    let (_subject, database) = crate::databases::postgres().await;
    let (login, rest) = database.url().split_once('@').unwrap();
    let (address, name) = rest.split_once('/').unwrap();
    let proxy = Proxy::start(address);
    let store = crate::databases::open(&format!("{login}@{}/{name}", proxy.addr())).await;
    proxy.delay(Duration::from_millis(40));
    let job_store = stanchion_jobs::open(&store);
    let own = job_store.reopen(Duration::from_millis(100)).await.unwrap();
    eventually("a call succeeds", LONG, || async {
        own.now().await.is_ok()
    })
    .await;
}
