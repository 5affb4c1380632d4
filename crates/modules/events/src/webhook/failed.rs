//! The events that were set aside, and their retries.
//!
//! An event that keeps failing while others pass moves to a table, so that the cursor can go on.
//! The server that holds the lease retries it for a week. After that, it waits until someone
//! resumes the webhook, or until a `feed.gap` replaces it.
//!
//! What is sent or shown is limited to the webhook's current types, because those are what a
//! caller's scopes are checked against.

use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use stanchion_brokers::Event;
use stanchion_jobs::{Backoff, Jitter};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};
use tokio::time::sleep;

use super::Webhook;
use crate::FailedEvent;
use crate::status::clip;

const BACKOFF: Backoff = Backoff {
    base: Duration::from_secs(1),
    cap: Duration::from_hours(1),
    jitter: Jitter::None,
};
/// Number of pauses between automatic retries. Together they last a week, so that a receiver that
/// is repaired after a long weekend needs no further step.
const MAX_PAUSES: u32 = 179;
const RETENTION: Duration = Duration::from_hours(30 * 24);
/// Number of events that a webhook may keep.
const MAX_KEPT: i64 = 100_000;
const PRUNE_INTERVAL: Duration = Duration::from_secs(10);
/// Number of concurrent retries, unless the window is smaller.
const MAX_CONCURRENT: u16 = 8;
/// Number of retries in a batch, as a multiple of the concurrency. It is small, so that a hanging
/// receiver does not delay pruning for long.
const ROUNDS: u16 = 4;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of events in one statement.
const BATCH: i64 = 500;
/// Number of events at which a count stops.
const MAX_COUNTED: i64 = 10_000;

impl Webhook {
    pub(super) async fn set_aside(&self, event: &Event, error: &str) -> Result<(), StoreError> {
        self.insert_failed(event, error).await?;
        tracing::warn!(
            webhook = self.row.name,
            event = event.id,
            "an event keeps failing, so it is retried separately"
        );
        self.count("set_aside", 1);
        Ok(())
    }

    /// Stores an event for retries. An outdated revision stores nothing, but cannot save a cursor
    /// beyond the event either.
    async fn insert_failed(&self, event: &Event, error: &str) -> Result<(), StoreError> {
        let sql = "INSERT INTO stanchion_events.failed_events
                (name, event_id, event_type, subject, body, error, retries, failed_at, retry_at)
            SELECT name, $3, $4, $5, $6, $7, 0, now(), now() FROM stanchion_events.webhooks WHERE name = $1 AND revision = $2
            FOR KEY SHARE
            ON CONFLICT (name, event_id) DO UPDATE SET error = $7, retries = 0, retry_at = now()";
        let insert = self
            .row
            .query("failed_event_insert", sql)
            .bind(self.row.revision.clone())
            .bind(event.id.clone())
            .bind(event.r#type.clone())
            .bind(event.key.clone())
            .bind(event.body.clone())
            .bind(error.to_owned());
        insert.execute(&self.row.store).await
    }

    /// Retries events as they become due, and keeps them within their bounds. It never returns.
    pub(super) async fn retry_failed(&self) {
        let mut prune_at = Duration::ZERO;
        loop {
            if self.clock().monotonic() >= prune_at {
                if let Err(error) = self.prune_failed().await {
                    tracing::warn!(webhook = self.row.name, %error, "cannot prune a webhook's failed events");
                }
                prune_at = self.clock().monotonic() + PRUNE_INTERVAL;
            }
            let retried = self.retry_due().await.unwrap_or_else(|error| {
                tracing::warn!(webhook = self.row.name, %error, "cannot retry a webhook's failed events");
                0
            });
            if retried == 0 {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Retries one batch, and returns its size.
    async fn retry_due(&self) -> Result<usize, StoreError> {
        if self.wait().is_some() {
            return Ok(0);
        }
        let sql = "SELECT event_id, event_type, subject, body, retries FROM stanchion_events.failed_events
            WHERE name = $1 AND $2 LIKE '% ' || event_type || ' %' AND retry_at <= now()
                AND EXISTS (SELECT 1 FROM stanchion_events.webhooks WHERE name = $1 AND revision = $3)
            ORDER BY retry_at LIMIT $4";
        let concurrency = self.spec.window.min(MAX_CONCURRENT);
        let due = self
            .query_with_types("failed_event_due", sql)
            .bind(self.row.revision.clone())
            .bind(i64::from(concurrency * ROUNDS));
        let due = due.read(&self.row.store, |row| {
            let event = Event {
                id: row.get("event_id")?,
                r#type: row.lossy_text("event_type")?,
                key: row.lossy_text("subject")?,
                body: row.lossy_text("body")?,
            };
            Ok((event, row.get("retries")?))
        });
        let due = due.await?;
        let size = due.len();
        stream::iter(due)
            .map(Ok)
            .try_for_each_concurrent(usize::from(concurrency), |(event, retries)| {
                self.retry(event, retries)
            })
            .await?;
        Ok(size)
    }

    async fn retry(&self, event: Event, retries: i64) -> Result<(), StoreError> {
        if self.wait().is_some() {
            return Ok(());
        }
        let id = event.id.clone();
        let sent = if self.spec.endpoint.is_http() {
            Some(self.send_request(&event).await)
        } else {
            self.send_to_broker(&mut None, &[event], None).await.pop()
        };
        let Some(error) = sent.and_then(|sent| sent.error) else {
            let sql =
                "DELETE FROM stanchion_events.failed_events WHERE name = $1 AND event_id = $2";
            let delete = self.row.query("failed_event_delete", sql).bind(id);
            return delete.execute(&self.row.store).await;
        };
        // If the webhook was resumed during this attempt, the event stays due.
        let sql = "UPDATE stanchion_events.failed_events SET retries = retries + 1, error = $4, retry_at = now() + $5
            WHERE name = $1 AND event_id = $2 AND retries = $3";
        let postpone = self
            .row
            .query("failed_event_postpone", sql)
            .bind(id)
            .bind(retries)
            .bind(clip(error))
            .bind_duration(pause(retries));
        postpone.execute(&self.row.store).await
    }

    /// Replaces events with one `feed.gap`: all if there are too many, or those without further
    /// retries if one of them has expired. Deleting only the excess would make the receiver copy
    /// its data again and again.
    async fn prune_failed(&self) -> Result<(), StoreError> {
        let store = &self.row.store;
        let sql = "SELECT count(*) > $3 AS is_full FROM stanchion_events.failed_events WHERE name = $1
            HAVING count(*) > $3 OR min(failed_at) FILTER (WHERE retry_at IS NULL AND $2 LIKE '% ' || event_type || ' %') < now() - $4";
        let check = self
            .query_with_types("failed_event_bounds", sql)
            .bind(MAX_KEPT)
            .bind_duration(RETENTION);
        let exceeded = check.read(store, |row| row.get::<bool>("is_full"));
        let Some(is_full) = exceeded.await?.pop() else {
            return Ok(());
        };
        let incarnation = store.newest_change().await?.incarnation();
        let gap = self.spec.encoder.gap(incarnation, self.clock().now());
        self.insert_failed(&gap, "not sent yet").await?;
        // Nothing is deleted unless the gap is stored and still undelivered.
        let sql = "DELETE FROM stanchion_events.failed_events WHERE name = $1 AND event_id {in SELECT event_id
                FROM stanchion_events.failed_events WHERE name = $1 AND ($3 OR retry_at IS NULL)
                    AND failed_at < (SELECT failed_at FROM stanchion_events.failed_events WHERE name = $1 AND event_id = $2)
                LIMIT $4
            } RETURNING name";
        tracing::warn!(
            webhook = self.row.name,
            is_full,
            "failed events are too old or too many; the subscriber gets feed.gap"
        );
        loop {
            let delete = self
                .row
                .query("failed_event_prune", sql)
                .bind(gap.id.clone())
                .bind(is_full)
                .bind(BATCH);
            if delete.write(store, |_| Ok(())).await?.is_empty() {
                return Ok(());
            }
        }
    }

    pub(super) async fn count_failed(&self) -> Result<u64, StoreError> {
        let sql = "SELECT count(*) AS events FROM (
                SELECT 1 FROM stanchion_events.failed_events WHERE name = $1 AND $2 LIKE '% ' || event_type || ' %' LIMIT $3
            ) AS counted";
        let count = self
            .query_with_types("failed_event_count", sql)
            .bind(MAX_COUNTED);
        let count = count.read(&self.row.store, |row| row.get("events"));
        Ok(count.await?.pop().map_or(0, i64::unsigned_abs))
    }

    /// Lists the failed events whose ids sort after `cursor`.
    pub(crate) async fn list_failed(
        &self,
        cursor: String,
        limit: u32,
    ) -> Result<Vec<FailedEvent>, StoreError> {
        let sql = "SELECT event_id, event_type, subject, error, failed_at, retry_at FROM stanchion_events.failed_events
            WHERE name = $1 AND $2 LIKE '% ' || event_type || ' %' AND event_id > $3 ORDER BY event_id LIMIT $4";
        let list = self
            .query_with_types("failed_event_list", sql)
            .bind(cursor)
            .bind(i64::from(limit));
        let list = list.read(&self.row.store, |row| {
            Ok(FailedEvent {
                event_id: row.lossy_text("event_id")?,
                event_type: row.lossy_text("event_type")?,
                subject: row.lossy_text("subject")?,
                error: row.lossy_text("error")?,
                failed_at: row.time("failed_at")?,
                retry_at: row.optional_time("retry_at")?,
            })
        });
        list.await
    }

    pub(crate) async fn drop_failed(&self) -> Result<(), StoreError> {
        let delete = self.row.query("failed_event_drop", DROP_ALL);
        delete.execute(&self.row.store).await
    }

    /// Creates a query whose `$1` is the name, and whose `$2` has the types with a space on each
    /// side.
    fn query_with_types(&self, name: &'static str, sql: &'static str) -> Query {
        let types = format!(" {} ", self.spec.types.names().join(" "));
        self.row.query(name, sql).bind(types)
    }
}

pub(super) const DROP_ALL: &str = "DELETE FROM stanchion_events.failed_events WHERE name = $1";

/// Returns the pause after a failed retry; `None` if it was the last.
fn pause(earlier_retries: i64) -> Option<Duration> {
    let pauses = u32::try_from(earlier_retries).ok()?;
    (pauses < MAX_PAUSES).then(|| BACKOFF.pause(pauses, 0))
}

/// Makes all failed events of a webhook due, with another week of retries.
pub(super) async fn restart_retries(store: &Store, name: &str) -> Result<(), StoreError> {
    let sql = "UPDATE stanchion_events.failed_events SET retries = 0, retry_at = now() WHERE name = $1 AND event_id {in SELECT event_id
            FROM stanchion_events.failed_events WHERE name = $1 AND event_id > $2 AND (retries > 0 OR retry_at > now())
            ORDER BY event_id LIMIT $3
        } RETURNING event_id";
    let mut cursor = Some(String::new());
    while let Some(after) = cursor {
        let restart = Query::new("failed_event_restart", sql)
            .bind(name.to_owned())
            .bind(after)
            .bind(BATCH);
        let ids = restart.write(store, |row| row.get("event_id")).await?;
        cursor = ids.into_iter().max();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_end_after_a_week() {
        let total: Duration = (0..).map_while(pause).sum();
        assert_eq!(total.as_secs() / 3_600, 7 * 24);
    }
}
