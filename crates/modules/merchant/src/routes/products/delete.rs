use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use stanchion_shop::extract::{ProductPath, ProductRef};
use stanchion_storefront::etag::precondition;
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::problem::Problem;

use crate::problems::DeleteProblems;
use crate::{Merchant, WriteOff};

/// Delete a product
///
/// Deletes it with all its variants and images. `If-Match` must name its current `version`, so that
/// nobody deletes what they have not seen. The slug and the SKUs can be used again. The stock is
/// written off, so a product that has units at any location also requires the scope `stock:write`.
/// A product cannot be deleted while a variant is in a cart, in an unshipped order or in a bundle
/// of another product.
///
/// For 30 days, you can restore it by undoing the action with `POST /v1/actions`.
#[utoipa::path(delete, path = "/v1/products/{product}", tag = "catalog",
    params(ProductPath, IfMatch),
    responses((status = 204, description = "Deleted"), DeleteProblems))]
pub(crate) async fn delete_product(
    State(merchant): State<Arc<Merchant>>,
    product: ProductRef,
    caller: Caller,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let precondition = precondition(&merchant.shop, &headers, None)?;
    let id = merchant
        .products
        .cache()
        .resolve_for_write(&product)
        .await?;
    merchant
        .products
        .by(caller.author())
        .delete(id, &precondition, WriteOff::of(&caller))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
