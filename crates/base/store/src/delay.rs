//! Artificial delay of a statement, for drills.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

static IS_SET: AtomicBool = AtomicBool::new(false);
static DELAY: Mutex<(&str, Duration)> = Mutex::new(("", Duration::ZERO));

/// While this guard exists, each execution of one named statement in this process is slowed down,
/// for incident drills. Only one guard may exist at a time.
#[derive(Debug)]
pub struct StatementDelay(());

impl StatementDelay {
    /// Delays the statement with this name in `stanchion_db_statement_seconds`.
    #[must_use]
    pub fn start(statement: &'static str, delay: Duration) -> Self {
        *DELAY.lock().unwrap_or_else(PoisonError::into_inner) = (statement, delay);
        IS_SET.store(true, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for StatementDelay {
    fn drop(&mut self) {
        IS_SET.store(false, Ordering::Relaxed);
    }
}

pub(crate) async fn wait(statement: &str) {
    if IS_SET.load(Ordering::Relaxed) {
        let (delayed, delay) = *DELAY.lock().unwrap_or_else(PoisonError::into_inner);
        if delayed == statement {
            tokio::time::sleep(delay).await;
        }
    }
}
