//! Limits of the configuration and of the database.

use std::sync::Arc;

use anyhow::Context as _;
use stanchion_limiter::backend::Backend;
use stanchion_limiter::registry::Registry;
use stanchion_limiter::{Limit, Limiter};
use stanchion_store::Store;
use stanchion_web::RouteLimit;

use crate::commands::Session;
use crate::config::{Callers, LimitEntry, Per};

/// Limits of this server.
pub(crate) struct Limits {
    /// All limits.
    pub(crate) registry: Registry,
    /// Limits in front of routes.
    pub(crate) in_front: Vec<RouteLimit>,
}

/// Loads all limits.
pub(crate) async fn open(
    session: &Session,
    store: &Store,
    buckets: Arc<dyn Backend>,
) -> anyhow::Result<Limits> {
    let section = &session.config.limiter;
    let mut fixed = Vec::new();
    for entry in section.limits.iter().filter(|entry| entry.enabled) {
        let limit = entry.limit(section.backend);
        let limit = limit.with_context(|| format!("the limit `{}`", entry.name))?;
        fixed.push(limit);
    }
    let limiter = Limiter::timed(buckets, session.clock.clone());
    let registry = Registry::new(store, limiter, fixed);
    registry.reload().await?;
    // The limits of the limiter have their histories.
    let entries = section
        .limits
        .iter()
        .filter(|entry| section.enabled && entry.enabled);
    let in_front = entries.filter_map(|entry| {
        let limit = registry.limiter().limit(&entry.name.parse().ok()?)?;
        route_limit(entry, limit, section.ipv6_prefix)
    });
    let in_front = in_front.collect();
    Ok(Limits { registry, in_front })
}

fn route_limit(entry: &LimitEntry, limit: Arc<Limit>, ipv6_prefix: u8) -> Option<RouteLimit> {
    let per = match entry.per {
        Per::Client => stanchion_web::Per::Client { ipv6_prefix },
        Per::Key => stanchion_web::Per::Key,
        Per::Route => stanchion_web::Per::Route,
        Per::Global => stanchion_web::Per::Global,
        Per::Check => return None,
    };
    Some(RouteLimit {
        limit,
        per,
        callers: match entry.callers {
            Callers::Anonymous => stanchion_web::Callers::Anonymous,
            Callers::Authenticated => stanchion_web::Callers::Authenticated,
            Callers::All => stanchion_web::Callers::All,
        },
        routes: entry.routes.clone(),
    })
}
