use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::{SET_COOKIE, USER_AGENT};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{AppendHeaders, IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::browser::{SecretCookie, is_cross_origin};
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Small;
use stanchion_web::json::not_null;
use stanchion_web::people::{Browser, Session};
use stanchion_web::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::people::PersonView;
use crate::Ops;
use crate::problems::{NotFoundProblems, SignInProblems};
use crate::sign_in::Attempt;

/// A person's credentials.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SessionInput {
    /// Email address, in upper or lower case.
    email: String,
    /// Current password.
    password: String,
    /// Changes the password, and ends the person's other sessions. It unlinks their account at the
    /// identity provider, and their API keys can no longer manage people or keys.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_length = 15, max_length = 128)]
    new_password: Option<String>,
}

/// A password, and the link that allows setting it.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PasswordInput {
    /// The link's token.
    token: String,
    /// The new password.
    #[schema(min_length = 15, max_length = 128)]
    new_password: String,
}

/// The first owner, and the link that allows creating them.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FirstOwnerInput {
    /// The link's token.
    token: String,
    /// Name, without control characters.
    #[schema(min_length = 1, max_length = 100, example = "Ada Moreno")]
    name: String,
    /// Email address with which the owner signs in.
    #[schema(max_length = 254, example = "ada@shop.example")]
    email: String,
    /// The owner's password.
    #[schema(min_length = 15, max_length = 128)]
    new_password: String,
}

/// An invitation, a reset link, a sign-in link or the link for the first owner.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PasswordLinkInput {
    /// The link's token.
    token: String,
}

/// The account whose password a link can set.
#[derive(Serialize, ToSchema)]
pub(crate) struct PasswordLinkAccount {
    /// Email address with which the person signs in.
    email: String,
}

/// The ways in which people can sign in.
#[derive(Serialize, ToSchema)]
pub(crate) struct SignInMethods {
    /// Whether passwords are accepted.
    password: bool,
    /// Whether an identity provider is configured.
    oidc: bool,
}

/// A new session. Its secret is in a cookie.
#[derive(Serialize, ToSchema)]
#[schema(as = Session)]
pub(crate) struct SessionView {
    /// Send it as `Authorization: Session ID`, together with the cookie. Neither works alone.
    id: String,
    person: PersonView,
}

/// Get the ways to sign in
#[utoipa::path(get, path = "/v1/session/methods", tag = "people",
    responses((status = 200, description = "The ways to sign in", body = SignInMethods)))]
pub(crate) async fn get_sign_in_methods(State(ops): State<Arc<Ops>>) -> Json<SignInMethods> {
    let methods = ops.people.methods();
    Json(SignInMethods {
        password: methods.passwords,
        oidc: methods.issuer.is_some(),
    })
}

/// Sign in
///
/// This is how the console signs a person in; programs use API keys instead. The session ends after
/// two hours unless it is extended. It replaces the session in the request's cookie, which ends.
/// Wrong passwords are rate limited, and pages of other origins get 403. So does every attempt if
/// `auth.passwords` is false.
#[utoipa::path(post, path = "/v1/session", tag = "people", request_body = SessionInput, responses(
    (status = 201, description = "The session", body = SessionView),
    ContentProblems,
    SignInProblems,
))]
pub(crate) async fn create_session(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<SessionInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let SessionInput {
        email,
        password,
        new_password,
    } = input.0;
    let attempt = Attempt {
        email,
        password,
        new_password,
        device: SecretCookie::DEVICE.read(&headers),
        browser: browser_of(&caller, &headers),
    };
    let session = ops.sign_in.with_password(attempt, &caller).await?;
    Ok(respond(&ops, &headers, session))
}

/// Set a password with a link
///
/// This uses up the link and starts a session. A link that is unknown, used or expired gets 404.
#[utoipa::path(post, path = "/v1/password", tag = "people", request_body = PasswordInput, responses(
    (status = 201, description = "The session", body = SessionView),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn set_password(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<PasswordInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let PasswordInput {
        token,
        new_password,
    } = input.0;
    let browser = browser_of(&caller, &headers);
    let session = ops
        .sign_in
        .with_link(&token, Some(&new_password), &browser, &caller)
        .await?;
    Ok(respond(&ops, &headers, session))
}

/// Sign in with a link
///
/// This uses up a link from `stanchion people sign-in-link`, and needs neither a password nor the
/// identity provider. Any other link gets 404.
#[utoipa::path(post, path = "/v1/session/link", tag = "people", request_body = PasswordLinkInput, responses(
    (status = 201, description = "The session", body = SessionView),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn use_sign_in_link(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<PasswordLinkInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let browser = browser_of(&caller, &headers);
    let session = ops
        .sign_in
        .with_link(&input.0.token, None, &browser, &caller)
        .await?;
    Ok(respond(&ops, &headers, session))
}

/// Create the first owner
///
/// This needs the link that `stanchion serve` prints to a terminal while the database has no people
/// and no API keys, and starts a session. Only the process that has printed the link accepts it.
/// Once there is a person or an API key, every link gets 404.
#[utoipa::path(post, path = "/v1/first-owner", tag = "people", request_body = FirstOwnerInput, responses(
    (status = 201, description = "The session", body = SessionView),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn create_first_owner(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<FirstOwnerInput>,
) -> Result<Response, Problem> {
    require_same_origin(&headers)?;
    let FirstOwnerInput {
        token,
        name,
        email,
        new_password,
    } = input.0;
    let browser = browser_of(&caller, &headers);
    let session = ops
        .sign_in
        .as_first_owner(&token, name, &email, &new_password, &browser)
        .await?;
    Ok(respond(&ops, &headers, session))
}

/// Check the link for the first owner
///
/// The link stays valid. One that cannot create the first owner gets 404.
#[utoipa::path(post, path = "/v1/first-owner/check", tag = "people", request_body = PasswordLinkInput, responses(
    (status = 204, description = "The link is valid"),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn check_first_owner_link(
    State(ops): State<Arc<Ops>>,
    headers: HeaderMap,
    input: Small<PasswordLinkInput>,
) -> Result<StatusCode, Problem> {
    require_same_origin(&headers)?;
    ops.sign_in.check_first_owner_link(&input.0.token).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Look up a link's account
///
/// The link stays valid. One that is unknown, used or expired gets 404. The token is in the body,
/// because URLs end up in logs.
#[utoipa::path(post, path = "/v1/password/lookup", tag = "people", request_body = PasswordLinkInput, responses(
    (status = 200, description = "The account", body = PasswordLinkAccount),
    ContentProblems,
    NotFoundProblems,
    SignInProblems,
))]
pub(crate) async fn look_up_password_link(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
    input: Small<PasswordLinkInput>,
) -> Result<Json<PasswordLinkAccount>, Problem> {
    require_same_origin(&headers)?;
    let person = ops.sign_in.look_up_link(&input.0.token, &caller).await?;
    Ok(Json(PasswordLinkAccount {
        email: person.email,
    }))
}

/// Extend your session
///
/// The session then ends in two hours, but at most twelve hours after it began. Other requests do
/// not extend it, because a screen that refreshes itself does not prove that someone is there. The
/// session of a person whose role comes from a group is never extended.
#[utoipa::path(post, path = "/v1/session/extend", tag = "people",
    responses((status = 204, description = "Extended"), NotFoundProblems))]
pub(crate) async fn extend_session(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let session = session_of(&caller)?;
    ops.people.extend_session(session).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sign out
#[utoipa::path(delete, path = "/v1/session", tag = "people",
    responses((status = 204, description = "Signed out"), NotFoundProblems))]
pub(crate) async fn delete_session(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let session = session_of(&caller)?;
    ops.people.sign_out(session, &caller).await?;
    tracing::info!(by = caller.key(), "signed out");
    let cookie = SecretCookie::SESSION.delete(&headers);
    Ok((StatusCode::NO_CONTENT, [(SET_COOKIE, cookie)]).into_response())
}

pub(super) fn browser_of(caller: &Caller, headers: &HeaderMap) -> Browser {
    let user_agent = headers
        .get(USER_AGENT)
        .and_then(|field| field.to_str().ok());
    Browser {
        address: caller.client,
        user_agent: user_agent.map(str::to_owned),
        replaced: SecretCookie::SESSION.read(headers),
    }
}

pub(super) fn session_of(caller: &Caller) -> Result<Uuid, Problem> {
    let detail = "an API key or a token has no session";
    caller
        .session()
        .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND).detail(detail))
}

/// `server.cors_origins` may allow every page to call the API, but none may have its visitors guess
/// passwords.
pub(super) fn require_same_origin(headers: &HeaderMap) -> Result<(), Problem> {
    if is_cross_origin(headers) {
        let detail = "only this server's own pages can sign in";
        return Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail));
    }
    Ok(())
}

pub(super) fn respond(ops: &Ops, request: &HeaderMap, session: Session) -> Response {
    let device = ops.sign_in.device_cookie(&session.person);
    let cookies = AppendHeaders([
        (
            SET_COOKIE,
            SecretCookie::SESSION.set(request, &session.secret),
        ),
        (SET_COOKIE, SecretCookie::DEVICE.set(request, &device)),
    ]);
    let view = SessionView {
        id: session.id.to_string(),
        person: session.person.into(),
    };
    (StatusCode::CREATED, cookies, Json(view)).into_response()
}
