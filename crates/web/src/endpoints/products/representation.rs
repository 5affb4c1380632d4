//! Responses with products, and their entity tags.

use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_catalog::{Precondition, Product, Revision, Status};
use stanchion_kernel::Timestamp;
use stanchion_shop::CachedProduct;

use crate::app::App;
use crate::cache_status::WrittenProduct;
use crate::conditional::{ETag, Tags, required_if_match};
use crate::problem::Problem;

pub(super) const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// Entity tag of a product: the incarnation of the database, the version, the time of the change, and the hash of the body.
pub(super) fn etag(app: &App, product: &CachedProduct) -> ETag {
    let incarnation = app.store.incarnation();
    let (version, hash) = (product.revision.version, product.hash);
    let at = product.revision.updated_at.as_micros();
    ETag::new(format_args!("{incarnation:x}.{version:x}.{at:x}.{hash:x}"))
}

/// Parses an entity tag and ignores its hash; `None` if it is invalid or belongs to another incarnation of the database.
fn revision(app: &App, opaque: &str) -> Option<Revision> {
    let mut parts = opaque.split('.');
    let incarnation = u64::from_str_radix(parts.next()?, 16).ok()?;
    let version = i64::from_str_radix(parts.next()?, 16).ok()?;
    let at = i64::from_str_radix(parts.next()?, 16).ok()?;
    let revision = Revision {
        version,
        updated_at: Timestamp::from_micros(at),
    };
    let is_valid = incarnation == app.store.incarnation() && parts.count() == 1;
    is_valid.then_some(revision)
}

/// Whether a tag of the client can belong to a newer revision than `current`, which comes from a cache.
pub(super) fn may_be_newer(app: &App, tags: &Tags, current: Option<Revision>) -> bool {
    let Tags::List(tags) = tags else {
        return false;
    };
    tags.iter().any(|tag| match (revision(app, tag), current) {
        (Some(known), Some(current)) => known != current && known.version >= current.version,
        // The product may have been created in the meantime, or the database may have a new incarnation.
        _ => true,
    })
}

/// Reads the precondition of a change from `If-Match`.
///
/// # Errors
/// `precondition-required` without `If-Match`, `bad-request` if it is malformed.
pub(super) fn precondition(app: &App, headers: &HeaderMap) -> Result<Precondition, Problem> {
    Ok(match required_if_match(headers)? {
        Tags::Any => Precondition::Exists,
        tags => Precondition::OneOf(
            tags.listed()
                .into_iter()
                .flatten()
                .filter_map(|tag| revision(app, tag))
                .collect(),
        ),
    })
}

/// Creates the response to a write of a product.
pub(super) fn respond(app: &App, status: StatusCode, product: &Product) -> Response {
    match CachedProduct::new(product) {
        Ok(document) => {
            let mut response = (status, document.json.clone()).into_response();
            response.extensions_mut().insert(WrittenProduct(product.id));
            let headers = response.headers_mut();
            headers.insert(CONTENT_TYPE, JSON);
            describe(app, &document, headers);
            response
        }
        Err(error) => {
            tracing::error!(%error, id = %product.id, "cannot write a product as JSON");
            Problem::new(crate::problem::ProblemKind::Internal).into_response()
        }
    }
}

/// Adds `ETag` and `Cache-Control`. Only active products can be stored by shared caches.
pub(super) fn describe(app: &App, product: &CachedProduct, headers: &mut HeaderMap) {
    headers.insert(ETAG, etag(app, product).header());
    let caching = if app.auth.anonymous_read() && product.status == Status::Active {
        app.surface.public_caching.clone()
    } else {
        HeaderValue::from_static("private, no-cache")
    };
    headers.insert(CACHE_CONTROL, caching);
}
