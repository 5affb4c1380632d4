//! Signing in at an OpenID Connect provider, with the authorization code flow (OpenID Connect Core
//! 1.0 §3.1) and PKCE (RFC 7636).
//!
//! A sign-in has two requests, which different servers may handle, and anyone can send the first.
//! So nothing is stored between them. The browser keeps one random secret in a cookie, and the
//! `state`, the `nonce` and the code verifier are all derived from it. A response that was meant
//! for another browser then fails three times: here, at the provider, and in its ID token.

mod config;

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{RequestBuilder, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use stanchion_kernel::observe::Dependency;
use stanchion_kernel::{Clock, Timestamp, settings};
use subtle::ConstantTimeEq as _;
use tokio::sync::OnceCell;

use super::jwks::{self, Jwks};
use super::token::{OneOrMany, Tokens};
use crate::people::{Assertion, SESSION_LIFETIME};
use crate::secret::Secret;
use config::secure_url;

pub use super::token::TokenFault;
pub use config::{GroupRole, OidcConfig};

/// The provider's name in metrics and log lines.
const DEPENDENCY: &str = "oidc";
/// Pause between two attempts to read the discovery document.
const DISCOVERY_PAUSE: Duration = Duration::from_secs(10);
const KEY_REFRESH: Duration = Duration::from_mins(5);
/// Time for the way back from the provider, and for the difference between the two clocks.
const AUTH_TIME_LEEWAY: Duration = Duration::from_mins(5);
/// All characters but the unreserved ones of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The client of an OpenID Connect provider. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Provider(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    issuer: String,
    client_id: String,
    client_secret: settings::Secret,
    redirect_uri: String,
    scope: String,
    groups: Vec<GroupRole>,
    require_auth_time: bool,
    http: reqwest::Client,
    clock: Clock,
    /// Reports on the provider until the key set does.
    dependency: Dependency,
    endpoints: OnceCell<Endpoints>,
}

#[derive(Debug)]
struct Endpoints {
    authorization: Url,
    token: Url,
    userinfo: Option<Url>,
    tokens: Tokens,
}

/// The discovery document (OpenID Connect Discovery 1.0 §3).
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    userinfo_endpoint: Option<String>,
    jwks_uri: String,
}

#[derive(Deserialize)]
struct TokenResponse {
    id_token: String,
    access_token: String,
}

#[derive(Deserialize)]
struct IdToken {
    aud: OneOrMany,
    azp: Option<String>,
    nonce: String,
    auth_time: Option<f64>,
    #[serde(flatten)]
    profile: Profile,
}

/// Claims about the person, from the ID token or the UserInfo endpoint.
#[derive(Deserialize)]
struct Profile {
    sub: String,
    name: Option<String>,
    email: Option<String>,
    email_verified: Option<Value>,
    /// Microsoft Entra's replacement for `email_verified`.
    xms_edov: Option<Value>,
    /// Any value, because most sign-ins do not depend on it.
    groups: Option<Value>,
    /// The claims that must be fetched elsewhere (Core §5.6.2). Microsoft Entra lists `groups` here
    /// if there are too many.
    #[serde(default, rename = "_claim_names")]
    distributed: Value,
}

/// Reason why we cannot tell an account's address or groups. It refuses only a sign-in that depends
/// on them.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum UnknownClaim {
    /// The ID token lacks the claim, and the UserInfo endpoint has failed.
    #[error(
        "cannot read your details from the identity provider's UserInfo endpoint; try again, or see the server's log"
    )]
    UserInfoFailed,
    /// The claim `groups` has another type than we know.
    #[error("the identity provider's claim `groups` is not a list of names; ask its administrator")]
    UnreadableGroups,
    /// The provider has left out the groups, because there are too many.
    #[error(
        "the identity provider has left out your groups because there are too many (groups overage); ask its administrator to send only those that are assigned to this application"
    )]
    GroupsOverage,
}

/// Reason why a sign-in at the provider has failed.
#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    /// A request has got no response. The cause can name internal hosts, so it is only for the log.
    #[error("cannot reach the identity provider: {0}")]
    Unreachable(String),
    /// The provider is down, or does not accept this client.
    #[error("cannot use the identity provider: {0}")]
    Unavailable(String),
    /// The code is forged, used or expired, or belongs to another browser or client.
    #[error("this sign-in has expired, was already used, or began in another window; start again")]
    InvalidResponse,
    /// The provider has accepted the code, but its response is not for this sign-in or cannot be
    /// verified.
    #[error("the identity provider's ID token is invalid: {0}")]
    InvalidToken(TokenFault),
    /// The ID token does not prove that the person has authenticated in time.
    #[error(
        "the identity provider has not reported a recent authentication; start again, or see `oidc.require_auth_time` if it never does"
    )]
    StaleAuthentication,
}

impl Provider {
    /// Creates the client without a request, so that a server starts while its provider is down.
    /// Returns `None` if there is no provider.
    ///
    /// # Errors
    /// If the HTTP client cannot be created.
    pub fn new(config: &OidcConfig, clock: Clock) -> Result<Option<Self>, jwks::JwksError> {
        let OidcConfig {
            issuer: Some(issuer),
            client_id: Some(client_id),
            client_secret: Some(client_secret),
            redirect_uri: Some(redirect_uri),
            scopes,
            groups,
            require_auth_time,
        } = config.clone()
        else {
            return Ok(None);
        };
        Ok(Some(Self(Arc::new(Inner {
            http: jwks::client(&issuer)?,
            issuer,
            client_id,
            client_secret,
            redirect_uri,
            scope: format!("openid email profile {}", scopes.join(" "))
                .trim_end()
                .to_owned(),
            groups,
            require_auth_time,
            clock,
            dependency: Dependency::new(DEPENDENCY),
            endpoints: OnceCell::new(),
        }))))
    }

    /// Reads the discovery document, and then reloads the provider's keys periodically. Runs until
    /// it is cancelled.
    pub async fn follow(&self) {
        loop {
            match self.endpoints().await {
                Ok(endpoints) => return endpoints.tokens.follow().await,
                Err(_) => tokio::time::sleep(DISCOVERY_PAUSE).await,
            }
        }
    }

    /// Returns the provider's page for a browser that keeps `secret`. With `reauthenticate`, the
    /// provider asks for the person's credentials even if they are signed in there.
    pub async fn authorization_url(
        &self,
        secret: &Secret,
        reauthenticate: bool,
    ) -> Result<Url, ProviderError> {
        let endpoints = self.endpoints().await?;
        let max_age = if reauthenticate {
            Duration::ZERO
        } else {
            SESSION_LIFETIME
        };
        let proofs = Proofs::new(secret);
        let challenge = ring::digest::digest(&ring::digest::SHA256, proofs.verifier.as_bytes());
        let mut url = endpoints.authorization.clone();
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.0.client_id)
            .append_pair("redirect_uri", &self.0.redirect_uri)
            .append_pair("scope", &self.0.scope)
            .append_pair("state", &proofs.state)
            .append_pair("nonce", &proofs.nonce)
            .append_pair("code_challenge", &URL_SAFE_NO_PAD.encode(challenge))
            .append_pair("code_challenge_method", "S256")
            .append_pair("max_age", &max_age.as_secs().to_string());
        Ok(url)
    }

    /// Redeems the code with which the provider has sent a browser back, and returns who has signed
    /// in.
    pub async fn verify(
        &self,
        secret: &Secret,
        code: &str,
        state: &str,
    ) -> Result<Assertion, ProviderError> {
        let proofs = Proofs::new(secret);
        if !bool::from(state.as_bytes().ct_eq(proofs.state.as_bytes())) {
            return Err(ProviderError::InvalidResponse);
        }
        let endpoints = self.endpoints().await?;
        let response = self.redeem(endpoints, code, &proofs.verifier).await?;
        let token = endpoints
            .tokens
            .verify_as::<IdToken>(&response.id_token)
            .await
            .map_err(|_| unavailable("its signing key is not available yet"))?
            .map_err(ProviderError::InvalidToken)?;
        if !token.was_issued_to(&self.0.client_id) {
            return Err(ProviderError::InvalidToken(TokenFault::AuthorizedParty));
        }
        if token.nonce != proofs.nonce {
            return Err(ProviderError::InvalidToken(TokenFault::Nonce));
        }
        let age = self.age(token.auth_time)?;
        let mut profile = token.profile;
        let userinfo = match self
            .complete(&mut profile, endpoints, &response.access_token)
            .await
        {
            Ok(()) => Ok(()),
            Err(error @ ProviderError::InvalidToken(_)) => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "cannot read the identity provider's UserInfo endpoint");
                Err(UnknownClaim::UserInfoFailed)
            }
        };
        Ok(Assertion {
            group: self.group(&profile, userinfo),
            verified_email: match profile.verification() {
                Some(_) => Ok(profile.verified_email()),
                None => userinfo.map(|()| None),
            },
            name: profile.name,
            issuer: self.0.issuer.clone(),
            subject: profile.sub,
            age,
        })
    }

    /// Returns the first configured group of which the person is a member.
    fn group(
        &self,
        profile: &Profile,
        userinfo: Result<(), UnknownClaim>,
    ) -> Result<Option<GroupRole>, UnknownClaim> {
        if self.0.groups.is_empty() {
            return Ok(None);
        }
        let Some(claim) = &profile.groups else {
            if profile.distributed.get("groups").is_some() {
                return Err(UnknownClaim::GroupsOverage);
            }
            return userinfo.map(|()| None);
        };
        let names = OneOrMany::deserialize(claim).map_err(|_| UnknownClaim::UnreadableGroups)?;
        Ok(self
            .0
            .groups
            .iter()
            .find(|group| names.as_slice().contains(&group.name))
            .cloned())
    }

    async fn endpoints(&self) -> Result<&Endpoints, ProviderError> {
        self.0
            .endpoints
            .get_or_try_init(|| self.discover())
            .await
            .inspect_err(|error| self.0.dependency.record(Err(error)))
    }

    async fn discover(&self) -> Result<Endpoints, ProviderError> {
        let Inner {
            issuer,
            client_id,
            http,
            clock,
            ..
        } = &*self.0;
        let url = format!(
            "{}/.well-known/openid-configuration",
            issuer.trim_end_matches('/')
        );
        let metadata: Metadata = fetch(http.get(url)).await?;
        if metadata.issuer != *issuer {
            return Err(unavailable(
                "its discovery document names another issuer than `oidc.issuer`",
            ));
        }
        let endpoint = |text: &str| {
            secure_url(text).ok_or_else(|| unavailable("one of its endpoints does not use HTTPS"))
        };
        let authorization = endpoint(&metadata.authorization_endpoint)?;
        let token = endpoint(&metadata.token_endpoint)?;
        let userinfo = metadata
            .userinfo_endpoint
            .as_deref()
            .map(endpoint)
            .transpose()?;
        let jwks_uri = endpoint(&metadata.jwks_uri)?;
        self.0.dependency.record(Ok(()));
        let jwks = Jwks::open(jwks_uri.as_str(), DEPENDENCY, KEY_REFRESH, clock.clone())
            .await
            .map_err(unavailable)?;
        Ok(Endpoints {
            authorization,
            token,
            userinfo,
            tokens: Tokens::new(jwks, issuer.clone(), client_id.clone(), clock.clone()),
        })
    }

    /// Exchanges a code for tokens (RFC 6749 §4.1.3).
    async fn redeem(
        &self,
        endpoints: &Endpoints,
        code: &str,
        verifier: &str,
    ) -> Result<TokenResponse, ProviderError> {
        let escape = |text| utf8_percent_encode(text, ESCAPED);
        let body = format!(
            "grant_type=authorization_code&code={}&redirect_uri={}&code_verifier={verifier}",
            escape(code),
            escape(&self.0.redirect_uri),
        );
        let request = self
            .0
            .http
            .post(endpoints.token.clone())
            .basic_auth(
                escape(&self.0.client_id),
                Some(escape(self.0.client_secret.reveal())),
            )
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(body);
        fetch(request).await
    }

    /// Returns the time since the provider has asked for the person's credentials.
    ///
    /// Whoever sits at the browser can remove `max_age` from the URL, so only the token's
    /// `auth_time` counts.
    fn age(&self, auth_time: Option<f64>) -> Result<Duration, ProviderError> {
        if !self.0.require_auth_time {
            return Ok(Duration::ZERO);
        }
        auth_time
            .map(|seconds| {
                self.0
                    .clock
                    .now()
                    .since(Timestamp::from_micros((seconds * 1e6) as i64))
            })
            .filter(|age| *age <= SESSION_LIFETIME + AUTH_TIME_LEEWAY)
            .ok_or(ProviderError::StaleAuthentication)
    }

    /// Adds the claims that a provider may leave out of the ID token, and serve at its UserInfo
    /// endpoint instead (Core §5.4).
    async fn complete(
        &self,
        profile: &mut Profile,
        endpoints: &Endpoints,
        access_token: &str,
    ) -> Result<(), ProviderError> {
        let is_complete = profile.verification().is_some()
            && (profile.groups.is_some() || self.0.groups.is_empty());
        let Some(url) = endpoints.userinfo.as_ref().filter(|_| !is_complete) else {
            return Ok(());
        };
        let userinfo: Profile =
            fetch(self.0.http.get(url.clone()).bearer_auth(access_token)).await?;
        if userinfo.sub != profile.sub {
            return Err(ProviderError::InvalidToken(TokenFault::OtherSubject));
        }
        // An address and its verification must come from the same source.
        if profile.verification().is_none() {
            profile.email = userinfo.email;
            profile.email_verified = userinfo.email_verified;
            profile.xms_edov = userinfo.xms_edov;
        }
        profile.name = profile.name.take().or(userinfo.name);
        profile.groups = profile.groups.take().or(userinfo.groups);
        Ok(())
    }
}

impl IdToken {
    /// Whether this client has asked for the token. One with several audiences must say so in `azp`
    /// (Core §3.1.3.7).
    fn was_issued_to(&self, client_id: &str) -> bool {
        match &self.azp {
            Some(party) => party == client_id,
            None => self.aud.as_slice().iter().all(|party| party == client_id),
        }
    }
}

impl Profile {
    fn verification(&self) -> Option<&Value> {
        self.email_verified.as_ref().or(self.xms_edov.as_ref())
    }

    fn verified_email(&self) -> Option<String> {
        // Amazon Cognito sends the boolean as "true", and Microsoft Entra can send it as "1".
        let is_verified = self
            .verification()
            .is_some_and(|claim| *claim == true || *claim == "true" || *claim == "1");
        self.email.clone().filter(|_| is_verified)
    }
}

/// The values that tie the provider's response to one browser.
struct Proofs {
    state: String,
    nonce: String,
    verifier: String,
}

impl Proofs {
    fn new(secret: &Secret) -> Self {
        let derive = |context| Secret(blake3::derive_key(context, &secret.0)).encode();
        Self {
            state: derive("stanchion 2027-01 oidc state"),
            nonce: derive("stanchion 2027-01 oidc nonce"),
            verifier: derive("stanchion 2027-01 oidc code verifier"),
        }
    }
}

/// Sends a request to the provider, and parses its response. Errors never quote the response,
/// because it can contain tokens.
async fn fetch<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, ProviderError> {
    let response = request
        .header(ACCEPT, "application/json")
        .send()
        .await
        .map_err(|error| ProviderError::Unreachable(jwks::describe(error)))?;
    let status = response.status();
    let body = jwks::read_body(response)
        .await
        .map_err(|_| unavailable("its response is incomplete or too large"))?;
    if status.is_success() {
        return serde_json::from_slice(&body)
            .map_err(|_| unavailable("its response lacks a required field"));
    }
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    Err(match body["error"].as_str() {
        Some("invalid_grant" | "invalid_request") => ProviderError::InvalidResponse,
        Some("invalid_client" | "unauthorized_client") => {
            unavailable("it rejects `oidc.client_id` or `oidc.client_secret`")
        }
        _ => unavailable(format_args!("it has responded with {status}")),
    })
}

fn unavailable(cause: impl std::fmt::Display) -> ProviderError {
    ProviderError::Unavailable(cause.to_string())
}
