use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::Timestamp;
use stanchion_stock::Transfer;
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

/// A move of units from one location to another.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TransferInput)]
pub(crate) struct TransferInput {
    /// Code of the location that loses the units.
    #[schema(example = "default")]
    from: String,
    /// Code of the location that receives them.
    #[schema(example = "berlin")]
    to: String,
    /// Number of units.
    #[schema(minimum = 1, maximum = 1_000_000_000_000_i64, example = 10)]
    quantity: i64,
    /// Human-readable reason for the transfer.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 200, example = "shipment 17")]
    reason: Option<String>,
    /// Time at which the units moved; by default now. It must not be in the future. A location that
    /// was counted at or after this time keeps its `on_hand`, because the count has already seen
    /// the change.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    occurred_at: Option<Timestamp>,
}

/// Transfer units to another location
///
/// Reservations keep their locations, so moving promised units leaves the first location short.
/// Both movements are stored together or not at all. With an `Idempotency-Key`, a retry returns the
/// first response and changes nothing.
#[utoipa::path(post, path = "/v1/stock/{sku}/transfers", tag = "stock", request_body = TransferInput,
    params(
        ("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "New stock level", body = StockView, headers(
            ("ETag" = String, description = "Current version of the stock level"),
        )),
        (status = 404, description = "The SKU is invalid (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        StockProblems,
    ))]
pub(crate) async fn transfer_stock(
    State(inventory): State<Arc<Inventory>>,
    Sku(sku): Sku,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<TransferInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/stock/{sku}/transfers";
    let key = idempotency::key(&caller, route, Some(&sku), &headers, &input.bytes)?;
    let TransferInput {
        from,
        to,
        quantity,
        reason,
        occurred_at,
    } = input.value;
    let sales = inventory.sales.by(caller.author());
    let change = async |key| {
        let if_version = required_version(inventory.shop.host(), &sku, &headers)?;
        let transfer = Transfer {
            sku,
            from,
            to,
            quantity,
            occurred_at,
            reason,
            if_version,
            key,
        };
        Ok(sales.transfer(transfer).await?)
    };
    change_once(&inventory, key, change).await
}
