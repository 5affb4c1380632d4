//! The audit log: who changed access or the system's protection, when, and from where.
//!
//! Other systems poll the log for the entries after the last id that they have seen. With ids from
//! a sequence they would miss an entry whose transaction commits after one with a greater id. Such
//! changes are rare, so each writer simply holds a lock from its insert until its commit, and ids
//! grow in commit order. An id is also at least the current time in microseconds. A restored
//! database therefore continues beyond the entries that it has lost, and its readers can keep their
//! cursors.
//!
//! A change writes its entry in its own transaction, with [`record`]. Two kinds of entries are
//! written later, by [`AuditLog`]: those of switches and mitigations, which must work without the
//! database, and the counts of refused requests.

mod action;
mod entry;
mod guard;
mod list;
mod refusals;

use std::sync::Arc;
use std::time::Duration;

use stanchion_guard::Mitigations;
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError, Tx};

use crate::background::Background;
use crate::failure_log::FailureLog;
use refusals::Refusals;

pub use action::{Action, ActionFilter};
pub use entry::{Actor, Entry};
pub use list::{Filter, StoredEntry};
pub(crate) use refusals::Refusal;

/// Interval at which a server looks for entries that wait to be written.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Shortest time between two counts of the same kind. It bounds the rows that strangers can cause.
const COUNT_INTERVAL: Duration = Duration::from_mins(10);
const PRUNE_INTERVAL: Duration = Duration::from_hours(1);
const PRUNE: &str = "DELETE FROM stanchion_web.audit_log
    WHERE id {in SELECT id FROM stanchion_web.audit_log WHERE occurred_at < now() - $1::interval ORDER BY occurred_at LIMIT 1000}
    RETURNING id";

stanchion_kernel::section! {
    /// `[audit_log]`: the record of who changed access and protection.
    [audit_log] AuditLogSection {
        /// How long entries are kept. If servers differ, the shortest time applies.
        retention_seconds: u64 = 31_536_000, Integer(86_400..=315_360_000);
    }
}

/// Adds an entry in the transaction that makes the change.
///
/// Call it after all statements that can wait for a lock, just before the commit. It takes a lock
/// that all writers of the log share, so waiting for another one afterward could deadlock. Further
/// entries and appends to the change feed may follow.
pub async fn record(tx: &mut Tx, entry: Entry) -> Result<(), StoreError> {
    for query in entry.into_queries() {
        query.run_in(tx, |_| Ok(())).await?;
    }
    Ok(())
}

/// The audit log, as one process sees it. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AuditLog {
    store: Store,
    mitigations: Mitigations,
    pub(crate) failed_sign_ins: Arc<Refusals>,
    pub(crate) refused_requests: Arc<Refusals>,
}

impl AuditLog {
    pub(crate) fn new(store: &Store, mitigations: &Mitigations) -> Self {
        let refusals = |action| {
            let server = Actor::server(mitigations.server());
            Arc::new(Refusals::new(server, action, store.clock().clone()))
        };
        Self {
            store: store.clone(),
            mitigations: mitigations.clone(),
            failed_sign_ins: refusals(Action::SessionRefused),
            refused_requests: refusals(Action::RequestRefused),
        }
    }

    /// Starts the tasks that write the waiting entries, and delete the old ones.
    pub fn start(&self, background: &Background, section: &AuditLogSection) {
        background.run("audit-log", self.clone(), |log| async move {
            tokio::join!(
                log.follow_guard(),
                log.write_counts(&log.failed_sign_ins),
                log.write_counts(&log.refused_requests),
            );
        });
        let retention = Duration::from_secs(section.retention_seconds);
        background.clean_up(
            "audit-log-prune",
            PRUNE_INTERVAL,
            (self.clone(), retention),
            |(log, retention)| async move { log.prune(retention).await },
        );
    }

    /// Writes the current counts without waiting for their interval, for a server that is stopping.
    pub async fn flush_counts(&self) -> Result<(), StoreError> {
        for refusals in [&self.failed_sign_ins, &self.refused_requests] {
            if let Some(entry) = refusals.take() {
                self.write(entry).await?;
            }
        }
        Ok(())
    }

    /// Deletes up to 1,000 entries that are older than `retention`, and returns their number.
    async fn prune(&self, retention: Duration) -> Result<usize, StoreError> {
        let prune = Query::new("audit_prune", PRUNE).bind_duration(retention);
        Ok(prune.write(&self.store, |_| Ok(())).await?.len())
    }

    async fn follow_guard(&self) {
        let mut failures = FailureLog::new("copy switches and mitigations to the audit log");
        loop {
            failures.record(guard::copy(&self.store, &self.mitigations).await);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Writes the first refusal after a quiet time at once, and then one count for each interval.
    async fn write_counts(&self, refusals: &Refusals) {
        let mut failures = FailureLog::new("write refused requests to the audit log");
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let Some(entry) = refusals.take() else {
                continue;
            };
            while failures.record(self.write(entry.clone()).await).is_none() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            tokio::time::sleep(COUNT_INTERVAL).await;
        }
    }

    async fn write(&self, entry: Entry) -> Result<(), StoreError> {
        let mut tx = self.store.begin().await?;
        record(&mut tx, entry).await?;
        tx.commit().await
    }
}
