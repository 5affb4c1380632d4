//! Ranges of the indexes that claims, rescues and counts have to read.
//!
//! While an old snapshot is open, PostgreSQL cannot remove the index entries of completed jobs. A
//! scan from the start of an index would read all of them. So each scan starts at a cursor, which
//! is where the last one ended.
//!
//! A transaction that commits late can add jobs before the cursor. They are found in two ways:
//!
//! * Some scans start ten seconds before the cursor, with pauses of at most five seconds.
//! * [`ScanRanges::search_skipped`] searches everything before the cursors, one range after the
//!   other.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_store::StoreError;

use crate::model::{Priority, QueueName};

/// Distance before the cursor at which some scans start, to find jobs whose transactions committed
/// late.
pub(super) const OVERLAP: Duration = Duration::from_secs(10);
/// Pause between two scans that start before the cursor, as a multiple of their duration.
const OVERLAP_PAUSE: u32 = 20;
/// Longest pause between two scans that start before the cursor. It is much shorter than
/// [`OVERLAP`], so that they leave no gap.
const MAX_OVERLAP_PAUSE: Duration = Duration::from_secs(5);
/// Start of a scan before the current time, if a scan from the cursor reaches the statement
/// timeout.
const RECENT: Duration = Duration::from_mins(1);
/// Maximum number of cursors. If there are more, all are dropped and found again.
const MAX_CURSORS: usize = 4096;

/// Shortest range of the search for skipped jobs.
const SHORTEST: Duration = Duration::from_secs(10);
/// If a search takes longer, the next one gets the shortest range.
const SLOW: Duration = Duration::from_millis(500);
/// If a search takes less, the next one gets a longer range.
const FAST: Duration = Duration::from_millis(100);
const GROWTH: u32 = 4;
/// Pause after a search, as a multiple of its duration.
const SEARCH_PAUSE: u32 = 20;

/// Queue and priority.
pub(super) type QueuePriority = (QueueName, Priority);

/// Index that is read in the order of time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Index {
    /// Waiting jobs of a queue and priority, by the time at which they are due.
    Waiting(QueuePriority),
    /// Running jobs by the end of their leases, to rescue those that have expired.
    Expired,
    /// Running jobs by the end of their leases, to count them.
    Running,
}

/// Position in an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub(super) time: Timestamp,
    pub(super) id: Uuid,
}

impl Position {
    /// Position before all jobs of this time.
    pub(super) fn at(time: Timestamp) -> Self {
        let id = Uuid::nil();
        Self { time, id }
    }
}

/// End of a scan in one index.
#[derive(Clone, Debug)]
pub(super) struct End {
    pub(super) index: Index,
    pub(super) position: Position,
    /// Whether no job is left before the cursor. Otherwise the next scan starts at `position`, even
    /// if that is before the cursor.
    pub(super) is_complete: bool,
}

/// Range of time before the cursors, to be searched for skipped jobs.
#[derive(Clone, Debug)]
pub(super) struct SkippedRange {
    pub(super) from: Timestamp,
    /// End of the range; `None` for the newest one.
    pub(super) to: Option<Timestamp>,
    /// End of the range by queue and priority.
    pub(super) queues: Vec<(QueuePriority, Position)>,
}

/// Cursors of all indexes. They are kept in memory: a new server starts at the beginning.
#[derive(Debug)]
pub(super) struct ScanRanges {
    clock: Clock,
    cursors: Mutex<Cursors>,
}

impl ScanRanges {
    pub(super) fn new(clock: Clock) -> Self {
        let cursors = Mutex::default();
        Self { clock, cursors }
    }

    /// Runs a scan from the cursors of these indexes, and moves the cursors to the returned ends.
    ///
    /// `run` returns `None` for the ends if it has not read the indexes. The next scan then gets
    /// the same starts.
    pub(super) async fn scan<T, F>(
        &self,
        indexes: Vec<Index>,
        run: impl FnOnce(Vec<Position>) -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<(T, Option<Vec<End>>), StoreError>>,
    {
        let began = self.clock.monotonic();
        let starts = self.cursors().starts(&indexes, began);
        let result = run(starts).await;
        let time = (began, self.clock.monotonic());
        let mut cursors = self.cursors();
        match result {
            Ok((found, None)) => Ok(found),
            Ok((found, Some(ends))) => {
                cursors.finish(&indexes, ends, time);
                Ok(found)
            }
            Err(error) => {
                if matches!(error, StoreError::StatementTimeout) {
                    cursors.timed_out(&indexes, self.clock.now(), time);
                }
                Err(error)
            }
        }
    }

    /// Drops cursors that are far ahead of the database's clock, because it was set back.
    pub(super) fn rewind(&self, now: Timestamp) {
        let latest = now.saturating_add(OVERLAP);
        self.cursors()
            .by_index
            .retain(|_, cursor| cursor.position.time <= latest);
    }

    /// Returns the cursors of waiting jobs.
    pub(super) fn queues(&self) -> Vec<(QueuePriority, Position)> {
        self.cursors().queues().collect()
    }

    /// Searches the next range for up to `limit` skipped jobs, and returns their number. Searches
    /// take at most 5 % of the time; between them the result is 0.
    pub(super) async fn search_skipped<F>(
        &self,
        limit: u32,
        search: impl FnOnce(SkippedRange) -> F,
    ) -> Result<u64, StoreError>
    where
        F: Future<Output = Result<u64, StoreError>>,
    {
        let began = self.clock.monotonic();
        let range = self.cursors().skipped_range(self.clock.now(), began);
        let Some(range) = range else {
            return Ok(0);
        };
        let from = range.from;
        let found = search(range).await;
        let time = (began, self.clock.monotonic());
        let progress = &mut self.cursors().search;
        match found {
            // The range may contain more jobs than the limit, so it is searched again.
            Ok(jobs) if jobs >= limit.into() => Ok(jobs),
            Ok(jobs) => {
                progress.finish(from, time);
                Ok(jobs)
            }
            Err(StoreError::StatementTimeout) => {
                progress.timed_out(from, time);
                Ok(0)
            }
            Err(error) => Err(error),
        }
    }

    fn cursors(&self) -> MutexGuard<'_, Cursors> {
        self.cursors.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug, Default)]
struct Cursors {
    by_index: HashMap<Index, Cursor>,
    search: Search,
}

#[derive(Debug, Default)]
struct Cursor {
    position: Position,
    /// Time of the next scan that starts before the cursor.
    next_overlap: Duration,
    /// Number of scans in a row that reached the statement timeout.
    timeouts: u32,
}

impl Cursors {
    fn starts(&self, indexes: &[Index], now: Duration) -> Vec<Position> {
        let start = |index| {
            let cursor = self.by_index.get(index)?;
            let position = cursor.position;
            Some(if now < cursor.next_overlap {
                position
            } else {
                Position::at(position.time.saturating_sub(OVERLAP))
            })
        };
        let starts = indexes.iter().map(|index| start(index).unwrap_or_default());
        starts.collect()
    }

    fn finish(&mut self, indexes: &[Index], ends: Vec<End>, time: (Duration, Duration)) {
        for end in ends {
            let is_scanned = indexes.contains(&end.index);
            let cursor = self.cursor(end.index);
            let is_overlap = cursor.next_overlap <= time.0;
            // A complete scan ends at most `OVERLAP` before the current time. If the cursor is much
            // later, the clock of the database was set back.
            let is_ahead = end.is_complete
                && is_scanned
                && end.position.time < cursor.position.time.saturating_sub(2 * OVERLAP);
            cursor.position = if is_ahead || (is_overlap && !end.is_complete) {
                end.position
            } else {
                cursor.position.max(end.position)
            };
        }
        for index in indexes {
            if let Some(cursor) = self.by_index.get_mut(index) {
                cursor.timeouts = 0;
            }
        }
        self.finish_overlap(indexes, time);
    }

    /// Sets the time of the next scan that starts before the cursor.
    fn finish_overlap(&mut self, indexes: &[Index], (began, ended): (Duration, Duration)) {
        let took = ended.saturating_sub(began);
        let pause = took.saturating_mul(OVERLAP_PAUSE).min(MAX_OVERLAP_PAUSE);
        for index in indexes {
            if let Some(cursor) = self.by_index.get_mut(index)
                && cursor.next_overlap <= began
            {
                cursor.next_overlap = ended + pause;
            }
        }
    }

    /// Moves cursors close to the current time after a statement timeout. Otherwise each scan would
    /// fail until the old snapshot is closed.
    ///
    /// Known cursors stay after the first timeout, because the database may only have been busy.
    /// Running jobs are never skipped: if all workers are dead, an autoscaler has to see their
    /// jobs.
    fn timed_out(&mut self, indexes: &[Index], now: Timestamp, time: (Duration, Duration)) {
        let recent = Position::at(now.saturating_sub(RECENT));
        for index in indexes.iter().filter(|index| **index != Index::Running) {
            let is_new = !self.by_index.contains_key(index);
            let cursor = self.cursor(index.clone());
            cursor.timeouts = cursor.timeouts.saturating_add(1);
            if is_new || cursor.timeouts > 1 {
                cursor.position = cursor.position.max(recent);
                // Later timeouts in a row skip little more.
                if cursor.timeouts <= 2 {
                    self.search.restart(time.1);
                }
            }
        }
        self.finish_overlap(indexes, time);
    }

    fn cursor(&mut self, index: Index) -> &mut Cursor {
        if self.by_index.len() >= MAX_CURSORS && !self.by_index.contains_key(&index) {
            self.by_index.clear();
        }
        self.by_index.entry(index).or_default()
    }

    fn queues(&self) -> impl Iterator<Item = (QueuePriority, Position)> {
        let cursors = self.by_index.iter();
        cursors.filter_map(|(index, cursor)| match index {
            Index::Waiting(queue) => Some((queue.clone(), cursor.position)),
            Index::Expired | Index::Running => None,
        })
    }

    fn skipped_range(&self, now: Timestamp, monotonic: Duration) -> Option<SkippedRange> {
        let (from, to) = self.search.next(now, monotonic)?;
        let queues = self
            .queues()
            .filter(|(_, cursor)| cursor.time >= from)
            .map(|(queue, cursor)| (queue, to.map_or(cursor, |to| cursor.min(Position::at(to)))));
        Some(SkippedRange {
            from,
            to,
            queues: queues.collect(),
        })
    }
}

/// Progress of the search for skipped jobs, which goes from the current time into the past in
/// rounds.
#[derive(Debug)]
struct Search {
    /// End of the next range; `None` at the start of a round.
    end: Option<Timestamp>,
    /// Length of the next range.
    length: Duration,
    /// Duration of the searches in this round.
    took: Duration,
    /// Time of the next search.
    next: Duration,
}

impl Default for Search {
    fn default() -> Self {
        Self {
            end: None,
            length: Duration::MAX,
            took: Duration::ZERO,
            next: Duration::ZERO,
        }
    }
}

impl Search {
    fn next(&self, now: Timestamp, monotonic: Duration) -> Option<(Timestamp, Option<Timestamp>)> {
        let from = self.end.unwrap_or(now).saturating_sub(self.length);
        (monotonic >= self.next).then_some((from.max(Timestamp::default()), self.end))
    }

    /// Starts a new round soon, because the cursors have skipped a part of an index.
    fn restart(&mut self, now: Duration) {
        self.end = None;
        self.next = self.next.min(now + SHORTEST);
    }

    fn finish(&mut self, from: Timestamp, (began, ended): (Duration, Duration)) {
        let took = ended.saturating_sub(began);
        self.next = ended + took.saturating_mul(SEARCH_PAUSE);
        self.took += took;
        if took > SLOW {
            self.length = SHORTEST;
        } else if took < FAST {
            self.length = self.length.saturating_mul(GROWTH);
        }
        self.end = Some(from).filter(|from| *from > Timestamp::default());
        if self.end.is_none() {
            // The next round is a single range if this one was fast.
            self.length = if self.took < SLOW {
                Duration::MAX
            } else {
                SHORTEST
            };
            self.took = Duration::ZERO;
        }
    }

    /// Shortens a range that takes too long, and searches it soon, because it may contain a
    /// backlog. A range that is already short is left for the next round.
    fn timed_out(&mut self, from: Timestamp, (began, ended): (Duration, Duration)) {
        if self.length <= SHORTEST {
            self.finish(from, (began, ended));
        } else {
            self.length = SHORTEST;
            self.next = ended + SHORTEST;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const TICK: Duration = Duration::from_millis(1);

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    fn position(seconds: i64) -> Position {
        let time = at(seconds);
        let id = Uuid::from_u128(1);
        Position { time, id }
    }

    fn index(queue: &str) -> Index {
        Index::Waiting((QueueName::new(queue).unwrap(), Priority::NORMAL))
    }

    fn end(seconds: i64, is_complete: bool) -> Vec<End> {
        vec![End {
            index: index("q"),
            position: position(seconds),
            is_complete,
        }]
    }

    /// Finishes a scan that took a millisecond, and returns the start of the next one.
    fn next_start(cursors: &mut Cursors, ends: Vec<End>, began: Duration) -> Position {
        let indexes = [index("q")];
        cursors.finish(&indexes, ends, (began, began + TICK));
        cursors.starts(&indexes, began + 2 * TICK)[0]
    }

    #[test]
    fn scans_start_at_the_cursor_and_sometimes_ten_seconds_earlier() {
        let mut cursors = Cursors::default();
        let indexes = [index("q")];
        assert_eq!(cursors.starts(&indexes, SECOND), [Position::default()]);
        let next = next_start(&mut cursors, end(100, false), SECOND);
        assert_eq!(next, position(100));
        let early = SECOND + 21 * TICK;
        assert_eq!(cursors.starts(&indexes, early), [Position::at(at(90))]);
        // After a slow scan the pause is half of the ten seconds, so that no job is missed.
        cursors.finish(&indexes, end(100, true), (early, early + SECOND));
        let starts = [5, 6].map(|after| cursors.starts(&indexes, early + after * SECOND));
        assert_eq!(starts, [[position(100)], [Position::at(at(90))]]);
    }

    #[test]
    fn a_limited_scan_of_late_jobs_is_continued() {
        let mut cursors = Cursors::default();
        next_start(&mut cursors, end(100, false), SECOND);
        let next = next_start(&mut cursors, end(95, true), 2 * SECOND);
        assert_eq!(next, position(100), "all late jobs were found");
        let next = next_start(&mut cursors, end(95, false), 3 * SECOND);
        assert_eq!(next, position(95), "the limit was reached");
        // A scan from the cursor never moves it back.
        let next = next_start(&mut cursors, end(90, false), 3 * SECOND + TICK);
        assert_eq!(next, position(95));
    }

    #[test]
    fn cursors_follow_a_clock_that_was_set_back() {
        let mut cursors = Cursors::default();
        next_start(&mut cursors, end(1000, true), SECOND);
        let next = next_start(&mut cursors, end(985, true), SECOND + TICK);
        assert_eq!(next, position(1000), "a slow scan");
        let next = next_start(&mut cursors, end(700, true), SECOND + 2 * TICK);
        assert_eq!(next, position(700));
    }

    #[test]
    fn an_index_that_is_too_long_is_scanned_from_the_last_minute() {
        let mut cursors = Cursors::default();
        next_start(&mut cursors, end(100, false), SECOND);
        let starts = |cursors: &Cursors| {
            let indexes = [index("q"), index("new")];
            cursors.starts(&indexes, SECOND + 2 * TICK)
        };
        let time = (SECOND, SECOND + TICK);
        cursors.search.next = 500 * SECOND;
        cursors.timed_out(&[index("q")], at(300), time);
        assert_eq!(starts(&cursors)[0], position(100), "a single timeout");
        assert_eq!(cursors.search.next, 500 * SECOND, "no job was skipped");
        cursors.timed_out(&[index("new")], at(300), time);
        assert_eq!(starts(&cursors), [position(100), Position::at(at(240))]);
        assert_eq!(cursors.search.next, 11 * SECOND + TICK);
        // Scans of another index do not matter.
        cursors.finish(&[index("new")], Vec::new(), time);
        cursors.timed_out(&[index("q")], at(400), time);
        assert_eq!(starts(&cursors)[0], Position::at(at(340)));
    }

    #[test]
    fn the_number_of_cursors_is_limited() {
        let mut cursors = Cursors::default();
        for n in 0..MAX_CURSORS + 10 {
            cursors.cursor(index(&format!("q{n}")));
            assert!(cursors.by_index.len() <= MAX_CURSORS);
        }
    }

    #[test]
    fn skipped_ranges_end_at_the_cursors() {
        let mut cursors = Cursors::default();
        cursors.cursor(index("old")).position = position(50);
        cursors.cursor(index("new")).position = position(200);
        let ends = |cursors: &Cursors| {
            let range = cursors.skipped_range(at(300), Duration::MAX).unwrap();
            let mut ends: Vec<_> = range.queues.into_iter().map(|(_, end)| end).collect();
            ends.sort();
            (range.from, ends)
        };
        assert_eq!(ends(&cursors), (at(0), vec![position(50), position(200)]));
        cursors.search.end = Some(at(150));
        cursors.search.length = 60 * SECOND;
        assert_eq!(ends(&cursors), (at(90), vec![Position::at(at(150))]));
    }

    /// Searches one round in an index with a cost for each second of the last ten minutes. Returns
    /// the ranges and the time that the round took.
    fn round(search: &mut Search, cost: Duration) -> (Vec<(Timestamp, Timestamp)>, Duration) {
        let now = at(100_000);
        let timeout = 10 * SECOND;
        let began = search.next;
        let mut ranges = Vec::new();
        loop {
            let start = search.next;
            let (from, to) = search.next(now, start).unwrap();
            let to = to.unwrap_or(now);
            let seconds = to.since(from.max(at(99_400))).as_secs();
            let took = cost * u32::try_from(seconds).unwrap() + TICK;
            if took > timeout {
                search.timed_out(from, (start, start + timeout));
                continue;
            }
            search.finish(from, (start, start + took));
            ranges.push((from, to));
            if from == at(0) {
                return (ranges, search.next - began);
            }
        }
    }

    #[test]
    fn a_clean_index_is_searched_at_once() {
        let mut search = Search::default();
        for _ in 0..2 {
            assert_eq!(round(&mut search, Duration::ZERO).0, [(at(0), at(100_000))]);
        }
    }

    #[test]
    fn a_long_index_is_searched_in_short_ranges_without_a_gap() {
        let mut search = Search::default();
        // 35,000 dead entries per second.
        let cost = Duration::from_millis(56);
        for _ in 0..2 {
            let (ranges, took) = round(&mut search, cost);
            assert!(ranges.windows(2).all(|pair| pair[0].0 == pair[1].1));
            assert_eq!(ranges[0].1, at(100_000));
            assert!(took < Duration::from_mins(16), "{took:?}");
        }
        // After the snapshot was closed, everything is one range again.
        round(&mut search, Duration::ZERO);
        assert_eq!(round(&mut search, Duration::ZERO).0.len(), 1);
    }

    #[test]
    fn a_range_that_cannot_be_searched_is_left_for_the_next_round() {
        let mut search = Search::default();
        let (ranges, _) = round(&mut search, 2 * SECOND);
        let last = ranges.last().unwrap();
        assert_eq!(last.0, at(0));
        assert!(last.1 <= at(99_400), "{ranges:?}");
    }
}
