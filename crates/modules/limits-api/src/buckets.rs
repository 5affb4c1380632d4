//! Buckets of the limits: in this server's memory, and in the store that all servers share.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::backend::{
    Backend, Database, Leased, LeasedConfig, Lender, Memory, MemoryConfig, NearCache,
    NearCacheConfig, Redis, RedisAddress, RedisConfig, Shadow, Split, WithFallback,
};
use stanchion_limiter::lease::Terms;
use stanchion_limiter::registration::{RENEW_EVERY, Registration};
use stanchion_limiter::{Limit, LimiterError, ServerCount};
use stanchion_web::{FailureLog, Host};

use crate::settings::{BackendWord, LimiterSection};

/// Interval at which ending leases are returned: about four times in their lifetime.
const RETURN_EVERY: Duration = Duration::from_millis(1_250);
/// Interval at which rows of full buckets are deleted.
const PRUNE_EVERY: Duration = Duration::from_secs(60);
/// Interval at which new servers are noticed.
const WATCH_EVERY: Duration = Duration::from_secs(1);
/// Longest wait at the start for a clock of Redis that is ahead.
const CLOCK_AHEAD: Duration = Duration::from_secs(2);
/// Time limit for returning leases when the server stops.
const END_WITHIN: Duration = Duration::from_secs(2);
/// With the required settings of Redis, an old primary stops writing within this time.
const OLD_PRIMARY_WRITES: Duration = Duration::from_secs(3);

/// Buckets in this server's memory. They are empty at first, so create them early in the start.
pub fn local(section: &LimiterSection, clock: &Clock) -> Arc<dyn Backend> {
    let config = memory_config(section);
    Arc::new(Memory::new(config, clock.clone()))
}

/// Opens the shared buckets and joins them with the `local` ones.
///
/// # Errors
/// [`LimiterError::Config`] when the configuration cannot be used. An unreachable Redis does not
/// cause an error.
pub(crate) async fn open(
    host: &Host,
    section: &LimiterSection,
    local: Arc<dyn Backend>,
) -> Result<(Arc<dyn Backend>, SharedBuckets), LimiterError> {
    let store = &host.store;
    let servers = ServerCount::default();
    let registration = Registration::new(store, host.ids.next(), servers.clone());
    if let Err(error) = registration.renew().await {
        tracing::warn!(%error, "cannot register this server yet");
    }
    let database = Arc::new(Database::new(store, section.buckets));
    let mut leased = None;
    let mut lease = |lender: Arc<dyn Lender>| -> Result<Arc<dyn Backend>, LimiterError> {
        if !section.leases {
            return Ok(lender);
        }
        let config = LeasedConfig::default();
        let terms = Terms {
            servers: servers.clone(),
            ..config.terms
        };
        let config = LeasedConfig { terms, ..config };
        let clock = host.clock.clone();
        let ids = host.ids.clone();
        let leases = leased.insert(Leased::new(lender, config, clock, ids)?);
        Ok(Arc::new(leases.clone()))
    };
    let near_cache = |backend| -> Arc<dyn Backend> {
        let config = NearCacheConfig::default();
        Arc::new(NearCache::new(backend, config, host.clock.clone()))
    };
    let with_fallback = |backend| -> Arc<dyn Backend> {
        let config = memory_config(section);
        let clock = host.clock.clone();
        Arc::new(WithFallback::new(backend, config, servers.clone(), clock))
    };
    let shared = match section.backend {
        BackendWord::Memory => None,
        BackendWord::Database => Some(near_cache(lease(database.clone())?)),
        BackendWord::Redis | BackendWord::RedisCluster => {
            let buckets = Arc::new(started_redis(host, section).await?);
            Some(near_cache(lease(buckets)?))
        }
        BackendWord::Gossip => Some(crate::peers::open(host, section, &servers).await?),
    };
    let local = with_fallback(local);
    let mut backend = match shared {
        Some(shared) => Arc::new(Split::new(Limit::is_local, local, with_fallback(shared))),
        None => local,
    };
    if section.backend != BackendWord::Database {
        // The database comes last, so that a flood which another limit denies never reaches it.
        let durable = with_fallback(near_cache(database.clone()));
        backend = Arc::new(Split::new(|limit| !limit.is_durable(), backend, durable));
    }
    let shared = SharedBuckets {
        registration,
        leased,
        database,
    };
    Ok((Arc::new(Shadow::new(backend)), shared))
}

/// Background work for the shared buckets.
#[derive(Clone)]
pub(crate) struct SharedBuckets {
    registration: Registration,
    leased: Option<Leased>,
    database: Arc<Database>,
}

impl SharedBuckets {
    /// Renews the registration of this server, returns ending leases and deletes rows of full
    /// buckets. Never returns.
    ///
    /// None of these waits for the others, because the registration and the leases expire.
    pub(crate) async fn maintain(self) {
        tokio::join!(
            self.renew(),
            self.return_leases(),
            self.prune(),
            self.count_servers()
        );
    }

    async fn count_servers(&self) {
        loop {
            tokio::time::sleep(WATCH_EVERY).await;
            let _renewals_log_errors = self.registration.count_new_servers().await;
        }
    }

    async fn renew(&self) {
        let mut ticks = tokio::time::interval(RENEW_EVERY);
        loop {
            ticks.tick().await;
            if let Err(error) = self.registration.renew().await {
                tracing::warn!(%error, "cannot renew this server's registration");
            }
        }
    }

    async fn return_leases(&self) {
        let Some(leased) = &self.leased else {
            return;
        };
        let mut ticks = tokio::time::interval(RETURN_EVERY);
        let mut log = FailureLog::new("return expiring leases");
        loop {
            ticks.tick().await;
            log.record(leased.give_back_ending().await);
        }
    }

    async fn prune(&self) {
        let mut ticks = tokio::time::interval(PRUNE_EVERY);
        loop {
            ticks.tick().await;
            if let Err(error) = self.database.prune().await {
                tracing::warn!(%error, "cannot delete the rows of full buckets");
            }
        }
    }

    /// Returns all leases, so that other servers can use the tokens immediately, and ends the
    /// registration.
    pub(crate) async fn end(&self) {
        let end = async {
            let returned = match &self.leased {
                Some(leased) => leased.give_back_all().await,
                None => Ok(()),
            };
            self.registration.end().await?;
            anyhow::Ok(returned?)
        };
        match tokio::time::timeout(END_WITHIN, end).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(%error, "cannot return leased tokens or end the registration");
            }
            Err(_) => tracing::warn!("leased tokens were not returned in time"),
        }
    }
}

fn memory_config(section: &LimiterSection) -> MemoryConfig {
    MemoryConfig {
        buckets: section.buckets,
        ..MemoryConfig::default()
    }
}

/// Connects to Redis.
///
/// # Errors
/// [`LimiterError::Config`] when Redis cannot be used with this configuration.
pub async fn redis(
    section: &LimiterSection,
    clock: &Clock,
    entropy: &Entropy,
) -> Result<Redis, LimiterError> {
    let config = redis_config(section);
    Redis::connect(config, clock.clone(), entropy).await
}

/// Connects to Redis and starts its epochs, so that they are older than the new limits of the
/// configuration.
async fn started_redis(host: &Host, section: &LimiterSection) -> Result<Redis, LimiterError> {
    let redis = redis(section, &host.clock, &host.entropy).await?;
    if let Ok(start) = redis.probe().await
        && let Ok(ahead_us) = u64::try_from(start.as_micros() - host.clock.now().as_micros())
    {
        tokio::time::sleep(Duration::from_micros(ahead_us).min(CLOCK_AHEAD)).await;
    }
    Ok(redis)
}

/// Settings of the buckets in Redis.
pub fn redis_config(section: &LimiterSection) -> RedisConfig {
    let is_cluster = section.backend == BackendWord::RedisCluster;
    let place = RedisAddress::new(
        &section.redis_urls,
        section.redis_sentinel.as_deref(),
        is_cluster,
    );
    let may_fail_over = !matches!(place, RedisAddress::Single(_));
    let longest_lease = if section.leases {
        LeasedConfig::default().terms.lifetime
    } else {
        Duration::ZERO
    };
    let config = RedisConfig {
        prefix: section.redis_prefix.clone(),
        acknowledged_by: section.acknowledged_by,
        reply_within: Duration::from_millis(section.redis_timeout_ms),
        longest_lease,
        ..RedisConfig::new(place)
    };
    let overlap = if may_fail_over {
        OLD_PRIMARY_WRITES
    } else {
        Duration::ZERO
    };
    let quarantine = match section.quarantine_ms {
        Some(0) if section.acknowledged_by > 0 => None,
        Some(ms) => Some(Duration::from_millis(ms)),
        None => Some(config.needed_quarantine(overlap)),
    };
    RedisConfig {
        quarantine,
        ..config
    }
}
