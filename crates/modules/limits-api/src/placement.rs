//! The requests that a limit covers, for configured and stored limits alike.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use stanchion_limiter::backend::MAX_CHECKS;
use stanchion_limiter::registry::{Placed, Placing};
use stanchion_limiter::{Limit, LimitName};
use stanchion_web::{Callers, RouteLimit, StoredLimits};

use crate::settings::{LimiterSection, Per};

/// The requests that a limit covers, and where they are counted.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
pub struct Placement {
    /// Key of the buckets.
    pub per: Per,
    /// Callers that the limit applies to.
    pub callers: Callers,
    /// Routes that the limit applies to. An empty list means all routes.
    pub routes: Vec<String>,
    /// Whether the limit has `shared = false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_local: bool,
}

impl Placement {
    /// Returns the fields that contradict `per`, each with the reason.
    pub fn conflicts(&self) -> Vec<(&'static str, &'static str)> {
        let is_check = self.per == Per::Check;
        let mut found = Vec::new();
        if (self.per, self.callers) == (Per::Key, Callers::Anonymous) {
            let why = "anonymous callers have no API key; use `per = \"client\"`";
            found.push(("callers", why));
        }
        if is_check && self.callers != Callers::All {
            let why = "`per = \"check\"` cannot be combined with `callers`";
            found.push(("callers", why));
        }
        if is_check && !self.routes.is_empty() {
            let why = "`per = \"check\"` cannot be combined with `routes`";
            found.push(("routes", why));
        }
        found
    }

    /// Returns the text that the registry stores; `None` if the limit covers no route.
    pub(crate) fn to_stored(&self) -> Option<String> {
        let json = || serde_json::to_string(self).expect("all keys are strings");
        (self.per != Per::Check).then(json)
    }

    /// Parses the text of the registry. An unreadable one covers no route, so that the limit fails
    /// open.
    pub(crate) fn from_stored(name: &LimitName, json: &str) -> Self {
        serde_json::from_str(json).unwrap_or_else(|error| {
            tracing::warn!(limit = %name, %error, "cannot read the routes of a limit; replace or delete it");
            Self::default()
        })
    }

    /// Puts a limit in front of the routes; `None` if it is only for checks.
    pub(crate) fn apply_to(self, limit: Arc<Limit>, ipv6_prefix: u8) -> Option<RouteLimit> {
        let per = match self.per {
            Per::Client => stanchion_web::Per::Client { ipv6_prefix },
            Per::Key => stanchion_web::Per::Key,
            Per::Route => stanchion_web::Per::Route,
            Per::Global => stanchion_web::Per::Global,
            Per::Check => return None,
        };
        Some(RouteLimit {
            limit,
            per,
            callers: self.callers,
            routes: self.routes,
        })
    }
}

/// Connects the registry to the routes. Stored limits get the checks of a request that the
/// configured ones leave.
pub(crate) fn placing(section: &LimiterSection, routes: StoredLimits) -> Placing {
    if !section.enabled {
        return Placing::default();
    }
    let configured = section
        .active_limits()
        .iter()
        .filter(|limit| limit.is_in_front())
        .count();
    let max = MAX_CHECKS.saturating_sub(configured);
    let ipv6_prefix = section.ipv6_prefix;
    let apply = move |mut placed: Vec<Placed>| {
        // The configuration may have grown since they were stored.
        for (limit, _) in placed.drain(max.min(placed.len())..) {
            tracing::warn!(limit = %limit.name(), "ignoring a stored limit, because at most {MAX_CHECKS} limits can apply to routes");
        }
        let limits = placed.into_iter().filter_map(|(limit, json)| {
            Placement::from_stored(limit.name(), &json).apply_to(limit, ipv6_prefix)
        });
        routes.replace(limits.collect());
    };
    Placing {
        max,
        is_local: Box::new(|name, json| Placement::from_stored(name, json).is_local),
        apply: Box::new(apply),
    }
}
