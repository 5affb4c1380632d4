//! Path parameters.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_web::extract::named;
use stanchion_web::problem::Problem;

/// File name of a rendition in a path. An invalid name returns `not-found`.
pub(crate) struct RenditionName(pub(crate) String);

/// Maximum length of the file name of a rendition.
const MAX_RENDITION_NAME: usize = 100;

impl<S: Send + Sync> FromRequestParts<S> for RenditionName {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-".contains(&byte);
        let can_be = |name: &str| name.len() <= MAX_RENDITION_NAME && name.bytes().all(is_plain);
        let name = named(parts, state, |name| can_be(&name).then_some(name));
        name.await.map(Self)
    }
}
