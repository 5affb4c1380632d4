use std::collections::{HashMap, HashSet};
use std::time::Duration;

use super::{Entry, State};
use crate::backend::gossip::message::{BucketId, CounterUpdate, Heartbeat, Member, counter_name};

/// Rounds for which the counter of a full bucket remains published.
pub(in crate::backend::gossip) const LINGER_ROUNDS: u32 = 10;

/// Updates of a round.
#[derive(Debug, Default)]
pub(in crate::backend::gossip) struct Round {
    /// Counters by name; `None` deletes one.
    pub(in crate::backend::gossip) counters: Vec<(String, Option<String>)>,
    /// Heartbeat. It is published last, so a node that has received it has received the other
    /// updates.
    pub(in crate::backend::gossip) heartbeat: String,
    /// Full buckets, which can be removed when no other node publishes a counter.
    pub(in crate::backend::gossip) idle: Vec<BucketId>,
    /// Bounds of the used limits.
    pub(in crate::backend::gossip) bounds: HashMap<String, u64>,
    /// Number of buckets.
    pub(in crate::backend::gossip) buckets: usize,
    /// Largest age of the updates from other nodes.
    pub(in crate::backend::gossip) oldest: Duration,
}

impl State {
    /// Starts a round and returns its updates.
    pub(in crate::backend::gossip) fn round(&mut self, now_us: u64) -> Round {
        self.rounds += 1;
        let mut round = Round {
            oldest: self.oldest(now_us),
            buckets: self.entries.len(),
            ..Round::default()
        };
        for (id, entry) in &self.entries {
            if let Some(limit) = entry.limit.as_ref().filter(|_| entry.recent != [0; 2]) {
                let bound = self.bound(id, entry.account.shape(), now_us);
                let name = limit.name().to_string();
                let known = round.bounds.entry(name).or_default();
                *known = bound.max(*known);
            }
        }
        for (id, entry) in &mut self.entries {
            entry.publish(id, &mut round, now_us);
        }
        self.before_us = self.round_us;
        self.round_us = now_us;
        let received = self.views.iter().map(|(name, view)| {
            let member = (name.clone(), view.generation);
            (member, view.clock_us)
        });
        let heartbeat = Heartbeat {
            clock_us: now_us,
            round: self.rounds,
            received: received.collect(),
        };
        round.heartbeat = heartbeat.to_string();
        round
    }

    /// Removes full buckets without counters of other nodes, and nodes that are no longer `known`.
    pub(in crate::backend::gossip) fn forget(
        &mut self,
        idle: &[BucketId],
        known: &HashSet<Member>,
        now_us: u64,
    ) {
        for id in idle {
            if let Some(entry) = self.entries.get(id)
                && entry.own.era == 0
                && entry.account.is_full(now_us)
            {
                self.remove(id);
            }
        }
        self.views
            .retain(|name, view| known.contains(&(name.clone(), view.generation)));
        for entry in self.entries.values_mut() {
            entry.others.retain(|member| known.contains(member));
        }
    }
}

impl Entry {
    /// Adds the changed counter to the round. Deletes the counter when the bucket was full for long
    /// enough.
    fn publish(&mut self, id: &BucketId, round: &mut Round, now_us: u64) {
        self.recent = [self.recent[1], 0];
        if self.own != self.published
            && let Some(limit) = &self.limit
        {
            let update = CounterUpdate::new(self.own, limit);
            round
                .counters
                .push((counter_name(id), Some(update.to_string())));
            self.published = self.own;
            self.quiet = 0;
        } else if self.account.is_full(now_us) {
            self.quiet += 1;
        } else {
            self.quiet = 0;
        }
        if self.quiet >= LINGER_ROUNDS {
            if self.published.era > 0 {
                round.counters.push((counter_name(id), None));
            }
            (self.own, self.published) = Default::default();
            round.idle.push(*id);
        }
    }
}
