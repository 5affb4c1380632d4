//! Predicts which operations will change no bucket.
//!
//! A denial stores nothing, but its transaction would still take SQLite's only writer, or lock rows
//! on PostgreSQL, which writes to the table and the log. Ten thousand crawlers that keep retrying
//! would cost as much as if they were admitted. So the server remembers which buckets have run
//! short, and tries their calls with a plain read first. The database still decides: a wrong
//! prediction costs only that read, or a lock.

use std::collections::HashMap;
use std::time::Duration;

use crate::operation::{BucketRef, Operation, Response};

/// Largest number of remembered buckets.
const MAX_SHORTAGES: usize = 100_000;

/// Buckets that have had too few tokens, by their key in the store.
#[derive(Debug, Default)]
pub(super) struct Shortages(HashMap<String, Shortage>);

#[derive(Clone, Copy, Debug)]
struct Shortage {
    /// Tokens that the last operation has left.
    tokens: u64,
    /// Moment from which a higher cost may be admitted.
    until: Duration,
}

impl Shortages {
    /// Whether an operation takes no tokens, or will probably be denied.
    pub(super) fn expects_no_change(&self, operation: &Operation, now: Duration) -> bool {
        let is_short = |(bucket, cost): (&BucketRef, u64)| {
            let shortage = self.0.get(&bucket.key);
            shortage.is_some_and(|shortage| cost > shortage.tokens && now < shortage.until)
        };
        let highest_cost = costs(operation).map(|(_, cost)| cost).max();
        highest_cost == Some(0) || costs(operation).any(is_short)
    }

    /// Notes what an operation has left in its buckets.
    pub(super) fn record(&mut self, operation: &Operation, response: &Response, now: Duration) {
        for (bucket, level) in operation.buckets().zip(&response.levels) {
            let wait = if !level.holds {
                level.until_held
            } else if level.tokens > 0 {
                if let Some(shortage) = self.0.get_mut(&bucket.key) {
                    shortage.tokens = level.tokens;
                }
                continue;
            } else if bucket.quota.is_some() {
                level.until_full
            } else {
                let after_first_token = bucket.shape.time_for(bucket.shape.burst(), 1);
                level.until_full.saturating_sub(after_first_token)
            };
            self.make_room(now);
            let shortage = Shortage {
                tokens: level.tokens,
                until: now.saturating_add(wait),
            };
            self.0.insert(bucket.key.clone(), shortage);
        }
    }

    /// Removes the shortages that have ended, or all if that would not last.
    fn make_room(&mut self, now: Duration) {
        if self.0.len() >= MAX_SHORTAGES {
            self.0.retain(|_, shortage| now < shortage.until);
            if self.0.len() > MAX_SHORTAGES / 10 * 9 {
                self.0.clear();
            }
        }
    }
}

/// Returns the tokens that an operation asks for, or nothing if it writes even without getting any.
fn costs(operation: &Operation) -> impl Iterator<Item = (&BucketRef, u64)> {
    let (several, one) = match operation {
        Operation::Check(checks) => (checks.as_slice(), None),
        Operation::Charge(bucket, 0) if bucket.marker.is_none() => (&[][..], Some((bucket, 0))),
        Operation::Lend {
            bucket,
            tokens,
            settled,
            ..
        } if settled.is_empty() => (&[][..], Some((bucket, *tokens))),
        _ => (&[][..], None),
    };
    several
        .iter()
        .map(|(bucket, cost)| (bucket, *cost))
        .chain(one)
}
