//! Responses with products, and their entity tags.

use axum::http::HeaderMap;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG};
use bytes::Bytes;
use stanchion_catalog::{CatalogError, Precondition, Product, Revision};
use stanchion_kernel::Timestamp;
use stanchion_web::conditional::{ETag, Tags, body_hash, required_if_match};
use stanchion_web::problem::Problem;

use crate::routes::caching::{JSON, PRIVATE};
use crate::{CachedProduct, Shop, ShopError, json};

/// Entity tag of a product: the incarnation of the database, the version, the time of the change, and the hash of the body.
pub(super) fn etag(shop: &Shop, product: &CachedProduct) -> ETag {
    let incarnation = shop.host.store.incarnation();
    let version = product.revision.version;
    let hash = product.hash;
    let at = product.revision.updated_at.as_micros();
    ETag::new(format_args!("{incarnation:x}.{version:x}.{at:x}.{hash:x}"))
}

/// Parses an entity tag and ignores its hash; `None` if it is invalid or belongs to another incarnation of the database.
fn revision(shop: &Shop, opaque: &str) -> Option<Revision> {
    let mut parts = opaque.split('.');
    let incarnation = u64::from_str_radix(parts.next()?, 16).ok()?;
    let version = i64::from_str_radix(parts.next()?, 16).ok()?;
    let at = i64::from_str_radix(parts.next()?, 16).ok()?;
    let revision = Revision {
        version,
        updated_at: Timestamp::from_micros(at),
    };
    let is_valid = incarnation == shop.host.store.incarnation() && parts.count() == 1;
    is_valid.then_some(revision)
}

/// Whether a tag of the client can belong to a newer revision than `current`, which comes from a cache.
pub(super) fn may_be_newer(shop: &Shop, tags: &Tags, current: Option<Revision>) -> bool {
    let Tags::List(tags) = tags else {
        return false;
    };
    tags.iter().any(|tag| match (revision(shop, tag), current) {
        (Some(known), Some(current)) => known != current && known.version >= current.version,
        // The product may have been created in the meantime, or the database may have a new incarnation.
        _ => true,
    })
}

/// Reads the precondition of a change from `If-Match`.
///
/// # Errors
/// `precondition-required` without `If-Match`, `bad-request` if it is malformed.
pub(super) fn precondition(shop: &Shop, headers: &HeaderMap) -> Result<Precondition, Problem> {
    Ok(match required_if_match(headers)? {
        Tags::Any => Precondition::Exists,
        tags => Precondition::OneOf(
            tags.listed()
                .into_iter()
                .flatten()
                .filter_map(|tag| revision(shop, tag))
                .collect(),
        ),
    })
}

/// Writes a product with its private attributes. The hash, and so the entity tag, differs from that of the public document.
pub(super) fn for_writer(product: &Product) -> Result<CachedProduct, CatalogError> {
    let json = json(&product.with_private_fields())?;
    Ok(CachedProduct {
        hash: body_hash(&json),
        json,
        revision: product.revision(),
        status: product.status,
        has_private_fields: product.has_private_fields(),
    })
}

/// Returns the headers and the body of the response to a write, which contains the private attributes.
pub(super) fn document(shop: &Shop, product: &Product) -> Result<(HeaderMap, Bytes), ShopError> {
    let document = for_writer(product)?;
    let mut headers = HeaderMap::new();
    headers.insert(CONTENT_TYPE, JSON);
    headers.insert(ETAG, etag(shop, &document).header());
    headers.insert(CACHE_CONTROL, PRIVATE);
    Ok((headers, document.json))
}
