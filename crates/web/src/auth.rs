//! Authentication and authorization.

mod access;
mod api_key;
mod bearer;
mod guesses;
mod jwk_set;
mod jwks;
pub mod oidc;
mod token;

use std::net::IpAddr;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue};
use stanchion_kernel::Clock;

use crate::background::Background;
use crate::config::AuthConfig;
use crate::keys::Keys;
use crate::limits::ClientLimits;
use crate::problem::{Problem, ProblemKind};
use bearer::Bearer;
use guesses::Guesses;
use token::Tokens;

pub use crate::caller::{Caller, Identity};
pub use crate::name_set::{InvalidNames, NameSet};
pub use crate::scope::{Scope, ScopeSet, UnknownScope};
pub use access::Access;
pub use api_key::{ApiKey, NotAKey};
pub use jwks::JwksError;

/// Verifies API keys and sessions with the database, and tokens with the public keys of their
/// issuer.
#[derive(Clone, Debug)]
pub struct Authenticator {
    keys: Keys,
    tokens: Option<Tokens>,
    anonymous_read: bool,
    max_key_life: Duration,
    guesses: Guesses,
}

impl Authenticator {
    /// Creates an authenticator, and loads the public keys for tokens if they are configured.
    ///
    /// # Errors
    /// If the file with the public keys is unreadable, or `issuer` or `audience` is missing.
    pub async fn open(config: &AuthConfig, keys: Keys, clock: Clock) -> Result<Self, JwksError> {
        let tokens = Tokens::open(config, clock.clone()).await?;
        Ok(Self {
            guesses: Guesses::new(clock),
            keys,
            tokens,
            anonymous_read: config.anonymous_read,
            max_key_life: Duration::from_hours(24) * config.key_max_days,
        })
    }

    /// Starts the tasks that apply revocations of API keys, and reload the public keys of tokens.
    pub fn follow_in(&self, background: &Background) {
        background.run("keys", self.keys.clone(), |keys| async move {
            let Err(error) = keys.follow().await;
            tracing::warn!(%error, "cannot open the change feed");
        });
        if let Some(tokens) = self.tokens.clone() {
            background.run(
                "jwks",
                tokens,
                |tokens| async move { tokens.follow().await },
            );
        }
    }

    /// Store of the API keys.
    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Maximum lifetime of a new key of this caller. Tokens are valid only for minutes, so their
    /// keys must expire.
    pub fn max_key_life(&self, creator: &Caller) -> Option<Duration> {
        matches!(creator.identity, Identity::Token(_)).then_some(self.max_key_life)
    }

    /// Checks the credentials of a request that does not pass the middleware, and returns all their
    /// scopes.
    ///
    /// # Errors
    /// `unauthenticated`, `forbidden`, and problems of the database.
    pub async fn require(
        &self,
        scope: Scope,
        headers: &HeaderMap,
        client: IpAddr,
    ) -> Result<ScopeSet, Problem> {
        let (caller, refusal) = self.admit(Access::Key(scope), headers, client, None).await;
        refusal.map_or(Ok(caller.scopes), Err)
    }

    /// Authenticates the caller, and returns a problem if `access` does not allow the request.
    ///
    /// Invalid credentials are rejected even if the route allows anonymous callers, so that the
    /// client notices the error. Open routes ignore credentials. `limits` are those of anonymous
    /// callers, and `None` for credentials that were valid before.
    pub(crate) async fn admit(
        &self,
        access: Access,
        headers: &HeaderMap,
        client: IpAddr,
        limits: Option<ClientLimits<'_>>,
    ) -> (Caller, Option<Problem>) {
        if access == Access::Open {
            return (Caller::anonymous(client), None);
        }
        let anonymous_allowed = self.anonymous_read && matches!(access, Access::AnonymousRead(_));
        match self.identify(headers, client, limits, access).await {
            Ok(Some(caller)) => {
                let is_missing = !anonymous_allowed && !access.is_granted_by(caller.scopes);
                let refusal = access.scope().filter(|_| is_missing).map(forbidden);
                (caller, refusal)
            }
            Ok(None) if anonymous_allowed => (Caller::anonymous(client), None),
            Ok(None) => {
                let problem = unauthenticated("Bearer realm=\"stanchion\"");
                (Caller::anonymous(client), Some(problem))
            }
            Err(problem) => (Caller::anonymous(client), Some(problem)),
        }
    }

    /// Returns the identity of a request before its authentication; `None` for an API key that this
    /// server has not verified. A token counts as anonymous, because the check of its signature is
    /// expensive.
    pub(crate) fn recall(&self, headers: &HeaderMap) -> Option<Identity> {
        let key: ApiKey = match bearer::read(headers) {
            Bearer::Token(text) if ApiKey::looks_like_one(text) => text.parse().ok()?,
            Bearer::Session(session) => session,
            Bearer::Absent | Bearer::Malformed | Bearer::Token(_) => {
                return Some(Identity::Anonymous);
            }
        };
        let record = self.keys.recall(key.id, &key.secret)?;
        Some(Identity::of(&record))
    }

    /// Returns the caller of valid credentials; `None` if the request has no credentials.
    async fn identify(
        &self,
        headers: &HeaderMap,
        client: IpAddr,
        limits: Option<ClientLimits<'_>>,
        access: Access,
    ) -> Result<Option<Caller>, Problem> {
        let caller = match bearer::read(headers) {
            Bearer::Absent => return Ok(None),
            Bearer::Malformed => None,
            Bearer::Token(text) if ApiKey::looks_like_one(text) => {
                let key: ApiKey = text.parse().map_err(|_| invalid_credentials())?;
                let caller = self.by_key(&key, client, limits, access).await?;
                caller.filter(|caller| caller.session().is_none())
            }
            Bearer::Session(session) => {
                let caller = self.by_key(&session, client, limits, access).await?;
                let caller = caller.filter(|caller| caller.session().is_some());
                let detail = "the session has ended; sign in again";
                Some(caller.ok_or_else(|| invalid_credentials().detail(detail))?)
            }
            Bearer::Token(text) => self.by_token(text, client).await?,
        };
        caller.map(Some).ok_or_else(invalid_credentials)
    }

    async fn by_key(
        &self,
        key: &ApiKey,
        client: IpAddr,
        limits: Option<ClientLimits<'_>>,
        access: Access,
    ) -> Result<Option<Caller>, Problem> {
        let limits = limits.filter(|_| self.keys.may_be_guess(key.id, &key.secret));
        if let Some(limits) = limits
            && self.guesses.were_sent_by(&limits.network(client))
            && limits.are_exhausted(client).await
        {
            // The limits of the route are checked next, and their response replaces this one.
            return Err(Problem::new(ProblemKind::QUOTA_EXCEEDED).retry_after(1));
        }
        let record = match access {
            // Metrics, telemetry and alerts are needed most while the database is down.
            Access::Operator
            | Access::AnyKey
            | Access::Key(Scope::MetricsRead | Scope::TelemetryWrite) => {
                self.keys.verify_operator(key.id, &key.secret).await?
            }
            // Cached pages, buckets in Redis and fallbacks need no database either.
            Access::AnonymousRead(_) | Access::Key(Scope::LimitsCheck) => {
                self.keys.verify_read(key.id, &key.secret).await?
            }
            Access::Open | Access::Either(..) | Access::Key(_) => {
                self.keys.verify(key.id, &key.secret).await?
            }
        };
        if let Some(limits) = limits
            && record.is_none()
        {
            self.guesses.add(limits.network(client));
        }
        Ok(record.map(|record| Caller {
            identity: Identity::of(&record),
            scopes: ScopeSet::known(record.scopes.iter().map(String::as_str)),
            queues: record.queues.clone(),
            limits: record.limits.clone(),
            record: Some(record),
            ..Caller::anonymous(client)
        }))
    }

    async fn by_token(&self, text: &str, client: IpAddr) -> Result<Option<Caller>, Problem> {
        let Some(tokens) = &self.tokens else {
            return Ok(None);
        };
        let subject = tokens.verify(text).await.map_err(|pending| {
            Problem::new(ProblemKind::UNAVAILABLE)
                .detail("the token's public key is not available yet")
                .retry_after(pending.retry_after_seconds)
        })?;
        Ok(subject.map(|subject| Caller {
            identity: Identity::Token(subject.name),
            scopes: subject.scopes,
            queues: subject.queues,
            ..Caller::anonymous(client)
        }))
    }
}

/// Problem for invalid credentials.
pub fn invalid_credentials() -> Problem {
    unauthenticated("Bearer realm=\"stanchion\", error=\"invalid_token\"")
}

fn unauthenticated(challenge: &'static str) -> Problem {
    Problem::new(ProblemKind::UNAUTHENTICATED)
        .detail("send a valid API key or token in the header `Authorization: Bearer KEY`")
        .challenge(HeaderValue::from_static(challenge))
}

/// Problem for credentials that lack a scope.
pub fn forbidden(scope: Scope) -> Problem {
    let challenge =
        format!("Bearer realm=\"stanchion\", error=\"insufficient_scope\", scope=\"{scope}\"");
    let problem = Problem::new(ProblemKind::FORBIDDEN)
        .detail(format!("the scope `{scope}` is required"))
        .with("scope", scope.as_str());
    match HeaderValue::from_str(&challenge) {
        Ok(challenge) => problem.challenge(challenge),
        Err(_) => problem,
    }
}
