//! A webhook receiver, so that a user of the demo can try subscriptions without running a service.

use axum::Router;
use axum::routing::post;

const PATH: &str = "/demo/webhook";

/// Returns the URL of the receiver of the server at `base`.
pub(crate) fn url(base: &str) -> String {
    format!("{base}{PATH}")
}

/// Adds the receiver, which accepts every event and keeps nothing.
pub(crate) fn add_to(router: Router) -> Router {
    router.route(PATH, post(async || "received"))
}
