use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::Timestamp;
use stanchion_shop::ShopError;
use stanchion_stock::Configure;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::representation::StockView;
use crate::Inventory;
use crate::problems::StockSettingsProblems;
use crate::routes::extract::Sku;

/// Settings of the stock of a SKU. Missing fields keep their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StockPatch {
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    /// stock is reported. With `null`, the SKU follows `/v1/stock-settings` again.
    #[serde(default, deserialize_with = "not_null")]
    #[expect(
        clippy::option_option,
        reason = "a merge patch tells a missing field from `null`"
    )]
    #[schema(
        value_type = Option<i64>,
        minimum = 0,
        maximum = 1_000_000_000_000_i64,
        example = 5
    )]
    low_stock: Option<Option<i64>>,
    /// Number of units that may be promised beyond the stock; 0 allows no backorders. So does
    /// `null`, but an import may then allow them.
    #[serde(default, deserialize_with = "not_null")]
    #[expect(
        clippy::option_option,
        reason = "a merge patch tells a missing field from `null`"
    )]
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1_000_000_000, example = 20)]
    backorder_limit: Option<Option<i64>>,
    /// Whether `backorder_limit` is a one-time allotment, which falls as units arrive. Otherwise
    /// each delivery makes room for new backorders.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    preorder: Option<bool>,
    /// When you expect the next delivery. Until then, shoppers see it while the SKU is on
    /// backorder. `null` removes it.
    #[serde(default, deserialize_with = "not_null")]
    #[expect(
        clippy::option_option,
        reason = "a merge patch tells a missing field from `null`"
    )]
    #[schema(value_type = Option<String>, format = DateTime)]
    restock_expected_at: Option<Option<Timestamp>>,
    /// Number of available units that new carts cannot take. It does not apply while
    /// `backorder_limit` is above 0. With `null`, the SKU follows `/v1/stock-settings` again.
    #[serde(default, deserialize_with = "not_null")]
    #[expect(
        clippy::option_option,
        reason = "a merge patch tells a missing field from `null`"
    )]
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1_000_000_000_000_i64, example = 2)]
    safety_stock: Option<Option<i64>>,
}

/// Update a SKU's stock settings
///
/// You can set these before the SKU has received any units. Lowering the backorder limit always
/// succeeds. Confirmed backorders stay, and the SKU is short if they exceed the new limit.
#[utoipa::path(patch, path = "/v1/stock/{sku}", tag = "stock",
    request_body(content((StockPatch = "application/merge-patch+json"), (StockPatch = "application/json")),
        description = "Fields to change"),
    params(("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64), OptionalIfMatch),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        StockSettingsProblems,
    ))]
pub(crate) async fn update_stock(
    State(inventory): State<Arc<Inventory>>,
    Sku(sku): Sku,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<StockPatch>,
) -> Result<Response, Problem> {
    let configure = Configure {
        if_version: required_version(inventory.shop.host(), &sku, &headers)?,
        sku,
        low_stock: input.value.low_stock.flatten(),
        resets_low_stock: input.value.low_stock == Some(None),
        backorder_limit: input.value.backorder_limit.flatten(),
        resets_backorder_limit: input.value.backorder_limit == Some(None),
        safety_stock: input.value.safety_stock.flatten(),
        resets_safety_stock: input.value.safety_stock == Some(None),
        preorder: input.value.preorder,
        restock_expected_at: input.value.restock_expected_at.flatten(),
        resets_restock_expected_at: input.value.restock_expected_at == Some(None),
        key: None,
    };
    match inventory
        .sales
        .by(caller.author())
        .configure(configure)
        .await
    {
        Err(ShopError::UnknownSkus(_)) => Err(ProblemKind::NOT_FOUND.into()),
        row => Ok(StockView::from(row?).respond(&inventory)),
    }
}
