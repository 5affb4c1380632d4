use stanchion_testkit::{SqliteFile, small_or_large};

use super::history::{
    DEAD, DELETE_ENDED, DISCARD, OLD_COMPLETED, OLD_UNSUCCESSFUL, PRUNE_SUSPECTED, REQUEUE_DEAD,
    RESET_CRASHES, RETAKE_KEY,
};
use super::read::{
    DEAD_AFTER, DEAD_BY_ID, DEPTH, ENDED, HOLDERS, RECENT, RUNNING, STANDING, THROUGHPUT,
    UNFINISHED, UNFINISHED_AFTER, UNFINISHED_BY_ID,
};
use super::{admission, claim, dependencies, enqueue, rates, reschedule, settle};
use crate::backend::plans::{ROWS, migrated};

const FILL: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_jobs_jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, lease, leased_until_us, alone, created_at_us, run_at_us
)
SELECT randomblob(16), 'q' || (n % 4), 'k' || (n % 3), n % 10,
    CASE WHEN n % 50 = 0 THEN 'running' WHEN n % 70 = 0 THEN 'parked' ELSE 'waiting' END, '1', randomblob(32), 1, 1, 1, 1,
    1, 'full', CASE WHEN n % 50 = 0 THEN randomblob(16) END, CASE WHEN n % 50 = 0 THEN n END, n % 99 = 0, n, n
FROM numbers;
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_jobs_history (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, attempt, failures, lost_leases, alone, created_at_us, run_at_us, finished_at_us, attempts
)
SELECT randomblob(16), 'q' || (n % 4), 'k', n % 10,
    CASE WHEN n % 50 = 0 THEN 'dead' WHEN n % 70 = 0 THEN 'cancelled' ELSE 'completed' END, '1', randomblob(32), 1, 1, 1, 1,
    1, 'full', 1, 0, 0, 0, n, n, n, '[]'
FROM numbers;
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_jobs_suspects SELECT randomblob(32), 1, n FROM numbers;
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_jobs_uniques SELECT randomblob(32), randomblob(16) FROM numbers;
";

/// Statements that must use an index, with and without statistics.
fn statements() -> Vec<&'static str> {
    let mut statements = vec![
        admission::SLOTS,
        admission::WAIT_LIST,
        admission::ADMIT,
        admission::KEY,
        admission::DELETE_REQUESTS,
        admission::DUE_REQUESTS,
        rates::BUCKET,
        rates::STORE,
        dependencies::NOTICE,
        dependencies::MARK,
        dependencies::DUE,
        dependencies::UNMARK,
        dependencies::DEPENDENTS,
        dependencies::REMOVE,
        dependencies::UNBLOCK,
        enqueue::EXPEDITE,
        enqueue::KEY_OWNER,
        claim::PARKED,
        claim::READY,
        claim::SUSPECTED,
        claim::HAS_SUSPECTED,
        claim::ROOM,
        claim::RESERVE,
        claim::RESERVED,
        claim::CRASHES,
        claim::SET_ASIDE,
        claim::CLAIM,
        claim::CLAIMED,
        claim::START,
        claim::RENEW,
        claim::HOLD,
        claim::FREE_KEY,
        reschedule::REWIND_LEASES,
        reschedule::RUN_NOW,
        settle::VALID,
        settle::END_JOB,
        settle::DELETE_JOB,
        settle::REQUEUE,
        settle::ATTEMPT,
        settle::CLEAR_INPUT,
        settle::EXPIRED,
        settle::UNPARK,
        settle::STATE,
        settle::END_STATE,
        settle::REQUEST_CANCEL,
        DEAD,
        DISCARD,
        DELETE_ENDED,
        RESET_CRASHES,
        PRUNE_SUSPECTED,
        RETAKE_KEY,
        REQUEUE_DEAD,
        OLD_COMPLETED,
        OLD_UNSUCCESSFUL,
        UNFINISHED_BY_ID,
        UNFINISHED_AFTER,
        DEAD_BY_ID,
        DEAD_AFTER,
        RECENT,
        RUNNING,
        STANDING,
        super::FIRE,
        super::DELETE_SCHEDULE,
    ];
    let features: [&[&'static str]; 5] = [
        &["id"],
        &["before"],
        &["before", "queue"],
        &["before", "within"],
        &["state"],
    ];
    for features in features {
        statements.extend([&UNFINISHED, &ENDED].map(|search| search.sqlite(features).sql));
    }
    statements.push(ENDED.sqlite(&["state", "unsuccessful"]).sql);
    statements
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_statement_is_served_by_an_index() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let fill = FILL.replace(":rows", &small_or_large(10_000, ROWS).to_string());
    for (state, change) in [("full", fill.as_str()), ("analyzed", "ANALYZE")] {
        file.execute(change);
        for sql in statements() {
            let plan = file.plan(sql);
            let walks_in_order =
                plan.contains("USING INDEX sqlite_autoindex_") && sql.contains("ORDER BY id DESC");
            let walks_its_index = sql == RECENT && plan.contains("history_completed");
            let is_searched = !plan.contains("SCAN") && plan.contains("SEARCH");
            let sorts = plan.contains("FOR ORDER BY");
            let is_served = walks_in_order || walks_its_index || is_searched;
            assert!(is_served && !sorts, "{state}\n{sql}\n{plan}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn due_jobs_are_found_in_the_order_of_their_index() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let expected = [
        (
            claim::READY,
            "stanchion_jobs_jobs_ready (queue=? AND priority=? AND run_at_us<?)",
        ),
        (claim::SUSPECTED, "stanchion_jobs_jobs_alone (queue=?)"),
        (
            settle::EXPIRED,
            "stanchion_jobs_jobs_leased (leased_until_us<?)",
        ),
        (reschedule::PARKED_KINDS, "stanchion_jobs_jobs_parked"),
        (
            reschedule::REWIND_WAITING,
            "stanchion_jobs_jobs_ready (queue=? AND priority=? AND run_at_us>?)",
        ),
        (super::SCHEDULES, "stanchion_jobs_schedules_stored"),
        (super::PUT_SCHEDULE, "stanchion_jobs_schedules_stored"),
        (settle::UNPARK, "stanchion_jobs_jobs_parked (kind=?)"),
    ];
    for (sql, index) in expected {
        let plan = file.plan(sql);
        assert!(
            plan.contains(index) && !plan.contains("TEMP B-TREE"),
            "{sql}\n{plan}"
        );
    }
    for sql in [DEPTH, THROUGHPUT, HOLDERS] {
        let plan = file.plan(sql);
        for table in ["stanchion_jobs_jobs", "stanchion_jobs_history"] {
            for line in plan.lines().filter(|line| line.contains(table)) {
                let is_by_id = line.contains("(id=?)");
                assert!(
                    is_by_id || line.contains(&format!("INDEX {table}_")),
                    "{plan}"
                );
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_with_a_kilobyte_of_arguments_takes_no_page_of_its_own() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let size = || -> i64 {
        let sql = "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        file.connect().query_row(sql, [], |row| row.get(0)).unwrap()
    };
    let empty = size();
    let fill = FILL.replace("'1'", "hex(zeroblob(500))");
    file.execute(&fill.replace(":rows", "500"));
    let bytes_per_job = (size() - empty) / 1000;
    assert!(bytes_per_job < 2000, "{bytes_per_job}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saving_a_rate_reads_no_other_rates() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let connection = file.connect();
    let mut put = connection.prepare(rates::PUT).unwrap();
    for n in (0..10).chain(0..10) {
        let stored = put.execute((format!("q{n}"), 1, 1, 1, 1, 10, 0));
        assert_eq!(stored.unwrap(), 1);
    }
    assert_eq!(put.get_status(rusqlite::StatementStatus::FullscanStep), 0);
}
