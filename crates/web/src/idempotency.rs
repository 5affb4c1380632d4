//! Idempotency keys of requests: a retry gets the stored response to the first request.

mod fingerprint;
mod once;

use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_store::{StoreError, Tx};

use crate::auth::Caller;
use crate::body::collect;
use crate::host::Host;
use crate::problem::{Problem, ProblemKind};
use crate::route::RouteInfo;

pub use fingerprint::fingerprint;
pub use once::{KeyedResponse, OnceError, claim_shared, run_once};

const FIELD: HeaderName = HeaderName::from_static("idempotency-key");
/// Header of a response that was stored by an earlier request.
pub(crate) const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
const MAX_LENGTH: usize = 255;

/// Returns whether a request has an idempotency key, valid or not.
pub fn has_key(headers: &HeaderMap) -> bool {
    headers.contains_key(FIELD)
}

/// Rejects an idempotency key that the route would ignore, because its sender believes that a retry
/// is safe.
pub(crate) fn check_supported(route: &RouteInfo, headers: &HeaderMap) -> Result<(), Problem> {
    let is_write = matches!(route.method, "POST" | "PUT" | "PATCH" | "DELETE");
    if !is_write || route.has_idempotency_key || route.is_repeatable || !has_key(headers) {
        return Ok(());
    }
    Err(Problem::new(ProblemKind::BAD_REQUEST).detail(format!(
        "`{}` cannot recognize a retry, so nothing was done; send the request without `Idempotency-Key`, and check its result \
         before you repeat it",
        route.name()
    )))
}

/// Reads the idempotency key of a request, if it has one.
///
/// `target` is the path parameter of the route: a key that is used with another target, body or
/// `If-Match` is rejected.
///
/// # Errors
/// `bad-request` if the key does not have 1 to 255 visible ASCII characters, or occurs twice.
pub fn key(
    caller: &Caller,
    route: &str,
    target: Option<&str>,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Option<IdempotencyKey>, Problem> {
    let mut fields = headers.get_all(FIELD).iter();
    let Some(field) = fields.next() else {
        return Ok(None);
    };
    let text = field.to_str().ok().filter(|text| is_valid(text));
    let (Some(text), None) = (text, fields.next()) else {
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(
            "`Idempotency-Key` must have 1 to 255 visible ASCII characters and occur once",
        ));
    };
    Ok(Some(IdempotencyKey {
        caller: caller.key(),
        route: route.to_owned(),
        key: text.to_owned(),
        fingerprint: fingerprint(target, headers, body),
    }))
}

/// Like [`key`], for an item of a bulk request that stands for a request of `route` with this body.
///
/// # Errors
/// `bad-request` if the key does not have 1 to 255 visible ASCII characters.
pub fn item_key(
    caller: &Caller,
    route: &str,
    text: String,
    body: &[u8],
) -> Result<IdempotencyKey, Problem> {
    if !is_valid(&text) {
        return Err(Problem::new(ProblemKind::BAD_REQUEST)
            .detail("an idempotency key must have 1 to 255 visible ASCII characters"));
    }
    Ok(IdempotencyKey {
        caller: caller.key(),
        route: route.to_owned(),
        key: text,
        fingerprint: fingerprint(None, &HeaderMap::new(), body),
    })
}

fn is_valid(key: &str) -> bool {
    (1..=MAX_LENGTH).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Runs `write`, and with a key at most once: a retry gets the stored response.
///
/// `write` gets a transaction if there is a key, and must then write in it.
///
/// # Errors
/// Those of `write`, `idempotency-key-reused`, `idempotency-in-progress`, and problems of the
/// database.
pub async fn once(
    host: &Host,
    key: Option<IdempotencyKey>,
    write: impl AsyncFnOnce(Option<&mut Tx>) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let Some(key) = key else {
        return write(None).await;
    };
    let write = async |tx: &mut Tx| to_stored(write(Some(tx)).await?).await;
    respond(run_once(host, &key, write).await?)
}

/// Like [`once`], but also refuses a request that another caller has applied with the same key.
///
/// # Errors
/// `already-applied`, and those of [`once`].
pub async fn once_for_all_callers(
    host: &Host,
    key: Option<IdempotencyKey>,
    write: impl AsyncFnOnce(Option<&mut Tx>) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let Some(key) = key else {
        return write(None).await;
    };
    let write = async |tx: &mut Tx| to_stored(write(Some(tx)).await?).await;
    let keyed = once::run_once_for_all_callers(host, &key, write).await?;
    respond(keyed.ok_or(ProblemKind::ALREADY_APPLIED)?)
}

/// Converts a response to its stored form.
///
/// # Errors
/// If its body cannot be read.
pub async fn to_stored(response: Response) -> Result<StoredResponse, Problem> {
    let (parts, body) = response.into_parts();
    Ok(stored(parts.status, &parts.headers, &collect(body).await?))
}

/// Returns the first response, which is marked if the request was a retry.
///
/// # Errors
/// `internal` if the stored response is damaged.
pub fn respond(keyed: KeyedResponse) -> Result<Response, Problem> {
    match keyed {
        KeyedResponse::First(first) => response(first),
        KeyedResponse::Repeated(first) => response(first).map(replayed),
    }
}

impl From<OnceError> for Problem {
    fn from(error: OnceError) -> Self {
        match error {
            OnceError::KeyReused => Self::new(ProblemKind::IDEMPOTENCY_KEY_REUSED),
            OnceError::KeyInUse => Self::new(ProblemKind::IDEMPOTENCY_IN_PROGRESS),
            OnceError::Store(error) => error.into(),
        }
    }
}

/// Marks a response as the stored one of an earlier request.
pub fn replayed(mut response: Response) -> Response {
    response
        .headers_mut()
        .insert(REPLAYED, HeaderValue::from_static("true"));
    response
}

/// Converts the parts of a response to their stored form.
pub fn stored(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> StoredResponse {
    let headers: BTreeMap<&str, &str> = headers
        .iter()
        .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)))
        .collect();
    StoredResponse {
        status: status.as_u16(),
        headers: serde_json::to_string(&headers).unwrap_or_default(),
        body: body.to_vec(),
    }
}

fn response(reply: StoredResponse) -> Result<Response, Problem> {
    let corrupt = || Problem::from(StoreError::Corrupt("a stored response".to_owned()));
    let headers: BTreeMap<String, String> =
        serde_json::from_str(&reply.headers).map_err(|_| corrupt())?;
    let mut response = Response::new(Body::from(reply.body));
    *response.status_mut() = StatusCode::from_u16(reply.status).map_err(|_| corrupt())?;
    for (name, value) in &headers {
        let name = HeaderName::from_bytes(name.as_bytes()).map_err(|_| corrupt())?;
        let value = HeaderValue::from_str(value).map_err(|_| corrupt())?;
        response.headers_mut().insert(name, value);
    }
    Ok(response)
}
