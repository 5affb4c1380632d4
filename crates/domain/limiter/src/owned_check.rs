use std::sync::Arc;
use std::time::Duration;

use crate::{Check, Decision, Limit, LimitName, Limiter, LimiterError, Receipt};

/// Largest integer of a structured field (RFC 9651).
const MAX_INTEGER: u64 = 999_999_999_999_999;

/// A [`Check`] that owns its limit and key, so that middleware can build it from a request.
#[derive(Clone, Debug)]
pub struct OwnedCheck {
    /// The limit.
    pub limit: Arc<Limit>,
    /// Key of the bucket, 1 to [`MAX_KEY`](crate::MAX_KEY) bytes.
    pub key: Arc<str>,
    /// Number of tokens.
    pub cost: u64,
    /// Whether the cost is for work that is already done; see [`Check::postpaid`].
    pub is_postpaid: bool,
    /// Id of a postpaid cost; see [`Check::with_id`].
    pub id: Option<String>,
    /// Id that the cost had before; see [`Check::with_former_id`].
    pub former_id: Option<String>,
    /// Receipt for the tokens; see [`Check::with_receipt`].
    pub receipt: Option<Receipt>,
}

impl OwnedCheck {
    /// Creates a check for one token of the bucket of `key`.
    pub fn new(limit: &Arc<Limit>, key: impl Into<Arc<str>>) -> Self {
        Self {
            limit: Arc::clone(limit),
            key: key.into(),
            cost: 1,
            is_postpaid: false,
            id: None,
            former_id: None,
            receipt: None,
        }
    }

    /// Changes the number of tokens.
    #[must_use]
    pub fn costing(mut self, cost: u64) -> Self {
        self.cost = cost;
        self
    }
}

/// Decisions of all limits of one call, and the HTTP header fields for the client.
///
/// The fields are those of the IETF draft *RateLimit header fields for HTTP*, structured by
/// RFC 9651. Limits in shadow mode are not shown.
#[derive(Clone, Debug)]
pub struct Verdict {
    decisions: Vec<(Arc<Limit>, Decision)>,
}

impl Limiter {
    /// Like [`Limiter::check`], but applies each key's override, and returns a [`Verdict`].
    ///
    /// # Errors
    /// Those of [`Check::new`] and [`Limiter::check`].
    pub async fn check_owned(
        &self,
        mut owned_checks: Vec<OwnedCheck>,
    ) -> Result<Verdict, LimiterError> {
        for check in &mut owned_checks {
            check.limit = self.for_key(&check.limit, &check.key);
        }
        let checks = owned_checks.iter().map(|owned_check| {
            let check = if owned_check.is_postpaid {
                Check::postpaid
            } else {
                Check::new
            };
            check(&owned_check.limit, &owned_check.key, owned_check.cost)?
                .with_receipt(owned_check.receipt)
                .with_id(owned_check.id.as_deref())?
                .with_former_id(owned_check.former_id.as_deref())
        });
        let checks = checks.collect::<Result<Vec<_>, _>>()?;
        let decisions = self.check(&checks).await?;
        let limits = owned_checks
            .into_iter()
            .map(|owned_check| owned_check.limit);
        Ok(Verdict {
            decisions: limits.zip(decisions).collect(),
        })
    }
}

impl Verdict {
    /// Creates a verdict from the decisions of [`Limiter::check`], each paired with its limit.
    #[must_use]
    pub fn new(decisions: Vec<(Arc<Limit>, Decision)>) -> Self {
        Self { decisions }
    }

    /// The limits with their decisions, in the order of the checks.
    #[must_use]
    pub fn decisions(&self) -> &[(Arc<Limit>, Decision)] {
        &self.decisions
    }

    /// Whether the call is allowed.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.decisions.iter().all(|(_, decision)| decision.allowed)
    }

    /// Limits that denied the call.
    pub fn violated(&self) -> impl Iterator<Item = &LimitName> {
        let denials = self
            .visible()
            .filter(|(_, decision)| decision.is_violated());
        denials.map(|(limit, _)| limit.name())
    }

    /// Value of the `Retry-After` header, or `None` if the call is allowed. It is in whole seconds,
    /// at least 1, and at least as long as every `t` in [`Verdict::state_field`].
    #[must_use]
    pub fn retry_after_seconds(&self) -> Option<u64> {
        let waits = self.visible().map(|(_, decision)| decision.retry_after);
        waits.max().filter(|wait| !wait.is_zero()).map(seconds)
    }

    /// Value of the `RateLimit-Policy` header, such as `"logins";q=3;w=180`. `q` is the burst, and
    /// `w` the seconds that an empty bucket takes to refill. It is empty if there are no limits to
    /// show.
    #[must_use]
    pub fn policy_field(&self) -> String {
        policy_field(self.visible().map(|(limit, _)| &**limit))
    }

    /// Value of the `RateLimit` header, such as `"logins";r=2;t=60`. `r` is the number of remaining
    /// tokens, and `t` the seconds until there is one more. It is empty if there are no limits to
    /// show.
    ///
    /// A denied call lists only the limits that denied it, and `t` is the time until it can be
    /// retried. A limit that allows everything because of an outage is omitted.
    #[must_use]
    pub fn state_field(&self) -> String {
        // A cost above the burst is denied without any time to wait for.
        let is_refused = !self.is_allowed() && self.violated().next().is_some();
        let mut field = String::with_capacity(32 * self.decisions.len());
        for (limit, decision) in self.visible() {
            if decision.bound == u64::MAX {
                continue;
            }
            let wait = if !is_refused {
                until_next_token(limit, decision)
            } else if decision.is_violated() {
                decision.retry_after
            } else {
                continue;
            };
            item(&mut field, limit.name());
            parameter(&mut field, ";r=", decision.remaining);
            parameter(&mut field, ";t=", seconds(wait));
        }
        field
    }

    fn visible(&self) -> impl Iterator<Item = &(Arc<Limit>, Decision)> {
        self.decisions
            .iter()
            .filter(|(limit, _)| !limit.is_shadow())
    }
}

/// Value of `RateLimit-Policy` for these limits; see [`Verdict::policy_field`].
#[must_use]
pub fn policy_field<'a>(limits: impl IntoIterator<Item = &'a Limit>) -> String {
    let mut field = String::new();
    for limit in limits {
        item(&mut field, limit.name());
        parameter(&mut field, ";q=", limit.burst());
        parameter(&mut field, ";w=", window_seconds(limit));
    }
    field
}

/// Whole seconds in which an empty bucket fills.
fn window_seconds(limit: &Limit) -> u64 {
    let rate = limit.nominal_rate();
    let whole = u128::from(limit.burst()) * rate.period().as_micros();
    let window_us = whole.div_ceil(u128::from(rate.tokens().max(1)));
    u64::try_from(window_us.div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// Time until the bucket has one more whole token; zero if it is full. A quota gets all of its
/// tokens when it resets.
fn until_next_token(limit: &Limit, decision: &Decision) -> Duration {
    if limit.quota().is_some() {
        return decision.reset_after;
    }
    let shape = limit.shape();
    let later_tokens = decision
        .burst
        .saturating_sub(decision.remaining)
        .saturating_sub(1);
    // The share of a server has a smaller burst than its limit, and fills in the same time.
    let units = u128::from(later_tokens) * u128::from(shape.burst() * shape.units_per_token());
    let later_us =
        units.div_ceil(u128::from(shape.units_per_micro()) * u128::from(decision.burst.max(1)));
    let later = Duration::from_micros(u64::try_from(later_us).unwrap_or(u64::MAX));
    let least = decision.reset_after.min(Duration::from_micros(1));
    decision.reset_after.saturating_sub(later).max(least)
}

fn seconds(wait: Duration) -> u64 {
    wait.as_secs() + u64::from(wait.subsec_nanos() > 0)
}

/// Adds a member to the list. Names of limits need no escaping.
fn item(field: &mut String, name: &LimitName) {
    if !field.is_empty() {
        field.push_str(", ");
    }
    field.push('"');
    field.push_str(name.as_str());
    field.push('"');
}

fn parameter(field: &mut String, name: &str, value: u64) {
    use std::fmt::Write as _;
    let value = value.min(MAX_INTEGER);
    let _never_fails = write!(field, "{name}{value}");
}
