use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_stock::{Adjust, StockRow};
use utoipa::ToSchema;

use super::representation::{StockView, demanded_version};
use crate::app::App;
use crate::auth::Caller;
use crate::describe::{IdempotencyKey, StockProblems};
use crate::extract::{Sku, Strict};
use crate::idempotency;
use crate::problem::Problem;

/// A change of the quantity on hand.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Adjustment)]
pub(crate) struct AdjustmentInput {
    /// Units to add, or to remove if negative; not 0.
    #[schema(
        minimum = -1_000_000_000_000_i64,
        maximum = 1_000_000_000_000_i64,
        example = 25
    )]
    delta: i64,
    /// The reason of the change, for people.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 200, example = "delivery 4711")]
    reason: Option<String>,
}

/// Adjust the stock level of a SKU
///
/// Adds received units or corrects `on_hand`, which cannot be lower than the number of reserved units. With `If-Match`, the stock
/// is changed only if its `ETag` matches. With an `Idempotency-Key`, a retry returns the first response and changes nothing.
#[utoipa::path(post, path = "/v1/stock/{sku}/adjustments", tag = "stock", request_body = AdjustmentInput,
    params(
        ("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64),
        IdempotencyKey,
        ("If-Match" = Option<String>, Header, description = "`ETag` of the version to change",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "No product has this SKU (`not-found`)", body = crate::problem::ProblemSchema,
            content_type = "application/problem+json"),
        StockProblems,
    ))]
pub(crate) async fn adjust_stock(
    State(app): State<App>,
    Sku(sku): Sku,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<AdjustmentInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/stock/{sku}/adjustments";
    let key = idempotency::key(&caller, route, Some(&sku), &headers, &input.bytes)?;
    let change = async |key| {
        let adjust = Adjust {
            delta: input.value.delta,
            reason: input.value.reason,
            if_version: demanded_version(&app, &headers)?,
            key,
            sku,
        };
        let row = app.sales.adjust(adjust).await?;
        Ok(StockView::from(row).respond(&app))
    };
    let replay = async |outcome| Ok(StockView::from(StockRow::try_from(outcome)?).respond(&app));
    idempotency::once_in_stock(&app, key, change, replay).await
}
