//! The recent requests to a webhook.
//!
//! A webhook can make thousands a second, so a row for each would cost more than the delivery. They
//! are collected in memory, and merged into one row once a second.

use std::cmp::Reverse;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stanchion_store::StoreError;

use super::row::Row;
use crate::Attempt;

/// Number of kept successes, and of kept failures. With one bound for both, a busy webhook would
/// never show a failure.
const KEPT: usize = 50;
/// Number of tries to merge while other servers do the same.
const MAX_MERGES: usize = 5;

/// The attempts of this process that are not stored yet.
#[derive(Default)]
pub(super) struct Log(Mutex<Vec<Attempt>>);

impl Log {
    pub(super) fn add(&self, attempt: Attempt) {
        let mut attempts = self.lock();
        attempts.push(attempt);
        if attempts.len() >= 4 * KEPT {
            trim(&mut attempts);
        }
    }

    /// Stores the new attempts. After an error they are lost.
    pub(super) async fn flush(&self, row: &Row) -> Result<(), StoreError> {
        let new = std::mem::take(&mut *self.lock());
        if new.is_empty() {
            return Ok(());
        }
        for _ in 0..MAX_MERGES {
            let (version, mut all) = row.attempts().await?;
            all.extend_from_slice(&new);
            trim(&mut all);
            if row.replace_attempts(version, &all).await? {
                break;
            }
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Attempt>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sorts the attempts, the newest first, and removes the old ones.
fn trim(attempts: &mut Vec<Attempt>) {
    attempts.sort_by_key(|attempt| Reverse(attempt.time));
    let mut counts = [0, 0];
    attempts.retain(|attempt| {
        let count = &mut counts[usize::from(matches!(attempt.status, Some(200..300)))];
        *count += 1;
        *count <= KEPT
    });
}
