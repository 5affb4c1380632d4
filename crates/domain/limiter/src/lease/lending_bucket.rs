use std::time::Duration;

#[cfg(feature = "store")]
use stanchion_kernel::Uuid;

use crate::backend::{LeaseId, MAX_LEASES};
use crate::bucket::{Bucket, Level, Shape};
use crate::{Origin, Start};

/// A bucket and its active leases.
#[derive(Clone, Debug)]
pub struct LendingBucket {
    bucket: Bucket,
    shape: Shape,
    /// In the order of their ends.
    leases: Vec<LeaseRecord>,
}

/// A lease in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseRecord {
    /// Identity.
    pub id: LeaseId,
    /// Number of tokens.
    pub tokens: u64,
    /// Moment at which the store forgets it, on the store's clock.
    pub ends_us: u64,
}

impl LendingBucket {
    /// A bucket without leases.
    #[must_use]
    pub fn new(bucket: Bucket, shape: Shape) -> Self {
        let leases = Vec::new();
        Self {
            bucket,
            shape,
            leases,
        }
    }

    /// Refills the bucket up to `now_us`, and converts it to `shape` if its limit has changed.
    ///
    /// Expired leases are removed at the times when they expired. Removing them all up front would
    /// let the bucket refill while they still capped it.
    pub fn advance(&mut self, shape: Shape, now_us: u64) {
        let ended = self.leases.partition_point(|lease| lease.ends_us <= now_us);
        for lease in self.leases.drain(..ended) {
            self.bucket.end(self.shape, lease.ends_us, lease.tokens, 0);
        }
        self.bucket = self.bucket.in_shape(self.shape, shape, now_us);
        self.shape = shape;
    }

    /// Moves the bucket and its leases back if its last use lies in the future, and returns whether
    /// it did.
    ///
    /// The clock has then been set back. Assuming that no time has passed since that use adds no
    /// tokens and ends no lease early.
    pub(crate) fn step_back(&mut self, now_us: u64) -> bool {
        let (_, at_us) = self.bucket.content();
        if at_us <= now_us {
            return false;
        }
        for lease in &mut self.leases {
            lease.ends_us = lease.ends_us.saturating_sub(at_us - now_us);
        }
        self.bucket.fill(self.shape, now_us);
        true
    }

    /// Catches up on the limit's changes since the bucket was last used, each as of the time when
    /// it was made. Returns whether the bucket has changed.
    pub fn follow(&mut self, shape: Shape, origin: &Origin, start: Start, now_us: u64) -> bool {
        let missed = origin.missed(self.shape != shape, start, self.bucket.content().1, now_us);
        let mut has_changed = false;
        for (at_us, shape) in missed.chain([(now_us, shape)]) {
            has_changed |= self.shape != shape;
            self.advance(shape, at_us);
        }
        has_changed
    }

    /// Tests whether the bucket has `cost` tokens, without taking them.
    pub fn peek(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.advance(shape, now_us);
        let asked = self.bucket.peek(shape, now_us, cost);
        self.with_wait(now_us, cost, asked)
    }

    /// Takes `cost` tokens if the bucket has that many.
    pub fn take(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.advance(shape, now_us);
        let asked = self.bucket.take(shape, now_us, cost);
        self.with_wait(now_us, cost, asked)
    }

    /// Takes an admitted cost. Two keys of a call can share an overflow bucket, which then goes
    /// below zero.
    pub(crate) fn debit(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.charge(shape, now_us, cost);
        self.peek(shape, now_us, 0)
    }

    /// Copies an overflow bucket for a key without its own; `None` if it is full, so that it says
    /// nothing about the key.
    pub(crate) fn inherit(
        &self,
        shape: Shape,
        origin: &Origin,
        start: Start,
        now_us: u64,
    ) -> Option<Self> {
        let mut copy = self.clone();
        copy.follow(shape, origin, start, now_us);
        (!copy.is_full(now_us)).then_some(copy)
    }

    /// Takes a postpaid cost; see [`Bucket::charge`].
    pub fn charge(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.advance(shape, now_us);
        let charged = self.bucket.charge(shape, now_us, cost);
        self.with_wait(now_us, 1, charged)
    }

    /// Returns tokens that were taken and not used.
    pub fn refund(&mut self, shape: Shape, now_us: u64, tokens: u64) {
        self.advance(shape, now_us);
        self.bucket.refund(shape, now_us, tokens);
    }

    /// Grants a lease. A repeated request with the same id takes nothing and gets the same result.
    pub fn lend(&mut self, shape: Shape, now_us: u64, lease: LeaseRecord) -> Level {
        self.advance(shape, now_us);
        if let Some(known) = self.leases.iter().find(|known| known.id == lease.id) {
            let mut level = self.bucket.peek(shape, now_us, 0);
            // A request with the same id and another number of tokens is refused.
            level.holds = known.tokens == lease.tokens;
            return level;
        }
        if self.leases.len() >= MAX_LEASES {
            let mut level = self.bucket.peek(shape, now_us, lease.tokens);
            let first_us = self.leases.first().map_or(now_us, |lease| lease.ends_us);
            level.holds = false;
            level.until_held = level.until_held.max(Duration::from_micros(
                first_us.saturating_sub(now_us).max(1),
            ));
            return level;
        }
        let asked = self.bucket.lend(shape, now_us, lease.tokens);
        if asked.holds {
            let place = self
                .leases
                .partition_point(|known| known.ends_us <= lease.ends_us);
            self.leases.insert(place, lease);
        }
        self.with_wait(now_us, lease.tokens, asked)
    }

    /// Settles a lease: its unspent tokens return to the bucket. Unknown and expired leases return
    /// nothing.
    ///
    /// It takes no [`Shape`], because the caller's may be outdated if the limit changed during the
    /// lease.
    pub fn settle(&mut self, now_us: u64, id: LeaseId, unspent: u64) {
        self.advance(self.shape, now_us);
        if let Some(place) = self.leases.iter().position(|lease| lease.id == id) {
            let lease = self.leases.remove(place);
            self.bucket.end(self.shape, now_us, lease.tokens, unspent);
        }
    }

    /// Tokens of all active leases.
    #[must_use]
    pub fn lent(&self) -> u64 {
        self.bucket.lent()
    }

    /// Whether the bucket is full and has no leases, so that it can be removed.
    pub fn is_full(&mut self, now_us: u64) -> bool {
        self.advance(self.shape, now_us);
        self.leases.is_empty() && self.bucket.is_full(self.shape, now_us)
    }

    /// Adds the waiting time for a cost that fits only after some leases have ended.
    fn with_wait(&self, now_us: u64, cost: u64, mut level: Level) -> Level {
        if level.holds || self.bucket.may_hold(self.shape, cost) {
            return level;
        }
        let mut bucket = self.bucket;
        let mut at_us = now_us;
        for lease in &self.leases {
            at_us = lease.ends_us;
            bucket.end(self.shape, at_us, lease.tokens, 0);
            if bucket.may_hold(self.shape, cost) {
                break;
            }
        }
        let lent_for = Duration::from_micros(at_us.saturating_sub(now_us));
        let asked = bucket.peek(self.shape, at_us, cost);
        level.until_held = lent_for.saturating_add(asked.until_held);
        level
    }
}

/// Bytes of a lease in a store: identity, tokens, end.
#[cfg(feature = "store")]
const LEASE_BYTES: usize = 32;

/// The form in which a store keeps it: little-endian numbers of 8 bytes, and 32 bytes for each
/// lease.
///
/// A debt is the identity of a first lease without tokens, so that a bucket without debt needs no
/// field for it.
#[cfg(feature = "store")]
impl LendingBucket {
    /// Serializes the bucket and its leases for storage.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let shape = self.shape;
        let (units, at_us) = self.bucket.content();
        let numbers = [
            shape.units_per_token(),
            shape.units_per_micro(),
            shape.burst(),
            units,
            at_us,
        ];
        let mut bytes = Vec::with_capacity(40 + LEASE_BYTES * self.leases.len());
        bytes.extend(numbers.into_iter().flat_map(u64::to_le_bytes));
        let debt = (self.bucket.debt() > 0).then(|| LeaseRecord {
            id: LeaseId(Uuid::from_u64_pair(0, self.bucket.debt())),
            tokens: 0,
            ends_us: at_us,
        });
        for lease in debt.iter().chain(&self.leases) {
            bytes.extend(lease.id.0.as_bytes());
            bytes.extend(lease.tokens.to_le_bytes());
            bytes.extend(lease.ends_us.to_le_bytes());
        }
        bytes
    }

    /// Reads the output of [`LendingBucket::to_bytes`]; `None` when the content is invalid.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (numbers, leases) = bytes.split_at_checked(40)?;
        let (numbers, _) = numbers.as_chunks();
        let [per_token, per_micro, burst, units, at_us] = numbers else {
            return None;
        };
        let number = |bytes: &[u8; 8]| u64::from_le_bytes(*bytes);
        let (leases, []) = leases.as_chunks::<LEASE_BYTES>() else {
            return None;
        };
        let lease = |lease: &[u8; LEASE_BYTES]| {
            let (id, numbers) = lease.split_first_chunk()?;
            let ([tokens, ends_us], []) = numbers.as_chunks() else {
                return None;
            };
            Some(LeaseRecord {
                id: LeaseId(Uuid::from_bytes(*id)),
                tokens: number(tokens),
                ends_us: number(ends_us),
            })
        };
        let mut leases = leases.iter().map(lease).collect::<Option<Vec<_>>>()?;
        let debt = leases.extract_if(.., |lease| lease.tokens == 0).next();
        let debt = debt.map_or(0, |debt| debt.id.0.as_u64_pair().1);
        let lent = leases
            .iter()
            .try_fold(0_u64, |sum, lease| sum.checked_add(lease.tokens))?;
        let shape = Shape::stored(number(per_token), number(per_micro), number(burst))?;
        let bucket = Bucket::stored(shape, number(units), debt, lent, number(at_us))?;
        Some(Self {
            bucket,
            shape,
            leases,
        })
    }

    /// Time at which the bucket will be full if no more tokens are taken.
    #[must_use]
    pub fn full_at_us(&self) -> u64 {
        let mut bucket = self.bucket;
        let (_, mut at_us) = bucket.content();
        for lease in &self.leases {
            at_us = lease.ends_us.max(at_us);
            bucket.end(self.shape, at_us, lease.tokens, 0);
        }
        let level = bucket.peek(self.shape, at_us, 0);
        at_us.saturating_add(super::micros(level.until_full))
    }
}
