mod keys;
mod multiple;
mod renewal;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Clock, Ids};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::{Backend, LeaseId, Lender, MAX_LIFETIME, MIN_LIFETIME, all_differ};
use crate::lease::{TakeResult, Terms, Ticket, micros};
use crate::{Check, Decision, LimiterError, ServerCount, observe};
use keys::{LeasedKey, LeasedKeys};

/// Configuration of [`Leased`].
#[derive(Clone, Debug)]
pub struct LeasedConfig {
    /// Settings for the size and lifetime of leases.
    pub terms: Terms,
    /// Largest number of bucket keys with leases, 1 or more. Idle keys are removed to make room,
    /// and any further keys are checked in the store.
    pub keys: usize,
    /// Number of shards, 1 or more.
    pub shards: usize,
    /// Largest number of concurrent requests for leases, 1 or more.
    pub renewals: usize,
}

impl Default for LeasedConfig {
    fn default() -> Self {
        Self {
            terms: Terms {
                servers: ServerCount::default(),
                horizon: Duration::from_secs(1),
                lifetime: Duration::from_secs(5),
                pause: Duration::from_millis(50),
            },
            keys: 100_000,
            shards: 64,
            renewals: 64,
        }
    }
}

/// A wrapper that takes tokens from a shared store in advance, so that most checks need no network
/// call. Cheap to clone; all clones share the leases.
///
/// Only busy keys get leases, and the store checks the calls of all others. Together, the servers
/// never admit more than the store alone would. They may admit less, because one server can deny a
/// call while another holds unspent tokens. For a leased key, [`Decision::remaining`] is an
/// estimate.
///
/// A check takes its tokens first and reads the clock afterwards, so it never spends an expired
/// lease. It is also denied if the lease expires while the store decides the call's other limits.
/// To allow for clock drift, the store waits a little longer (twice the [drift](Lender::drift))
/// before it refills the tokens of an expired lease.
///
/// A check that needs the store waits up to one second for other checks of the same key, and up to
/// one second for a free slot among the [`LeasedConfig::renewals`]. If either wait times out, it
/// fails with [`LimiterError::Unavailable`].
#[derive(Clone)]
pub struct Leased(Arc<Inner>);

struct Inner {
    lender: Arc<dyn Lender>,
    terms: Terms,
    keys: LeasedKeys,
    renewals: Arc<Semaphore>,
    parallel: usize,
    clock: Clock,
    ids: Ids,
}

impl fmt::Debug for Leased {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leased")
            .field("lender", &self.0.lender)
            .field("terms", &self.0.terms)
            .finish_non_exhaustive()
    }
}

/// Longest wait for other calls that go to the store.
const WAIT: Duration = Duration::from_secs(1);

/// Waits for other calls that go to the store. Without the bound, calls would fail one after the
/// other while the store does not respond.
async fn wait<T>(others: impl Future<Output = T>) -> Result<T, LimiterError> {
    let busy =
        |_| LimiterError::Unavailable("other calls are still waiting for the store".to_owned());
    tokio::time::timeout(WAIT, others).await.map_err(busy)
}

/// Result of taking tokens from a lease.
enum Obtained {
    Taken {
        ticket: Ticket,
        left: u64,
    },
    Denied(Decision),
    /// No lease covers the cost, so the store must check it.
    Unleased,
}

/// What a server does after it has given leases back.
#[derive(Clone, Copy)]
enum Then {
    Continue,
    Stop,
}

impl Leased {
    /// Wraps a store that grants leases. They expire by the boot time of `clock`, which keeps
    /// running while the machine is suspended.
    ///
    /// # Errors
    /// [`LimiterError::Config`] when a value is out of bounds.
    pub fn new(
        lender: Arc<dyn Lender>,
        config: LeasedConfig,
        clock: Clock,
        ids: Ids,
    ) -> Result<Self, LimiterError> {
        let terms = config.terms;
        let wrong = |what: &str| Err(LimiterError::Config(what.to_owned()));
        if config.keys == 0 || config.shards == 0 {
            return wrong("keys and shards must be at least 1");
        }
        if !(1..=Semaphore::MAX_PERMITS).contains(&config.renewals) {
            return wrong("renewals must be at least 1");
        }
        if !(MIN_LIFETIME..=MAX_LIFETIME).contains(&terms.lifetime) {
            return wrong("a lease's lifetime must be from 10 ms to 60 s");
        }
        if terms.horizon.is_zero() || terms.horizon > terms.lifetime / 2 {
            return wrong("the horizon must be greater than zero and at most half of the lifetime");
        }
        Ok(Self(Arc::new(Inner {
            lender,
            terms,
            keys: LeasedKeys::new(config.keys, config.shards),
            renewals: Arc::new(Semaphore::new(config.renewals)),
            parallel: config.renewals,
            clock,
            ids,
        })))
    }

    /// Gives all leases back to the store. Call it when the server stops.
    ///
    /// # Errors
    /// The first error of the store. Leases that were not returned expire.
    pub async fn give_back_all(&self) -> Result<(), LimiterError> {
        self.give_back(self.0.keys.all(), Then::Stop).await
    }

    /// Gives back the leases that will expire soon, whose unspent tokens would otherwise be lost.
    /// A key that is still in use gets a small lease instead, if its limit can spare one. Call it
    /// about four times per lease lifetime.
    ///
    /// # Errors
    /// As for [`Leased::give_back_all`].
    pub async fn give_back_ending(&self) -> Result<(), LimiterError> {
        let soon_us = self.0.now_us() + micros(self.0.terms.lifetime / 2);
        let mut keys = self.0.keys.all();
        keys.retain(|key| {
            let ends_us = key.manage(|manager, _| manager.ends_us());
            ends_us.is_some_and(|ends_us| ends_us <= soon_us)
        });
        self.give_back(keys, Then::Continue).await
    }

    async fn give_back(&self, keys: Vec<Arc<LeasedKey>>, then: Then) -> Result<(), LimiterError> {
        let mut outcome = Ok(());
        for some in keys.chunks(self.0.parallel) {
            let mut calls = JoinSet::new();
            for key in some {
                let inner = Arc::clone(&self.0);
                let key = Arc::clone(key);
                calls.spawn(async move {
                    let _turn = wait(key.turn.lock()).await?;
                    match then {
                        Then::Continue => inner.replace(&key).await,
                        Then::Stop => inner.withdraw(&key).await,
                    }
                });
            }
            for done in calls.join_all().await {
                outcome = outcome.and(done);
            }
        }
        outcome
    }

    /// Requests the next lease in the background, while the rest of the current one is spent.
    fn renew_ahead(&self, key: Arc<LeasedKey>) {
        let Ok(runtime) = Handle::try_current() else {
            return;
        };
        let Ok(permit) = Arc::clone(&self.0.renewals).try_acquire_owned() else {
            return;
        };
        // If another call is already querying the store for this key, that call renews the lease.
        let Ok(turn) = Arc::clone(&key.turn).try_lock_owned() else {
            return;
        };
        let inner = Arc::clone(&self.0);
        runtime.spawn(async move {
            let _held = (permit, turn);
            let now_us = inner.now_us();
            let id = LeaseId(inner.ids.next());
            let order = key.manage(|manager, leased| {
                manager.order_ahead(leased, &inner.terms, &key.limit, now_us, id)
            });
            if let Some(order) = order {
                // A call that needs the lease repeats the request and gets the error.
                let _ignored = inner.request(&key, order, 0).await;
            }
        });
    }

    fn take_now(&self, check: &Check<'_>) -> Option<Decision> {
        let inner = &*self.0;
        let (decision, low) = inner.keys.find(check, |key| {
            let mut spent = key.leased.take(check.cost(), || inner.now_us());
            if spent == TakeResult::Short && inner.start_next(key, check) {
                spent = key.leased.take(check.cost(), || inner.now_us());
            }
            match spent {
                TakeResult::Taken { left, is_low, .. } => {
                    let low = is_low.then(|| Arc::clone(key));
                    Some((key.local(check, left, true), low))
                }
                TakeResult::Short => Some((inner.known_denial(key, check)?, None)),
            }
        })??;
        if let Some(key) = low {
            self.renew_ahead(key);
        }
        Some(decision)
    }

    async fn check_one(&self, check: &Check<'_>) -> Result<Decision, LimiterError> {
        let inner = &*self.0;
        if !inner.may_lease(check) {
            return inner.check_in_store(None, check).await;
        }
        if check.cost() == 0 {
            return inner.peek(check).await;
        }
        if let Some(decision) = self.take_now(check) {
            return Ok(decision);
        }
        let now_us = inner.now_us();
        let Some(key) = inner.keys.get(check, &inner.terms, now_us) else {
            return inner.check_in_store(None, check).await;
        };
        if !key.manage(|manager, _| manager.is_leased(&inner.terms, check.limit(), now_us)) {
            return inner.check_in_store(Some(&key), check).await;
        }
        let _turn = wait(key.turn.lock()).await?;
        match inner.obtain(&key, check).await? {
            Obtained::Taken { left, .. } => Ok(key.local(check, left, true)),
            Obtained::Denied(decision) => Ok(decision),
            Obtained::Unleased => {
                inner.withdraw(&key).await?;
                inner.check_in_store(Some(&key), check).await
            }
        }
    }
}

impl Inner {
    /// Whether a lease can pay for a check. Only the store can record a receipt.
    fn may_lease(&self, check: &Check<'_>) -> bool {
        self.terms.lease(check.limit()) && check.receipt().is_none()
    }
}

fn only(decisions: Vec<Decision>) -> Result<Decision, LimiterError> {
    let wrong = || LimiterError::Unavailable("the store sent an invalid response".to_owned());
    decisions.into_iter().next().ok_or_else(wrong)
}

#[async_trait]
impl Backend for Leased {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        match checks {
            [check] => Ok(vec![self.check_one(check).await?]),
            checks => self.check_several(checks).await,
        }
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        if !self.0.may_lease(check) {
            let response = self.0.lender.check_now(check)?;
            observe::checks("store", 1);
            return Some(response);
        }
        if check.cost() == 0 {
            return None;
        }
        self.take_now(check).map(Ok)
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        observe::checks("store", 1);
        self.0.lender.charge(check).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.0.lender.refund(check).await?;
        let now_us = self.0.now_us();
        self.0.keys.find(&check, |key| {
            key.manage(|manager, _| manager.admitted(&self.0.terms, 0, now_us));
        });
        Ok(())
    }
}
