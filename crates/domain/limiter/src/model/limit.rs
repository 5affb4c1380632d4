use std::fmt;
use std::num::NonZeroU16;
use std::str::FromStr;
use std::sync::Arc;

use crate::bucket::Shape;
use crate::{Initial, LimitHistory, MAX_PLANS, Origin, Plans, Quota, Rate};

/// Longest name of a limit, in bytes.
pub const MAX_NAME: usize = 64;

/// Name of a limit: 1 to [`MAX_NAME`] lower-case letters, digits, `-`, `_` and `.`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct LimitName(Box<str>);

impl LimitName {
    /// The name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for LimitName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for LimitName {
    type Err = InvalidLimit;

    fn from_str(text: &str) -> Result<Self, InvalidLimit> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_.".contains(&byte);
        if (1..=MAX_NAME).contains(&text.len()) && text.bytes().all(is_plain) {
            Ok(Self(text.into()))
        } else {
            Err(InvalidLimit::Name)
        }
    }
}

/// A rate limit, with a separate token bucket for each key.
///
/// In any time window, a key gets at most `burst` tokens plus those that `rate` adds in that
/// window. With a [`Quota`], it instead gets `burst` tokens in each day or month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    name: LimitName,
    /// Name under which backends keep its buckets.
    namespace: LimitName,
    rate: Rate,
    shape: Shape,
    fallback: Fallback,
    shadow: bool,
    is_local: bool,
    is_durable: bool,
    parts: NonZeroU16,
    origin: Origin,
    quota: Option<Quota>,
    plans: Option<Plans>,
}

/// What a limit does while its backend is unavailable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fallback {
    /// Rejects all calls, so the limit is never exceeded.
    #[default]
    Deny,
    /// Allows all calls. There is no limit during the outage.
    Allow,
    /// Each server enforces its share of the limit in memory: the rate and burst divided by the
    /// number of servers.
    ///
    /// Other servers may still reach the backend, so an outage can admit up to `rate × duration`
    /// tokens beyond the limit.
    Share {
        /// Number of servers; `None` for the current [`ServerCount`](crate::ServerCount).
        servers: Option<NonZeroU16>,
    },
}

/// Largest number of parts into which [`Limit::in_parts`] can divide a bucket.
pub const MAX_PARTS: u16 = 64;

impl Limit {
    /// Creates a limit whose buckets hold up to `burst` tokens and refill at `rate`.
    ///
    /// # Errors
    /// [`InvalidLimit`] when a value is out of bounds.
    pub fn new(name: &str, rate: Rate, burst: u64) -> Result<Self, InvalidLimit> {
        Ok(Self {
            name: name.parse()?,
            namespace: LimitName(name.into()),
            rate,
            shape: Shape::new(rate, burst)?,
            fallback: Fallback::default(),
            shadow: false,
            is_local: false,
            is_durable: false,
            origin: Origin::default(),
            parts: NonZeroU16::MIN,
            quota: None,
            plans: None,
        })
    }

    /// Turns the limit into a quota, which allows `burst` tokens in each day or month. Create the
    /// limit with the rate from [`Quota::bucket_rate`].
    ///
    /// Only the database backend supports quotas, so a quota is always
    /// [durable](Limit::kept_durably). Other backends, and a [`Fallback`] during an outage, treat
    /// it as an ordinary token bucket with that rate and burst.
    #[must_use]
    pub fn with_quota(mut self, quota: Option<Quota>) -> Self {
        self.quota = quota;
        self
    }

    /// Gives a quota an allowance for each plan; see [`Limit::for_plan`].
    #[must_use]
    pub fn with_plans(mut self, plans: Option<Plans>) -> Self {
        self.plans = plans;
        self
    }

    /// Returns the quota with the allowance of a plan instead of its burst, or `None` if it has no
    /// such plan, or the allowance is no valid burst.
    ///
    /// A key has the same count under all plans, so a customer who upgrades keeps what they have
    /// used. [`Limiter::for_key`](crate::Limiter::for_key) still prefers the key's override.
    #[must_use]
    pub fn for_plan(&self, plan: &str) -> Option<Self> {
        let tokens = *self.plans.as_ref()?.allowances().get(plan)?;
        let rate = self.quota.as_ref()?.bucket_rate(tokens);
        let planned = Self {
            rate,
            shape: Shape::new(rate, tokens).ok()?,
            parts: NonZeroU16::MIN,
            ..self.clone()
        };
        // The history has the quota's own rates, which a fallback must not apply to the plan.
        Some(planned.with_history(None))
    }

    /// Sets what the limit does while its backend is unavailable.
    #[must_use]
    pub fn with_fallback(mut self, fallback: Fallback) -> Self {
        self.fallback = fallback;
        self
    }

    /// Sets how many tokens a bucket has before its first use.
    #[must_use]
    pub fn with_initial(mut self, initial: Initial) -> Self {
        self.origin.initial = initial;
        self
    }

    /// Sets when the limit was created and changed. Without a history, a backend that can lose its
    /// data must assume that the buckets were empty when it started.
    #[must_use]
    pub fn with_history(mut self, history: Option<LimitHistory>) -> Self {
        self.origin.history = history.map(Arc::new);
        self
    }

    /// The same limit with other buckets, one set for each `label`. A label is short and has no
    /// colon.
    #[must_use]
    pub(crate) fn with_own_buckets(mut self, label: impl fmt::Display) -> Self {
        self.namespace = LimitName(format!("{}#{label}", self.namespace).into());
        self
    }

    /// Returns a stricter copy of a limit with [`Initial::Full`], or `None` for any other limit.
    ///
    /// Check it in addition for calls that must stay limited even after the backend has lost its
    /// data, such as attempts to guess an API key. The copy has its own buckets, which are empty
    /// after such a loss. At other times, it allows every call that this limit has allowed.
    #[must_use]
    pub fn strict_companion(&self) -> Option<Self> {
        let strict = || self.clone().with_initial(Initial::Auto);
        (self.initial() == Initial::Full).then(|| strict().with_own_buckets("strict"))
    }

    /// The limit of one key with another rate and burst from the moment `since`. The key keeps its
    /// bucket.
    #[cfg(feature = "store")]
    pub(crate) fn overridden(&self, by: &Self, since: crate::Timestamp) -> Self {
        let burst = u16::try_from(by.burst()).ok().and_then(NonZeroU16::new);
        Self {
            rate: by.rate,
            shape: by.shape,
            parts: self.parts.min(burst.unwrap_or(NonZeroU16::MAX)),
            origin: self.origin.overridden(by.shape, since),
            ..self.clone()
        }
    }

    /// The same limit with the rate and burst of an override, if there is one.
    pub(crate) fn or_override(self: &Arc<Self>, found: Option<&Arc<Self>>) -> Arc<Self> {
        match found {
            None => Arc::clone(self),
            Some(found) if found.namespace == self.namespace => Arc::clone(found),
            Some(found) => Arc::new(Self {
                namespace: self.namespace.clone(),
                ..Self::clone(found).with_initial(self.initial())
            }),
        }
    }

    /// The limit whose buckets are the markers of this one, by id. They have their own bound.
    pub(crate) fn markers(&self) -> Self {
        let markers = Self {
            shape: Shape::MARKER,
            origin: Origin::default(),
            quota: None,
            ..self.clone()
        };
        markers.with_initial(Initial::Full).with_own_buckets("ids")
    }

    pub(crate) fn namespace(&self) -> &LimitName {
        &self.namespace
    }

    /// Turns shadow mode on or off. In shadow mode, the limit is checked and counted, but never
    /// denies a call.
    #[must_use]
    pub fn in_shadow(mut self, shadow: bool) -> Self {
        self.shadow = shadow;
        self
    }

    /// Sets whether each server keeps its own buckets, so that N servers admit N times the limit.
    /// Only [`Split`](crate::backend::Split) uses this setting.
    #[must_use]
    pub fn kept_locally(mut self, is_local: bool) -> Self {
        self.is_local = is_local;
        self
    }

    /// Sets whether the buckets belong in the database, even if other limits use another backend. A
    /// durable limit is never local. Only [`Split`](crate::backend::Split) uses this setting.
    #[must_use]
    pub fn kept_durably(mut self, is_durable: bool) -> Self {
        self.is_durable = is_durable;
        self
    }

    /// Divides each bucket into `parts`, so that a Redis Cluster can spread the load of a hot key
    /// over several nodes. Other backends ignore this.
    ///
    /// A call's cost must fit into a single part, and a divided bucket admits slightly less than
    /// its rate.
    ///
    /// # Errors
    /// [`InvalidLimit::Parts`] when `parts` is 0, or exceeds [`MAX_PARTS`] or the burst.
    pub fn in_parts(mut self, parts: u16) -> Result<Self, InvalidLimit> {
        let parts = NonZeroU16::new(parts).ok_or(InvalidLimit::Parts)?;
        if parts.get() > MAX_PARTS || u64::from(parts.get()) > self.burst() {
            return Err(InvalidLimit::Parts);
        }
        self.parts = parts;
        Ok(self)
    }

    /// Returns the limit of one [part](Limit::in_parts), counted from 0. The rates and bursts of
    /// all parts add up to those of this limit. Returns `None` if the part's rate or burst would be
    /// out of bounds.
    #[must_use]
    pub fn part(&self, part: u16) -> Option<Self> {
        self.divided(self.parts, part)
    }

    /// Divides the limit into `by` shares, and returns share number `which`, counted from 0. The
    /// first shares get the remainder, so a burst of 10 divided by 3 gives 4, 3 and 3.
    #[must_use]
    pub fn divided(&self, by: NonZeroU16, which: u16) -> Option<Self> {
        let by = u64::from(by.get());
        let which = u64::from(which);
        let period = self.rate.period().checked_mul(u32::try_from(by).ok()?)?;
        Some(Self {
            rate: Rate::new(self.rate.tokens(), period),
            shape: self.shape.divided(by, which)?,
            parts: NonZeroU16::MIN,
            origin: self.origin.divided(by, which),
            ..self.clone()
        })
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> &LimitName {
        &self.name
    }

    /// Rate at which the buckets refill.
    #[must_use]
    pub fn rate(&self) -> Rate {
        self.rate
    }

    /// Rate to report to clients. It differs from [`Limit::rate`] only for a quota, whose bucket
    /// rate may be rounded down.
    #[must_use]
    pub fn nominal_rate(&self) -> Rate {
        let quota = self.quota.as_ref();
        quota.map_or(self.rate, |quota| quota.nominal_rate(self.burst()))
    }

    /// Its period and time zone, if it is a quota.
    #[must_use]
    pub fn quota(&self) -> Option<&Quota> {
        self.quota.as_ref()
    }

    /// Its plans, if it is a quota that has some.
    #[must_use]
    pub fn plans(&self) -> Option<&Plans> {
        self.plans.as_ref()
    }

    /// Tokens of a full bucket.
    #[must_use]
    pub fn burst(&self) -> u64 {
        self.shape.burst()
    }

    /// Behavior while its buckets cannot be reached.
    #[must_use]
    pub fn fallback(&self) -> Fallback {
        self.fallback
    }

    /// How many tokens a bucket has before its first use.
    #[must_use]
    pub fn initial(&self) -> Initial {
        self.origin.initial
    }

    pub(crate) fn origin(&self) -> &Origin {
        &self.origin
    }

    /// Tokens that a loss of the buckets can admit beyond the limit.
    pub(crate) fn bound_of_loss(&self) -> u64 {
        match self.initial() {
            Initial::Full => self.burst(),
            Initial::Auto | Initial::Empty => 0,
        }
    }

    /// Whether it is in shadow mode.
    #[must_use]
    pub fn is_shadow(&self) -> bool {
        self.shadow
    }

    /// Whether each server keeps the buckets for itself.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.is_local && !self.is_durable()
    }

    /// Whether its buckets must be in the database.
    #[must_use]
    pub fn is_durable(&self) -> bool {
        self.is_durable || self.quota.is_some()
    }

    /// Number of parts of each bucket, 1 or more.
    #[must_use]
    pub fn parts(&self) -> u16 {
        self.parts.get()
    }

    /// Its rate and burst in the integer units of its buckets.
    #[must_use]
    pub fn shape(&self) -> Shape {
        self.shape
    }
}

/// Reason why a limit is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidLimit {
    /// Invalid name.
    #[error("a limit's name must have 1 to {MAX_NAME} lowercase letters, digits, `-`, `_` and `.`")]
    Name,
    /// The rate, the period or the burst is zero.
    #[error("a limit's tokens, period and burst must be at least 1")]
    Zero,
    /// The period is not an integral number of microseconds.
    #[error("a limit's period must be an integer number of microseconds")]
    Period,
    /// The burst is too large for exact arithmetic at this rate.
    #[error(
        "the burst multiplied by the period is too large to keep the rate exact; lower the burst or raise the rate"
    )]
    Resolution,
    /// Invalid number of parts.
    #[error("a bucket must have 1 to {MAX_PARTS} parts, and no more parts than tokens")]
    Parts,
    /// An empty bucket would take too long to fill.
    #[error("an empty bucket would take longer than ten years to fill")]
    Fill,
    /// Unknown time zone of a quota.
    #[error("a quota's time zone must be an IANA name, such as `Europe/Berlin` or `UTC`")]
    TimeZone,
    /// Too many plans, or an invalid name of one.
    #[error(
        "a quota can have {MAX_PLANS} plans, whose names have 1 to {MAX_NAME} letters, digits, `-`, `_` and `.`"
    )]
    Plans,
}
