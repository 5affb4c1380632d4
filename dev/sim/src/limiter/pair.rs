//! A primary and a replica: asynchronous replication, the fence of a primary without replicas, and
//! promotions. Pure: moments are arguments.

use std::collections::VecDeque;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_limiter::operation::{Operation, Response};

use super::node::{Data, Kept, Node, NodeConfig, NodeEpoch};
use super::wrong::Wrong;
use crate::time::{ClockId, micros};

/// Index of a node.
pub(super) type Which = usize;

#[derive(Debug)]
pub(super) struct Pair {
    members: [Member; 2],
    /// Changes in transit from the primary to the replica, in order; `None` without a replica.
    link: Option<VecDeque<Effect>>,
    /// Primary according to the Sentinels.
    elected: Which,
    /// The next identity.
    identities: u64,
    wrong: Option<Wrong>,
    tick_us: u64,
}

/// A node with its clock and role.
#[derive(Debug)]
struct Member {
    node: Node,
    clock: Clock,
    hand: ClockId,
    is_up: bool,
    is_primary: bool,
    /// Moment on its wall clock from which it refuses writes.
    writes_until_us: Option<u64>,
}

#[derive(Debug)]
struct Effect {
    /// Time of arrival, in true time.
    due: Duration,
    epoch: Option<NodeEpoch>,
    buckets: Vec<(String, Kept)>,
}

/// Reason why a node rejects a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    Down,
    ReadOnly,
    Fenced,
}

impl Pair {
    pub(super) fn new(config: NodeConfig, clocks: [(Clock, ClockId); 2]) -> Self {
        let members = clocks.map(|(clock, hand)| Member {
            node: Node::new(config),
            clock,
            hand,
            is_up: true,
            is_primary: false,
            writes_until_us: None,
        });
        let mut pair = Self {
            members,
            link: None,
            elected: 0,
            identities: 0,
            wrong: config.wrong,
            tick_us: micros(config.tick),
        };
        pair.make_primary(0);
        pair.follow(1);
        pair
    }

    pub(super) fn elected(&self) -> Which {
        self.elected
    }

    pub(super) fn clock(&self, which: Which) -> (Clock, ClockId) {
        let member = &self.members[which];
        (member.clock.clone(), member.hand)
    }

    /// Handles a request at a moment of true time. Its changes reach the replica after `lag`.
    pub(super) fn respond(
        &mut self,
        which: Which,
        operation: &Operation,
        now: Duration,
        lag: Duration,
    ) -> Result<Response, Refusal> {
        let never_fenced = self.wrong == Some(Wrong::NeverFenced);
        let member = &mut self.members[which];
        let now_us = wall_us(&member.clock);
        if !member.is_up {
            return Err(Refusal::Down);
        }
        if !member.is_primary {
            return Err(Refusal::ReadOnly);
        }
        if !never_fenced && member.writes_until_us.is_some_and(|until| until <= now_us) {
            return Err(Refusal::Fenced);
        }
        let (said, changed) = member.node.respond(now_us, operation);
        if which == self.elected
            && let Some(link) = &mut self.link
        {
            let data = &member.node.data;
            let copy = |key: String| {
                let bucket = data.buckets.get(&key)?.clone();
                Some((key, bucket))
            };
            let before = link.back().map_or(now, |last| last.due);
            link.push_back(Effect {
                due: before.max(now + lag),
                epoch: data.epoch,
                buckets: changed.into_iter().filter_map(copy).collect(),
            });
            self.deliver(now);
        }
        Ok(said)
    }

    /// Applies the changes that have reached the replica.
    pub(super) fn deliver(&mut self, now: Duration) {
        let follower = 1 - self.elected;
        let Some(link) = &mut self.link else {
            return;
        };
        while let Some(effect) = link.pop_front_if(|effect| effect.due <= now) {
            let data = &mut self.members[follower].node.data;
            data.epoch = effect.epoch;
            data.buckets.extend(effect.buckets);
        }
    }

    /// Disconnects the replica. The primary heard from it `silent` ago, and looks for missing
    /// replicas once per tick. The maximum lag is one tick.
    pub(super) fn cut(&mut self, now: Duration, silent: Duration, look: Duration) {
        self.deliver(now);
        self.link = None;
        let tick = self.tick_us;
        let member = &mut self.members[self.elected];
        let heard_us = wall_us(&member.clock).saturating_sub(micros(silent).min(tick - 1));
        let missing_us = (heard_us / tick + 2) * tick;
        let look_us = micros(look) % tick;
        let until_us = missing_us.saturating_sub(look_us).div_ceil(tick) * tick + look_us;
        member.writes_until_us = Some(until_us);
    }

    /// Disconnects the replica, and the primary notices immediately.
    pub(super) fn part(&mut self, now: Duration) {
        self.deliver(now);
        self.link = None;
        self.members[self.elected].writes_until_us = Some(0);
    }

    /// Stops a node and deletes its data.
    pub(super) fn crash(&mut self, which: Which) {
        self.members[which].is_up = false;
        self.members[which].node.data = Data::default();
    }

    /// Stops the primary, or starts it with the same data.
    pub(super) fn set_up(&mut self, is_up: bool) {
        self.members[self.elected].is_up = is_up;
    }

    /// Promotes the other node. The old primary does not know this. The new one refuses writes
    /// until it has a replica.
    pub(super) fn promote(&mut self) -> Which {
        self.link = None;
        self.elected = 1 - self.elected;
        self.make_primary(self.elected);
        self.members[self.elected].writes_until_us = Some(0);
        self.elected
    }

    /// Connects another replica to the primary.
    pub(super) fn has_spare(&mut self) {
        self.members[self.elected].writes_until_us = None;
    }

    /// Makes a node a replica, with a copy of the primary's data.
    pub(super) fn follow(&mut self, which: Which) {
        if which == self.elected {
            return;
        }
        let data = self.members[self.elected].node.data.clone();
        let identity = self.members[self.elected].node.identity;
        let member = &mut self.members[which];
        member.node.data = data;
        member.node.identity = identity;
        member.is_up = true;
        member.is_primary = false;
        self.members[self.elected].writes_until_us = None;
        self.link = Some(VecDeque::new());
    }

    fn make_primary(&mut self, which: Which) {
        self.identities += 1;
        let member = &mut self.members[which];
        member.node.identity = self.identities;
        member.is_primary = true;
    }
}

fn wall_us(clock: &Clock) -> u64 {
    u64::try_from(clock.now().as_micros()).unwrap_or_default()
}
