use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use stanchion_catalog::View;
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;

use crate::Shop;
use crate::problems::ViewProblems;
use crate::routes::extract::{ProductPath, ProductRef};
use crate::routes::visibility::can_read_inactive;

/// Record a product view
///
/// Send this request when a customer opens a product page. `GET` requests are not counted, because crawlers and caches would distort the
/// numbers. `sort=popular` sorts products by their views. The response is sent once the view is stored, and a retry can count a view twice.
/// While the switch `read-only` is on, the request succeeds but is not counted.
#[utoipa::path(post, path = "/v1/products/{product}/views", tag = "catalog",
    params(ProductPath),
    responses((status = 204, description = "Counted"), ViewProblems))]
pub(crate) async fn count_product_view(
    State(shop): State<Arc<Shop>>,
    product: ProductRef,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let view = View {
        product: shop.products.resolve(&product).await?,
        can_read_inactive: can_read_inactive(&caller),
    };
    shop.products.count_view(view).await?;
    Ok(StatusCode::NO_CONTENT)
}
