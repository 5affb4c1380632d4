//! The audit log: who changed access or the system's protection, when, and from where.
//!
//! Other systems poll the log for the entries after the last id that they have seen. With ids from a sequence they would miss an entry
//! whose transaction commits after one with a greater id. Such changes are rare, so each writer simply holds a lock from its insert until
//! its commit, and ids grow in commit order. An id is also at least the current time in microseconds. A restored database therefore
//! continues beyond the entries that it has lost, and its readers can keep their cursors.

mod action;
mod entry;

use stanchion_store::query::Query;
use stanchion_store::{StoreError, Tx, TxKind};

pub use action::Action;
pub use entry::{Actor, Entry};

/// A lock on the table itself would also make writers wait for autovacuum and for the retention.
const LOCK: &str = "SELECT pg_advisory_xact_lock('stanchion_web.audit_log'::regclass::oid::bigint)";

/// Adds an entry in the transaction that makes the change.
///
/// Call it after all statements that can wait for a lock, just before the commit. It takes a lock that all writers of the log share, so
/// waiting for another one afterward could deadlock. Further entries and appends to the change feed may follow.
pub async fn record(tx: &mut Tx, entry: Entry) -> Result<(), StoreError> {
    if matches!(tx.kind(), TxKind::Postgres(_)) {
        let lock = Query::new("audit_lock", LOCK);
        lock.run_in(tx, |_| Ok(())).await?;
    }
    let insert = Query::new("audit_insert", include_str!("audit/insert.sql"))
        .bind(entry.action.as_str().to_owned())
        .bind(entry.actor.id)
        .bind(entry.actor.name)
        .bind(entry.actor.address.map(|address| address.to_string()))
        .bind(entry.target)
        .bind(entry.target_name)
        .bind(serde_json::Value::Object(entry.details).to_string());
    insert.run_in(tx, |_| Ok(())).await.map(drop)
}
