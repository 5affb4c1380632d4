use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedMutexGuard;

use super::keys::LeasedKey;
use super::{Leased, Obtained, only, wait};
use crate::lease::{TakeResult, Ticket};
use crate::{Check, Decision, LimiterError, observe};

/// One of several checks, with its leases and the tokens that were taken from them.
struct Part<'a> {
    check: Check<'a>,
    key: Option<Arc<LeasedKey>>,
    /// The `turn` of the key, while the store is queried for it.
    turn: Option<OwnedMutexGuard<()>>,
    taken: Option<Taken>,
}

#[derive(Clone, Copy)]
struct Taken {
    ticket: Ticket,
    left: u64,
}

impl Leased {
    /// Takes all costs or none. Leased tokens are taken first, and returned to their leases when
    /// the store denies the rest.
    ///
    /// If a lease has ended in the meantime, its tokens count as spent. They must not return to the
    /// bucket, because the bucket may have replaced them.
    pub(super) async fn check_several(
        &self,
        checks: &[Check<'_>],
    ) -> Result<Vec<Decision>, LimiterError> {
        let mut parts = self.parts(checks);
        if parts.iter().all(Part::is_covered) {
            for part in &mut parts {
                self.take_part(part);
            }
            let decisions: Option<Vec<_>> = parts.iter().map(|part| part.local(true)).collect();
            if let Some(decisions) = decisions {
                return Ok(decisions);
            }
            parts.iter_mut().for_each(Part::put_back);
        }
        wait(lock_turns(&mut parts)).await?;
        let asked = self.check_in_turn(&mut parts).await;
        if !matches!(&asked, Ok(decisions) if decisions.iter().all(|decision| decision.allowed)) {
            parts.iter_mut().for_each(Part::put_back);
        }
        asked
    }

    fn parts<'a>(&self, checks: &[Check<'a>]) -> Vec<Part<'a>> {
        let inner = &*self.0;
        let now_us = inner.now_us();
        let part = |check: &Check<'a>| {
            let is_leased = inner.may_lease(check) && check.cost() > 0;
            let key = is_leased.then(|| inner.keys.get(check, &inner.terms, now_us));
            Part {
                check: *check,
                key: key.flatten(),
                turn: None,
                taken: None,
            }
        };
        checks.iter().map(part).collect()
    }

    fn take_part(&self, part: &mut Part<'_>) {
        let Some(key) = &part.key else {
            return;
        };
        let spent = key.leased.take(part.check.cost(), || self.0.now_us());
        if let TakeResult::Taken {
            ticket,
            left,
            is_low,
        } = spent
        {
            part.taken = Some(Taken { ticket, left });
            if is_low {
                self.renew_ahead(Arc::clone(key));
            }
        }
    }

    /// Takes tokens from leases, and lets the store decide the other checks. The caller holds the
    /// `turn` of all keys.
    ///
    /// The turn of a key ends as soon as a lease has paid. Otherwise all calls about a popular key
    /// would wait for each other while the store checks another limit.
    async fn check_in_turn(&self, parts: &mut [Part<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let inner = &*self.0;
        for at in 0..parts.len() {
            let part = &mut parts[at];
            let Some(key) = &part.key else {
                continue;
            };
            let now_us = inner.now_us();
            let limit = part.check.limit();
            if !key.manage(|manager, _| manager.is_leased(&inner.terms, limit, now_us)) {
                continue;
            }
            match inner.obtain(key, &part.check).await? {
                Obtained::Taken { ticket, left } => {
                    part.taken = Some(Taken { ticket, left });
                    part.turn = None;
                }
                Obtained::Denied(denied) => return Ok(denied_by(parts, at, denied)),
                Obtained::Unleased => {}
            }
        }
        let mut rest = Vec::new();
        for part in parts.iter().filter(|part| part.taken.is_none()) {
            if let Some(key) = &part.key {
                inner.withdraw(key).await?;
            }
            rest.push(part.check);
        }
        let mut checked = Vec::new();
        if !rest.is_empty() {
            observe::checks("store", u64::try_from(rest.len()).unwrap_or(u64::MAX));
            checked = inner.lender.check(&rest).await?;
        }
        self.decide(parts, checked)
    }

    fn decide(
        &self,
        parts: &[Part<'_>],
        checked: Vec<Decision>,
    ) -> Result<Vec<Decision>, LimiterError> {
        let is_admitted = checked.iter().all(|decision| decision.allowed);
        let now_us = self.0.now_us();
        // A lease may have expired during the store's check. Then the call is denied, and the
        // store's tokens are spent.
        let allowed = is_admitted && !parts.iter().any(|part| part.has_expired(now_us));
        let mut checked = checked.into_iter();
        let decide = |part: &Part<'_>| {
            let mut decision = match part.local(allowed) {
                Some(decision) => decision,
                None => self.decided_by_store(part, checked.next())?,
            };
            decision.allowed = allowed;
            if is_admitted && !allowed && part.has_expired(now_us) {
                decision.retry_after = AT_ONCE;
            }
            Ok(decision)
        };
        parts.iter().map(decide).collect()
    }

    fn decided_by_store(
        &self,
        part: &Part<'_>,
        checked: Option<Decision>,
    ) -> Result<Decision, LimiterError> {
        let checked = only(checked.into_iter().collect())?;
        if let Some(key) = &part.key {
            self.0.decided(key, &part.check, &checked);
        }
        Ok(checked)
    }
}

/// Shortest `retry_after` of a denial.
const AT_ONCE: Duration = Duration::from_micros(1);

impl Part<'_> {
    /// Whether its lease seems to have enough tokens.
    fn is_covered(&self) -> bool {
        let key = self.key.as_ref();
        key.is_some_and(|key| key.leased.left() >= self.check.cost())
    }

    /// Whether the lease of its tokens has expired.
    fn has_expired(&self, now_us: u64) -> bool {
        self.taken
            .is_some_and(|taken| taken.ticket.ends_us() <= now_us)
    }

    fn put_back(&mut self) {
        if let (Some(key), Some(taken)) = (&self.key, self.taken.take()) {
            key.leased.put_back(taken.ticket);
        }
    }

    /// Decision on leased tokens, which are returned if the call is denied.
    fn local(&self, allowed: bool) -> Option<Decision> {
        let key = self.key.as_ref()?;
        let taken = self.taken?;
        let back = if allowed { 0 } else { self.check.cost() };
        Some(key.local(&self.check, taken.left + back, allowed))
    }
}

/// Decisions on a call that one of its checks denies without a request to the store.
fn denied_by(parts: &[Part<'_>], denying: usize, denied: Decision) -> Vec<Decision> {
    let decide = |(at, part): (usize, &Part<'_>)| match part.local(false) {
        _ if at == denying => denied,
        Some(decision) => decision,
        None => Decision::not_asked(&part.check),
    };
    parts.iter().enumerate().map(decide).collect()
}

/// Locks the `turn` of all keys in the order of their numbers, which prevents deadlocks.
async fn lock_turns(parts: &mut [Part<'_>]) {
    let parts = parts.iter_mut();
    let mut order: Vec<_> = parts
        .filter_map(|part| Some((part.key.as_ref()?, &mut part.turn)))
        .collect();
    order.sort_by_key(|(key, _)| key.number);
    for (key, turn) in order {
        *turn = Some(Arc::clone(&key.turn).lock_owned().await);
    }
}
