//! The limits of the configuration and of the database.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use stanchion_limiter::backend::Backend;
use stanchion_limiter::registry::Registry;
use stanchion_limiter::{Limit, LimitName, Limiter};
use stanchion_web::{Host, RouteLimit, StoredLimits};

use crate::buckets::{self, SharedBuckets};
use crate::grpc::Rules;
use crate::placement::placing;
use crate::settings::{BackendWord, LimitEntry, LimiterSection};

/// The rate limits of a server.
pub struct LimitsApi {
    /// All limits.
    pub registry: Registry,
    /// The configured limits in front of routes.
    pub route_limits: Vec<RouteLimit>,
    /// The stored limits in front of routes.
    pub stored_limits: StoredLimits,
    /// The rules of the service for Envoy.
    pub(crate) envoy_rules: Rules,
    /// `[limiter]`.
    pub(crate) section: LimiterSection,
    /// The [active limits](LimiterSection::active_limits) of the section.
    pub(crate) configured: Vec<LimitEntry>,
    pub(crate) host: Host,
    pub(crate) shared_buckets: SharedBuckets,
    /// Start of this server, by the monotonic clock.
    pub(crate) opened_at: Duration,
}

impl LimitsApi {
    /// Opens the shared buckets, joins them with the [`local`](buckets::local) ones, and loads all
    /// limits.
    ///
    /// # Errors
    /// If the settings cannot be used, and errors of the database. An unreachable Redis is no
    /// error.
    pub async fn open(
        host: &Host,
        section: &LimiterSection,
        local: Arc<dyn Backend>,
    ) -> anyhow::Result<Self> {
        let (buckets, shared_buckets) = Box::pin(buckets::open(host, section, local)).await?;
        let configured = section.active_limits();
        let mut fixed = Vec::new();
        for entry in &configured {
            let limit = entry.limit();
            let limit = limit.with_context(|| format!("the limit `{}`", entry.name))?;
            fixed.push(limit);
        }
        let limiter = Limiter::timed(buckets, host.clock.clone());
        let stored_limits = StoredLimits::default();
        let placing = placing(section, stored_limits.clone());
        let registry = Registry::placing(&host.store, limiter, fixed, placing);
        registry.reload().await?;
        // The limits of the limiter have their histories.
        let entries = configured.iter().filter(|_| section.enabled);
        let in_front = entries.filter_map(|entry| {
            let limit = registry.limiter().limit(&entry.name.parse().ok()?)?;
            entry.placement().apply_to(limit, section.ipv6_prefix)
        });
        Ok(Self {
            route_limits: in_front.collect(),
            registry,
            host: host.clone(),
            stored_limits,
            envoy_rules: section.rules()?,
            section: section.clone(),
            configured,
            shared_buckets,
            opened_at: host.clock.monotonic(),
        })
    }

    /// Whether a limit is meant for routes instead of checks. Other servers may apply it even if
    /// `limiter.enabled` is false here.
    pub(crate) fn protects_routes(&self, name: &LimitName) -> bool {
        let mut configured = self.configured.iter();
        configured.any(|entry| entry.is_in_front() && entry.name == name.as_str())
            || self.registry.is_placed(name)
    }

    /// Whether each server has its own buckets for a limit of the limiter.
    pub(crate) fn is_local(&self, limit: &Limit) -> bool {
        limit.is_local() || (self.section.backend == BackendWord::Memory && !limit.is_durable())
    }
}
