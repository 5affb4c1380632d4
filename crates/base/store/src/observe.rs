//! Metrics for statements, waits and faults.

use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::Duration;

use metrics::{Gauge, counter, gauge, histogram};
use stanchion_kernel::Clock;

/// Records the duration of a statement or a group of statements, as
/// `stanchion_db_statement_seconds`.
pub fn statement(name: &'static str, took: Duration, ok: bool) {
    histogram!("stanchion_db_statement_seconds", "statement" => name).record(took.as_secs_f64());
    if !ok {
        counter!("stanchion_db_statement_errors_total", "statement" => name).increment(1);
    }
}

/// Records the wait for a connection, as `stanchion_db_pool_wait_seconds`.
pub(crate) fn pool_wait(lane: &'static str, took: Duration) {
    histogram!("stanchion_db_pool_wait_seconds", "lane" => lane).record(took.as_secs_f64());
}

/// The gauge `stanchion_db_read_only`: 1 while new connections to PostgreSQL cannot write.
pub(crate) fn read_only() -> Gauge {
    gauge!("stanchion_db_read_only")
}

/// Set by the first error that reports damage, also of a background task.
static IS_DAMAGED: AtomicBool = AtomicBool::new(false);

/// Whether this process has found damage in a database.
pub fn is_damaged() -> bool {
    IS_DAMAGED.load(Ordering::Relaxed)
}

/// A fault of the database that an operator has to correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Full,
    ReadOnly,
    Disk,
    Damaged,
}

impl Fault {
    const ALL: [Self; 4] = [Self::Full, Self::ReadOnly, Self::Disk, Self::Damaged];

    fn label(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::ReadOnly => "read_only",
            Self::Disk => "disk",
            Self::Damaged => "damaged",
        }
    }

    /// Creates the metrics of faults, so that an alert notices their first increase.
    pub(crate) fn register() {
        read_only().increment(0);
        for fault in Self::ALL {
            counter!("stanchion_db_faults_total", "fault" => fault.label()).increment(0);
        }
    }

    /// Counts an error of the database, and returns its text. A full disk fails each write, so that
    /// only the first of several errors is logged. Errors that report damage are all logged,
    /// because each can name another part.
    pub(crate) fn report(self, error: &dyn Display) -> String {
        counter!("stanchion_db_faults_total", "fault" => self.label()).increment(1);
        let is_new = match self {
            Self::Damaged => {
                IS_DAMAGED.store(true, Ordering::Relaxed);
                true
            }
            Self::Full | Self::ReadOnly | Self::Disk => {
                let mut current = FAULTS.lock().unwrap_or_else(PoisonError::into_inner);
                HAS_FAULTS.store(true, Ordering::Relaxed);
                current.add(self, CLOCK.monotonic())
            }
        };
        if is_new {
            tracing::error!(fault = self.label(), %error, "database fault");
        }
        error.to_string()
    }
}

/// Records a successful commit, which ends a fault that has caused no error for [`QUIET`].
pub(crate) fn committed() {
    if !HAS_FAULTS.load(Ordering::Relaxed) {
        return;
    }
    let mut current = FAULTS.lock().unwrap_or_else(PoisonError::into_inner);
    for (fault, errors) in current.end(CLOCK.monotonic()) {
        let fault = fault.label();
        tracing::info!(fault, errors, "the database accepts writes again");
    }
    HAS_FAULTS.store(!current.0.is_empty(), Ordering::Relaxed);
}

/// Time without an error after which a fault can end. While a disk is nearly full, small writes
/// succeed and larger ones fail.
const QUIET: Duration = Duration::from_secs(10);

static CLOCK: LazyLock<Clock> = LazyLock::new(Clock::system);
static FAULTS: Mutex<CurrentFaults> = Mutex::new(CurrentFaults(Vec::new()));
/// Whether there are [`FAULTS`], for commits.
static HAS_FAULTS: AtomicBool = AtomicBool::new(false);

/// Faults that have not ended, with their number of errors and the time of the last one.
#[derive(Debug)]
struct CurrentFaults(Vec<(Fault, u64, Duration)>);

impl CurrentFaults {
    /// Counts an error. Returns whether it is the first one of its fault.
    fn add(&mut self, fault: Fault, now: Duration) -> bool {
        let known = self.0.iter_mut().find(|(known, ..)| *known == fault);
        let Some((_, errors, last)) = known else {
            self.0.push((fault, 1, now));
            return true;
        };
        *errors += 1;
        *last = now;
        false
    }

    /// Removes the faults that have ended. Returns them with their number of errors.
    fn end(&mut self, now: Duration) -> Vec<(Fault, u64)> {
        let has_ended =
            |(.., last): &mut (Fault, u64, Duration)| now.saturating_sub(*last) >= QUIET;
        let ended = self.0.extract_if(.., has_ended);
        ended.map(|(fault, errors, _)| (fault, errors)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_reported_at_its_start_and_at_its_end_with_the_number_of_errors() {
        let mut faults = CurrentFaults(Vec::new());
        let at = Duration::from_secs;
        assert!(faults.add(Fault::Full, at(1)));
        assert!(!faults.add(Fault::Full, at(2)));
        assert!(faults.add(Fault::Disk, at(8)));
        assert_eq!(faults.end(at(11)), []);
        assert!(!faults.add(Fault::Full, at(11)));
        assert_eq!(faults.end(at(18)), [(Fault::Disk, 1)]);
        assert_eq!(faults.end(at(21)), [(Fault::Full, 3)]);
        assert!(faults.add(Fault::Full, at(22)));
    }
}
