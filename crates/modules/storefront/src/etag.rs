//! The entity tags of products and variants. A read hands one out, and a write accepts it in
//! `If-Match`.

use axum::http::HeaderMap;
use stanchion_catalog::{Precondition, Revision};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_shop::Shop;
use stanchion_web::conditional::{ETag, Tags, required_if_match};
use stanchion_web::problem::Problem;

/// Ends the tag of a page in a market or a locale. `If-Match` does not accept it, because saving
/// that page would turn francs into euros, or translations into originals.
const VIEW_SUFFIX: &str = ".view";

/// Entity tag of a product: the incarnation of the database, the revision, and the hash of the
/// body. `If-None-Match` compares all of it, whereas `If-Match` ignores the hash, which also
/// changes with the stock.
pub fn etag(shop: &Shop, revision: Revision, hash: u64) -> ETag {
    etag_of(shop, None, revision, hash)
}

/// Like [`etag`]. The tag of a variant ends with its id, because its reader has not seen the rest
/// of the product.
pub fn etag_of(shop: &Shop, variant: Option<Uuid>, revision: Revision, hash: u64) -> ETag {
    let id = variant.map(|id| format!(".{id}")).unwrap_or_default();
    with_suffix(shop, revision, hash, &id)
}

/// Like [`etag`], for a page in a market or a locale. It works only in `If-None-Match`.
pub(crate) fn view_etag(shop: &Shop, revision: Revision, hash: u64) -> ETag {
    with_suffix(shop, revision, hash, VIEW_SUFFIX)
}

fn with_suffix(shop: &Shop, revision: Revision, hash: u64, suffix: &str) -> ETag {
    let incarnation = shop.host().store.incarnation();
    let version = revision.version;
    let at = revision.updated_at.as_micros();
    ETag::new(format_args!(
        "{incarnation:x}.{version:x}.{at:x}.{hash:x}{suffix}"
    ))
}

/// Parses the entity tag of a product and ignores its hash; `None` if it is invalid or belongs to
/// another incarnation of the database.
fn revision(shop: &Shop, opaque: &str) -> Option<Revision> {
    let mut parts = opaque.split('.');
    let incarnation = u64::from_str_radix(parts.next()?, 16).ok()?;
    let version = i64::from_str_radix(parts.next()?, 16).ok()?;
    let at = i64::from_str_radix(parts.next()?, 16).ok()?;
    let revision = Revision {
        version,
        updated_at: Timestamp::from_micros(at),
    };
    let is_valid = incarnation == shop.host().store.incarnation() && parts.count() == 1;
    is_valid.then_some(revision)
}

/// Whether a tag of the client can belong to a newer revision than `current`, which comes from a
/// cache.
pub(crate) fn may_be_newer(shop: &Shop, tags: &Tags, current: Option<Revision>) -> bool {
    let Tags::List(tags) = tags else {
        return false;
    };
    tags.iter()
        .map(|tag| tag.trim_end_matches(VIEW_SUFFIX))
        .any(|tag| match (revision(shop, tag), current) {
            (Some(known), Some(current)) => known != current && known.version >= current.version,
            // The product may have been created in the meantime, or the database may have a new
            // incarnation.
            _ => true,
        })
}

/// Reads the precondition of a change from `If-Match`. It accepts the tags of the product, and
/// those of `variant`.
///
/// # Errors
/// `precondition-required` without `If-Match`, `bad-request` if it is malformed.
pub fn precondition(
    shop: &Shop,
    headers: &HeaderMap,
    variant: Option<Uuid>,
) -> Result<Precondition, Problem> {
    let id = variant.map(|id| format!(".{id}")).unwrap_or_default();
    Ok(match required_if_match(headers)? {
        Tags::Any => Precondition::Any,
        tags => Precondition::Read(
            tags.listed()
                .into_iter()
                .flatten()
                .filter_map(|tag| revision(shop, tag.strip_suffix(id.as_str()).unwrap_or(tag)))
                .collect(),
        ),
    })
}
