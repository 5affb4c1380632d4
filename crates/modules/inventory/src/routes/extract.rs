//! Path parameters.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_catalog::normalize_sku;
use stanchion_stock::MAX_SKU;
use stanchion_web::extract::named;
use stanchion_web::problem::Problem;

/// SKU in a path, normalized. An invalid SKU returns `not-found`.
pub(crate) struct Sku(pub(crate) String);

impl<S: Send + Sync> FromRequestParts<S> for Sku {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let can_be = |sku: &str| sku.chars().count() <= MAX_SKU && !sku.contains('\0');
        let sku = named(parts, state, |sku| {
            Some(normalize_sku(sku)).filter(|sku| can_be(sku))
        });
        sku.await.map(Self)
    }
}
