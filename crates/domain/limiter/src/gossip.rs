//! Token buckets that several nodes share without coordinating their calls. The module does no I/O,
//! and takes the time as an argument.
//!
//! Each node has its own copy of a bucket, and publishes a running total of the tokens that it has
//! taken. When it learns that another node has taken tokens, it subtracts them from its copy too.
//! That can put the copy into debt, and the node then admits nothing until the debt is repaid.
//!
//! **How far can a limit be exceeded?** Updates take time to arrive, so nodes can spend the same
//! tokens. Take N nodes, a burst B and a rate r. If each node gets requests at the rate λ, and
//! updates arrive within the time Δ, the excess is at most **(N − 1)·min(B + r·Δ, λ·Δ)**. With
//! three nodes that each get 100 requests a second, and a delay of 0.2 seconds, that is at most 40
//! tokens.
//!
//! To see why, consider a time window from t0 to t that ends with a call that node i admits. Its
//! bucket had no debt then, so its own tokens in the window, plus those that the others took until
//! t − Δ, are at most B + r·(t − t0). Any excess was admitted by the N − 1 other nodes in the last
//! Δ. In that time, each of them admits no more than its own bucket allows, and no more than its
//! clients request.
//!
//! Normally, Δ is two gossip intervals s plus a round trip. If the burst is much larger than r·Δ,
//! the bound becomes (N − 1)·min(B, λ·(2s + RTT)). During a network partition, Δ grows. If the
//! nodes are split into k groups for the time D, each group admits B + r·D, so the excess is
//! (k − 1)·(B + r·D).
//!
//! **How is Δ measured?** Each update echoes the latest update that its sender had received from
//! every other node. When a node sees its own update echoed, it knows that it has everything that
//! the sender did before. This needs no synchronized clocks.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::bucket::{Bucket, Level, Shape};

/// Running totals of the tokens that one node has taken from a bucket and refunded to it.
///
/// Both only grow. To count from zero again, the node starts a new *era*, whose totals replace the
/// old ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Spent {
    /// Number of the era. A higher one is newer, and 0 means that there has been no update yet.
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

    /// Returns how many tokens were taken and how many were refunded since the earlier state
    /// `known`.
    #[must_use]
    pub fn since(self, known: Self) -> (u64, u64) {
        let merged = known.merge(self);
        if merged.era > known.era {
            return (merged.taken, merged.returned);
        }
        (merged.taken - known.taken, merged.returned - known.returned)
    }
}

/// Counters of all nodes for one bucket. Merging is commutative, associative and idempotent, so the
/// order and the number of messages do not matter.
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

/// One node's copy of a shared bucket. It can go into debt, because other nodes spend the same
/// tokens.
#[derive(Clone, Copy, Debug)]
pub struct Account {
    shape: Shape,
    /// Shape of a deeper bucket, which represents the debt as missing tokens.
    deep: Shape,
    bucket: Bucket,
}

impl Account {
    /// Creates an account that was empty at `since_us`. It can owe up to `owed` tokens, and any
    /// debt beyond that is forgiven. Returns `None` if the numbers overflow.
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

    /// Tests whether the account has `cost` tokens, without taking them.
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

    /// Takes `cost` tokens if the account has that many.
    pub fn take(&mut self, now_us: u64, cost: u64) -> Level {
        let asked = self.peek(now_us, cost);
        if !asked.holds {
            return asked;
        }
        self.bucket.take(self.deep, now_us, cost);
        self.peek(now_us, 0)
    }

    /// Subtracts tokens that another node has admitted. The balance stops at zero unless `may_owe`
    /// is set.
    pub fn debit(&mut self, now_us: u64, tokens: u64, may_owe: bool) {
        let there = self.bucket.peek(self.deep, now_us, 0).tokens;
        let least = if may_owe { 0 } else { self.owed() };
        let tokens = tokens.min(there.saturating_sub(least));
        self.bucket.take(self.deep, now_us, tokens);
    }

    /// Takes a postpaid cost. Unlike [`Account::debit`], it can take the debt beyond the account's
    /// `owed` tokens.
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

    /// Converts the account after its limit changed at `now_us`. It keeps its debt, or as many
    /// tokens as fit into the new burst.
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

/// Returns the tokens that the limit's rate adds in `time`, rounded up.
#[must_use]
pub fn accrued(shape: Shape, time: Duration) -> u64 {
    let units = time.as_micros() * u128::from(shape.units_per_micro());
    let tokens = units.div_ceil(u128::from(shape.units_per_token()));
    u64::try_from(tokens).unwrap_or(u64::MAX)
}

/// Returns the most tokens that `others` nodes can admit beyond the limit, if their updates are
/// `age` old and each is asked for up to `demand` tokens in that time.
#[must_use]
pub fn extra(shape: Shape, others: u64, age: Duration, demand: u64) -> u64 {
    let allowed = shape.burst().saturating_add(accrued(shape, age));
    others.saturating_mul(allowed.min(demand))
}
