//! Webhook receivers, so that a user of the demo can try webhooks without running a service.

use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;
use stanchion_events::Plan;

/// Path of the receiver that accepts every event.
pub(crate) const WORKING: &str = "/demo/webhook";
/// Path of the receiver that rejects every event.
pub(crate) const BROKEN: &str = "/demo/broken-webhook";

/// Lets webhooks call the receivers of the server at `base`, although its address is not public.
pub(crate) fn allow(events: &mut Plan, base: &str) {
    for path in [WORKING, BROKEN] {
        events.allow_own_receiver(format!("{base}{path}"));
    }
}

/// Adds the receivers. They keep nothing.
pub(crate) fn add_to(router: Router) -> Router {
    let reject = async || (StatusCode::UNAUTHORIZED, "invalid signature");
    router
        .route(WORKING, post(async || "received"))
        .route(BROKEN, post(reject))
}
