//! The ways to share a limit. To add one, add a value here, and start its stores in `stores.rs`.

use std::fmt;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use serde::{Deserialize, Serialize};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::ServerCount;
use stanchion_limiter::backend::{
    Backend, Gossip, GossipConfig, Leased, LeasedConfig, Redis, RedisAddress, RedisConfig,
};
use stanchion_limiter::lease::Terms;

use super::plan::{Plan, Protection, StoreAddress};

/// A way to share a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Way {
    Central,
    Cluster,
    Leases,
    Gossip,
}

/// Parts of the hot bucket in a cluster.
pub(super) const PARTS: u16 = 8;
/// Hash tags of a cluster.
const TAGS: u16 = 16;
/// Time for which a lease should last. Its lifetime is at least twice as long.
const HORIZON: Duration = Duration::from_secs(1);
/// Ending leases are returned this often in the lifetime of a lease.
const RETURNS_PER_LIFETIME: u32 = 4;

impl Way {
    pub(super) const ALL: [Self; 4] = [Self::Central, Self::Cluster, Self::Leases, Self::Gossip];
    /// Ways that use a Redis with a replica.
    pub(super) const REPLICATED: [Self; 2] = [Self::Central, Self::Leases];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Central => "central",
            Self::Cluster => "cluster",
            Self::Leases => "leases",
            Self::Gossip => "gossip",
        }
    }

    /// Parts of the hot bucket.
    pub(super) fn parts(self) -> u16 {
        match self {
            Self::Cluster => PARTS,
            Self::Central | Self::Leases | Self::Gossip => 1,
        }
    }

    /// Whether it guarantees that nothing is admitted beyond the limit.
    pub(super) fn is_exact(self) -> bool {
        self != Self::Gossip
    }

    /// The way to check its buckets without leases; `None` without a store.
    pub(super) fn without_leases(self) -> Option<Self> {
        match self {
            Self::Central | Self::Leases => Some(Self::Central),
            Self::Cluster => Some(Self::Cluster),
            Self::Gossip => None,
        }
    }

    /// Creates the backend of one server.
    pub(super) async fn open(self, plan: &Plan, clock: &Clock) -> anyhow::Result<Arc<dyn Backend>> {
        let clock = clock.clone();
        Ok(match self {
            Self::Central | Self::Cluster => Arc::new(redis(self, plan, clock).await?),
            Self::Leases => leases(redis(self, plan, clock.clone()).await?, plan, clock)?,
            Self::Gossip => Arc::new(Gossip::start(gossip(plan)?, clock).await?),
        })
    }
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.title())
    }
}

async fn redis(way: Way, plan: &Plan, clock: Clock) -> anyhow::Result<Redis> {
    let place = match &plan.store {
        StoreAddress::Single(url) => RedisAddress::Single(url.clone()),
        StoreAddress::Sentinel { urls, name } => RedisAddress::Sentinel {
            urls: urls.clone(),
            name: name.clone(),
            username: None,
            password: None,
        },
        StoreAddress::Cluster(urls) => RedisAddress::Cluster { urls: urls.clone() },
        StoreAddress::None => bail!("the plan has no store"),
    };
    let config = RedisConfig {
        prefix: plan.prefix.clone(),
        tags: TAGS,
        quarantine: (plan.protection == Protection::Fenced).then_some(plan.quarantine),
        acknowledged_by: u32::from(plan.protection == Protection::Acknowledged),
        longest_lease: if way == Way::Leases {
            plan.lease
        } else {
            Duration::ZERO
        },
        ..RedisConfig::new(place)
    };
    Ok(Redis::connect(config, clock, &Entropy::system()).await?)
}

fn gossip(plan: &Plan) -> anyhow::Result<GossipConfig> {
    let listen = plan.peers.get(usize::from(plan.index)).copied();
    let listen = listen.context("the plan has too few peers")?;
    let others = plan.peers.iter().filter(|peer| **peer != listen);
    let seeds = others.map(ToString::to_string).collect();
    Ok(GossipConfig::new(
        &format!("server-{}", plan.index),
        listen,
        seeds,
    ))
}

fn leases(redis: Redis, plan: &Plan, clock: Clock) -> anyhow::Result<Arc<dyn Backend>> {
    let servers = NonZeroU16::new(plan.servers).context("the plan has no servers")?;
    let config = LeasedConfig {
        terms: Terms {
            servers: ServerCount::new(servers),
            horizon: HORIZON,
            lifetime: plan.lease,
            ..LeasedConfig::default().terms
        },
        ..LeasedConfig::default()
    };
    let ids = Ids::new(clock.clone(), Entropy::system());
    let leased = Leased::new(Arc::new(redis), config, clock, ids)?;
    let returning = leased.clone();
    let every = plan.lease / RETURNS_PER_LIFETIME;
    // The task ends with the process.
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(every).await;
            if let Err(error) = returning.give_back_ending().await {
                eprintln!("ending leases cannot be returned: {error}");
            }
        }
    });
    Ok(Arc::new(leased))
}
