//! Holds back the success of a write until the synchronous standby has it.
//!
//! Many writes can succeed without a commit of their own: a replay, a duplicate job, a second confirmation, a `PUT` that changes nothing.
//! So that no handler can forget one of them, every success waits for a [`Barrier`], unless it shows that it has just committed.

use std::time::Duration;

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use stanchion_store::{Barrier, Store};

use crate::idempotency::REPLAYED;
use crate::problem::Problem;

/// Duration from which a request's own commit is not trusted. If someone cancels a commit that hangs, PostgreSQL reports success.
const SLOW_WRITE: Duration = Duration::from_millis(250);

/// A write whose handler is running.
pub(super) struct PendingWrite<'a> {
    store: &'a Store,
    barrier: Barrier,
    started: Duration,
}

impl<'a> PendingWrite<'a> {
    pub(super) fn begin(store: &'a Store) -> Self {
        Self {
            store,
            barrier: store.barrier(),
            started: store.clock().monotonic(),
        }
    }

    /// Returns the handler's response once it is safe to send, or else a problem.
    pub(super) async fn acknowledge(self, response: Response) -> Response {
        let status = response.status();
        let has_created =
            status == StatusCode::CREATED && !response.headers().contains_key(REPLAYED);
        let is_slow = self.store.clock().monotonic() >= self.started + SLOW_WRITE;
        if !status.is_success() || (has_created && !is_slow) {
            return response;
        }
        let detail = "the database's standby has not confirmed the change; it may or may not have been stored";
        match self.barrier.wait().await {
            Ok(()) => response,
            Err(error) => Problem::from(error).detail(detail).into_response(),
        }
    }
}
