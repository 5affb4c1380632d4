//! Token buckets that several nodes debit without asking each other. Pure: `now` is an argument.
//!
//! Each node publishes the number of tokens that it has taken, in a counter that only grows. It debits its own bucket by its own
//! tokens and by those of the other nodes. The bucket can go into debt. Then the node admits nothing until the debt is paid back.
//!
//! **The bound.** Assume that every node, whenever it admits a call, knows all admissions of the others up to a time Δ before.
//! Consider a time window that starts at t0 and ends with an admission by node i at time t. The bucket of i had no debt then, so the
//! admissions of i in the window, and those of the others until t − Δ, are at most B + r·(t − t0). The N − 1 other nodes admitted
//! the remaining tokens within Δ. Each of them admits no more in that time than its own bucket allows, and no more than its clients
//! request. The excess is therefore at most **(N − 1)·min(B + r·Δ, λ·Δ)**, where λ is the request rate of another node.
//!
//! With fast gossip, Δ is two gossip intervals s and a round trip. If the burst is much larger than r·Δ, the bound is
//! (N − 1)·min(B, λ·(2s + RTT)). During a partition, Δ grows. Each of k groups admits B + r·D in the time D, so the excess is
//! (k − 1)·(B + r·D).
//!
//! **The age Δ of the received data** is measured. The updates of a node repeat the latest updates that it had received from each
//! other node. A node that finds its own updates there knows that all earlier updates have arrived. It needs only its own clock for
//! this.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::bucket::{Bucket, Level, Shape};

/// Counter of the tokens that a node has taken from a bucket. Within an era both numbers only grow. A node starts a later era when it
/// counts from zero again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Spent {
    /// Era; 0 before the first updates.
    pub era: u64,
    /// Tokens that were taken in this era.
    pub taken: u64,
    /// Tokens that were returned in this era.
    pub returned: u64,
}

impl Spent {
    /// Combines two states of the same counter.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        match self.era.cmp(&other.era) {
            std::cmp::Ordering::Less => other,
            std::cmp::Ordering::Greater => self,
            std::cmp::Ordering::Equal => Self {
                era: self.era,
                taken: self.taken.max(other.taken),
                returned: self.returned.max(other.returned),
            },
        }
    }

    /// Tokens that were taken and returned since the state `known`.
    #[must_use]
    pub fn since(self, known: Self) -> (u64, u64) {
        let merged = known.merge(self);
        if merged.era > known.era {
            return (merged.taken, merged.returned);
        }
        (merged.taken - known.taken, merged.returned - known.returned)
    }
}

/// Counters of all nodes for one bucket. Merging is commutative, associative and idempotent, so the order and the number of messages
/// do not matter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counter<N> {
    by_node: BTreeMap<N, Spent>,
}

impl<N> Default for Counter<N> {
    fn default() -> Self {
        Self {
            by_node: BTreeMap::new(),
        }
    }
}

impl<N: Ord + Clone> Counter<N> {
    /// Updates the counter of a node. Returns the newly taken and the newly returned tokens.
    pub fn update(&mut self, node: N, spent: Spent) -> (u64, u64) {
        let known = self.by_node.entry(node).or_default();
        let change = spent.since(*known);
        *known = known.merge(spent);
        change
    }

    /// Adds the counters of another instance.
    pub fn merge(&mut self, other: &Self) {
        for (node, spent) in &other.by_node {
            self.update(node.clone(), *spent);
        }
    }

    /// Counter of a node.
    #[must_use]
    pub fn of(&self, node: &N) -> Spent {
        self.by_node.get(node).copied().unwrap_or_default()
    }

    /// Whether there are no counters.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_node.is_empty()
    }

    /// Keeps only the nodes for which `holds` returns true.
    pub fn retain(&mut self, mut holds: impl FnMut(&N) -> bool) {
        self.by_node.retain(|node, _| holds(node));
    }
}

/// A bucket that can go into debt, because other nodes debit it too.
#[derive(Clone, Copy, Debug)]
pub struct Account {
    shape: Shape,
    /// Shape of a deeper bucket, which represents the debt as missing tokens.
    deep: Shape,
    bucket: Bucket,
}

impl Account {
    /// An account that was empty at `since_us`, with a debt of up to `owed` tokens. Higher debts are forgiven. `None` on overflow.
    #[must_use]
    pub fn empty(shape: Shape, owed: u64, since_us: u64) -> Option<Self> {
        let deep = shape.deeper(owed)?;
        let mut bucket = Bucket::empty(since_us);
        bucket.refund(deep, since_us, owed);
        Some(Self {
            shape,
            deep,
            bucket,
        })
    }

    fn owed(&self) -> u64 {
        self.deep.burst() - self.shape.burst()
    }

    /// Level for a cost, which is not taken.
    #[must_use]
    pub fn peek(&self, now_us: u64, cost: u64) -> Level {
        let owed = self.owed();
        let mut level = self.bucket.peek(self.deep, now_us, cost + owed);
        if cost == 0 {
            // A cost of 0 is always allowed, also during a debt.
            level.holds = true;
            level.until_held = Duration::ZERO;
        }
        level.owed += owed.saturating_sub(level.tokens);
        level.tokens = level.tokens.saturating_sub(owed);
        level
    }

    /// Takes a cost if the account holds it.
    pub fn take(&mut self, now_us: u64, cost: u64) -> Level {
        let asked = self.peek(now_us, cost);
        if !asked.holds {
            return asked;
        }
        self.bucket.take(self.deep, now_us, cost);
        self.peek(now_us, 0)
    }

    /// Debits tokens that another node has admitted. Unless it `may_owe`, the account does not go into debt.
    pub fn debit(&mut self, now_us: u64, tokens: u64, may_owe: bool) {
        let there = self.bucket.peek(self.deep, now_us, 0).tokens;
        let least = if may_owe { 0 } else { self.owed() };
        let tokens = tokens.min(there.saturating_sub(least));
        self.bucket.take(self.deep, now_us, tokens);
    }

    /// Takes a postpaid cost. The debt can exceed the one that other nodes can cause.
    pub fn charge(&mut self, now_us: u64, cost: u64) {
        self.bucket.charge(self.deep, now_us, cost);
    }

    /// Returns tokens, up to the burst.
    pub fn refund(&mut self, now_us: u64, tokens: u64) {
        self.bucket.refund(self.deep, now_us, tokens);
    }

    /// Whether the account is full, so that it can be removed.
    #[must_use]
    pub fn is_full(&self, now_us: u64) -> bool {
        self.bucket.is_full(self.deep, now_us)
    }

    /// Shape of the limit's buckets.
    #[must_use]
    pub fn shape(&self) -> Shape {
        self.shape
    }

    /// Moment of the last use.
    #[cfg(feature = "gossip")]
    pub(crate) fn at_us(&self) -> u64 {
        self.bucket.content().1
    }

    /// The same account for a limit that changed at `now_us`. It keeps the tokens, as far as they fit, or the debt.
    #[must_use]
    pub fn in_shape(mut self, shape: Shape, owed: u64, now_us: u64) -> Option<Self> {
        if self.shape == shape {
            return Some(self);
        }
        let deep = shape.deeper(owed)?;
        self.charge(now_us, self.owed().saturating_sub(owed));
        let mut bucket = self.bucket.in_shape(self.deep, deep, now_us);
        bucket.refund(deep, now_us, owed.saturating_sub(self.owed()));
        Some(Self {
            shape,
            deep,
            bucket,
        })
    }
}

/// Tokens that a rate gives in a time, rounded up.
#[must_use]
pub fn accrued(shape: Shape, time: Duration) -> u64 {
    let units = time.as_micros() * u128::from(shape.units_per_micro());
    let tokens = units.div_ceil(u128::from(shape.units_per_token()));
    u64::try_from(tokens).unwrap_or(u64::MAX)
}

/// Largest excess over the limit by `others` nodes, whose updates are `age` old, if each gets requests for up to `demand` tokens in that
/// time.
#[must_use]
pub fn extra(shape: Shape, others: u64, age: Duration, demand: u64) -> u64 {
    let allowed = shape.burst().saturating_add(accrued(shape, age));
    others.saturating_mul(allowed.min(demand))
}
