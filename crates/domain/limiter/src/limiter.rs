use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock};

use futures_util::future::join_all;
use stanchion_kernel::Clock;

use crate::backend::{Backend, MAX_CHECKS};
use crate::observe::Observed;
use crate::{Check, Decision, Fallback, Limit, LimitName, LimiterError, MostDenied, Receipt};

/// A rate limiter: a set of limits, and the backend that stores their buckets. Cheap to clone; all
/// clones share both.
#[derive(Clone, Debug)]
pub struct Limiter(Arc<Inner>);

/// Limits of single keys, by limit and key.
pub(crate) type Overrides = HashMap<LimitName, HashMap<String, Arc<Limit>>>;

#[derive(Debug)]
struct Inner {
    backend: Arc<dyn Backend>,
    limits: RwLock<HashMap<LimitName, Arc<Limit>>>,
    overrides: RwLock<Overrides>,
    observed: Observed,
    /// Measures the duration of checks.
    clock: Option<Clock>,
}

impl Limiter {
    /// Creates a limiter without any limits. Install the metrics recorder first.
    #[must_use]
    pub fn new(backend: Arc<dyn Backend>) -> Self {
        Self::with(backend, None)
    }

    /// Like [`Limiter::new`], and measures the duration of each check.
    #[must_use]
    pub fn timed(backend: Arc<dyn Backend>, clock: Clock) -> Self {
        Self::with(backend, Some(clock))
    }

    fn with(backend: Arc<dyn Backend>, clock: Option<Clock>) -> Self {
        Self(Arc::new(Inner {
            backend,
            limits: RwLock::default(),
            overrides: RwLock::default(),
            observed: Observed::new(),
            clock,
        }))
    }

    /// Replaces all limits.
    ///
    /// If a limit has changed, its buckets keep their tokens, up to the new burst. The new rate
    /// applies from the time in the limit's [history](Limit::with_history) or, without one, from
    /// each bucket's next call.
    pub fn replace(&self, limits: impl IntoIterator<Item = Limit>) {
        let limits = limits.into_iter();
        let limits = limits.map(|limit| (limit.name().clone(), Arc::new(limit)));
        let limits: HashMap<_, _> = limits.collect();
        self.0.observed.keep(|name| limits.contains_key(name));
        limits.keys().for_each(|name| self.0.observed.show(name));
        let mut held = self
            .0
            .limits
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        *held = limits;
    }

    /// Finds a limit by its name.
    #[must_use]
    pub fn limit(&self, name: &LimitName) -> Option<Arc<Limit>> {
        let held = self.0.limits.read().unwrap_or_else(PoisonError::into_inner);
        held.get(name).cloned()
    }

    /// Replaces all overrides.
    #[cfg(feature = "store")]
    pub(crate) fn replace_overrides(&self, overrides: Overrides) {
        let held = self.0.overrides.write();
        *held.unwrap_or_else(PoisonError::into_inner) = overrides;
    }

    /// Replaces the override of one key. `None` removes it.
    #[cfg(feature = "store")]
    pub(crate) fn replace_override(&self, name: LimitName, key: String, own: Option<Arc<Limit>>) {
        let held = self.0.overrides.write();
        let mut held = held.unwrap_or_else(PoisonError::into_inner);
        let keys = held.entry(name).or_default();
        match own {
            Some(own) => keys.insert(key, own),
            None => keys.remove(&key),
        };
    }

    /// Returns the limit that applies to a key: the key's override if it has one, and otherwise
    /// `limit`. Pass the result to [`Check::new`]. [`Limiter::check_owned`] does this for you.
    #[must_use]
    pub fn for_key(&self, limit: &Arc<Limit>, key: &str) -> Arc<Limit> {
        let held = self.0.overrides.read();
        let held = held.unwrap_or_else(PoisonError::into_inner);
        limit.or_override(held.get(limit.name()).and_then(|keys| keys.get(key)))
    }

    /// Reads a bucket's state from the store, without taking tokens. It bypasses shadow mode and
    /// fallbacks, and counts leased tokens as spent.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`], and errors of the backend.
    pub async fn read(&self, limit: &Limit, key: &str) -> Result<Decision, LimiterError> {
        let limit = limit.clone().with_fallback(Fallback::Deny).in_shadow(false);
        let nothing = Check::postpaid(&limit, key, 0)?;
        self.0.backend.charge(nothing).await
    }

    /// All limits, sorted by name.
    #[must_use]
    pub fn limits(&self) -> Vec<Arc<Limit>> {
        let held = self.0.limits.read().unwrap_or_else(PoisonError::into_inner);
        let mut limits: Vec<_> = held.values().cloned().collect();
        drop(held);
        limits.sort_by(|a, b| a.name().cmp(b.name()));
        limits
    }

    /// Takes the tokens for all checks, or for none if any limit denies the call; see
    /// [`Backend::check`]. Postpaid costs are taken even then.
    ///
    /// # Errors
    /// As for [`Backend::check`].
    pub async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let began = self.0.clock.as_ref().map(Clock::monotonic);
        let response = self.decide(checks).await;
        if let (Some(clock), Some(began)) = (&self.0.clock, began) {
            let took = clock.monotonic().saturating_sub(began);
            self.0.observed.took(took);
        }
        self.0
            .observed
            .answered(checks, &response, began.unwrap_or_default());
        response
    }

    /// Returns the keys that a limit has recently denied most in this process, or would have denied
    /// if it is in shadow mode. Only a [timed](Limiter::timed) limiter forgets old denials.
    #[must_use]
    pub fn most_denied(&self, limit: &Limit) -> MostDenied {
        let now = self.0.clock.as_ref().map(Clock::monotonic);
        self.0
            .observed
            .most_denied(limit.name(), now.unwrap_or_default())
    }

    async fn decide(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        if checks.iter().any(Check::is_postpaid) {
            return Box::pin(self.decide_postpaid(checks)).await;
        }
        if let [check] = checks
            && let Some(response) = self.0.backend.check_now(check)
        {
            return Ok(vec![response?]);
        }
        self.0.backend.check(checks).await
    }

    /// Charges all postpaid costs. If their limits allow the call, it runs the other checks.
    async fn decide_postpaid(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        if checks.len() > MAX_CHECKS {
            return Err(LimiterError::TooManyChecks);
        }
        let backend = &self.0.backend;
        let (postpaid, prepaid): (Vec<_>, Vec<_>) =
            checks.iter().copied().partition(Check::is_postpaid);
        let charges: Vec<_> = postpaid
            .iter()
            .map(|check| backend.charge(*check))
            .collect();
        let charged: Vec<_> = join_all(charges)
            .await
            .into_iter()
            .collect::<Result<_, _>>()?;
        let mut checked = Vec::new();
        if !prepaid.is_empty() && charged.iter().all(|decision| decision.allowed) {
            checked = backend.check(&prepaid).await?;
        }
        let allowed = charged
            .iter()
            .chain(&checked)
            .all(|decision| decision.allowed);
        let mut charged = charged.into_iter();
        let mut checked = checked.into_iter();
        let decide = |check: &Check<'_>| {
            let decision = if check.is_postpaid() {
                charged.next()
            } else {
                checked.next()
            };
            Decision {
                allowed,
                ..decision.unwrap_or_else(|| Decision::not_asked(check))
            }
        };
        Ok(checks.iter().map(decide).collect())
    }

    /// Puts the tokens of a check back into its bucket; see [`Backend::refund`].
    ///
    /// # Errors
    /// As for [`Backend::refund`].
    pub async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.0.backend.refund(check).await
    }

    /// Gives back the tokens that a check [with this receipt](Check::with_receipt) has taken. A
    /// second call changes nothing, and neither does a call after the end of a quota's period.
    ///
    /// # Errors
    /// [`LimiterError::InvalidReceipt`] unless the receipt was recorded for this bucket within
    /// [`RECEIPT_LIFETIME`](crate::RECEIPT_LIFETIME), [`LimiterError::InvalidKey`], and errors of
    /// the backend.
    pub async fn return_tokens(
        &self,
        limit: &Arc<Limit>,
        key: &str,
        receipt: Receipt,
    ) -> Result<(), LimiterError> {
        if !limit.is_durable() {
            return Err(LimiterError::InvalidReceipt);
        }
        let limit = self.for_key(limit, key);
        let check = Check::new(&limit, key, 0)?.with_receipt(Some(receipt));
        self.refund(check).await
    }
}
