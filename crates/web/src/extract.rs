//! Extractors for bodies, path parameters and query parameters.

mod query;

use std::str::FromStr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, Path, Request};
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use stanchion_kernel::Uuid;

use crate::body::{self, BodyLimits};
use crate::json;
use crate::module::Module;
use crate::problem::{Problem, ProblemKind};

pub use query::{PageSize, Query, QueryParameters};

/// JSON body, parsed strictly, with its original bytes.
pub struct Strict<T> {
    /// The parsed body.
    pub value: T,
    /// The body as it was sent.
    pub bytes: Bytes,
}

impl<T: DeserializeOwned, M: Module> FromRequest<Arc<M>> for Strict<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, module: &Arc<M>) -> Result<Self, Problem> {
        let bytes = json_body(request, module.host().http.body_limits()).await?;
        Ok(Self {
            value: json::parse(&bytes)?,
            bytes,
        })
    }
}

/// JSON body with a list of raw items. The handler passes each item to [`json::parse`], so that an
/// invalid one does not affect the others.
pub struct Bulk<T>(pub Strict<T>);

impl<T: DeserializeOwned, M: Module> FromRequest<Arc<M>> for Bulk<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, module: &Arc<M>) -> Result<Self, Problem> {
        let limits = module.host().http.body_limits();
        let bytes = json_body(request, limits).await?;
        // A body that is invalid outside of its items gets the same problem as on other routes.
        let value = stanchion_kernel::json::from_slice(&bytes).or_else(|_| json::parse(&bytes))?;
        Ok(Self(Strict { value, bytes }))
    }
}

/// Optional JSON body, parsed like [`Strict`].
pub struct Optional<T> {
    /// The parsed body; `None` if it is empty.
    pub value: Option<T>,
    /// The body as it was sent.
    pub bytes: Bytes,
}

impl<T: DeserializeOwned, M: Module> FromRequest<Arc<M>> for Optional<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, module: &Arc<M>) -> Result<Self, Problem> {
        let (parts, body): (Parts, Body) = request.into_parts();
        let bytes = body::read(&parts.headers, body, module.host().http.body_limits()).await?;
        if bytes.is_empty() {
            return Ok(Self { value: None, bytes });
        }
        require_json(&parts)?;
        Ok(Self {
            value: Some(json::parse(&bytes)?),
            bytes,
        })
    }
}

/// JSON body of a route that needs no credentials. Anyone can send one, so it may have only 4 KiB,
/// which must arrive within two seconds.
pub struct Small<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Small<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body): (Parts, Body) = request.into_parts();
        require_json(&parts)?;
        let bytes = body::read_small(&parts.headers, body).await?;
        Ok(Self(json::parse(&bytes)?))
    }
}

/// JSON Merge Patch (RFC 7396).
pub struct MergePatch(pub serde_json::Value);

impl<M: Module> FromRequest<Arc<M>> for MergePatch {
    type Rejection = Problem;

    async fn from_request(request: Request, module: &Arc<M>) -> Result<Self, Problem> {
        let bytes = json_body(request, module.host().http.body_limits()).await?;
        Ok(Self(json::parse(&bytes)?))
    }
}

async fn json_body(request: Request, limits: BodyLimits) -> Result<Bytes, Problem> {
    let (parts, body): (Parts, Body) = request.into_parts();
    require_json(&parts)?;
    body::read(&parts.headers, body, limits).await
}

/// The method decides, so that all `PATCH` routes accept the same media types.
fn require_json(parts: &Parts) -> Result<(), Problem> {
    let types: &[&str] = if parts.method == Method::PATCH {
        &["application/merge-patch+json", "application/json"]
    } else {
        &["application/json"]
    };
    require_media_type(&parts.headers, types)
}

/// Rejects a body with another media type.
pub fn require_media_type(headers: &HeaderMap, types: &[&'static str]) -> Result<(), Problem> {
    let (essence, parameters) = media_type(headers);
    let utf8 = parameters
        .split(';')
        .filter_map(|parameter| parameter.trim().split_once('='))
        .filter(|(name, _)| name.eq_ignore_ascii_case("charset"))
        .all(|(_, charset)| charset.trim_matches('"').eq_ignore_ascii_case("utf-8"));
    if utf8 && types.contains(&essence.as_str()) {
        return Ok(());
    }
    Err(
        Problem::new(ProblemKind::UNSUPPORTED_MEDIA_TYPE).detail(format!(
            "the media type must be {} with UTF-8",
            types.join(" or ")
        )),
    )
}

/// Media type of the body in lower case, and its parameters.
pub fn media_type(headers: &HeaderMap) -> (String, &str) {
    let given = headers
        .get(CONTENT_TYPE)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default();
    let (essence, parameters) = given.split_once(';').unwrap_or((given, ""));
    (essence.trim().to_ascii_lowercase(), parameters)
}

/// Id in a path. An invalid id returns `not-found`.
pub struct Id(pub Uuid);

impl<S: Send + Sync> FromRequestParts<S> for Id {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let id = Path::<Uuid>::from_request_parts(parts, state).await;
        id.map(|Path(id)| Self(id))
            .map_err(|_| Problem::new(ProblemKind::NOT_FOUND))
    }
}

/// Name in a path, for example of a queue. An invalid name returns `not-found`.
pub struct Named<T>(pub T);

impl<T: FromStr, S: Send + Sync> FromRequestParts<S> for Named<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let name = named(parts, state, |name| name.parse().ok());
        name.await.map(Self)
    }
}

/// Parses the text in a path; `not-found` if it is invalid.
pub async fn named<S: Send + Sync, T>(
    parts: &mut Parts,
    state: &S,
    read: impl FnOnce(String) -> Option<T>,
) -> Result<T, Problem> {
    let text = Path::<String>::from_request_parts(parts, state).await;
    text.ok()
        .and_then(|Path(text)| read(text))
        .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}

/// Query parameters as text, in their original order. Prefer [`Query`], which parses them into a
/// struct.
pub struct Parameters(Vec<(String, String)>);

impl<S: Send + Sync> FromRequestParts<S> for Parameters {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let bad = |why: &str| Problem::new(ProblemKind::BAD_REQUEST).detail(why);
        let axum::extract::Query(pairs) =
            axum::extract::Query::<Vec<(String, String)>>::try_from_uri(&parts.uri)
                .map_err(|_| bad("the query string is invalid"))?;
        // PostgreSQL cannot store NUL characters. It gets only the words of a search text.
        if pairs
            .iter()
            .any(|(name, value)| name.contains('\0') || (name != "q" && value.contains('\0')))
        {
            return Err(bad("the query contains a NUL character"));
        }
        Ok(Self(pairs))
    }
}

/// Largest `limit` of a list.
pub(crate) const MAX_LIMIT: u32 = 200;

impl IntoIterator for Parameters {
    type Item = (String, String);
    type IntoIter = std::vec::IntoIter<Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

/// Sets a parameter, and rejects duplicates.
pub fn once<T>(place: &mut Option<T>, name: &str, value: T) -> Result<(), Problem> {
    match place.replace(value) {
        None => Ok(()),
        Some(_) => Err(duplicate(name)),
    }
}

/// Parses a numeric parameter.
pub fn number(name: &str, value: &str) -> Result<u32, Problem> {
    value.parse().map_err(|_| {
        Problem::new(ProblemKind::BAD_REQUEST)
            .detail(format!("`{name}` must be a positive integer"))
    })
}

/// Parses a boolean parameter.
pub fn boolean(name: &str, value: &str) -> Result<bool, Problem> {
    value.parse().map_err(|_| {
        Problem::new(ProblemKind::BAD_REQUEST).detail(format!("`{name}` must be `true` or `false`"))
    })
}

fn duplicate(name: &str) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(format!("duplicate parameter `{name}`"))
}

/// Error for an unknown parameter. The middleware returns it for any that the route does not
/// declare, so a handler needs it only for the last arm of a `match`.
pub fn unknown(name: &str) -> Problem {
    let shown: String = name.chars().filter(|c| !c.is_control()).take(64).collect();
    Problem::new(ProblemKind::BAD_REQUEST).detail(format!("unknown parameter `{shown}`"))
}
