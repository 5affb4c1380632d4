use axum::extract::State;
use axum::http::StatusCode;
use stanchion_catalog::View;

use crate::app::App;
use crate::auth::Caller;
use crate::describe::ViewProblems;
use crate::extract::Id;
use crate::problem::Problem;

/// Count a view of a product
///
/// Send this request when a customer opens the page of a product. `GET` requests are not counted, because crawlers and caches would
/// distort the numbers. `sort=popular` sorts products by their views. The response follows the commit. A retry can count a view twice.
#[utoipa::path(post, path = "/v1/products/{id}/views", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the product")),
    responses((status = 204, description = "Counted"), ViewProblems))]
pub(crate) async fn count_product_view(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
) -> Result<StatusCode, Problem> {
    let view = View {
        product: id,
        sees_everything: caller.sees_everything(),
    };
    app.catalog.count_view(view).await?;
    Ok(StatusCode::NO_CONTENT)
}
