//! Holds back the success of a write until the synchronous standby has it.
//!
//! Many writes can succeed without a commit of their own: a replay, a duplicate job, a second confirmation, a `PUT` that changes nothing.
//! And a commit that someone cancels while it waits for the standby looks like a success. So that no handler has to think of this, every
//! response that reports a write as done waits for a [`Barrier`].

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use stanchion_store::Barrier;

use crate::problem::Problem;

/// Returns the handler's response once it is safe to send, or else a problem. The barrier must be from before the handler ran.
pub(super) async fn acknowledge(barrier: Barrier, method: &str, response: Response) -> Response {
    let status = response.status();
    let is_already_deleted = method == "DELETE" && status == StatusCode::NOT_FOUND;
    if !status.is_success() && !is_already_deleted {
        return response;
    }
    let detail =
        "the database's standby has not confirmed the change; it may or may not have been stored";
    match barrier.wait().await {
        Ok(()) => response,
        Err(error) => Problem::from(error).detail(detail).into_response(),
    }
}
