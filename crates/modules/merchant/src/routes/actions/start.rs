use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::LOCATION;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use stanchion_catalog::history::{ActionInput, ActionView, Selection};
use stanchion_shop::ShopError;
use stanchion_shop::problems::to_problem;
use stanchion_store::Tx;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::describe::IdempotencyKey;
use stanchion_web::extract::Strict;
use stanchion_web::idempotency;
use stanchion_web::problem::Problem;

use crate::problems::{PreviewProblems, StartActionProblems};
use crate::products::actions::preview::ActionPreview;
use crate::{Merchant, WriteOff};

/// Preview a bulk change or an undo
///
/// Counts what would change, shows a sample, and warns of surprising prices and of stock that goes
/// off sale. It writes nothing, and cannot foresee that a cart, an order or a bundle prevents a
/// change.
#[utoipa::path(post, path = "/v1/actions/preview", tag = "catalog", request_body = ActionInput,
    responses((status = 200, description = "The preview", body = ActionPreview), PreviewProblems))]
pub(crate) async fn preview_action(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    input: Strict<ActionInput>,
) -> Result<Json<ActionPreview>, Problem> {
    let selection = select(&merchant, &caller, input.value).await?;
    let max_time = merchant.shop.host().http.max_wait() / 2;
    Ok(Json(
        merchant
            .products
            .preview_action(&selection, max_time)
            .await?,
    ))
}

/// Start a bulk change or an undo
///
/// The action runs in the background, survives a restart, and changes each product once. Poll its
/// URL until `progress.finished` is true, and then list what it has skipped. To restore a deleted
/// product, undo its deletion. `delete` skips products that have units, unless you also have the
/// scope `stock:write`. The undo of an action that has changed stock must have `stock: true`, which
/// requires that scope, or `stock: false`.
///
/// The undo of a running import stops it, and waits for the batch that it is writing. An action
/// stops with a `progress.cancel_reason` if its author loses the right to it.
///
/// Send an `Idempotency-Key`, so that a retry does not raise the prices a second time.
#[utoipa::path(post, path = "/v1/actions", tag = "catalog", request_body = ActionInput, params(IdempotencyKey),
    responses(
        (status = 202, description = "The new action", body = ActionView, headers(
            ("Location" = String, description = "URL of the new resource"),
        )),
        StartActionProblems,
    ))]
pub(crate) async fn start_action(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    headers: HeaderMap,
    input: Strict<ActionInput>,
) -> Result<Response, Problem> {
    let key = idempotency::key(&caller, "POST /v1/actions", None, &headers, &input.bytes)?;
    let selection = select(&merchant, &caller, input.value).await?;
    let response = idempotency::once_for_all_callers(merchant.shop.host(), key, async |tx| {
        let action = start(&merchant, tx, &caller, &selection).await?;
        let location = [(LOCATION, format!("/v1/actions/{}", action.id))];
        Ok((StatusCode::ACCEPTED, location, Json(action)).into_response())
    })
    .await?;
    merchant.products.wake_actions();
    Ok(response)
}

async fn select(
    merchant: &Merchant,
    caller: &Caller,
    input: ActionInput,
) -> Result<Selection, Problem> {
    if input.operation.stock == Some(true) && !caller.scopes.allows(Scope::StockWrite) {
        return Err(forbidden(Scope::StockWrite));
    }
    merchant.shop.check_writable().map_err(to_problem)?;
    let can_write_off = WriteOff::of(caller) == WriteOff::Allowed;
    let shop = merchant.shop.limited_to(caller);
    let selection = shop.catalog().select(input, can_write_off).await;
    selection.map_err(to_problem)
}

/// Stores the action, in the transaction of the request's idempotency key if it has one.
async fn start(
    merchant: &Merchant,
    tx: Option<&mut Tx>,
    caller: &Caller,
    selection: &Selection,
) -> Result<ActionView, ShopError> {
    let catalog = merchant.shop.catalog();
    if let Some(tx) = tx {
        return Ok(catalog.start_run(tx, caller.author(), selection).await?);
    }
    let mut tx = merchant.shop.host().store.begin().await?;
    let action = catalog
        .start_run(&mut tx, caller.author(), selection)
        .await?;
    tx.commit().await?;
    Ok(action)
}
