use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use stanchion_catalog::View;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::extract::{ProductPath, ProductRef};
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;

use crate::Storefront;
use crate::problems::ViewProblems;

/// Record a product view
///
/// Send this request when a customer opens a product page. `GET` requests are not counted, because
/// crawlers and caches would distort the numbers. `sort=popular` sorts products by their views. The
/// response is sent once the view is stored, and a retry can count a view twice. While the switch
/// `read-only` is on, the request succeeds but is not counted.
#[utoipa::path(post, path = "/v1/products/{product}/views", tag = "catalog",
    params(ProductPath),
    responses((status = 204, description = "Counted"), ViewProblems))]
pub(crate) async fn count_product_view(
    State(storefront): State<Arc<Storefront>>,
    product: ProductRef,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let view = View {
        product: product.resolve(storefront.shop.catalog()).await?,
        can_read_inactive: can_read_inactive(&caller),
    };
    storefront.count_view(view).await?;
    Ok(StatusCode::NO_CONTENT)
}
