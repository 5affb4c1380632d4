//! The order in which expired reservations are ended.

use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};

use crate::model::Reservation;
use crate::observe;

/// Shortest pause before the database is asked again to end the reservations that it rejected.
const RETRY_AFTER: Duration = Duration::from_mins(1);
/// The pause is at least this many times the duration of the last round, so that rejections cause
/// little load.
const PAUSE_FACTOR: u32 = 10;

/// Position of the sweeper among the expired reservations.
///
/// Normally each search begins with the oldest one. After a rejection the searches continue behind
/// the reservations that were tried, so that any number of rejected ones cannot hide the others.
/// They are tried again in the next round.
#[derive(Debug, Default)]
pub(crate) struct Sweep {
    after: (Timestamp, Uuid),
    rejected: usize,
    began: Duration,
    /// Start of the next round; `None` until this round has reached the last reservation.
    next_round: Option<Duration>,
}

/// A page of expired reservations that were tried.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tried {
    last: Option<(Timestamp, Uuid)>,
    is_complete: bool,
}

impl Tried {
    /// `limit` is the largest number of reservations of a page.
    pub(crate) fn new(page: &[Reservation], limit: u32) -> Self {
        Self {
            last: page.last().map(|last| (last.expires_at, last.id)),
            is_complete: page.len() < limit as usize,
        }
    }
}

impl Sweep {
    /// The position after which the next search begins. `now` is the monotonic time.
    pub(crate) fn start(&mut self, now: Duration) -> (Timestamp, Uuid) {
        if self.next_round.is_some_and(|at| at <= now) {
            *self = Self::default();
        }
        if self.rejected == 0 {
            self.began = now;
        }
        self.after
    }

    /// Records a page and the number of its reservations that the database has rejected.
    pub(crate) fn record(&mut self, tried: Tried, rejected: usize, now: Duration) {
        self.rejected += rejected;
        if self.rejected > 0 {
            self.after = tried.last.unwrap_or(self.after);
        }
        if !tried.is_complete {
            return;
        }
        observe::unreleasable(self.rejected);
        if self.rejected > 0 {
            let took = now.saturating_sub(self.began);
            let pause = took.saturating_mul(PAUSE_FACTOR).max(RETRY_AFTER);
            self.next_round.get_or_insert(now.saturating_add(pause));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tried(last: i64, is_complete: bool) -> Tried {
        let last = Some((Timestamp::from_micros(last), Uuid::nil()));
        Tried { last, is_complete }
    }

    #[test]
    fn rejected_reservations_are_skipped_until_the_next_round() {
        let at = |seconds| Duration::from_secs(seconds);
        let oldest = (Timestamp::default(), Uuid::nil());
        let mut sweep = Sweep::default();
        assert_eq!(sweep.start(at(50)), oldest);
        sweep.record(tried(1, false), 0, at(51));
        assert_eq!(sweep.start(at(60)), oldest, "nothing was rejected");
        sweep.record(tried(5, false), 2, at(62));
        // The round does not end before the last page, however long it takes.
        assert_eq!(sweep.start(at(5000)).0.as_micros(), 5);
        sweep.record(tried(9, true), 1, at(5060));
        let next = 5060 + 10 * 5000;
        sweep.record(tried(12, true), 0, at(next - 1));
        assert_eq!(sweep.start(at(next - 1)).0.as_micros(), 12);
        assert_eq!(sweep.start(at(next)), oldest);
        sweep.record(tried(5, true), 0, at(next));
        assert_eq!(sweep.start(at(next)), oldest);
    }
}
