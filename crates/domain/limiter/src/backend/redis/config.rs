use std::time::Duration;

use stanchion_redis::{RedisAddress, Timeouts};

use super::failover_status::with_drift;
use crate::LimiterError;
use crate::backend::{DRIFT, MAX_LIFETIME};

/// Configuration of [`Redis`](super::Redis).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RedisConfig {
    /// Address of the Redis server, the Sentinels or the cluster.
    pub place: RedisAddress,
    /// Prefix of all Redis keys: 1 to 64 bytes without braces. Servers that share limits need the
    /// same prefix.
    pub prefix: String,
    /// Number of hash tags over which the buckets are spread in a Redis Cluster, 1 or more. Each
    /// tag has its own epoch. Servers that share limits need the same number. It is ignored without
    /// a cluster.
    pub tags: u16,
    /// Number of concurrent script runs, 1 or more. Without a cluster, each has its own connection.
    pub connections: usize,
    /// Largest number of waiting calls. Further ones fail with [`LimiterError::Unavailable`].
    pub queue: usize,
    /// Largest number of calls in one script run, 1 or more.
    pub batch: usize,
    /// Timeout for a response. The call then fails with [`LimiterError::Unavailable`], and any
    /// tokens that it may have taken count as spent.
    pub reply_within: Duration,
    /// Time limit for connecting.
    pub connect_within: Duration,
    /// Interval at which the settings of Redis are read and a check is tried.
    pub probe_every: Duration,
    /// Time for which all buckets stay empty after a replica is promoted or Redis restarts. Servers
    /// that share limits need the same value.
    ///
    /// It must outlast the time in which the old primary can still admit calls; see
    /// [`RedisConfig::needed_quarantine`]. With `None`, a promotion keeps the buckets, which is
    /// safe if every replica confirms each write (see `acknowledged_by`).
    pub quarantine: Option<Duration>,
    /// Number of replicas that must confirm the taken tokens before a call is answered, using
    /// `WAIT`.
    pub acknowledged_by: u32,
    /// Largest difference between the clocks of the old and the new primary.
    pub clock_error: Duration,
    /// Longest lifetime of leases; zero without leases.
    pub longest_lease: Duration,
    /// Time for which the old and the new primary are assumed to both accept writes, if no Redis
    /// setting limits it. It only affects the reported [`Decision::bound`](crate::Decision::bound).
    pub assumed_overlap: Duration,
}

/// Default configuration for the single server at a URL.
impl<Url: Into<String>> From<Url> for RedisConfig {
    fn from(url: Url) -> Self {
        Self::new(RedisAddress::Single(url.into()))
    }
}

impl RedisConfig {
    /// Creates the default configuration, which has a quarantine after every promotion and restart,
    /// and does not wait for replicas.
    #[must_use]
    pub fn new(place: RedisAddress) -> Self {
        Self {
            place,
            prefix: "stanchion:limiter".to_owned(),
            tags: 64,
            connections: 2,
            queue: 4_096,
            batch: 64,
            reply_within: Duration::from_millis(500),
            connect_within: Duration::from_secs(1),
            probe_every: Duration::from_secs(1),
            quarantine: Some(Duration::from_secs(4)),
            acknowledged_by: 0,
            clock_error: Duration::from_millis(100),
            longest_lease: Duration::ZERO,
            assumed_overlap: Duration::from_secs(60),
        }
    }

    /// Returns the shortest safe quarantine, given that a disconnected primary stops accepting
    /// writes within `old_primary`.
    #[must_use]
    pub fn needed_quarantine(&self, old_primary: Duration) -> Duration {
        with_drift(old_primary + self.after_last_write())
    }

    /// Returns the quarantine that applies when Redis may have lost data.
    ///
    /// This is usually [`RedisConfig::quarantine`]. If that is `None` and replicas confirm each
    /// write, a restart still needs a short one, until earlier responses and leases have expired.
    #[must_use]
    pub fn quarantine_after_loss(&self) -> Duration {
        match self.quarantine {
            None if self.acknowledged_by > 0 => self.needed_quarantine(Duration::ZERO),
            quarantine => quarantine.unwrap_or_default(),
        }
    }

    /// Time after the last write of an old primary until its responses and leases have expired.
    pub(super) fn after_last_write(&self) -> Duration {
        let leases = self.longest_lease.mul_f64(1.0 + DRIFT);
        self.reply_within + self.clock_error + leases
    }

    pub(super) fn timeouts(&self) -> Timeouts {
        Timeouts {
            connect: self.connect_within,
            reply: self.reply_within,
        }
    }

    /// Number of hash tags in use.
    pub(super) fn tags(&self) -> u16 {
        match self.place {
            RedisAddress::Cluster { .. } => self.tags,
            RedisAddress::Single(_) | RedisAddress::Sentinel { .. } => 1,
        }
    }

    /// Key of the epoch of a hash tag.
    pub(super) fn epoch_key(&self, place: u16) -> String {
        format!("{}:{{{place}}}:epoch", self.prefix)
    }

    pub(super) fn check(&self) -> Result<(), LimiterError> {
        let wrong = |what: &str| Err(LimiterError::Config(what.to_owned()));
        if self.prefix.is_empty() || self.prefix.len() > 64 || self.prefix.contains(['{', '}']) {
            return wrong("the prefix must have 1 to 64 bytes and no braces");
        }
        if self.tags == 0 || self.connections == 0 || self.queue == 0 || self.batch == 0 {
            return wrong("tags, connections, queue and batch must be at least 1");
        }
        if self.reply_within.is_zero() || self.probe_every.is_zero() {
            return wrong("`reply_within` and `probe_every` must not be zero");
        }
        if self.longest_lease > MAX_LIFETIME {
            return wrong("the longest lease lifetime must be at most 60 s");
        }
        Ok(())
    }
}
