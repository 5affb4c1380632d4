//! Metrics, and the keys that each limit denies most.

#[cfg(feature = "gossip")]
mod gossip;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

#[cfg(feature = "redis")]
use crate::backend::Promise;
use crate::denied_keys::DeniedKeys;
use crate::{Check, Decision, LimitName, LimiterError, MostDenied};

#[cfg(feature = "gossip")]
pub(crate) use gossip::{bound, buckets, gossip_dropped, view};

/// `stanchion_limiter_shadow_denials_total`: calls that a limit in shadow mode would have denied,
/// by limit.
pub(crate) fn shadow_denial(limit: &LimitName) {
    let limit = limit.as_str().to_owned();
    counter!("stanchion_limiter_shadow_denials_total", "limit" => limit).increment(1);
}

/// `stanchion_limiter_batch_calls`: number of calls that Redis or the database decides together.
#[cfg(any(feature = "redis", feature = "store"))]
pub(crate) fn batch(calls: usize) {
    let calls = u32::try_from(calls).unwrap_or(u32::MAX);
    histogram!("stanchion_limiter_batch_calls").record(f64::from(calls));
}

/// `stanchion_limiter_exact`: 1 if a failover of Redis admits nothing beyond the limits with its
/// current settings.
#[cfg(feature = "redis")]
pub(crate) fn promise(promise: Promise) {
    let is_exact = promise == Promise::Exact;
    gauge!("stanchion_limiter_exact").set(f64::from(u8::from(is_exact)));
}

/// `stanchion_limiter_bucket_losses_total`: times that Redis has lost buckets, or could no longer
/// trust them.
#[cfg(feature = "redis")]
pub(crate) fn bucket_losses(count: u64) {
    counter!("stanchion_limiter_bucket_losses_total").increment(count);
}

/// `stanchion_limiter_checks_total`: checks that were `decided_by` a `lease` or the `store`.
pub(crate) fn checks(decided_by: &'static str, count: u64) {
    counter!("stanchion_limiter_checks_total", "decided_by" => decided_by).increment(count);
}

/// `stanchion_limiter_lends_total`: requests for leases, by outcome.
pub(crate) fn lend(outcome: &'static str) {
    counter!("stanchion_limiter_lends_total", "outcome" => outcome).increment(1);
}

/// `stanchion_limiter_settles_total`: returned leases; `stanchion_limiter_given_back_tokens_total`:
/// their unspent tokens.
pub(crate) fn settled(leases: usize, unspent: u64) {
    let leases = u64::try_from(leases).unwrap_or(u64::MAX);
    counter!("stanchion_limiter_settles_total").increment(leases);
    counter!("stanchion_limiter_given_back_tokens_total").increment(unspent);
}

/// `stanchion_limiter_leased_tokens`: tokens of this server's leases, spent ones included.
pub(crate) fn leased(before: u64, after: u64) {
    let tokens = gauge!("stanchion_limiter_leased_tokens");
    if after > before {
        tokens.increment(approximate(after - before));
    } else {
        tokens.decrement(approximate(before - after));
    }
}

/// `stanchion_limiter_decisions_total` by limit and outcome, `stanchion_limiter_bound_tokens` by
/// limit, and `stanchion_limiter_check_duration_seconds`. Handles are looked up once for each limit
/// and kept.
#[derive(Debug)]
pub(crate) struct Observed {
    by_limit: RwLock<HashMap<LimitName, Arc<Measures>>>,
    duration: Histogram,
}

struct Measures {
    allowed: Counter,
    denied: Counter,
    spared: Counter,
    failed: Counter,
    bound: Gauge,
    denied_keys: Mutex<DeniedKeys>,
}

impl std::fmt::Debug for Measures {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Measures").finish_non_exhaustive()
    }
}

impl Observed {
    pub(crate) fn new() -> Self {
        Self {
            by_limit: RwLock::default(),
            duration: histogram!("stanchion_limiter_check_duration_seconds"),
        }
    }

    /// Removes the metrics of other limits.
    pub(crate) fn keep(&self, is_kept: impl Fn(&LimitName) -> bool) {
        let mut by_limit = self
            .by_limit
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        by_limit.retain(|name, _| is_kept(name));
    }

    /// Registers the counters of a limit. A counter that appears with its first event would hide
    /// that event from `rate()`.
    pub(crate) fn show(&self, name: &LimitName) {
        drop(self.of(name));
    }

    pub(crate) fn took(&self, time: Duration) {
        self.duration.record(time.as_secs_f64());
    }

    pub(crate) fn answered(
        &self,
        checks: &[Check<'_>],
        response: &Result<Vec<Decision>, LimiterError>,
        now: Duration,
    ) {
        match response {
            Ok(decisions) => {
                for (check, decision) in checks.iter().zip(decisions) {
                    self.decided(check, decision, now);
                }
            }
            Err(_) => {
                for check in checks {
                    self.of(check.limit().name()).failed.increment(1);
                }
            }
        }
    }

    fn decided(&self, check: &Check<'_>, decision: &Decision, now: Duration) {
        let measures = self.of(check.limit().name());
        let outcome = match (decision.is_violated(), decision.allowed) {
            (_, true) => &measures.allowed,
            (true, false) => &measures.denied,
            (false, false) => &measures.spared,
        };
        outcome.increment(1);
        measures.bound.set(approximate(decision.bound));
        if (decision.is_violated() && !decision.allowed) || decision.is_shadow_denial {
            measures.denied_keys().record(check.key(), now);
        }
    }

    pub(crate) fn most_denied(&self, name: &LimitName, now: Duration) -> MostDenied {
        self.of(name).denied_keys().most_denied(now)
    }

    fn of(&self, name: &LimitName) -> Arc<Measures> {
        let known = self.by_limit.read().unwrap_or_else(PoisonError::into_inner);
        if let Some(measures) = known.get(name) {
            return Arc::clone(measures);
        }
        drop(known);
        let mut by_limit = self
            .by_limit
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        let measures = by_limit
            .entry(name.clone())
            .or_insert_with(|| Arc::new(Measures::new(name)));
        Arc::clone(measures)
    }
}

impl Measures {
    fn new(name: &LimitName) -> Self {
        let outcome = |outcome: &'static str| counter!("stanchion_limiter_decisions_total", "limit" => name.to_string(), "outcome" => outcome);
        Self {
            allowed: outcome("allowed"),
            denied: outcome("denied"),
            spared: outcome("spared"),
            failed: outcome("failed"),
            bound: gauge!("stanchion_limiter_bound_tokens", "limit" => name.to_string()),
            denied_keys: Mutex::default(),
        }
    }

    fn denied_keys(&self) -> MutexGuard<'_, DeniedKeys> {
        self.denied_keys
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Converts a number of tokens for a gauge. Precision does not matter for large numbers.
#[expect(
    clippy::cast_precision_loss,
    reason = "gauges need no exact large numbers"
)]
fn approximate(tokens: u64) -> f64 {
    tokens as f64
}
