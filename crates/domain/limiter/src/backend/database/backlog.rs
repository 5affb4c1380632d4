//! The order in which waiting calls reach the database.
//!
//! A flood of new addresses can leave a thousand calls of the limit for visitors waiting, which is
//! 16 transactions. In a single queue, a checkout that needs a token of its API key's limit would
//! wait for all of them. So each set of limits has its own lane, and the lanes take turns.

use std::collections::VecDeque;
use std::time::Duration;

use crate::backend::calls::{PendingCall, QUEUE_FULL, reply, unavailable};
use crate::operation::namespace;
use crate::overflow::stable_hash;

/// Calls that wait for a transaction.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// In the order of their turns. None is empty.
    lanes: VecDeque<Lane>,
}

#[derive(Debug)]
struct Lane {
    /// Hash of the limits' names.
    limits: u64,
    calls: VecDeque<PendingCall>,
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Adds calls. Beyond `max_calls`, the newest ones of the longest lane fail.
    pub(super) fn add(&mut self, calls: Vec<PendingCall>, max_calls: usize) {
        for call in calls {
            let names = call
                .operation
                .buckets()
                .map(|bucket| namespace(&bucket.key));
            let limits = stable_hash(names.flat_map(str::bytes));
            match self.lanes.iter_mut().find(|lane| lane.limits == limits) {
                Some(lane) => lane.calls.push_back(call),
                None => self.lanes.push_back(Lane {
                    limits,
                    calls: [call].into(),
                }),
            }
        }
        let waiting: usize = self.lanes.iter().map(|lane| lane.calls.len()).sum();
        let excess = (max_calls..waiting).filter_map(|_| {
            let longest = self.lanes.iter_mut().max_by_key(|lane| lane.calls.len())?;
            longest.calls.pop_back()
        });
        reply(excess.collect(), Err(unavailable(QUEUE_FULL)));
        self.lanes.retain(|lane| !lane.calls.is_empty());
    }

    /// Removes the next calls whose callers still wait, one from each lane in turn.
    pub(super) fn take(&mut self, max_batch_size: usize, now: Duration) -> Vec<PendingCall> {
        let mut batch = Vec::new();
        while batch.len() < max_batch_size
            && let Some(mut lane) = self.lanes.pop_front()
        {
            batch.extend(lane.calls.pop_front().filter(|call| call.is_awaited(now)));
            if !lane.calls.is_empty() {
                self.lanes.push_back(lane);
            }
        }
        batch
    }
}
