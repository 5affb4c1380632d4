use stanchion_testkit::{Database, Plan, Postgres as Server, full_scan};

use super::claim::{CLAIM, CLAIM_SUSPECTED, HAS_SUSPECTED, HOLD, RENEW, REQUEUE_SKIPPED, START};
use super::dependencies::{CHECK, IS_ANY_DUE, LOCK_DUE, UNBLOCK};
use super::depth::DEPTH;
use super::enqueue::{ENQUEUE, ENQUEUE_UNIQUE, EXPEDITE, OWNERS};
use super::prune::{PRUNE_COMPLETED, PRUNE_SUSPECTED, PRUNE_UNSUCCESSFUL};
use super::read::{
    DEAD_AFTER, DEAD_BY_ID, ENDED, HOLDERS, RECENT, RUNNING, STANDINGS, THROUGHPUT, UNFINISHED,
    UNFINISHED_AFTER, UNFINISHED_BY_ID,
};
use super::requeue::{DEAD, REQUEUE};
use super::reschedule::{PARKED_KINDS, REWIND_LEASES, REWIND_WAITING, RUN_NOW};
use super::settle::{CANCEL, COMPLETE, DISCARD, EXPIRED, PROLONG, SETTLE, STATE, UNPARK};
use crate::backend::plans::{ROWS, migrated};

const FILL: &str = "
INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, lease, leased_until, alone, created_at, run_at
)
SELECT gen_random_uuid(), 'q' || (n % 4), 'k' || (n % 3), n % 10,
    CASE WHEN n % 50 = 0 THEN 'running' WHEN n % 70 = 0 THEN 'parked' ELSE 'waiting' END, '1',
    sha256(n::text::bytea), 1, 1, 1, 1, 1, 'full', CASE WHEN n % 50 = 0 THEN gen_random_uuid() END,
    CASE WHEN n % 50 = 0 THEN now() + n * interval '1 second' END, n % 99 = 0, now(), now() - n * interval '1 second'
FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_jobs.history (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, created_at, run_at, finished_at, attempts
)
SELECT gen_random_uuid(), 'q' || (n % 4), 'k', n % 10,
    CASE WHEN n % 50 = 0 THEN 'dead' WHEN n % 70 = 0 THEN 'cancelled' ELSE 'completed' END, '1', sha256(n::text::bytea), 1,
    1, 1, 1, 1, 'full', 1, 0, 0, false, now(), now(), now() + n * interval '1 second', '[]'
FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_jobs.dependencies
SELECT gen_random_uuid(), gen_random_uuid(), now() + n * interval '1 second' FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_jobs.uniques SELECT sha256(n::text::bytea), gen_random_uuid() FROM generate_series(1, :rows) AS n;
INSERT INTO stanchion_jobs.suspects
SELECT sha256(n::text::bytea), 1, now() + n * interval '1 second' FROM generate_series(1, :rows) AS n;
";

/// Tables, and indexes of all their rows. No plan may read one of them completely.
const ALL: [&str; 8] = [
    "dependencies",
    "dependencies_pkey",
    "jobs",
    "jobs_pkey",
    "history",
    "history_pkey",
    "uniques",
    "uniques_pkey",
];

const ONE: Plan = Plan::Custom { elements: 1 };
/// Number of jobs that a worker settles in one call.
const BATCH: Plan = Plan::Custom { elements: 2_000 };

/// Statements for a batch of jobs, each with the index that matters most.
fn batches() -> Vec<(&'static str, &'static str)> {
    vec![
        (START, "jobs_pkey"),
        (RENEW, "jobs_pkey"),
        (COMPLETE.postgres(&[]).sql, "jobs_pkey"),
        (COMPLETE.postgres(&["skip_locked"]).sql, "jobs_pkey"),
        (RUNNING, "jobs_pkey"),
        (SETTLE.postgres(&[]).sql, "jobs_pkey"),
        (SETTLE.postgres(&["skip_locked"]).sql, "jobs_pkey"),
        (CANCEL.postgres(&[]).sql, "jobs_pkey"),
        (CANCEL.postgres(&["skip_locked"]).sql, "jobs_pkey"),
        (DISCARD, "history_pkey"),
        (EXPEDITE, "jobs_pkey"),
        (STANDINGS, "history_pkey"),
        (UNBLOCK, "dependencies_by_job"),
        (ENQUEUE, "Function Scan on g"),
        (ENQUEUE_UNIQUE.postgres(&[]).sql, "Function Scan on g"),
    ]
}

/// Other statements, each with an index that it needs.
fn statements() -> Vec<(&'static str, &'static str)> {
    vec![
        (CLAIM, "jobs_ready"),
        (CLAIM, "(ROW(run_at, id) > ROW(q.start_at, q.start_id))"),
        (CLAIM, "jobs_returned"),
        (CLAIM, "jobs_pkey"),
        (CLAIM, "jobs_alone"),
        (CLAIM, "jobs_parked"),
        (HAS_SUSPECTED, "jobs_alone"),
        (HAS_SUSPECTED, "jobs_ready"),
        (CLAIM_SUSPECTED, "jobs_alone"),
        (REQUEUE_SKIPPED, "jobs_ready"),
        (REQUEUE_SKIPPED, "jobs_leased"),
        (REQUEUE_SKIPPED, "jobs_pkey"),
        (CHECK, "dependencies_pkey"),
        (LOCK_DUE, "dependencies_due"),
        (IS_ANY_DUE, "dependencies_due"),
        (HOLD, "jobs_pkey"),
        (EXPIRED, "jobs_leased"),
        (PROLONG, "jobs_leased"),
        (UNPARK, "jobs_parked"),
        (STATE, "history_pkey"),
        (OWNERS, "uniques_pkey"),
        (REWIND_LEASES, "jobs_leased"),
        (REWIND_WAITING, "jobs_ready"),
        (RUN_NOW, "jobs_pkey"),
        (PARKED_KINDS, "jobs_parked"),
        (DEPTH, "history_dead"),
        (DEPTH, "jobs_retrying"),
        (DEPTH, "jobs_ready"),
        (DEPTH, "jobs_leased"),
        (DEPTH, "jobs_returned"),
        (DEPTH, "jobs_blocked"),
        (DEPTH, "jobs_places"),
        (DEPTH, "jobs_lines"),
        (UNFINISHED.postgres(&["id"]).sql, "jobs_places"),
        (UNFINISHED.postgres(&["id"]).sql, "dependencies_by_job"),
        (RECENT, "history_completed"),
        (THROUGHPUT, "history_completed"),
        (THROUGHPUT, "history_ended"),
        (HOLDERS, "jobs_leased"),
        (REQUEUE, "Index Scan using history_"),
        (PRUNE_SUSPECTED, "suspects_by_age"),
        (PRUNE_COMPLETED, "history_completed"),
        (PRUNE_UNSUCCESSFUL, "history_ended"),
        (DEAD, "Scan using history_"),
        (UNFINISHED_AFTER, "jobs_pkey"),
        (UNFINISHED_BY_ID, "jobs_pkey"),
        (DEAD_AFTER, "history_by_state"),
        (DEAD_BY_ID, "history_"),
        (UNFINISHED.postgres(&["before", "within"]).sql, "jobs_pkey"),
        (ENDED.postgres(&["before", "within"]).sql, "history_pkey"),
        (UNFINISHED.postgres(&["id"]).sql, "jobs_pkey"),
        (UNFINISHED.postgres(&["before"]).sql, "jobs_pkey"),
        (ENDED.postgres(&["id"]).sql, "history_pkey"),
        (ENDED.postgres(&["before"]).sql, "history_pkey"),
    ]
}

/// Returns all statements with the plans that they can have.
fn planned(plans: &[Plan]) -> Vec<(Plan, &'static str, &'static str)> {
    let of = |plan: &Plan| {
        let others = if *plan == BATCH {
            Vec::new()
        } else {
            statements()
        };
        let all = batches().into_iter().chain(others);
        let plan = *plan;
        all.map(move |(sql, index)| (plan, sql, index))
    };
    plans.iter().flat_map(of).collect()
}

async fn is_served(database: &Database, when: &str, plans: &[Plan]) {
    for (kind, sql, index) in planned(plans) {
        let plan = database.plan(sql, kind).await;
        let details = || format!("{when}, {kind:?}\n{sql}\n{plan}");
        assert!(plan.contains(index), "{}", details());
        assert_eq!(full_scan(&plan, &ALL), None, "{}", details());
        if sql == CLAIM {
            assert!(!plan.contains("Sort Key: j.run_at"), "{}", details());
            // Returned jobs have an index of their own.
            for index in ["jobs_ready", "jobs_returned"] {
                assert_eq!(plan.matches(index).count(), 1, "{}", details());
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_statement_is_served_by_an_index() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    // With few suspected inputs the planner would not use their index.
    let suspects = FILL.split(';').find(|sql| sql.contains(".suspects"));
    let suspects = suspects.unwrap().replace(":rows", &ROWS.to_string());
    database.psql(&suspects).await;
    // PostgreSQL keeps a generic plan that it made for empty tables until the next ANALYZE. It
    // makes a custom plan for each call, with the current size of the tables.
    is_served(&database, "empty", &[Plan::Generic]).await;
    database.psql("VACUUM ANALYZE").await;
    is_served(&database, "empty and analyzed", &[Plan::Generic]).await;
    database
        .psql(
            &FILL
                .replace(":rows", &ROWS.to_string())
                .replace("sha256(n", "sha256((n + 1000000)"),
        )
        .await;
    is_served(&database, "full", &[Plan::Generic, ONE, BATCH]).await;
    database.psql("VACUUM ANALYZE").await;
    is_served(&database, "full and analyzed", &[Plan::Generic, ONE, BATCH]).await;
}
