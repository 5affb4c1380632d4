//! Decides whether the promotion of a standby has lost anything. If not, the database keeps its
//! incarnation and no consumer notices.
//!
//! The new primary cannot tell, because it does not know what it never received. But each process
//! that polls the feed knows how far the old primary's log went at its last poll. If the standby
//! replayed at least that much, only commits after that poll can be missing. If the old primary was
//! also synchronous, those became visible only after the standby had them.
//!
//! Each process that saw the old primary records its verdict before it reads on. One doubt is
//! enough for a new incarnation, and so is the lack of any verdict, as after a restore to an
//! earlier point.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Uuid;

use super::position::Seen;
use crate::postgres::{PgRow, query};
use crate::{Postgres, StoreError};

const RECORD: &str = include_str!("promotion_postgres.sql");
/// Age from which a poll proves nothing, because the primary may have continued without its standby
/// since.
const MAX_AGE: Duration = Duration::from_mins(2);

/// The write-ahead log of a primary, as one poll saw it.
#[derive(Clone, Debug)]
pub(super) struct Log {
    pub(super) timeline: u32,
    /// The feed at that poll.
    pub(super) seen: Seen,
    instance: Uuid,
    /// End of the log, in bytes.
    written: i64,
    /// End of the parent timeline, if the server has not restarted since its promotion.
    promoted_at: Option<i64>,
    is_synchronous: bool,
    /// Whether this process has since read from a standby that was behind. A cache or an index may
    /// then hold outdated rows.
    has_stale_reads: bool,
    polled_at: Duration,
}

impl Log {
    /// Reads a row of the feed's state; `None` if the server does not reveal its log.
    pub(super) fn read(
        row: &PgRow,
        seen: &Seen,
        now: Duration,
    ) -> Result<Option<Self>, StoreError> {
        let timeline: Option<&str> = row.try_get("timeline")?;
        let timeline = timeline.and_then(|hex| u32::from_str_radix(hex, 16).ok());
        let (Some(timeline), Some(written)) = (timeline, row.try_get("written")?) else {
            return Ok(None);
        };
        Ok(Some(Self {
            timeline,
            seen: seen.clone(),
            instance: row.try_get("instance")?,
            written,
            promoted_at: row.try_get("replayed")?,
            is_synchronous: row.try_get("is_synchronous")?,
            has_stale_reads: false,
            polled_at: now,
        }))
    }

    /// Returns why `new` may lack something that was visible on this timeline.
    fn doubt(&self, new: &Self, has_newest_entry: bool) -> Option<&'static str> {
        if new.instance != self.instance || new.timeline != self.timeline + 1 {
            return Some("the new primary is not the direct successor of the old one");
        }
        let Some(promoted_at) = new.promoted_at else {
            return Some("the new primary does not know where it was promoted");
        };
        if promoted_at < self.written || !has_newest_entry {
            Some("the standby was behind")
        } else if !self.is_synchronous {
            Some("the standby was not synchronous")
        } else if self.has_stale_reads {
            Some("the standby was read before it had caught up")
        } else if new.polled_at > self.polled_at + MAX_AGE {
            Some("the old primary was last seen too long ago")
        } else {
            None
        }
    }

    /// Records this process's verdict on the change to `new`. `has_newest_entry` says whether the
    /// newest entry of this poll exists there.
    pub(super) async fn record_promotion(
        &self,
        postgres: &Postgres,
        new: &Self,
        has_newest_entry: bool,
    ) -> Result<(), StoreError> {
        let doubt = self.doubt(new, has_newest_entry);
        let record = query(RECORD)
            .bind(format!("{:08X}", new.timeline))
            .bind(format!("{:08X}", self.timeline))
            .bind(doubt.is_none())
            .execute(postgres.pool().for_writes());
        postgres.timed("feed_promotion", record).await?;
        if let Some(reason) = doubt {
            tracing::warn!(
                reason,
                "the database has failed over, and may have lost changes"
            );
        } else {
            tracing::info!(
                "the database has failed over, and has all changes that this process saw"
            );
        }
        Ok(())
    }
}

/// The furthest [`Log`] that any poll of this process has seen. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastLog(Arc<Mutex<Option<Log>>>);

impl LastLog {
    pub(super) fn get(&self) -> Option<Log> {
        self.lock().clone()
    }

    /// Keeps `log`, unless a concurrent poll has overtaken it.
    pub(super) fn advance(&self, log: Log) {
        let mut last = self.lock();
        let is_ahead = |last: &Log| {
            last.instance == log.instance
                && last.timeline == log.timeline
                && last.written > log.written
        };
        if !last.as_ref().is_some_and(is_ahead) {
            *last = Some(log);
        }
    }

    /// Notes that a poll has reached a standby that has replayed this much of the log.
    pub(super) fn note_standby(&self, replayed: Option<i64>) {
        if let Some(last) = self.lock().as_mut() {
            last.has_stale_reads |= replayed.is_none_or(|replayed| replayed < last.written);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Log>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
