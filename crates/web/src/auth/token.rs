use std::sync::Arc;
use std::time::Duration;

use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};
use stanchion_kernel::{Clock, Timestamp};

use super::jwk_set::{Algorithm, decode};
use super::jwks::{Jwks, JwksError, KeyPending};
use super::{NameSet, ScopeSet};
use crate::config::AuthConfig;
use crate::json::not_null;

/// Maximum length of a subject in bytes. It is part of database keys.
const MAX_SUBJECT: usize = 255;
/// Tolerated clock skew between the issuer and this server.
const LEEWAY_SECONDS: f64 = 30.0;

/// Reason why a token is invalid. It never quotes the token.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum TokenFault {
    /// The format, the type or the algorithm is not supported.
    #[error("it is not a JWT that is signed with RS256, ES256 or EdDSA")]
    Format,
    /// A claim is missing or malformed.
    #[error(
        "a required claim such as `sub`, `exp` or `nonce` is missing, or a claim has the wrong type"
    )]
    Claims,
    /// `iss` is wrong.
    #[error("`iss` is not the configured issuer")]
    Issuer,
    /// `aud` is wrong.
    #[error("`aud` does not contain this client's id")]
    Audience,
    /// `exp` has passed.
    #[error("it has expired; check both clocks")]
    Expired,
    /// `nbf` is in the future.
    #[error("it is not valid yet; check both clocks")]
    Early,
    /// The key set lacks the token's key.
    #[error("the issuer does not publish its signing key")]
    UnknownKey,
    /// The signature is wrong.
    #[error("its signature is wrong")]
    Signature,
    /// Another client may have asked for an ID token.
    #[error("`azp` names another client, or is missing although there are several audiences")]
    AuthorizedParty,
    /// An ID token belongs to another sign-in.
    #[error("its `nonce` belongs to another sign-in")]
    Nonce,
    /// An ID token and the UserInfo response disagree.
    #[error("the UserInfo endpoint describes another account")]
    OtherSubject,
}

/// Verifies JSON Web Tokens (RFC 7519): signature, issuer, audience and time.
#[derive(Clone, Debug)]
pub(crate) struct Tokens {
    jwks: Jwks,
    issuer: String,
    audience: String,
    clock: Clock,
}

/// Subject and scopes of a valid token.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    pub(crate) name: Arc<str>,
    pub(crate) scopes: ScopeSet,
    pub(crate) queues: NameSet,
}

#[derive(Deserialize)]
struct Header {
    alg: Algorithm,
    kid: Option<String>,
    /// Media type of the token. Other types, such as ID tokens of logouts, are not for access (RFC
    /// 8725 §3.11).
    typ: Option<String>,
    /// Whether the header names extensions that must be understood (RFC 7515 §4.1.11). None are
    /// supported.
    #[serde(default, deserialize_with = "is_present")]
    crit: bool,
}

/// Accepts any value, also `null`.
fn is_present<'a, D: Deserializer<'a>>(value: D) -> Result<bool, D::Error> {
    IgnoredAny::deserialize(value).map(|_| true)
}

impl Header {
    /// Whether the token can be an access token: its type is `JWT`, `at+jwt` (RFC 9068 §2.1) or
    /// missing.
    fn is_supported(&self) -> bool {
        let is_access_token = self.typ.as_deref().is_none_or(|typ| {
            let typ = typ.to_ascii_lowercase();
            let typ = typ.strip_prefix("application/").unwrap_or(&typ);
            matches!(typ, "jwt" | "at+jwt")
        });
        is_access_token && !self.crit
    }
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    aud: OneOrMany,
    sub: String,
    exp: f64,
    nbf: Option<f64>,
    iat: Option<f64>,
    /// Scopes, separated by spaces (RFC 8693 §4.2).
    scope: Option<String>,
    /// Non-standard name of `scope`, used by some issuers.
    scp: Option<OneOrMany>,
    /// Queues to which the token is limited. A value of another type makes the token invalid
    /// instead of unlimited.
    #[serde(default, deserialize_with = "not_null")]
    queues: Option<OneOrMany>,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

impl OneOrMany {
    pub(super) fn as_slice(&self) -> &[String] {
        match self {
            Self::One(text) => std::slice::from_ref(text),
            Self::Many(texts) => texts,
        }
    }
}

impl Tokens {
    /// Loads the keys that `config` names. `None` if tokens are not configured.
    pub(crate) async fn open(config: &AuthConfig, clock: Clock) -> Result<Option<Self>, JwksError> {
        let Some(source) = &config.jwks else {
            return Ok(None);
        };
        let (Some(issuer), Some(audience)) = (&config.issuer, &config.audience) else {
            let cause = "auth.jwks requires auth.issuer and auth.audience, so that tokens for other services are rejected";
            return Err(JwksError::Config(cause.to_owned()));
        };
        let refresh_every = Duration::from_secs(config.jwks_refresh_seconds.max(1));
        let jwks = Jwks::open(source.reveal(), "issuer", refresh_every, clock.clone()).await?;
        Ok(Some(Self::new(
            jwks,
            issuer.clone(),
            audience.clone(),
            clock,
        )))
    }

    pub(super) fn new(jwks: Jwks, issuer: String, audience: String, clock: Clock) -> Self {
        Self {
            jwks,
            issuer,
            audience,
            clock,
        }
    }

    /// Reloads the keys periodically. Runs until it is cancelled.
    pub(crate) async fn follow(&self) {
        self.jwks.follow().await;
    }

    /// Returns the subject of a valid token, and `None` for an invalid one.
    ///
    /// # Errors
    /// [`KeyPending`] if the key of the token may not be loaded yet.
    pub(crate) async fn verify(&self, token: &str) -> Result<Option<Subject>, KeyPending> {
        let token = self.check(token).await?;
        Ok(token.ok().map(|Parts { claims, .. }| Subject {
            scopes: claims.scopes(),
            queues: claims.queues(),
            name: claims.sub.into(),
        }))
    }

    /// Like [`Tokens::verify`], but returns other claims, or the token's fault. A token that lacks
    /// them is invalid.
    pub(super) async fn verify_as<T: DeserializeOwned>(
        &self,
        token: &str,
    ) -> Result<Result<T, TokenFault>, KeyPending> {
        let token = self.check(token).await?;
        Ok(token.and_then(|token| parse(token.payload).ok_or(TokenFault::Claims)))
    }

    /// Returns the parts of a token if it is valid.
    async fn check<'a>(&self, token: &'a str) -> Result<Result<Parts<'a>, TokenFault>, KeyPending> {
        // An unacceptable token does not need a key.
        let token = match Parts::parse(token).and_then(|token| self.accept(token)) {
            Ok(token) => token,
            Err(fault) => return Ok(Err(fault)),
        };
        let kid = token.header.kid.as_deref();
        let algorithm = token.header.alg;
        let issued = token.claims.issued(self.clock.now());
        Ok(match self.jwks.find(kid, algorithm, issued).await? {
            Some(key) if key.verifies(token.message, &token.signature) => Ok(token),
            Some(_) => Err(TokenFault::Signature),
            None => Err(TokenFault::UnknownKey),
        })
    }

    /// Checks a token's claims.
    fn accept<'a>(&self, token: Parts<'a>) -> Result<Parts<'a>, TokenFault> {
        let claims = &token.claims;
        if claims.iss != self.issuer {
            return Err(TokenFault::Issuer);
        }
        if !claims.aud.as_slice().contains(&self.audience) {
            return Err(TokenFault::Audience);
        }
        // The subject is stored and shown. PostgreSQL rejects NUL, and other control characters
        // could forge lines in a terminal.
        if !(1..=MAX_SUBJECT).contains(&claims.sub.len()) || claims.sub.contains(char::is_control) {
            return Err(TokenFault::Claims);
        }
        let now = (self.clock.now().as_millis() / 1000) as f64;
        if claims.exp <= now - LEEWAY_SECONDS {
            return Err(TokenFault::Expired);
        }
        if claims.nbf.is_some_and(|nbf| nbf > now + LEEWAY_SECONDS) {
            return Err(TokenFault::Early);
        }
        Ok(token)
    }
}

/// Parts of a token, whose signature may be wrong.
struct Parts<'a> {
    header: Header,
    claims: Claims,
    /// All claims, still encoded.
    payload: &'a str,
    message: &'a [u8],
    signature: Vec<u8>,
}

impl<'a> Parts<'a> {
    fn parse(token: &'a str) -> Result<Self, TokenFault> {
        let (message, signature) = token.rsplit_once('.').ok_or(TokenFault::Format)?;
        let (header, payload) = message.split_once('.').ok_or(TokenFault::Format)?;
        Ok(Self {
            header: parse(header)
                .filter(Header::is_supported)
                .ok_or(TokenFault::Format)?,
            claims: parse(payload).ok_or(TokenFault::Claims)?,
            payload,
            message: message.as_bytes(),
            signature: decode(signature).ok_or(TokenFault::Format)?,
        })
    }
}

impl Claims {
    /// Latest time of issue. It is not after `now`, so that a wrong clock of the issuer has no
    /// effect.
    fn issued(&self, now: Timestamp) -> Timestamp {
        // `iat` is in whole seconds.
        let latest = self.iat.map_or(0.0, |iat| (iat + 1.0) * 1e6);
        Timestamp::from_micros(latest as i64).min(now)
    }

    fn queues(&self) -> NameSet {
        self.queues
            .as_ref()
            .map_or_else(NameSet::default, |queues| {
                let lists = queues.as_slice().iter();
                NameSet::only(lists.flat_map(|names| names.split_whitespace()))
            })
    }

    fn scopes(&self) -> ScopeSet {
        let scope = self.scope.iter();
        let scp = self.scp.iter().flat_map(OneOrMany::as_slice);
        ScopeSet::known(scope.chain(scp).flat_map(|names| names.split(' ')))
    }
}

/// Decodes a part of a token.
fn parse<T: DeserializeOwned>(part: &str) -> Option<T> {
    serde_json::from_slice(&decode(part)?).ok()
}
