//! Idempotency keys of requests: a retry gets the stored response to the first request.

mod fingerprint;

use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_shop::{KeyLookup, KeyedResponse, run_once};
use stanchion_stock::{Outcome, Refusal};
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_store::{StoreError, Tx};

use crate::app::App;
use crate::auth::Caller;
use crate::body::collect;
use crate::problem::{Problem, ProblemKind};

const FIELD: HeaderName = HeaderName::from_static("idempotency-key");
/// Header of a response that was stored by an earlier request.
pub(crate) const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
const MAX_LENGTH: usize = 255;

/// Reads the idempotency key of a request, if it has one.
///
/// `target` is the path parameter of the route: a key that is used with another target, body or `If-Match` is rejected.
///
/// # Errors
/// `bad-request` if the key does not have 1 to 255 visible ASCII characters, or occurs twice.
pub(crate) fn key(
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
    let text = field.to_str().ok().filter(|text| {
        (1..=MAX_LENGTH).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic())
    });
    let (Some(text), None) = (text, fields.next()) else {
        return Err(Problem::new(ProblemKind::BadRequest).detail(
            "`Idempotency-Key` must have 1 to 255 visible ASCII characters and occur once",
        ));
    };
    Ok(Some(IdempotencyKey {
        caller: caller.key(),
        route: route.to_owned(),
        key: text.to_owned(),
        fingerprint: fingerprint::of(target, headers, body),
    }))
}

/// Runs `write`, and with a key at most once: a retry gets the stored response.
///
/// `write` gets a transaction if there is a key, and must then write in it.
pub(crate) async fn once(
    app: &App,
    key: Option<IdempotencyKey>,
    write: impl AsyncFnOnce(Option<&mut Tx>) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let Some(key) = key else {
        return write(None).await;
    };
    let write = async |tx: &mut Tx| stored(write(Some(tx)).await?).await;
    match run_once(&app.store, &key, app.surface.idempotency_keep, write).await? {
        KeyedResponse::First(reply) => response(reply),
        KeyedResponse::Repeated(reply) => response(reply).map(replayed),
    }
}

/// Runs a change of stock, unless its key has an outcome. A retry gets the response of `replay`.
pub(crate) async fn once_in_stock(
    app: &App,
    key: Option<IdempotencyKey>,
    change: impl AsyncFnOnce(Option<IdempotencyKey>) -> Result<Response, Problem>,
    replay: impl AsyncFnOnce(Outcome) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let Some(key) = key else {
        return change(None).await;
    };
    match app.sales.look_up(&key).await? {
        KeyLookup::New(_guard) => change(Some(key)).await,
        KeyLookup::Known(Outcome::Refused(Refusal::KeyReused)) => {
            Err(ProblemKind::IdempotencyKeyReused.into())
        }
        KeyLookup::Known(refusal @ Outcome::Refused(_)) => {
            Ok(replayed(replay(refusal).await.into_response()))
        }
        KeyLookup::Known(outcome) => replay(outcome).await.map(replayed),
    }
}

fn replayed(mut response: Response) -> Response {
    response
        .headers_mut()
        .insert(REPLAYED, HeaderValue::from_static("true"));
    response
}

async fn stored(response: Response) -> Result<StoredResponse, Problem> {
    let (parts, body) = response.into_parts();
    let headers = parts.headers.iter();
    let headers: BTreeMap<&str, &str> = headers
        .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)))
        .collect();
    Ok(StoredResponse {
        status: parts.status.as_u16(),
        headers: serde_json::to_string(&headers).unwrap_or_default(),
        body: collect(body).await?.to_vec(),
    })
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
