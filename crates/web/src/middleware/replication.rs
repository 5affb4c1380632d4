//! Holds back the success of a write until the synchronous standby has it, and lets only the
//! primary refuse one.
//!
//! Many writes can succeed without a commit of their own: a replay, a duplicate job, a second
//! confirmation, a `PUT` that changes nothing. And a commit that someone cancels while it waits for
//! the standby looks like a success. So that no handler has to think of this, every response that
//! reports a write as done waits for a [`Barrier`].

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use stanchion_store::Barrier;

use crate::auth::Access;
use crate::problem::Problem;
use crate::route::RouteInfo;

/// Statuses that can depend on stored data, and that a client does not retry. Even the API key can
/// be too new for a standby.
const FINAL_REFUSALS: [StatusCode; 7] = [
    StatusCode::UNAUTHORIZED,
    StatusCode::FORBIDDEN,
    StatusCode::NOT_FOUND,
    StatusCode::CONFLICT,
    StatusCode::GONE,
    StatusCode::PRECONDITION_FAILED,
    StatusCode::UNPROCESSABLE_ENTITY,
];

/// Whether a route needs a barrier. Those of operators must work while the database does not.
pub(super) fn applies_to(route: &RouteInfo) -> bool {
    route.method != "GET" && route.access != Access::Operator
}

/// Returns the handler's response once it is safe to send, or else a problem. The barrier must be
/// from before the handler ran.
pub(super) async fn acknowledge(
    barrier: Barrier,
    route: &RouteInfo,
    response: Response,
) -> Response {
    let status = response.status();
    if FINAL_REFUSALS.contains(&status)
        && let Err(error) = barrier.check_refusal()
    {
        return Problem::from(error).into_response();
    }
    let is_already_deleted = route.method == "DELETE" && status == StatusCode::NOT_FOUND;
    if !route.is_durable || !(status.is_success() || is_already_deleted) {
        return response;
    }
    let detail =
        "the database's standby has not confirmed the change; it may or may not have been stored";
    match barrier.wait().await {
        Ok(()) => response,
        Err(error) => Problem::from(error).detail(detail).into_response(),
    }
}
