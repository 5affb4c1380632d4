//! Buckets that servers share by gossip.

use std::sync::Arc;

use stanchion_limiter::backend::Backend;
use stanchion_limiter::{LimiterError, ServerCount};
use stanchion_web::Host;

use crate::settings::LimiterSection;

/// Joins the gossip of the other servers. `servers` is their number.
///
/// # Errors
/// [`LimiterError::Config`] when the configuration is invalid or the address cannot be bound.
#[cfg(feature = "gossip")]
pub(crate) async fn open(
    host: &Host,
    section: &LimiterSection,
    servers: &ServerCount,
) -> Result<Arc<dyn Backend>, LimiterError> {
    use std::time::Duration;

    use stanchion_limiter::backend::{Gossip, GossipConfig, MAX_MEMBERS, Strictness};

    let missing = || LimiterError::Config("`peer_listen` is missing".to_owned());
    let listen = section.peer_listen.ok_or_else(missing)?;
    let advertise = section.peer_address.unwrap_or(listen);
    // The address is unique, so it also serves as the node's name.
    let name = advertise.to_string().replace([':', '[', ']'], "-");
    let defaults = GossipConfig::new(&name, listen, section.peers.clone());
    let config = GossipConfig {
        advertise,
        buckets: section.buckets.min(defaults.buckets),
        nodes: MAX_MEMBERS,
        strict: section.peer_silence_ms.map(|ms| Strictness {
            servers: servers.clone(),
            age: Duration::from_millis(ms),
        }),
        ..defaults
    };
    Ok(Arc::new(Gossip::start(config, host.clock.clone()).await?))
}

/// Rejects the backend: the configuration check already names the missing feature.
#[cfg(not(feature = "gossip"))]
pub(crate) async fn open(
    _host: &Host,
    _section: &LimiterSection,
    _servers: &ServerCount,
) -> Result<Arc<dyn Backend>, LimiterError> {
    let missing = "this build does not include the feature `gossip`".to_owned();
    Err(LimiterError::Config(missing))
}
