//! Webhook receivers, so that a user of the demo can try webhooks without running a service.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;
use ipnet::IpNet;

use crate::config::Config;

/// Path of the receiver that accepts every event.
pub(crate) const WORKING: &str = "/demo/webhook";
/// Path of the receiver that rejects every event.
pub(crate) const BROKEN: &str = "/demo/broken-webhook";

/// Lets webhooks call this machine, where the receivers and the example shop run. Image downloads
/// have a list of their own.
pub(crate) fn allow_own_machine(config: &mut Config) {
    let mut addresses = vec![
        IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(Ipv6Addr::LOCALHOST),
    ];
    // A server that listens on only one address cannot reach its receivers through another.
    let own = config.server.listen.ip().to_canonical();
    if !own.is_unspecified() && !addresses.contains(&own) {
        addresses.push(own);
    }
    let allowed = &mut config.events.allowed_networks;
    allowed.extend(addresses.into_iter().map(IpNet::from));
}

/// Adds the receivers. They keep nothing.
pub(crate) fn add_to(router: Router) -> Router {
    let reject = async || (StatusCode::UNAUTHORIZED, "invalid signature");
    router
        .route(WORKING, post(async || "received"))
        .route(BROKEN, post(reject))
}
