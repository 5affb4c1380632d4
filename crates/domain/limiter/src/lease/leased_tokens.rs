use std::sync::atomic::{AtomicU64, Ordering};

use super::MAX_CHUNK;

/// The tokens of a server's current lease, shared by all threads.
///
/// A check costs one atomic exchange and one read of the clock. Each value has its own cache line,
/// so that different keys do not slow each other down.
#[derive(Debug, Default)]
#[repr(align(128))]
pub struct LeasedTokens {
    /// Remaining tokens in the lower bits, the number of the lease above them. Numbers repeat after
    /// 2^16 leases. A thread that slept for so long finds that its lease has expired.
    state: AtomicU64,
    /// End of the lease.
    ends_us: AtomicU64,
    /// Number of remaining tokens at which the next lease is due.
    low: AtomicU64,
    /// Checks since the last call of `take_check_count`.
    checks: AtomicU64,
}

/// Result of taking tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TakeResult {
    /// The tokens were taken.
    Taken {
        /// Proof for [`LeasedTokens::put_back`].
        ticket: Ticket,
        /// Remaining tokens of the lease.
        left: u64,
        /// Whether it is time to request the next lease. Only one thread gets `true`.
        is_low: bool,
    },
    /// Too few tokens, or the lease has expired.
    Short,
}

/// Tokens that were taken from a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    number: u64,
    cost: u64,
    ends_us: u64,
}

impl Ticket {
    /// Time at which the lease that they came from expires.
    #[must_use]
    pub fn ends_us(self) -> u64 {
        self.ends_us
    }
}

/// Bits of the remaining tokens in the state; they hold [`MAX_CHUNK`].
const BITS: u32 = MAX_CHUNK.count_ones();

fn parts(state: u64) -> (u64, u64) {
    (state >> BITS, state & MAX_CHUNK)
}

impl LeasedTokens {
    /// Takes a cost of 1 or more if the lease has enough tokens and has not expired.
    ///
    /// The clock is read only after the tokens are taken, so a process that is paused during the
    /// call cannot spend an expired lease. If the lease has expired by then, the tokens are lost. A
    /// later pause only delays a decision that was valid, as with any other check.
    pub fn take(&self, cost: u64, now_us: impl FnOnce() -> u64) -> TakeResult {
        let mut seen = self.state.load(Ordering::Acquire);
        let (number, left, ends_us) = loop {
            let (number, left) = parts(seen);
            if left < cost {
                return TakeResult::Short;
            }
            // The end of another lease is written only after the number has changed, and then the
            // exchange fails.
            let ends_us = self.ends_us.load(Ordering::Acquire);
            let next = seen - cost;
            match self
                .state
                .compare_exchange_weak(seen, next, Ordering::SeqCst, Ordering::Acquire)
            {
                Ok(_) => break (number, left - cost, ends_us),
                Err(now) => seen = now,
            }
        };
        if now_us() >= ends_us {
            return TakeResult::Short;
        }
        self.checks.fetch_add(1, Ordering::Relaxed);
        let low = self.low.load(Ordering::Relaxed);
        TakeResult::Taken {
            ticket: Ticket {
                number,
                cost,
                ends_us,
            },
            left,
            is_low: left < low && left + cost >= low,
        }
    }

    /// Puts taken tokens back. Returns `false` if their lease has been replaced, in which case they
    /// count as spent.
    pub fn put_back(&self, ticket: Ticket) -> bool {
        let mut seen = self.state.load(Ordering::Acquire);
        loop {
            if parts(seen).0 != ticket.number {
                return false;
            }
            let next = seen + ticket.cost;
            match self
                .state
                .compare_exchange_weak(seen, next, Ordering::SeqCst, Ordering::Acquire)
            {
                Ok(_) => return true,
                Err(now) => seen = now,
            }
        }
    }

    /// Remaining tokens of the lease.
    #[must_use]
    pub fn left(&self) -> u64 {
        parts(self.state.load(Ordering::Acquire)).1
    }

    /// Takes all remaining tokens. No tokens can be returned to this lease afterwards.
    pub(super) fn empty(&self) -> u64 {
        let mut seen = self.state.load(Ordering::Acquire);
        loop {
            let next = parts(seen).0.wrapping_add(1) << BITS;
            match self
                .state
                .compare_exchange_weak(seen, next, Ordering::SeqCst, Ordering::Acquire)
            {
                Ok(_) => return parts(seen).1,
                Err(now) => seen = now,
            }
        }
    }

    /// Starts a lease after [`LeasedTokens::empty`]. Only one thread may do so at a time.
    pub(super) fn fill(&self, tokens: u64, ends_us: u64, low: u64) {
        let number =
            parts(self.state.load(Ordering::Acquire)).0.wrapping_add(1) & (u64::MAX >> BITS);
        self.ends_us.store(ends_us, Ordering::Release);
        self.low.store(low, Ordering::Relaxed);
        let state = (number << BITS) | tokens.min(MAX_CHUNK);
        self.state.store(state, Ordering::SeqCst);
    }

    /// Returns the number of checks since this method was last called, and resets it.
    pub fn take_check_count(&self) -> u64 {
        self.checks.swap(0, Ordering::Relaxed)
    }
}
