//! Whether the slow requests use a lock or a pool at all.
//!
//! Suppose that a list of products becomes slow while an import happens to hold SQLite's write
//! lock. Both changes are real, and begin together. But a read never waits for that lock, so the
//! lock cannot be why the list is slow.

use super::budget::{Budget, Change};
use super::finding::MIN_SHARE;
use super::{Measure, Observation};
use crate::CauseKind::{LockPileUp, PoolExhaustion};
use crate::signals::LOCK_WAITERS;
use crate::statistics::Share;
use crate::{Name, Span, SpanKind};

/// What requests do with the database of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Access {
    None,
    Reads,
    Writes,
}

impl Access {
    /// Returns the strongest access to the database of `service` that a noticeable share of the
    /// requests with a symptom have.
    pub(super) fn of(budget: &Budget<'_>, change: &Change<'_>, service: &Name) -> Self {
        let mut users = Share::default();
        let mut writers = Share::default();
        for index in &change.affected {
            let request = &budget.phases[1].requests[*index];
            let spans = request.trace.spans.iter();
            let access = Self::of_spans(spans.filter(|span| span.operation.service == *service));
            users.count(access >= Self::Reads, request.weight);
            writers.count(access == Self::Writes, request.weight);
        }
        if writers.value() >= MIN_SHARE {
            Self::Writes
        } else if users.value() >= MIN_SHARE || !has_statements(budget, service) {
            Self::Reads
        } else {
            Self::None
        }
    }

    /// A span does not say whether its statement writes, and batched writes have no statement in
    /// the trace. So the method decides.
    fn of_spans<'a>(spans: impl Iterator<Item = &'a Span>) -> Self {
        let of_span = |span: &Span| {
            let name = &*span.operation.name;
            match span.kind {
                SpanKind::PoolWait if is_for_writes(name) => Self::Writes,
                SpanKind::PoolWait | SpanKind::Statement => Self::Reads,
                SpanKind::Request if !name.starts_with("GET") && !name.starts_with("HEAD") => {
                    Self::Writes
                }
                // It may have given up before it got a connection.
                SpanKind::Request if span.has_failed() => Self::Reads,
                _ => Self::None,
            }
        };
        spans.map(of_span).max().unwrap_or(Self::None)
    }

    /// Whether requests with this access can wait for the lock or the pool that a metric describes.
    /// Other metrics always pass.
    pub(super) fn can_wait_for(self, label: &Observation) -> bool {
        match label.kind {
            // On PostgreSQL, a read waits for a lock on its whole table, such as that of a
            // migration.
            LockPileUp if is_of_postgres(label) => self >= Self::Reads,
            LockPileUp => self == Self::Writes,
            PoolExhaustion => self.can_wait_in(&label.subject),
            _ => true,
        }
    }

    /// Whether requests with this access can wait for a connection of the pool with this name.
    pub(super) fn can_wait_in(self, pool: &str) -> bool {
        match self {
            Self::None => false,
            Self::Reads => !is_for_writes(pool),
            Self::Writes => true,
        }
    }
}

/// Whether a statement has become noticeably slower in requests that only read.
pub(super) fn is_slow_read(budget: &Budget<'_>, change: &Change<'_>) -> bool {
    let service = &change.part.operation.service;
    change.is_noticeable
        && change.part.kind == SpanKind::Statement
        && Access::of(budget, change, service) == Access::Reads
}

/// Without such spans, a trace does not tell whether its request has used the database.
fn has_statements(budget: &Budget<'_>, service: &Name) -> bool {
    budget
        .phases
        .iter()
        .flat_map(|phase| &phase.requests)
        .flat_map(|request| &request.trace.spans)
        .any(|span| span.kind == SpanKind::Statement && span.operation.service == *service)
}

fn is_for_writes(pool: &str) -> bool {
    matches!(pool, "sqlite-write" | "postgres-write")
}

fn is_of_postgres(label: &Observation) -> bool {
    matches!(&label.measure, Some(Measure::Series(key)) if *key.metric == *LOCK_WAITERS)
}
