//! Log lines for a background task that keeps failing.

use std::fmt::Display;

/// The log of a step that is repeated forever. It has one warning for each outage, and one line at
/// its end.
///
/// A warning for each attempt would flood the log while the database is down. Without any, a fault
/// of only this step would go unnoticed.
#[derive(Debug)]
pub struct FailureLog {
    step: &'static str,
    is_failing: bool,
}

impl FailureLog {
    /// Creates the log of a step, whose name follows "cannot", as in `read the webhooks`.
    pub fn new(step: &'static str) -> Self {
        Self {
            step,
            is_failing: false,
        }
    }

    /// Records the result of an attempt, and returns its value.
    pub fn record<T>(&mut self, result: Result<T, impl Display>) -> Option<T> {
        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        let step = self.step;
        match &result {
            Ok(_) if was_failing => tracing::info!("can {step} again"),
            Ok(_) => {}
            Err(error) if was_failing => tracing::debug!(%error, "still unable to {step}"),
            Err(error) => tracing::warn!(%error, "cannot {step}"),
        }
        result.ok()
    }
}
