//! Selects the rate limits and buckets that apply to a request.
//!
//! A route can have several limits, and they depend on the caller. For example, anonymous visitors
//! of `GET /v1/products` may have one bucket for each address, while the shop's backend has a
//! larger one for its API key. [`RouteLimit`] describes one such limit. Each route sorts its limits
//! into those for anonymous and for authenticated callers once, and a request takes its cost from
//! all of its buckets or from none.
//!
//! The difficulty is that the limits depend on authentication, which needs a limit itself. Looking
//! up an unknown API key takes a database query, so a client that sends random keys could load the
//! database before any limit applies. Checking the anonymous limit first would be wrong too:
//! visitors behind the backend's address could use it up, and lock out a valid API key.
//!
//! The authenticator therefore skips the lookup only if the client's network has recently sent an
//! unknown API key and its anonymous limit is exhausted. `ClientLimits` checks the latter without
//! taking tokens. A request with refused credentials and no identity is then charged as an
//! anonymous one. It must also pass a strict companion of each limit that fails open, so that the
//! client gets no new burst of guesses when the limiter's backend loses its buckets.
//!
//! A refused request pays only into the buckets of its own address and credentials. If it paid into
//! those that callers share, anyone could use up a limit on a route that they may not even call.
//! Some refusals depend on the request's content, and come only from the handler. The shared
//! buckets then get their tokens back.

mod stored;

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::Query;
use axum::http::{HeaderMap, HeaderValue, Response, Uri};
use serde::{Deserialize, Serialize};
use stanchion_limiter::client::{IPV6_PREFIX, network};
use stanchion_limiter::tower::{POLICY, STATE};
use stanchion_limiter::{Check, Limit, Limiter, MAX_KEY, OwnedCheck, Verdict, policy_field};
use utoipa::ToSchema;

use crate::caller::{Caller, Identity};
use crate::problem::Problem;
use crate::route::RouteInfo;

pub(crate) use stored::CurrentLimits;
pub use stored::StoredLimits;

/// Number of list items for one token.
const ITEMS_PER_TOKEN: u64 = 50;
/// Bucket key of a global limit.
const GLOBAL_KEY: &str = "global";

/// Rate limit for one or more routes.
#[derive(Clone, Debug)]
pub struct RouteLimit {
    /// Rate and burst.
    pub limit: Arc<Limit>,
    /// Scope of a bucket.
    pub per: Per,
    /// Callers that are limited.
    pub callers: Callers,
    /// Limited routes, such as `GET /v1/products`. Empty for all routes.
    pub routes: Vec<String>,
}

impl RouteLimit {
    fn covers(&self, route: &RouteInfo) -> bool {
        let name = route.name();
        let is_named = |covered: &String| *covered == name || route.bulk_of == Some(covered);
        self.routes.is_empty() || self.routes.iter().any(is_named)
    }
}

/// Scope of a bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Per {
    /// One bucket for each IPv4 address or IPv6 network.
    Client {
        /// Number of leading bits of an IPv6 address that identify a client, usually 48 to 64.
        ipv6_prefix: u8,
    },
    /// One bucket for each credential. Anonymous callers are not limited.
    Key,
    /// One bucket for each route.
    Route,
    /// One bucket for all requests.
    Global,
}

impl Per {
    /// Whether all callers pay into the same bucket.
    fn is_collective(self) -> bool {
        matches!(self, Self::Route | Self::Global)
    }
}

/// Callers that are limited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = LimitCallers)]
pub enum Callers {
    /// Callers without valid credentials.
    Anonymous,
    /// Callers with valid credentials.
    Authenticated,
    /// All callers.
    #[default]
    All,
}

/// Rate limits of one route.
pub(crate) struct RouteLimits {
    /// The bucket key of limits per route, which a bulk route shares with its single form.
    route: Arc<str>,
    anonymous: CallerLimits,
    authenticated: CallerLimits,
    /// The limits of `anonymous` that count a refused request.
    unauthenticated: CallerLimits,
    /// The limits of `authenticated` that count a refused request.
    forbidden: CallerLimits,
    /// Further limits for missing and invalid credentials, in place of those that fail open.
    guessing: CallerLimits,
}

/// Rate limits for anonymous or for authenticated callers.
#[derive(Default)]
struct CallerLimits {
    limits: Vec<(Arc<Limit>, Per)>,
    policy: Option<HeaderValue>,
}

/// Result of a rate limit check.
pub(crate) enum LimitResult {
    /// The request is allowed.
    Allowed(LimitHeaders),
    /// The request is denied with this problem.
    Denied(Problem, LimitHeaders),
}

/// Rate limits of a route for requests whose credentials are not verified yet.
#[derive(Clone, Copy)]
pub(crate) struct ClientLimits<'a> {
    pub(crate) limits: &'a RouteLimits,
    pub(crate) limiter: &'a Limiter,
}

impl ClientLimits<'_> {
    /// Returns the largest network of a client that has its own bucket.
    pub(crate) fn network(self, client: IpAddr) -> String {
        let prefixes = self
            .limits
            .anonymous
            .limits
            .iter()
            .filter_map(|(_, per)| match per {
                Per::Client { ipv6_prefix } => Some(*ipv6_prefix),
                _ => None,
            });
        network(client, prefixes.min().unwrap_or(IPV6_PREFIX))
    }

    /// Whether a request of this client with invalid credentials would be denied. Takes no tokens.
    pub(crate) async fn are_exhausted(self, client: IpAddr) -> bool {
        let caller = Caller::anonymous(client);
        self.is_empty(&self.limits.unauthenticated, &caller).await
            || self.is_empty(&self.limits.guessing, &caller).await
    }

    async fn is_empty(self, class: &CallerLimits, caller: &Caller) -> bool {
        let owned_checks = self.limits.owned_checks(class, caller);
        let owned_checks: Vec<_> = owned_checks
            .map(|owned_check| owned_check.costing(0))
            .collect();
        if owned_checks.is_empty() {
            return false;
        }
        // The final check handles errors of the limiter.
        let Ok(verdict) = self.limiter.check_owned(owned_checks).await else {
            return false;
        };
        let mut decisions = verdict.decisions().iter();
        decisions.any(|(limit, decision)| {
            // During an outage, a limit can allow everything.
            let is_enforced = !limit.is_shadow() && decision.bound < u64::MAX;
            is_enforced && decision.remaining == 0
        })
    }
}

/// `RateLimit-Policy` and `RateLimit` headers of a response.
#[derive(Default)]
pub struct LimitHeaders {
    policy: Option<HeaderValue>,
    state: Option<HeaderValue>,
}

impl RouteLimits {
    /// Selects the limits of a route.
    pub(crate) fn new(limits: &[RouteLimit], route: &RouteInfo) -> Self {
        let class = |without: Callers| {
            let bound = limits
                .iter()
                .filter(|limit| limit.callers != without && limit.covers(route));
            CallerLimits::new(bound.map(|limit| (Arc::clone(&limit.limit), limit.per)))
        };
        let anonymous = class(Callers::Authenticated);
        let authenticated = class(Callers::Anonymous);
        let unauthenticated = anonymous.individual();
        let strict =
            |(limit, per): &(Arc<Limit>, Per)| Some((Arc::new(limit.strict_companion()?), *per));
        Self {
            guessing: CallerLimits::new(unauthenticated.limits.iter().filter_map(strict)),
            forbidden: authenticated.individual(),
            unauthenticated,
            anonymous,
            authenticated,
            route: route.bulk_of.map_or_else(|| route.name().into(), Arc::from),
        }
    }

    /// Takes the cost of a request from all its limits, or from none. A request that `is_refused`
    /// can be the guess of a key.
    pub(crate) async fn check(
        &self,
        limiter: &Limiter,
        caller: &Caller,
        is_refused: bool,
        cost: u64,
    ) -> LimitResult {
        let result = self
            .check_class(self.class(caller, is_refused), limiter, caller, cost)
            .await;
        if is_refused
            && caller.identity == Identity::Anonymous
            && let LimitResult::Allowed(_) = result
            && let denied @ LimitResult::Denied(..) =
                Box::pin(self.check_class(&self.guessing, limiter, caller, cost)).await
        {
            return denied;
        }
        result
    }

    /// Returns the cost of an allowed request to the buckets that callers share.
    pub(crate) async fn refund_collective(&self, limiter: &Limiter, is_anonymous: bool, cost: u64) {
        let class = if is_anonymous {
            &self.anonymous
        } else {
            &self.authenticated
        };
        for (limit, per) in &class.limits {
            let key = match per {
                Per::Client { .. } | Per::Key => continue,
                Per::Route => &*self.route,
                Per::Global => GLOBAL_KEY,
            };
            let limit = limiter.for_key(limit, key);
            let refund = async {
                let check = Check::new(&limit, key, cost.min(limit.burst()))?;
                limiter.refund(check).await
            };
            if let Err(error) = refund.await {
                tracing::debug!(%error, "cannot return the tokens of a refused request");
            }
        }
    }

    async fn check_class(
        &self,
        class: &CallerLimits,
        limiter: &Limiter,
        caller: &Caller,
        cost: u64,
    ) -> LimitResult {
        let mut has_override = false;
        let owned_checks = self.owned_checks(class, caller).map(|owned_check| {
            let limit = limiter.for_key(&owned_check.limit, &owned_check.key);
            has_override |= !Arc::ptr_eq(&limit, &owned_check.limit);
            owned_check.costing(cost.min(limit.burst()))
        });
        let owned_checks: Vec<OwnedCheck> = owned_checks.collect();
        if owned_checks.is_empty() {
            return LimitResult::Allowed(LimitHeaders::default());
        }
        // A limit per credential is skipped for anonymous callers. Then, as with an override, the
        // prepared policy header would be wrong.
        let is_whole = owned_checks.len() == class.limits.len() && !has_override;
        match limiter.check_owned(owned_checks).await {
            Ok(verdict) => {
                let known = class.policy.as_ref().filter(|_| is_whole);
                let headers = LimitHeaders::of(&verdict, known);
                if verdict.is_allowed() {
                    LimitResult::Allowed(headers)
                } else {
                    LimitResult::Denied(Problem::from_verdict(&verdict), headers)
                }
            }
            Err(error) => LimitResult::Denied(error.into(), LimitHeaders::default()),
        }
    }

    fn class(&self, caller: &Caller, is_refused: bool) -> &CallerLimits {
        match caller.identity {
            Identity::Anonymous if is_refused => &self.unauthenticated,
            Identity::Anonymous => &self.anonymous,
            Identity::Key(_) | Identity::Person(_) | Identity::Token(_) if is_refused => {
                &self.forbidden
            }
            Identity::Key(_) | Identity::Person(_) | Identity::Token(_) => &self.authenticated,
        }
    }

    fn owned_checks(
        &self,
        class: &CallerLimits,
        caller: &Caller,
    ) -> impl Iterator<Item = OwnedCheck> {
        let limits = class.limits.iter();
        limits.filter_map(|(limit, per)| Some(OwnedCheck::new(limit, self.key(*per, caller)?)))
    }

    /// Key of the caller's bucket; `None` if the limit does not apply.
    fn key(&self, per: Per, caller: &Caller) -> Option<Arc<str>> {
        match per {
            Per::Client { ipv6_prefix } => Some(network(caller.client, ipv6_prefix).into()),
            Per::Key if caller.identity == Identity::Anonymous => None,
            Per::Key => Some(shortened(caller.key()).into()),
            Per::Route => Some(Arc::clone(&self.route)),
            Per::Global => Some(GLOBAL_KEY.into()),
        }
    }
}

impl CallerLimits {
    fn new(limits: impl Iterator<Item = (Arc<Limit>, Per)>) -> Self {
        let limits: Vec<_> = limits.collect();
        let told = limits.iter().map(|(limit, _)| &**limit);
        let policy = field(policy_field(told.filter(|limit| !limit.is_shadow())));
        Self { limits, policy }
    }

    /// Selects the limits that give each caller a bucket of their own.
    fn individual(&self) -> Self {
        let limits = self.limits.iter().filter(|(_, per)| !per.is_collective());
        Self::new(limits.cloned())
    }
}

impl LimitHeaders {
    /// Creates the headers for the result of a check.
    pub fn new(verdict: &Verdict) -> Self {
        Self::of(verdict, None)
    }

    /// Uses `policy` if it was prepared.
    fn of(verdict: &Verdict, policy: Option<&HeaderValue>) -> Self {
        Self {
            policy: policy.cloned().or_else(|| field(verdict.policy_field())),
            state: field(verdict.state_field()),
        }
    }

    /// Appends the headers to a response.
    pub fn add<B>(self, response: &mut Response<B>) {
        let headers: &mut HeaderMap = response.headers_mut();
        if let Some(policy) = self.policy {
            headers.append(POLICY, policy);
        }
        if let Some(state) = self.state {
            headers.append(STATE, state);
        }
    }
}

/// Number of tokens for a request. A long page of a list costs more, because it takes more time.
pub(crate) fn cost(url: &Uri, max_page_size: u32) -> u64 {
    if url.query().is_none() {
        return 1;
    }
    // The handlers decode the query too, so `%6cimit=200` is also a long page.
    let query = Query::<Vec<(String, String)>>::try_from_uri(url);
    let items = query.ok().and_then(|Query(parameters)| {
        let mut parameters = parameters.into_iter();
        parameters.find_map(|(name, value)| (name == "limit").then(|| value.parse().ok())?)
    });
    // The handler rejects a longer page with 400, which a 429 would hide.
    let items = items.filter(|items| *items <= u64::from(max_page_size));
    items.map_or(1, |items: u64| items.div_ceil(ITEMS_PER_TOKEN).max(1))
}

fn field(value: String) -> Option<HeaderValue> {
    if value.is_empty() {
        return None;
    }
    HeaderValue::try_from(value).ok()
}

/// Replaces a key that is too long by its hash. The subject of a token can be longer than a key.
fn shortened(key: String) -> String {
    if key.len() <= MAX_KEY {
        return key;
    }
    format!("hash:{}", blake3::hash(key.as_bytes()).to_hex())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::extract::MAX_LIMIT;

    #[test]
    fn a_long_page_costs_more() {
        for (query, expected) in [
            ("/", 1),
            ("/?q=limit&sort=name", 1),
            ("/?limit=0", 1),
            ("/?limit=50", 1),
            ("/?q=a&limit=200", 4),
            ("/?%6cimit=%3200", 4),
            ("/?limit=x", 1),
            ("/?limit=9999", 1),
        ] {
            assert_eq!(
                cost(&Uri::from_static(query), MAX_LIMIT),
                expected,
                "{query:?}"
            );
        }
    }

    #[test]
    fn long_token_subjects_have_different_buckets() {
        let long = |last: char| shortened(format!("token:{}{last}", "a".repeat(MAX_KEY)));
        assert!(long('a').len() <= MAX_KEY);
        assert_ne!(long('a'), long('b'));
        assert_eq!(shortened("key:1".to_owned()), "key:1");
    }
}
