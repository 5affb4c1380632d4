use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::Timestamp;
use stanchion_stock::{OrderLine, Reservation, Return};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::required_version;
use stanchion_web::describe::{IdempotencyKey, OptionalIfMatch};
use stanchion_web::extract::{Id, Strict};
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::step_once;
use crate::problems::ReturnProblems;
use crate::{Inventory, Sales};

/// Shipped units that came back. It has either a `location` or `"restock": false`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReturnInput)]
pub(crate) struct ReturnInput {
    /// The returned units. A bundle comes back with the components that it was sold with.
    #[schema(min_items = 1, max_items = 100)]
    lines: Vec<OrderLine>,
    /// Code of the location that gets the units. It need not be sellable.
    #[serde(default)]
    #[schema(example = "default")]
    location: Option<String>,
    /// `false` if the units go to no location, for example because they are thrown away.
    #[serde(default)]
    restock: Option<bool>,
    /// Time at which the units came back; by default now. It must not be in the future. A location
    /// that was counted at or after this time keeps its `on_hand`, because the count has already
    /// seen the change.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    occurred_at: Option<Timestamp>,
}

/// Record a return
///
/// A line cannot have more units than were shipped and have not come back yet. With an
/// `Idempotency-Key`, a retry returns the first response and changes nothing.
#[utoipa::path(post, path = "/v1/reservations/{id}/returns", tag = "stock", request_body = ReturnInput,
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the reservation"),
        IdempotencyKey,
        OptionalIfMatch,
    ),
    responses(
        (status = 200, description = "The reservation", body = Reservation, headers(
            ("ETag" = String, description = "Version of the reservation, for `If-Match`"),
        )),
        ReturnProblems,
    ))]
pub(crate) async fn return_reservation(
    State(inventory): State<Arc<Inventory>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<ReturnInput>,
) -> Result<Response, Problem> {
    let route = "POST /v1/reservations/{id}/returns";
    let target = id.to_string();
    let key = idempotency::key(&caller, route, Some(&target), &headers, &input.bytes)?;
    let ReturnInput {
        lines,
        location,
        restock,
        occurred_at,
    } = input.value;
    if location.is_some() != restock.unwrap_or(true) {
        let why = "must name where the units go, unless `restock` is false";
        return Err(Problem::invalid("/location", why));
    }
    let lines = super::checked(lines)?;
    let if_version = required_version(inventory.shop.host(), &target, &headers)?;
    let take_return = async |sales: Sales, key| {
        let returned = Return {
            lines,
            location,
            occurred_at,
            if_version,
            key,
        };
        sales.by(caller.author()).take_return(id, returned).await
    };
    step_once(&inventory, &caller, id, key, take_return).await
}
