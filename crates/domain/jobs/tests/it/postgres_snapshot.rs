//! Jobs on PostgreSQL while an old snapshot is open, which keeps the index entries of completed
//! jobs.

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::backend::{Claim, Holder, JobStore, Quota, RescueRules};
use stanchion_jobs::fleet::{Fleet, FleetConfig, Started};
use stanchion_jobs::{
    Claimed, Job, JobId, Jobs, JobsError, LeaseId, Outcome, Priority, QueueName, Worker,
};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::{Store, StoreConfig, StoreError};
use stanchion_testkit::{Database, assert_matches, small_or_large};
use tokio_util::sync::CancellationToken;

use crate::databases;
use crate::worker::alone::settle;

/// So many rows that a scan of their dead index entries takes longer than [`SHORT_TIMEOUT`].
const WAITING: &str = "
INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, created_at, run_at
)
SELECT gen_random_uuid(), 'default', 'k', 4, 'waiting', '1', sha256(''), 1, 1, 1, 1, 1, 'full', now(),
    now() - (1 + random()) * interval '1 hour'
FROM generate_series(1, 300000);
";
const RUNNING: &str = "
INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, lease, lease_us, leased_until, created_at, run_at
)
SELECT gen_random_uuid(), 'default', 'k', 4, 'running', '1', sha256(''), 1, 1, 1, 1, 1, 'full', gen_random_uuid(), 1,
    now() - (1 + random()) * interval '1 hour', now(), now()
FROM generate_series(1, 300000);
";
const SNAPSHOT: &str =
    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM stanchion_jobs.jobs";
const DELETE: &str = "DELETE FROM stanchion_jobs.jobs";
/// In the middle of the dead entries, and much longer ago than the overlap of scans.
const DUE_LONG_AGO: &str = "UPDATE stanchion_jobs.jobs SET run_at = now() - interval '90 minutes'";
const EXPIRED_LONG_AGO: &str =
    "UPDATE stanchion_jobs.jobs SET leased_until = now() - interval '90 minutes'";
const SHORT_TIMEOUT: Duration = Duration::from_millis(100);
const LONG: Duration = Duration::from_mins(1);
const SHORT: Duration = Duration::from_millis(1);
/// The search for skipped jobs uses a twentieth of the time.
const TEST_TIMEOUT: Duration = Duration::from_mins(8);

/// Creates a database with an open snapshot of rows that are deleted now.
async fn with_snapshot(rows: &str) -> (Database, PgConnection) {
    let (_, database) = databases::postgres().await;
    database.psql(rows).await;
    let mut snapshot = PgConnection::connect(database.url()).await.unwrap();
    snapshot.execute(SNAPSHOT).await.unwrap();
    database.psql(DELETE).await;
    // Autovacuum does this too. The planner then expects an empty table.
    database.psql("ANALYZE stanchion_jobs.jobs").await;
    (database, snapshot)
}

/// Starts a server.
async fn server(database: &Database, statement_timeout: Duration) -> Arc<dyn JobStore> {
    let config = StoreConfig {
        statement_timeout,
        ..StoreConfig::new(database.url())
    };
    let store = Store::connect(config).await.unwrap();
    // On a busy machine, even these small statements can reach a short timeout.
    let ready = async || Some(store.ready().await).filter(|ready| !is_timeout(ready));
    eventually(ready).await.unwrap();
    stanchion_jobs::open(&store)
}

fn request(lease: u128, lease_for: Duration) -> Claim {
    Claim {
        quotas: vec![Quota {
            queue: QueueName::new("default").unwrap(),
            priority: Priority::NORMAL,
            jobs: 10,
        }],
        max_jobs: 10,
        holder: Holder {
            worker: Worker::new("w").unwrap(),
            lease: LeaseId(Uuid::from_u128(lease)),
            lease_for,
        },
        starts: false,
    }
}

struct Nothing;

impl Job for Nothing {
    const KIND: &'static str = "nothing";
    type Args = u64;
}

async fn enqueue(server: &Arc<dyn JobStore>) -> JobId {
    let ids = Ids::new(Clock::system(), Entropy::system());
    let jobs = Jobs::new(Arc::clone(server), ids);
    let job = jobs.job::<Nothing>(&1).unwrap();
    jobs.enqueue_all(None, vec![job]).await.unwrap()[0].id()
}

fn is_timeout<T>(result: &Result<T, StoreError>) -> bool {
    matches!(result, Err(StoreError::StatementTimeout))
}

/// Repeats a call until it returns something.
async fn eventually<T>(call: impl AsyncFn() -> Option<T>) -> T {
    let result = Cell::new(None);
    let has_returned = || async {
        let returned = call().await;
        let is_some = returned.is_some();
        result.set(returned);
        is_some
    };
    stanchion_testkit::eventually("the call returns something", TEST_TIMEOUT, has_returned).await;
    result.into_inner().unwrap()
}

/// The lease outlasts the test, because a count after a timeout skips leases that expired long ago.
async fn claim_one(server: &dyn JobStore) -> Claimed {
    let lease_for = 2 * TEST_TIMEOUT;
    eventually(async || server.claim(request(1, lease_for)).await.ok()?.pop()).await
}

/// Runs a supervisor without workers until it wants to start one.
async fn supervisor_wants_a_worker(job_store: &Arc<dyn JobStore>) {
    let config = FleetConfig {
        rules: Rules {
            min: 0,
            ..Rules::default()
        },
        ..FleetConfig::new(vec![QueueName::new("default").unwrap()])
    };
    let starter = |_| -> io::Result<Started> { Err(io::Error::other("this test has no workers")) };
    let fleet = Fleet::new(Arc::clone(job_store), config, Clock::system(), starter);
    let mut workers = fleet.workers();
    let is_wanted = workers.wait_for(|workers| workers.wanted > 0);
    tokio::select! {
        ended = fleet.run(CancellationToken::new()) => panic!("{ended:?}"),
        wanted = tokio::time::timeout(TEST_TIMEOUT, is_wanted) => drop(wanted.unwrap().unwrap()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_new_server_claims_new_returned_and_late_jobs() {
    let (database, _snapshot) = with_snapshot(WAITING).await;
    let new = server(&database, SHORT_TIMEOUT).await;
    let other = server(&database, LONG).await;
    assert!(is_timeout(&new.claim(request(1, LONG)).await));
    let id = enqueue(&other).await;
    let claimed = claim_one(&*new).await;
    assert_eq!(claimed.fence.job, id);

    database.psql(DUE_LONG_AGO).await;
    settle(&*other, claimed.fence, Outcome::GiveBack).await;
    let claimed = claim_one(&*new).await;
    assert_eq!(claimed.fence.job, id);
    settle(&*other, claimed.fence, Outcome::Completed(None)).await;

    // The job is in the same state as after a transaction of 90 minutes.
    let id = enqueue(&other).await;
    database.psql(DUE_LONG_AGO).await;
    let claimed = eventually(async || new.claim(request(1, LONG)).await.ok()).await;
    assert!(claimed.is_empty());
    let requeue = async || new.requeue_skipped(10).await.ok().filter(|jobs| *jobs > 0);
    assert_eq!(eventually(requeue).await, 1);
    assert_eq!(claim_one(&*new).await.fence.job, id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_server_that_claims_can_count_and_others_can_after_the_snapshot() {
    let (database, snapshot) = with_snapshot(WAITING).await;
    let claimer = server(&database, SHORT_TIMEOUT).await;
    let other = server(&database, SHORT_TIMEOUT).await;
    enqueue(&server(&database, LONG).await).await;
    claim_one(&*claimer).await;
    let depth = eventually(async || claimer.depth(100).await.ok()).await;
    assert_eq!(depth[0].in_flight, 1);
    for _ in 0..2 {
        assert!(is_timeout(&other.depth(100).await));
    }
    supervisor_wants_a_worker(&other).await;
    snapshot.close().await.unwrap();
    database.psql("VACUUM stanchion_jobs.jobs").await;
    let depth = eventually(async || other.depth(100).await.ok()).await;
    assert_eq!(depth[0].in_flight, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn running_jobs_are_counted_whatever_the_length_of_their_leases() {
    // These dead leases end later than the new ones.
    let rows = RUNNING.replace("now() - (1 + random())", "now() + (1 + random() / 60)");
    // No statement has to time out here, so few rows are enough.
    let rows = rows.replace("300000", small_or_large("10000", "300000"));
    let (database, _snapshot) = with_snapshot(&rows).await;
    let server = server(&database, LONG).await;
    for (lease, lease_for) in [(1, 90 * LONG), (2, 80 * LONG), (3, LONG)] {
        enqueue(&server).await;
        let claimed = server.claim(request(lease, lease_for)).await.unwrap();
        assert_eq!(claimed.len(), 1);
        let depth = server.depth(100).await.unwrap();
        let in_flight = depth.iter().map(|one| u128::from(one.in_flight));
        assert_eq!(in_flight.sum::<u128>(), lease);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_new_server_rescues_jobs_whose_leases_expired_recently_or_long_ago() {
    let (database, _snapshot) = with_snapshot(RUNNING).await;
    let new = server(&database, SHORT_TIMEOUT).await;
    let other = server(&database, LONG).await;
    let rules = RescueRules::default();
    assert_matches!(
        new.rescue(rules, 10).await,
        Err(JobsError::Store(StoreError::StatementTimeout))
    );
    let id = enqueue(&other).await;
    let lost = other.claim(request(2, SHORT)).await.unwrap();
    assert_eq!(lost[0].fence.job, id);
    let rescued = eventually(async || new.rescue(rules, 10).await.ok()?.pop()).await;
    assert_eq!(rescued.fence.job, id);

    let lost = other.claim(request(3, LONG)).await.unwrap();
    assert_eq!(lost[0].fence.job, id);
    database.psql(EXPIRED_LONG_AGO).await;
    assert_eq!(new.rescue(rules, 10).await.unwrap(), []);
    let rescued = eventually(async || {
        new.requeue_skipped(10).await.ok();
        new.rescue(rules, 10).await.ok()?.pop()
    });
    assert_eq!(rescued.await.fence.lease, lost[0].fence.lease);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn jobs_of_very_slow_transactions_are_requeued() {
    let (_, database) = databases::postgres().await;
    let server = server(&database, LONG).await;
    assert!(server.claim(request(1, LONG)).await.unwrap().is_empty());
    let slow = [enqueue(&server).await, enqueue(&server).await];
    database.psql(DUE_LONG_AGO).await;
    for lease in 2..10 {
        let claimed = server.claim(request(lease, LONG)).await.unwrap();
        assert!(claimed.is_empty());
    }
    let mut claimed = Vec::new();
    for _ in slow {
        assert_eq!(server.requeue_skipped(1).await.unwrap(), 1);
        let job = server.claim(request(10, LONG)).await.unwrap().remove(0);
        claimed.push(job.fence.job);
    }
    assert_eq!(claimed, slow);
    assert_eq!(server.requeue_skipped(1).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_supervisor_without_workers_finds_jobs_of_very_slow_transactions() {
    let (_, database) = databases::postgres().await;
    let server = server(&database, LONG).await;
    assert!(server.claim(request(1, LONG)).await.unwrap().is_empty());
    enqueue(&server).await;
    database.psql(DUE_LONG_AGO).await;
    assert_eq!(server.depth(100).await.unwrap(), []);
    supervisor_wants_a_worker(&server).await;
}
