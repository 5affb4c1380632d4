use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use stanchion_limiter::{Fallback, Initial, InvalidLimit, Limit, Rate};
use stanchion_web::Callers;
use utoipa::ToSchema;

use super::BackendWord;
use crate::Placement;

/// A limit: an entry of `[[limiter.limits]]`.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct LimitEntry {
    /// Unique name.
    pub name: String,
    /// Rate at which buckets are refilled.
    pub rate: RateText,
    /// Capacity of a bucket in tokens.
    pub burst: u64,
    /// Key of the buckets.
    pub per: Per,
    /// Callers that the limit applies to.
    #[serde(default)]
    pub callers: Callers,
    /// Routes that the limit applies to, as in `GET /v1/products`. An empty list means all routes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routes: Vec<String>,
    /// Decision while the buckets are unreachable. The default is `share` for limits on routes and
    /// `deny` for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<FallbackWord>,
    /// Number of servers for the fallback `share`; `None` means the number of registered servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub servers: Option<NonZeroU16>,
    /// Whether all servers share the buckets. `None` means yes, unless the backend is `memory`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<bool>,
    /// Whether the buckets are in the database, whichever store `limiter.backend` selects.
    #[serde(default)]
    pub durable: bool,
    /// Number of parts of each bucket, which a Redis Cluster distributes over its nodes.
    #[serde(default = "one")]
    pub parts: NonZeroU16,
    /// Content of a bucket before its first use. The default is `full` for limits on anonymous
    /// reads and `auto` for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial: Option<InitialWord>,
    /// Whether the limit only counts its decisions and rejects no request.
    #[serde(default)]
    pub shadow: bool,
    /// Whether the limit is active.
    #[serde(default = "yes")]
    pub enabled: bool,
}

/// How a limit assigns requests to buckets.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = LimitPer)]
pub enum Per {
    /// One bucket for each client address.
    Client,
    /// One bucket for each credential.
    Key,
    /// One bucket for each route.
    Route,
    /// One bucket for all requests.
    Global,
    /// One bucket for each key that a service checks. The limit applies to no route.
    #[default]
    Check,
}

/// Decision of a limit while its buckets are unreachable.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FallbackWord {
    /// All requests are rejected.
    Deny,
    /// All requests are admitted.
    Allow,
    /// Each server admits its share of the limit.
    Share,
}

/// How many tokens a bucket has before its first use.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum InitialWord {
    /// Full, unless a restart or a failover may have lost spent tokens.
    Auto,
    /// Always full. Each loss of the buckets can admit one more burst.
    Full,
    /// Empty at the creation of the limit, and after a loss of the buckets.
    Empty,
}

impl LimitEntry {
    /// Returns the built-in limit for callers without a credential. It allows normal browsing but
    /// not a flood of requests. It stays out of the database, where each visitor's request would
    /// cost a write.
    pub fn built_in(backend: BackendWord) -> Self {
        Self {
            name: "anonymous".to_owned(),
            rate: RateText(Rate::per_second(100)),
            burst: 200,
            per: Per::Client,
            callers: Callers::Anonymous,
            routes: Vec::new(),
            fallback: None,
            servers: None,
            shared: (backend == BackendWord::Database).then_some(false),
            durable: false,
            parts: NonZeroU16::MIN,
            initial: None,
            shadow: false,
            enabled: true,
        }
    }

    /// Whether the limit applies to routes.
    pub fn is_in_front(&self) -> bool {
        self.enabled && self.per != Per::Check
    }

    /// Whether the limit restrains each anonymous client on all routes.
    pub(super) fn limits_every_visitor(&self) -> bool {
        self.enabled
            && !self.shadow
            && self.per == Per::Client
            && self.callers != Callers::Authenticated
            && self.routes.is_empty()
    }

    /// Returns the requests that the limit covers.
    pub fn placement(&self) -> Placement {
        Placement {
            per: self.per,
            callers: self.callers,
            routes: self.routes.clone(),
            is_local: self.shared == Some(false),
        }
    }

    /// Whether the limit applies to anonymous reads, which unknown buckets must not turn into
    /// errors.
    fn fails_open(&self) -> bool {
        let is_read = |route: &String| route.starts_with("GET ");
        matches!(self.per, Per::Client | Per::Route | Per::Global)
            && self.callers != Callers::Authenticated
            && self.fallback != Some(FallbackWord::Deny)
            && (self.routes.is_empty() || self.routes.iter().any(is_read))
    }

    /// Converts the entry to a [`Limit`].
    pub fn limit(&self) -> Result<Limit, InvalidLimit> {
        let limit = Limit::new(&self.name, self.rate.0, self.burst)?;
        let limit = limit.in_parts(self.parts.get())?;
        let fallback = match self.fallback {
            Some(FallbackWord::Deny) => Fallback::Deny,
            Some(FallbackWord::Allow) => Fallback::Allow,
            None if self.per == Per::Check => Fallback::Deny,
            Some(FallbackWord::Share) | None => Fallback::Share {
                servers: self.servers,
            },
        };
        let limit = limit.with_initial(match self.initial {
            None if self.fails_open() => Initial::Full,
            None | Some(InitialWord::Auto) => Initial::Auto,
            Some(InitialWord::Full) => Initial::Full,
            Some(InitialWord::Empty) => Initial::Empty,
        });
        let is_shared = self.shared.unwrap_or(true);
        let limit = limit.with_fallback(fallback).in_shadow(self.shadow);
        Ok(limit.kept_locally(!is_shared).kept_durably(self.durable))
    }
}

fn yes() -> bool {
    true
}

fn one() -> NonZeroU16 {
    NonZeroU16::MIN
}

/// A rate in its text form, as in `100/s`, `5/15min` or `1/day`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateText(pub Rate);

/// Names of the periods, with their length in seconds.
const PERIODS: [(&str, u64); 4] = [("s", 1), ("min", 60), ("h", 3_600), ("day", 86_400)];

/// An invalid rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "must be a number of tokens and a period, as in \"100/s\", \"5/15min\", \"5000/h\" or \"1/day\""
)]
pub struct InvalidRate;

impl FromStr for RateText {
    type Err = InvalidRate;

    fn from_str(text: &str) -> Result<Self, InvalidRate> {
        let (tokens, word) = text.split_once('/').ok_or(InvalidRate)?;
        let is_plain = !tokens.is_empty() && tokens.bytes().all(|byte| byte.is_ascii_digit());
        let tokens = tokens
            .parse()
            .ok()
            .filter(|_| is_plain)
            .ok_or(InvalidRate)?;
        let (count, unit) = word.split_at(word.bytes().take_while(u8::is_ascii_digit).count());
        let count = match count {
            "" => NonZeroU32::MIN,
            count => count.parse().map_err(|_| InvalidRate)?,
        };
        let period = PERIODS.iter().find(|(known, _)| *known == unit);
        let (_, seconds) = period.ok_or(InvalidRate)?;
        Ok(Self(Rate::new(
            tokens,
            Duration::from_secs(*seconds) * count.get(),
        )))
    }
}

impl fmt::Display for RateText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tokens = self.0.tokens();
        let seconds = self.0.period().as_secs();
        let period = PERIODS
            .iter()
            .rfind(|(_, period)| seconds.is_multiple_of(*period));
        let (unit, period) = period.unwrap_or(&PERIODS[0]);
        match seconds / period {
            1 => write!(f, "{tokens}/{unit}"),
            count => write!(f, "{tokens}/{count}{unit}"),
        }
    }
}

impl Serialize for RateText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for RateText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_can_have_several_units() {
        for (text, seconds) in [
            ("5/15min", 900),
            ("5/90s", 90),
            ("5/30day", 2_592_000),
            ("5/h", 3_600),
        ] {
            let rate: RateText = text.parse().unwrap();
            assert_eq!(rate.0, Rate::new(5, Duration::from_secs(seconds)));
            assert_eq!(rate.to_string(), text);
        }
        for text in ["5/0min", "5/15", "5/-1s", "5/1.5h", "5/99999999999day"] {
            assert_eq!(text.parse::<RateText>(), Err(InvalidRate), "{text}");
        }
    }
}
