use std::time::Duration;

use super::{Demand, LEAST_CHUNK, LeasedTokens, Terms, holder_end_us};
use crate::backend::{Epoch, LeaseId, MAX_SETTLED, Settled};
use crate::bucket::Shape;
use crate::{Decision, Limit};

/// Longest time for which a refusal is cached, so that a refund or a reset on another server takes
/// effect here.
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Manages the leases of one bucket on a server: requests, renewals and returns.
///
/// The owner must have at most one request in flight at a time.
#[derive(Debug)]
pub struct LeaseManager {
    current: Option<HeldLease>,
    next: Option<HeldLease>,
    /// Finished leases that the store does not know to be finished yet.
    finished: Vec<FinishedLease>,
    /// A request without a response. Its repetition gets the same lease if it was granted.
    unanswered: Option<Unanswered>,
    refusal: Option<Refusal>,
    demand: Demand,
}

#[derive(Clone, Debug)]
struct HeldLease {
    id: LeaseId,
    epoch: Epoch,
    tokens: u64,
    ends_us: u64,
    /// Spent tokens that are already part of the demand.
    counted: u64,
}

#[derive(Clone, Debug)]
struct FinishedLease {
    settled: Settled,
    ends_us: u64,
}

#[derive(Clone, Copy, Debug)]
struct Unanswered {
    id: LeaseId,
    tokens: u64,
    sent_us: u64,
}

/// Tokens of the bucket when the store refused a lease.
#[derive(Clone, Copy, Debug)]
struct Refusal {
    tokens: u64,
    /// Number of tokens that the bucket will hold at `held_us`. Only the store knows debts and the
    /// leases of other servers.
    asked: u64,
    held_us: u64,
    /// The store is not called again before this moment.
    until_us: u64,
}

/// A lease request that the caller must send to the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Identity of the lease.
    pub id: LeaseId,
    /// Number of tokens.
    pub tokens: u64,
    /// Moment of the first attempt, from which the lifetime counts.
    pub sent_us: u64,
    /// Leases to settle with the same request.
    pub settled: Vec<Settled>,
}

/// Next step for a cost that the current lease cannot cover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Take the tokens again, because the current lease now has enough.
    Take,
    /// Request a lease.
    Lend(Order),
    /// Send the check to the store, without a lease.
    Central,
    /// Deny, because the store is known to have too few tokens.
    Denied {
        /// Whole tokens in the store's bucket.
        remaining: u64,
        /// Time until the next attempt.
        retry_after: Duration,
    },
}

impl LeaseManager {
    /// Creates a manager without leases.
    #[must_use]
    pub fn new(now_us: u64) -> Self {
        Self {
            current: None,
            next: None,
            finished: Vec::new(),
            unanswered: None,
            refusal: None,
            demand: Demand::new(now_us),
        }
    }

    /// Decides what to do about a cost that the current lease cannot cover. If that is to request a
    /// new lease, it gets this `id`.
    pub fn step(
        &mut self,
        leased: &LeasedTokens,
        terms: &Terms,
        limit: &Limit,
        cost: u64,
        now_us: u64,
        id: LeaseId,
    ) -> Step {
        self.remove_expired(leased, terms, now_us);
        if leased.left() >= cost {
            return Step::Take;
        }
        if self.start_next(leased, terms, now_us) && leased.left() >= cost {
            return Step::Take;
        }
        if let Some(denied) = self.denied(limit.shape(), cost, leased, now_us) {
            return denied;
        }
        // After a refusal, a smaller lease for the remaining tokens is requested once.
        let known = self.refusal.as_mut().map_or(u64::MAX, |refusal| {
            refusal.asked = refusal.asked.saturating_sub(refusal.tokens);
            std::mem::take(&mut refusal.tokens)
        });
        let size = match self.repeatable(terms, limit, now_us) {
            Some(asked) => Some(asked.tokens),
            None => terms.lease_size(limit, &self.demand, now_us),
        };
        match size {
            Some(size) if size.min(known) >= cost => {
                // The rest of the current lease is too small for the cost. It is returned, so that
                // the bucket can fill up further.
                self.finish(leased, terms, now_us);
                Step::Lend(self.order(terms, limit, size.min(known), now_us, id))
            }
            _ => Step::Central,
        }
    }

    /// Makes the next lease current; `false` when there is none.
    pub fn start_next(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) -> bool {
        let next = self.next.take();
        let is_there = next.is_some();
        if let Some(next) = next {
            self.start(leased, terms, next, now_us);
        }
        is_there
    }

    /// Returns a request for the next lease, to send before the current one runs out. Returns
    /// `None` if there is a next lease already, the store has just refused one, or demand is too
    /// low.
    pub fn order_ahead(
        &mut self,
        leased: &LeasedTokens,
        terms: &Terms,
        limit: &Limit,
        now_us: u64,
        id: LeaseId,
    ) -> Option<Order> {
        self.remove_expired(leased, terms, now_us);
        self.update_demand(leased, terms, now_us);
        let is_refused = self
            .refusal
            .is_some_and(|refusal| now_us < refusal.until_us);
        if self.next.is_some() || is_refused {
            return None;
        }
        let size = terms.lease_size(limit, &self.demand, now_us)?;
        Some(self.order(terms, limit, size, now_us, id))
    }

    /// Ends all leases, and returns a request that settles them and asks for the smallest one.
    /// Returns `None` and ends nothing unless a quiet key has made enough use of its current lease.
    pub fn order_replacement(
        &mut self,
        leased: &LeasedTokens,
        terms: &Terms,
        limit: &Limit,
        now_us: u64,
        id: LeaseId,
    ) -> Option<Order> {
        self.remove_expired(leased, terms, now_us);
        let spent = self.current.as_ref()?.tokens.saturating_sub(leased.left());
        if self.refusal.is_some() || !terms.leases_quiet_key(limit, spent) {
            return None;
        }
        self.finish_all(leased, terms, now_us);
        Some(self.order(terms, limit, LEAST_CHUNK, now_us, id))
    }

    /// Whether returning the leases would not be worth a call.
    #[must_use]
    pub fn can_abandon(&self, terms: &Terms, limit: &Limit) -> bool {
        self.finished.is_empty() && terms.can_abandon(limit, self.held())
    }

    /// The pending request, if its lease would still have half of its lifetime.
    fn repeatable(&mut self, terms: &Terms, limit: &Limit, now_us: u64) -> Option<Unanswered> {
        let half_us = super::micros(terms.lifetime / 2);
        self.unanswered.take_if(|asked| {
            now_us >= asked.sent_us.saturating_add(half_us) || asked.tokens > limit.burst()
        });
        self.unanswered
    }

    fn order(
        &mut self,
        terms: &Terms,
        limit: &Limit,
        tokens: u64,
        now_us: u64,
        id: LeaseId,
    ) -> Order {
        self.repeatable(terms, limit, now_us);
        let fresh = Unanswered {
            id,
            tokens,
            sent_us: now_us,
        };
        let asked = *self.unanswered.get_or_insert(fresh);
        Order {
            id: asked.id,
            tokens: asked.tokens,
            sent_us: asked.sent_us,
            settled: self.settlements(),
        }
    }

    /// Records a granted lease. It becomes current at once, or after the current lease has run out.
    pub fn granted(
        &mut self,
        leased: &LeasedTokens,
        terms: &Terms,
        drift: f64,
        order: &Order,
        epoch: Epoch,
        now_us: u64,
    ) {
        self.unanswered = None;
        // The lease for the tokens that a refusal has left must not use up its pause. Otherwise, a
        // distant store would always be asked again, and calls would queue instead of being denied.
        if let Some(refusal) = &mut self.refusal {
            let round_trip_us = now_us.saturating_sub(order.sent_us);
            refusal.until_us = refusal.until_us.saturating_add(round_trip_us);
        }
        let held = HeldLease {
            id: order.id,
            epoch,
            tokens: order.tokens,
            ends_us: holder_end_us(order.sent_us, terms.lifetime, drift),
            counted: 0,
        };
        self.remove_expired(leased, terms, now_us);
        if self.current.is_some() && leased.left() > 0 {
            self.next = Some(held);
        } else {
            self.start(leased, terms, held, now_us);
        }
    }

    /// Records that the store has refused a lease or a check of `asked` tokens. `cost` is that of
    /// the call that needed them.
    pub fn refused(
        &mut self,
        terms: &Terms,
        limit: &Limit,
        cost: u64,
        asked: u64,
        decision: &Decision,
        now_us: u64,
    ) {
        self.unanswered = None;
        let wait = limit.shape().time_for(cost, decision.remaining);
        let pause = decision
            .retry_after
            .min(terms.pause.max(wait.min(LONGEST_PAUSE)));
        // If even the smaller lease after a refusal is refused, other servers have taken those
        // tokens. Racing them for the next few would keep all of this server's calls waiting.
        let has_lost_race = self.refusal.is_some() && (1..asked).contains(&cost);
        self.refusal = Some(Refusal {
            tokens: if has_lost_race { 0 } else { decision.remaining },
            asked,
            held_us: now_us.saturating_add(super::micros(decision.retry_after)),
            until_us: now_us.saturating_add(super::micros(pause)),
        });
    }

    /// Queues settlements for another attempt after they got no response. The store applies each at
    /// most once, so repeating them is safe.
    pub fn retry_settling(&mut self, terms: &Terms, settled: Vec<Settled>, now_us: u64) {
        let ends_us = now_us.saturating_add(super::micros(terms.lifetime));
        for settled in settled {
            self.finished.push(FinishedLease { settled, ends_us });
        }
    }

    /// Records that the store has taken or refunded tokens directly, and forgets any earlier
    /// refusal.
    pub fn admitted(&mut self, terms: &Terms, cost: u64, now_us: u64) {
        self.refusal = None;
        self.demand.add(terms.horizon, now_us, cost);
    }

    /// Ends all leases, and returns them for settlement.
    pub fn withdraw(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) -> Vec<Settled> {
        self.remove_expired(leased, terms, now_us);
        self.finish_all(leased, terms, now_us);
        self.settlements()
    }

    /// Takes the finished leases for the next request. The store then has their unspent tokens in
    /// addition to those of its refusal.
    fn settlements(&mut self) -> Vec<Settled> {
        let count = self.finished.len().min(MAX_SETTLED);
        if let Some(refusal) = &mut self.refusal {
            refusal.tokens += unspent(&self.finished[..count]);
        }
        self.finished
            .drain(..count)
            .map(|done| done.settled)
            .collect()
    }

    /// Unspent tokens of all leases.
    #[must_use]
    pub fn unspent(&self, leased: &LeasedTokens, now_us: u64) -> u64 {
        let current = self.current.as_ref();
        let current = current.filter(|held| held.ends_us > now_us);
        let next = self.next.as_ref().filter(|held| held.ends_us > now_us);
        current.map_or(0, |_| leased.left()) + next.map_or(0, |held| held.tokens)
    }

    /// Earliest end of a lease; `None` without leases.
    #[must_use]
    pub fn ends_us(&self) -> Option<u64> {
        let held = [&self.current, &self.next].into_iter().flatten();
        held.map(|held| held.ends_us).min()
    }

    /// Tokens of all leases, spent ones included.
    #[must_use]
    pub fn held(&self) -> u64 {
        let held = [&self.current, &self.next].into_iter().flatten();
        held.map(|held| held.tokens).sum()
    }

    /// Whether the manager can be removed, because it has no leases and no recent demand.
    #[must_use]
    pub fn is_idle(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) -> bool {
        self.remove_expired(leased, terms, now_us);
        self.ends_us().is_none()
            && self.finished.is_empty()
            && self.demand.is_over(2 * terms.lifetime, now_us)
    }

    /// Whether the bucket has leases, is asking for one, or is busy enough to need one. If so, its
    /// calls to the store must run one at a time.
    #[must_use]
    pub fn is_leased(&self, terms: &Terms, limit: &Limit, now_us: u64) -> bool {
        self.ends_us().is_some()
            || self.refusal.is_some()
            || self.unanswered.is_some()
            || terms.lease_size(limit, &self.demand, now_us).is_some()
    }

    /// Returns a denial if a recent refusal shows that the store cannot cover `cost`, which saves a
    /// request.
    #[must_use]
    pub fn known_denial(
        &mut self,
        leased: &LeasedTokens,
        shape: Shape,
        cost: u64,
        now_us: u64,
    ) -> Option<Step> {
        if self.next.is_some() {
            return None;
        }
        self.denied(shape, cost, leased, now_us)
    }

    fn denied(
        &mut self,
        shape: Shape,
        cost: u64,
        leased: &LeasedTokens,
        now_us: u64,
    ) -> Option<Step> {
        let refusal = self.refusal?;
        if now_us >= refusal.until_us {
            self.refusal = None;
            return None;
        }
        let has = refusal.tokens;
        // The rests of several leases can add up to the cost.
        let here = leased.left() + unspent(&self.finished);
        if cost <= has.saturating_add(here) || cost > refusal.asked {
            return None;
        }
        // The bucket fills no faster than at the rate, so it holds a lower cost at least this much
        // earlier.
        let earlier_us = (refusal.asked - cost).saturating_mul(shape.units_per_token())
            / shape.units_per_micro();
        let until_us = refusal
            .until_us
            .max(refusal.held_us.saturating_sub(earlier_us));
        Some(Step::Denied {
            remaining: has,
            retry_after: Duration::from_micros(until_us - now_us),
        })
    }

    /// Adds newly spent tokens to the demand.
    fn update_demand(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) {
        if let Some(held) = &mut self.current {
            let spent = held.tokens.saturating_sub(leased.left());
            let more = spent.saturating_sub(held.counted);
            held.counted = spent.max(held.counted);
            self.demand.add(terms.horizon, now_us, more);
        }
    }

    fn start(&mut self, leased: &LeasedTokens, terms: &Terms, held: HeldLease, now_us: u64) {
        self.finish(leased, terms, now_us);
        leased.fill(held.tokens, held.ends_us, held.tokens / 5);
        self.current = Some(held);
    }

    fn finish(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) {
        self.update_demand(leased, terms, now_us);
        if let Some(held) = self.current.take() {
            let unspent = leased.empty();
            self.finished.push(finished(held, unspent));
        }
    }

    fn finish_all(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) {
        self.finish(leased, terms, now_us);
        if let Some(next) = self.next.take() {
            let unspent = next.tokens;
            self.finished.push(finished(next, unspent));
        }
    }

    /// Removes expired leases. The store credits nothing for them.
    fn remove_expired(&mut self, leased: &LeasedTokens, terms: &Terms, now_us: u64) {
        if self
            .current
            .as_ref()
            .is_some_and(|held| held.ends_us <= now_us)
        {
            self.update_demand(leased, terms, now_us);
            leased.empty();
            self.current = None;
        }
        self.next.take_if(|held| held.ends_us <= now_us);
        self.finished.retain(|done| done.ends_us > now_us);
        let drop = self.finished.len().saturating_sub(2 * MAX_SETTLED);
        self.finished.drain(..drop);
    }
}

fn unspent(finished: &[FinishedLease]) -> u64 {
    finished.iter().map(|done| done.settled.unspent).sum()
}

fn finished(held: HeldLease, unspent: u64) -> FinishedLease {
    FinishedLease {
        settled: Settled {
            id: held.id,
            epoch: held.epoch,
            unspent,
        },
        ends_us: held.ends_us,
    }
}
