use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::Timestamp;
use stanchion_stock::Adjust;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::Strict;
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::representation::{StockView, change_once};
use crate::Inventory;
use crate::problems::StockProblems;
use crate::routes::extract::Sku;

/// A change of the quantity on hand.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AdjustmentInput)]
pub(crate) struct AdjustmentInput {
    /// Units to add, or to remove if negative; not 0.
    #[schema(
        minimum = -1_000_000_000_000_i64,
        maximum = 1_000_000_000_000_i64,
        example = 25
    )]
    delta: i64,
    /// Code of the location; the default is `default`.
    #[serde(default)]
    #[schema(example = "berlin")]
    location: Option<String>,
    /// Human-readable reason for the change.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 200, example = "delivery 4711")]
    reason: Option<String>,
    /// Time at which the units arrived or left; by default now. It must not be in the future. A
    /// location that was counted at or after this time keeps its `on_hand`, because the count has
    /// already seen the change.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    occurred_at: Option<Timestamp>,
}

/// Adjust a SKU's stock level
///
/// Adds received units, or writes off lost ones. A write-off succeeds even if the units are
/// promised, and ends at 0. With `If-Match`, the stock is changed only if its `ETag` matches. With
/// an `Idempotency-Key`, a retry returns the first response and changes nothing.
#[utoipa::path(post, path = "/v1/stock/{sku}/adjustments", tag = "stock", request_body = AdjustmentInput,
    params(
        ("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "No variant has this SKU (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        StockProblems,
    ))]
pub(crate) async fn adjust_stock(
    State(inventory): State<Arc<Inventory>>,
    Sku(sku): Sku,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<AdjustmentInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/stock/{sku}/adjustments";
    let key = idempotency::key(&caller, route, Some(&sku), &headers, &input.bytes)?;
    let sales = inventory.sales.by(caller.author());
    let change = async |key| {
        let adjust = Adjust {
            delta: input.value.delta,
            location: input.value.location,
            reason: input.value.reason,
            occurred_at: input.value.occurred_at,
            is_correction: false,
            if_version: required_version(inventory.shop.host(), &sku, &headers)?,
            key,
            sku,
        };
        Ok(sales.adjust(adjust).await?)
    };
    change_once(&inventory, key, change).await
}
