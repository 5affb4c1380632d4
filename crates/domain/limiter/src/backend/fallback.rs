use std::num::NonZeroU16;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Clock;

use super::{Backend, Memory, MemoryConfig};
use crate::model::Fallback;
use crate::{Check, Decision, Initial, Limit, LimiterError, ServerCount};

/// A wrapper that applies each limit's [`Fallback`] while the backend is unavailable.
///
/// * `Deny` returns the backend's error.
/// * `Allow` allows every call.
/// * `Share` enforces this server's share of the limit, such as a quarter with four servers, using
///   buckets in memory. They start empty, and a cost above the share's burst is denied. A quota
///   that its share would deny gets the backend's error.
///
/// A backend can fail for only some of its keys, so one response does not end the outage. The
/// buckets in memory are dropped when the backend responds and they have not been needed for 10
/// seconds.
///
/// [`LimiterError::TooManyBuckets`] counts as an outage too, but `Share` returns that error,
/// because a flood of keys would use up the buckets in memory as well.
///
/// A limit with [`Initial::Full`] favors availability: its shares start full, hold at least one
/// token, and are also used after `TooManyBuckets`.
#[derive(Debug)]
pub struct WithFallback {
    inner: Arc<dyn Backend>,
    shares: MemoryConfig,
    servers: ServerCount,
    clock: Clock,
    outage: Mutex<Option<Outage>>,
}

/// Time without a use of the shares after which a response from the backend ends the outage.
const CALM: Duration = Duration::from_secs(10);
/// Time until the next attempt for a cost that needs the backend.
const RETRY: Duration = Duration::from_secs(1);

/// A period in which the backend is unavailable, at least for some keys.
#[derive(Clone, Debug)]
struct Outage {
    since: Duration,
    last_use: Duration,
    shares: Arc<Memory>,
}

impl Outage {
    /// Adds the shares of all disconnected servers to the bound of a decision.
    fn with_bound(&self, limit: &Limit, servers: NonZeroU16, decision: Decision) -> Decision {
        let lasted = self.last_use.saturating_sub(self.since);
        let at_first = match limit.bound_of_loss() {
            0 => 0,
            burst => burst.max(servers.get().into()),
        };
        let given = limit.rate().given_in(lasted).saturating_add(at_first);
        let bound = given.saturating_add(decision.bound);
        Decision { bound, ..decision }
    }
}

impl WithFallback {
    /// Wraps a backend. `shares` bounds the buckets in memory during an outage, and `servers` is
    /// the number of servers among which a limit is divided.
    #[must_use]
    pub fn new(
        inner: Arc<dyn Backend>,
        shares: MemoryConfig,
        servers: ServerCount,
        clock: Clock,
    ) -> Self {
        Self {
            inner,
            shares,
            servers,
            clock,
            outage: Mutex::default(),
        }
    }

    fn outage(&self) -> Outage {
        let now = self.clock.monotonic();
        let mut outage = self.outage.lock().unwrap_or_else(PoisonError::into_inner);
        let begin = || Outage {
            since: now,
            last_use: now,
            shares: Arc::new(Memory::new(self.shares, self.clock.clone())),
        };
        let outage = outage.get_or_insert_with(begin);
        outage.last_use = now;
        outage.clone()
    }

    fn end_outage(&self) {
        let mut outage = self.outage.lock().unwrap_or_else(PoisonError::into_inner);
        outage.take_if(|outage| {
            let calm = self.clock.monotonic().saturating_sub(outage.last_use);
            calm >= CALM
        });
    }

    fn servers(&self, limit: &Limit) -> NonZeroU16 {
        match limit.fallback() {
            Fallback::Share { servers: Some(n) } => n,
            _ => self.servers.get(),
        }
    }

    /// Returns this server's share of a limit; `None` if the limit allows everything, and the error
    /// if it allows nothing.
    fn share(&self, limit: &Limit, error: &LimiterError) -> Result<Option<Limit>, LimiterError> {
        let fails_open = limit.initial() == Initial::Full;
        match limit.fallback() {
            Fallback::Allow => Ok(None),
            Fallback::Share { .. } if fails_open || *error != LimiterError::TooManyBuckets => {
                // The smallest share, because the servers have no order.
                let servers = self.servers(limit);
                let share = limit.divided(servers, servers.get() - 1);
                // If that one has no token, the first share has one.
                let share = share.or_else(|| limit.divided(servers, 0).filter(|_| fails_open));
                // Other servers may still reach the backend, so a new limit can have spent tokens
                // too.
                let initial = match limit.initial() {
                    Initial::Auto => Initial::Empty,
                    initial => initial,
                };
                Ok(Some(
                    share.ok_or_else(|| error.clone())?.with_initial(initial),
                ))
            }
            Fallback::Deny | Fallback::Share { .. } => Err(error.clone()),
        }
    }

    async fn fall_back(
        &self,
        checks: &[Check<'_>],
        error: LimiterError,
    ) -> Result<Vec<Decision>, LimiterError> {
        let shares = checks.iter().map(|check| self.share(check.limit(), &error));
        let shares = shares.collect::<Result<Vec<_>, _>>()?;
        let decisions = match deny_above_shares(checks, &shares) {
            Some(denials) => denials,
            None => self.check_shares(checks, &shares).await?,
        };
        // Such a denial would tell a customer that their plan is used up, which nobody knows.
        let is_guess = |(check, decision): (&Check<'_>, &Decision)| {
            let limit = check.limit();
            decision.is_violated() && limit.quota().is_some() && limit.initial() != Initial::Full
        };
        if checks.iter().zip(&decisions).any(is_guess) {
            return Err(error);
        }
        Ok(decisions)
    }

    async fn check_shares(
        &self,
        checks: &[Check<'_>],
        shares: &[Option<Limit>],
    ) -> Result<Vec<Decision>, LimiterError> {
        let mut local = Vec::new();
        for (check, share) in checks.iter().zip(shares) {
            if let Some(share) = share {
                local.push(Check::new(share, check.key(), check.cost())?);
            }
        }
        if local.is_empty() {
            return Ok(checks.iter().map(|check| unlimited(check, true)).collect());
        }
        let outage = self.outage();
        let mut decided = outage.shares.check(&local).await?.into_iter();
        let allowed = decided.as_slice().iter().all(|decision| decision.allowed);
        let responses = checks.iter().zip(shares);
        let response = |(check, share): (&Check<'_>, &Option<Limit>)| match share {
            None => unlimited(check, allowed),
            Some(_) => decided.next().map_or_else(
                || unlimited(check, allowed),
                |decision| outage.with_bound(check.limit(), self.servers(check.limit()), decision),
            ),
        };
        Ok(responses.map(response).collect())
    }
}

/// Denies a call with a cost above the burst of its share. The cost is valid, because it fits into
/// the whole limit.
fn deny_above_shares(checks: &[Check<'_>], shares: &[Option<Limit>]) -> Option<Vec<Decision>> {
    let deny = |(check, share): (&Check<'_>, &Option<Limit>)| Decision {
        retry_after: match share {
            Some(share) if check.cost() > share.burst() => RETRY,
            _ => Duration::ZERO,
        },
        ..Decision::not_asked(check)
    };
    let denials: Vec<_> = checks.iter().zip(shares).map(deny).collect();
    denials.iter().any(Decision::is_violated).then_some(denials)
}

fn unlimited(check: &Check<'_>, allowed: bool) -> Decision {
    Decision {
        allowed,
        bound: u64::MAX,
        ..Decision::not_asked(check)
    }
}

#[async_trait]
impl Backend for WithFallback {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        match self.inner.check(checks).await {
            Err(error) if error.is_unavailable() => self.fall_back(checks, error).await,
            response => {
                self.end_outage();
                response
            }
        }
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        let response = self.inner.check_now(check)?;
        (!response.as_ref().is_err_and(LimiterError::is_unavailable)).then_some(response)
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let error = match self.inner.charge(check).await {
            Err(error) if error.is_unavailable() => error,
            response => {
                self.end_outage();
                return response;
            }
        };
        let Some(share) = self.share(check.limit(), &error)? else {
            return Ok(unlimited(&check, true));
        };
        let outage = self.outage();
        let charged = outage
            .shares
            .charge(Check::postpaid(&share, check.key(), check.cost())?.with_id(check.id())?);
        Ok(outage.with_bound(check.limit(), self.servers(check.limit()), charged.await?))
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.inner.refund(check).await
    }
}
