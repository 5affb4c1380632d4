use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::SET_COOKIE;
use axum::response::{AppendHeaders, IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_web::auth::Caller;
use stanchion_web::browser::SecretCookie;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::{Small, Strict};
use stanchion_web::json::not_null;
use stanchion_web::{Problem, Secret};
use utoipa::ToSchema;

use super::people::PersonView;
use super::session::{SessionView, browser_of, require_same_origin, respond, session_of};
use crate::Ops;
use crate::problems::{
    GrantProblems, NotFoundProblems, SignInProblems, people_problem, provider_problem,
};
use crate::sign_in::{Callback, decode_link};

/// Options of a sign-in at the identity provider.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OidcStartInput {
    /// Whether the provider must ask for the person's credentials even if they are signed in there.
    reauthenticate: bool,
}

/// A sign-in that continues at the identity provider.
#[derive(Serialize, ToSchema)]
pub(crate) struct OidcStart {
    /// The provider's page. It sends the browser on to `oidc.redirect_uri`, with `code` and `state`
    /// in the query.
    url: String,
}

/// The identity provider's response.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OidcSessionInput {
    /// The query parameter `code`.
    code: String,
    /// The query parameter `state`.
    state: String,
    /// Token of an invitation or a reset link, which links its person to the account. The two must
    /// have the same email address.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    token: Option<String>,
}

/// The identity provider's response for the account to link.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OidcLinkInput {
    /// The query parameter `code`.
    code: String,
    /// The query parameter `state`.
    state: String,
}

/// Begin a sign-in at the identity provider
///
/// The response sets a cookie, with which only this browser can finish the sign-in, within 15
/// minutes. Without a provider, it is 404.
#[utoipa::path(post, path = "/v1/oidc/start", tag = "people", request_body = OidcStartInput, responses(
    (status = 200, description = "Where to continue", body = OidcStart),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn start_oidc_sign_in(
    State(ops): State<Arc<Ops>>,
    headers: HeaderMap,
    input: Small<OidcStartInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let secret = Secret(ops.host.entropy.bytes());
    let url = ops
        .sign_in
        .provider()?
        .authorization_url(&secret, input.0.reauthenticate)
        .await
        .inspect_err(|error| tracing::info!(%error, "sign-in failed"))
        .map_err(|error| provider_problem(&error))?;
    let cookie = SecretCookie::OIDC.set(&headers, &secret);
    Ok(([(SET_COOKIE, cookie)], Json(OidcStart { url: url.into() })).into_response())
}

/// Sign in with the identity provider's response
///
/// A response that is invalid, used or meant for another browser gets 403, and so does an account
/// that is neither linked to a person nor in one of `oidc.groups`. The session of a group's member
/// ends after one hour, and cannot be extended.
#[utoipa::path(post, path = "/v1/oidc/session", tag = "people", request_body = OidcSessionInput, responses(
    (status = 201, description = "The session", body = SessionView),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn create_oidc_session(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<OidcSessionInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let OidcSessionInput { code, state, token } = input.0;
    let invitation = token.as_deref().map(decode_link).transpose()?;
    let callback = callback_of(code, state, &headers);
    let session = ops
        .sign_in
        .with_provider(
            callback,
            invitation.as_ref(),
            &browser_of(&caller, &headers),
            &caller,
        )
        .await?;
    let device = ops.sign_in.provider_device_cookie(&session.person);
    let cookies = AppendHeaders([
        (SET_COOKIE, SecretCookie::OIDC.delete(&headers)),
        (SET_COOKIE, SecretCookie::OIDC_DEVICE.set(&headers, &device)),
    ]);
    Ok((cookies, respond(&ops, &headers, session)).into_response())
}

/// Link your account at the identity provider
///
/// You must have signed in within the last ten minutes. Your password keeps working. You get 403 if
/// you have already linked an account, or if the provider does not confirm that this one has your
/// email address.
#[utoipa::path(post, path = "/v1/oidc/link", tag = "people", request_body = OidcLinkInput, responses(
    (status = 200, description = "The person", body = PersonView),
    ContentProblems,
    GrantProblems,
    NotFoundProblems,
))]
pub(crate) async fn link_oidc_account(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<OidcLinkInput>,
) -> Result<Response, Problem> {
    session_of(&caller)?;
    // The code works only once, so a session that is too old must hear of it first.
    ops.people
        .check_recent(&caller)
        .await
        .map_err(people_problem)?;
    let OidcLinkInput { code, state } = input.value;
    let callback = callback_of(code, state, &headers);
    let person = ops.sign_in.link_account(callback, &caller).await?;
    let used = [(SET_COOKIE, SecretCookie::OIDC.delete(&headers))];
    Ok((used, Json(PersonView::from(person))).into_response())
}

fn callback_of(code: String, state: String, headers: &HeaderMap) -> Callback {
    Callback {
        code,
        state,
        secret: SecretCookie::OIDC.read(headers),
        device: SecretCookie::OIDC_DEVICE.read(headers),
    }
}
