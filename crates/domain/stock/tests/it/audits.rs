//! Audits of corrupted ledgers.

use stanchion_stock::conformance::Subject;
use stanchion_stock::{Breach, Confirm, Finding, Fulfill, Release, Strategy};
use stanchion_testkit::Database;

use crate::databases::{self, receive, reserve};

/// Statements on the tables `stock`, `moves` and `holds`, each with the expected subject and the
/// broken invariants.
const CORRUPTIONS: &[(&str, &str, &[Breach])] = &[
    (
        "UPDATE stock SET on_hand = on_hand + 1 WHERE sku = 'A'",
        "A",
        &[Breach::OnHand],
    ),
    (
        "UPDATE stock SET reserved = reserved - 1 WHERE sku = 'A'",
        "A",
        &[Breach::Reserved, Breach::Held, Breach::BlockedReservation],
    ),
    (
        "UPDATE stock SET version = version + 1 WHERE sku = 'A'",
        "A",
        &[Breach::Versions],
    ),
    (
        "UPDATE stock SET reserved = 99 WHERE sku = 'A'",
        "A",
        &[Breach::Reserved, Breach::Bounds, Breach::Held],
    ),
    (
        r#"UPDATE stock SET elsewhere = '{"rome": {"on_hand": 1, "reserved": 2, "confirmed": 0}}' WHERE sku = 'A'"#,
        "A",
        &[
            Breach::OnHand,
            Breach::Reserved,
            Breach::Bounds,
            Breach::Held,
            Breach::Location,
            Breach::BlockedReservation,
        ],
    ),
    (
        "UPDATE moves SET location = 'rome' WHERE kind = 'fulfilled'",
        "A",
        &[
            Breach::OnHand,
            Breach::Reserved,
            Breach::Confirmed,
            Breach::Reservation,
        ],
    ),
    (
        "UPDATE stock SET confirmed = 1 WHERE sku = 'A'",
        "A",
        &[Breach::Confirmed, Breach::Held],
    ),
    (
        "UPDATE stock SET backorder_limit = 5 WHERE sku = 'A'",
        "A",
        &[Breach::BackorderLimit],
    ),
    // The sums are right, but the units came only after they were promised.
    (
        "UPDATE moves SET on_hand_delta = 10 - on_hand_delta WHERE sku = 'B' AND kind IN ('received', 'released')",
        "B",
        &[Breach::Oversold],
    ),
    // Only the confirmation lacks its unit, which was gone by then.
    (
        "UPDATE moves SET on_hand_delta = -on_hand_delta WHERE sku = 'C' AND version IN (3, 5)",
        "C",
        &[Breach::Oversold],
    ),
    (
        "UPDATE stock SET bundle_count = 1 WHERE sku = 'B'",
        "B",
        &[Breach::Bundle],
    ),
    (
        "UPDATE moves SET version = 9 WHERE sku = 'A' AND version = 5",
        "A",
        &[Breach::Versions],
    ),
    (
        "DELETE FROM moves WHERE sku = 'B' AND kind = 'released'",
        "B",
        &[Breach::Reserved, Breach::Versions, Breach::Reservation],
    ),
    (
        "UPDATE holds SET lines = replace(CAST(lines AS text), '}', ', \"fulfilled\": 1}')CAST WHERE state = 'released'",
        "",
        &[Breach::Reservation],
    ),
    (
        "UPDATE holds SET lines = replace(CAST(lines AS text), '2', '1')CAST WHERE state = 'fulfilled'",
        "",
        &[Breach::Reservation],
    ),
    (
        "UPDATE holds SET lines = replace(CAST(lines AS text), '}', ', \"counted\": false}')CAST WHERE state = 'held'",
        "A",
        &[Breach::Held, Breach::Reservation],
    ),
];

/// Sells two of ten units of `A` and reserves three, releases four of `B`, and confirms one of `C`
/// between a receipt and a loss.
async fn fill(subject: &Subject) {
    let stock = &subject.stock;
    receive(stock, "A", 10).await;
    receive(stock, "B", 10).await;
    let hold = async |sku, units| stock.reserve(reserve(sku, units), None).await.unwrap().id;
    let sold = hold("A", 2).await;
    subject
        .stock
        .fulfill(sold, Fulfill::default(), None)
        .await
        .unwrap();
    hold("A", 3).await;
    let returned = hold("B", 4).await;
    subject
        .stock
        .release(returned, Release::default(), None)
        .await
        .unwrap();
    receive(stock, "C", 1).await;
    let paid = hold("C", 1).await;
    receive(stock, "C", 1).await;
    stock.confirm(paid, Confirm::default(), None).await.unwrap();
    receive(stock, "C", -1).await;
    assert_eq!(subject.stock.audit(100).await.unwrap(), []);
}

fn assert_named(findings: &[Finding], subject: &str, breaches: &[Breach], sql: &str) {
    let mut found: Vec<Breach> = findings.iter().map(|finding| finding.breach).collect();
    found.dedup();
    assert_eq!(found, breaches, "{sql}\n{findings:?}");
    let is_subject = |finding: &&Finding| {
        !matches!(
            finding.breach,
            Breach::Reservation | Breach::BlockedReservation
        )
    };
    for finding in findings.iter().filter(is_subject) {
        assert_eq!(finding.subject, subject, "{sql}\n{finding}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_breach_is_named_on_sqlite() {
    for (sql, sku, breaches) in CORRUPTIONS {
        let (subject, database) = databases::sqlite(Strategy::Atomic).await;
        fill(&subject).await;
        let connection = database.connect();
        let own = sql
            .replace("moves", "stanchion_stock_stock_movements")
            .replace("holds", "stanchion_stock_reservations")
            .replace(" stock ", " stanchion_stock_stock ")
            .replace(")CAST", ")");
        let unguarded = format!(
            "PRAGMA ignore_check_constraints = true; DROP TRIGGER stanchion_stock_no_update; \
             DROP TRIGGER stanchion_stock_no_delete; DROP TRIGGER stanchion_stock_bounds_update; {own};"
        );
        connection.execute_batch(&unguarded).unwrap();
        assert_named(&subject.stock.audit(100).await.unwrap(), sku, breaches, sql);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn each_breach_is_named_on_postgres() {
    for (sql, sku, breaches) in CORRUPTIONS {
        let (subject, database): (_, Database) = databases::postgres(Strategy::Atomic).await;
        fill(&subject).await;
        let own = sql
            .replace("moves", "stanchion_stock.stock_movements")
            .replace("holds", "stanchion_stock.reservations")
            .replace(" stock ", " stanchion_stock.stock ")
            .replace(")CAST", ")::jsonb");
        let unguarded = format!(
            "ALTER TABLE stanchion_stock.stock DISABLE TRIGGER stock_bounds; \
             ALTER TABLE stanchion_stock.stock_movements DISABLE TRIGGER append_only; {own};"
        );
        database.psql(&unguarded).await;
        assert_named(&subject.stock.audit(100).await.unwrap(), sku, breaches, sql);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn movements_cannot_be_changed_by_statements() {
    let (subject, database) = databases::sqlite(Strategy::Atomic).await;
    fill(&subject).await;
    let connection = database.connect();
    for sql in [
        "DELETE FROM stanchion_stock_stock_movements",
        "UPDATE stanchion_stock_stock_movements SET version = 9",
    ] {
        let refused = connection.execute(sql, []).unwrap_err();
        assert!(refused.to_string().contains("append-only"), "{refused}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_audit_returns_no_more_findings_than_requested() {
    let (subject, database) = databases::sqlite(Strategy::Atomic).await;
    fill(&subject).await;
    database.execute("UPDATE stanchion_stock_stock SET version = version + 1");
    assert_eq!(subject.stock.audit(1).await.unwrap().len(), 1);
}
