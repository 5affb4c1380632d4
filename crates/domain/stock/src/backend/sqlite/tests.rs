use stanchion_store::query::for_sqlite;
use stanchion_testkit::SqliteFile;

use super::read::{
    DUE, HELD, HISTORY, MATCHING, MOVEMENTS, NEWEST, NEWEST_CONFIRMED, OLDEST_CONFIRMED,
    REFERENCED, REQUEST, RESERVATION, ROW, ROWS_AFTER,
};
use super::write::{CHANGE, UPDATE, UPDATE_DETAILED};
use super::{AUDIT, PRUNE};
use crate::backend::plans::{SHARED, migrated, rows};
use crate::{MIGRATIONS, sales};

const FILL: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_stock_requests SELECT 'c', 'r', 'k' || n, zeroblob(32), '', n FROM numbers;
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < :rows)
INSERT INTO stanchion_stock_stock (sku, on_hand, reserved, version, low_stock, updated_at_us) SELECT 'S-' || n, 100, 0, 1, 0, 0 FROM numbers;
ANALYZE;
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_statement_uses_an_index() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    file.execute(&FILL.replace(":rows", &rows().to_string()));
    for sql in [
        ROW,
        ROWS_AFTER,
        RESERVATION,
        REQUEST,
        DUE,
        HELD,
        NEWEST,
        OLDEST_CONFIRMED,
        NEWEST_CONFIRMED,
        REFERENCED,
        MOVEMENTS,
        PRUNE,
        UPDATE,
        UPDATE_DETAILED,
        CHANGE,
    ] {
        let plan = file.plan(sql);
        let is_served = plan.contains("USING PRIMARY KEY")
            || plan.contains("INDEX stanchion_stock_")
            || plan.contains("INDEX sqlite_autoindex_stanchion_stock_");
        assert!(is_served && !plan.contains("SCAN"), "{sql}\n{plan}");
        let sorts = plan.contains("FOR ORDER BY");
        assert!(!sorts, "{sql}\n{plan}");
    }
    let plan = file.plan(MATCHING);
    for index in ["unshipped", "due", "by_reference"] {
        let step = format!("INDEX stanchion_stock_reservations_{index}");
        assert!(plan.contains(&step), "{plan}");
    }
    assert!(!plan.contains("FOR ORDER BY"), "{plan}");
    let plan = file.plan(HISTORY);
    assert!(
        !plan.contains("SCAN stanchion_stock_") && !plan.contains("FOR ORDER BY"),
        "{plan}"
    );
    assert_eq!(
        plan.matches("(sku=? AND version>? AND version<?)").count(),
        2,
        "{plan}"
    );
    for (sql, _) in SHARED.into_iter().chain(sales::INDEXED) {
        let plan = file.plan(for_sqlite(sql));
        // These are the results of subqueries or parameters, and not tables.
        let tables = [
            "SCAN page",
            "SCAN search",
            "SCAN CONSTANT ROW",
            "SCAN c VIRTUAL",
            "SCAN json_each",
        ]
        .iter()
        .fold(plan.clone(), |plan, step| plan.replace(step, ""));
        assert!(
            !tables.contains("SCAN") && !plan.contains("FOR ORDER BY"),
            "{sql}\n{plan}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_audit_joins_no_tables() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let plan = file.plan(AUDIT);
    assert!(plan.contains("MATERIALIZE balance"), "{plan}");
    assert!(!plan.contains("JOIN"), "{plan}");
}

/// Stores 500 outcomes of 1,000 bytes.
const LARGE_OUTCOMES: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 500)
INSERT INTO stanchion_stock_requests
SELECT 'c', 'r', 'k' || n, zeroblob(32), hex(zeroblob(500)), n FROM numbers;
";

fn number(connection: &rusqlite::Connection, sql: &str) -> i64 {
    connection.query_row(sql, [], |row| row.get(0)).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outcome_of_a_kilobyte_shares_its_page() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    let used_bytes = "SELECT (page_count - freelist_count) * page_size
        FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
    let before = number(&file.connect(), used_bytes);
    file.execute(LARGE_OUTCOMES);
    let per_outcome = (number(&file.connect(), used_bytes) - before) / 500;
    assert!((1_000..1_600).contains(&per_outcome), "{per_outcome}");
}

#[test]
fn outcomes_survive_the_copy_of_their_table() {
    let connection = rusqlite::Connection::open_in_memory().unwrap();
    for step in MIGRATIONS.sqlite {
        if step.name == "compact_outcomes" {
            connection.execute_batch(LARGE_OUTCOMES).unwrap();
        }
        connection.execute_batch(step.sql).unwrap();
    }
    let intact = "SELECT count(*) FROM stanchion_stock_requests
        WHERE key = 'k' || expires_at_us AND length(outcome) = 1000";
    assert_eq!(number(&connection, intact), 500);
}
