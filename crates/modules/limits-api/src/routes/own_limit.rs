use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_limiter::LimitName;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Named;
use stanchion_web::problem::Problem;

/// The name in a request's path. An API key that is restricted to other limits gets 403, whether
/// the limit exists or not.
pub(crate) struct OwnLimit(pub(super) LimitName);

impl<S: Send + Sync> FromRequestParts<S> for OwnLimit {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Named(name) = Named::<LimitName>::from_request_parts(parts, state).await?;
        let Ok(caller) = Caller::from_request_parts(parts, state).await;
        caller.require_limit(name.as_str())?;
        Ok(Self(name))
    }
}
