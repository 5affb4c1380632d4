//! Migrations of the jobs that earlier releases have stored.

mod applications;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{JobId, Kind, MIGRATIONS, Outcome, State, Uuid};
use stanchion_store::Migrations;
use stanchion_testkit::{SqliteFile, TestDatabase, on_both_databases};

use crate::databases;
use crate::worker::alone::{claim, holder, settle};
use crate::worker::bench::{LONG, queue, row};

on_both_databases! {
    delayed_blocked_and_parked_jobs_keep_their_times_and_order
    slots_that_were_left_free_are_filled
    jobs_that_have_lost_their_keys_run_in_time
}

/// Number of migrations in each release.
const STEPS_OF_0_2: usize = 1;
const STEPS_OF_0_3: usize = 6;
const STEPS_OF_0_4: usize = 8;

/// Seconds since 1970, like the other times in this file.
const YEAR_2900: i64 = 29_348_006_400;
const YEAR_3000: i64 = 32_503_680_000;

/// Creates the tables of an earlier release.
async fn install(url: &str, steps: usize) {
    let released = Migrations {
        sqlite: &MIGRATIONS.sqlite[..steps],
        postgres: &MIGRATIONS.postgres[..steps],
        ..MIGRATIONS
    };
    let store = databases::open(url).await;
    let migrations = [stanchion_store::MIGRATIONS, released];
    store.migrate(&migrations).await.unwrap();
}

/// A job as releases 0.3 and 0.4 stored it. Its concurrency key is the name of its queue.
#[derive(Clone, Copy)]
struct OldJob {
    queue: &'static str,
    state: &'static str,
    run_at: i64,
    concurrency_max: Option<u16>,
    concurrency_since: Option<i64>,
    renewed_at: Option<i64>,
}

impl OldJob {
    fn plain(run_at: i64) -> Self {
        Self {
            queue: "main",
            state: "waiting",
            run_at,
            concurrency_max: None,
            concurrency_since: None,
            renewed_at: None,
        }
    }

    fn with_slot(since: i64) -> Self {
        Self {
            concurrency_max: Some(1),
            concurrency_since: Some(since),
            ..Self::plain(since)
        }
    }

    fn without_slot(due_at: i64) -> Self {
        Self {
            run_at: YEAR_3000,
            renewed_at: Some(due_at),
            ..Self::with_slot(due_at)
        }
    }

    fn insert_sql(self, database: &TestDatabase, id: u128) -> String {
        let Self { queue, state, .. } = self;
        let key = self.concurrency_max.map(|max| format!("'{queue}', {max}"));
        let key = key.as_deref().unwrap_or("NULL, NULL");
        let times = [Some(self.run_at), self.concurrency_since, self.renewed_at];
        let [run_at, since, renewed_at] =
            times.map(|time| time.map_or("NULL".to_owned(), |seconds| seconds.to_string()));
        let (table, own_columns, own_values) = match database {
            TestDatabase::Sqlite(_) => (
                "stanchion_jobs_jobs",
                "id, input, created_at_us, run_at_us, concurrency_since_us, renewed_at_us",
                format!(
                    "x'{id:032x}', zeroblob(32), 0, {run_at} * 1000000, {since} * 1000000, {renewed_at} * 1000000"
                ),
            ),
            TestDatabase::Postgres(_) => (
                "stanchion_jobs.jobs",
                "id, input, created_at, run_at, concurrency_since, renewed_at",
                format!(
                    "'{id:032x}', sha256(''), 'epoch', to_timestamp({run_at}), to_timestamp({since}), to_timestamp({renewed_at})"
                ),
            ),
        };
        format!(
            "INSERT INTO {table} (
                {own_columns}, queue, state, concurrency_key, concurrency_max, kind, priority, args,
                max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, jitter
            ) VALUES ({own_values}, '{queue}', '{state}', {key}, 'copy', 4, '1', 1, 1, 60000000, 0, 0, 'none');"
        )
    }
}

/// Stores jobs with ids from 1 in the tables of an earlier release, and migrates them.
async fn upgraded(database: &TestDatabase, steps: usize, jobs: &[OldJob]) -> Subject {
    install(&database.url(), steps).await;
    let inserts: String = (1..)
        .zip(jobs)
        .map(|(id, job)| job.insert_sql(database, id))
        .collect();
    match database {
        TestDatabase::Sqlite(file) => file.execute(&inserts),
        TestDatabase::Postgres(database) => drop(database.psql(&inserts).await),
    }
    databases::migrate(database.url()).await;
    databases::subject(&database.url()).await
}

/// Completes jobs one at a time until none is due, and returns their ids.
async fn run_all(subject: &Subject) -> Vec<JobId> {
    let mut ids = Vec::new();
    loop {
        let request = claim(holder(subject, LONG), 1);
        let Some(job) = subject.backend.claim(request).await.unwrap().pop() else {
            return ids;
        };
        ids.push(job.fence.job);
        settle(&*subject.backend, job.fence, Outcome::Completed(None)).await;
    }
}

fn id(number: u128) -> JobId {
    JobId(Uuid::from_u128(number))
}

async fn delayed_blocked_and_parked_jobs_keep_their_times_and_order(database: TestDatabase) {
    let parked = OldJob {
        state: "parked",
        ..OldJob::with_slot(10)
    };
    let jobs = [
        parked,
        OldJob::without_slot(30),
        OldJob::without_slot(20),
        OldJob::without_slot(20),
        OldJob::without_slot(YEAR_2900),
        OldJob::plain(YEAR_2900),
        OldJob::plain(15),
    ];
    let subject = upgraded(&database, STEPS_OF_0_4, &jobs).await;
    let expected = [
        (State::Parked, 10, None),
        (State::Waiting, 30, Some(id(1))),
        (State::Waiting, 20, Some(id(1))),
        (State::Waiting, 20, Some(id(1))),
        (State::Waiting, YEAR_2900, None),
        (State::Waiting, YEAR_2900, None),
        (State::Waiting, 15, None),
    ];
    for (number, expected) in (1..).zip(expected) {
        let job = row(&subject, id(number)).await;
        let run_at = job.run_at.as_micros() / 1_000_000;
        assert_eq!((job.state, run_at, job.blocked_by), expected, "{number}");
    }
    let depth = subject.backend.depth(9).await.unwrap().remove(0);
    let counts = (depth.backlog, depth.blocked, depth.scheduled, depth.parked);
    assert_eq!(counts, (1, 3, 2, 1));

    let kinds = vec![Kind::new("copy").unwrap()];
    let unparked = subject.backend.unpark(vec![queue("main")], kinds, 9).await;
    assert_eq!(unparked.unwrap(), 1);
    assert_eq!(run_all(&subject).await, [1, 7, 3, 4, 2].map(id));
}

/// A database of release 0.3 can have blocked jobs beside free slots, if 0.2 has run on it.
async fn slots_that_were_left_free_are_filled(database: TestDatabase) {
    let mut jobs = Vec::new();
    for (queue, with_slot, without_slot, due_at) in [
        ("a", 0, 3, 20),
        ("b", 1, 2, 20),
        ("c", 2, 1, 20),
        ("d", 0, 1, YEAR_2900),
    ] {
        let in_queue = |job| OldJob {
            queue,
            concurrency_max: Some(2),
            ..job
        };
        jobs.extend(vec![in_queue(OldJob::with_slot(10)); with_slot]);
        jobs.extend(vec![in_queue(OldJob::without_slot(due_at)); without_slot]);
    }
    let subject = upgraded(&database, STEPS_OF_0_3, &jobs).await;
    let counts = async || {
        let depths = subject.backend.depth(9).await.unwrap();
        let counts = depths.iter().map(|depth| (depth.backlog, depth.blocked));
        counts.collect::<Vec<_>>()
    };
    assert_eq!(counts().await, [(0, 3), (1, 2), (2, 1), (0, 0)]);
    assert_eq!(subject.backend.sweep(9).await.unwrap(), 3);
    assert_eq!(counts().await, [(2, 1), (2, 1), (2, 1), (0, 0)]);
}

/// A database can have such jobs if release 0.2 has restored it from a backup of 0.3.
async fn jobs_that_have_lost_their_keys_run_in_time(database: TestDatabase) {
    let jobs = [10, 20, YEAR_2900].map(|due_at| OldJob {
        renewed_at: Some(due_at),
        ..OldJob::plain(YEAR_3000)
    });
    let subject = upgraded(&database, STEPS_OF_0_3, &jobs).await;
    let depth = subject.backend.depth(9).await.unwrap().remove(0);
    assert_eq!((depth.backlog, depth.scheduled), (2, 1));
}

#[tokio::test]
async fn a_view_on_the_table_of_jobs_survives_the_migration_on_sqlite() {
    let file = SqliteFile::temporary();
    install(&file.url(), STEPS_OF_0_4).await;
    file.execute("CREATE VIEW kinds AS SELECT kind FROM stanchion_jobs_jobs");
    databases::migrate(file.url()).await;
    file.execute("SELECT * FROM kinds");
}
