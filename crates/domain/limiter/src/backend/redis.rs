mod batch;
mod batch_sender;
mod config;
mod connection;
mod detection;
mod failover_status;
mod probe;
mod script;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use stanchion_kernel::observe::breaker;
use stanchion_kernel::{Clock, Entropy, Timestamp};
use tokio::sync::Mutex;
use tokio::task::AbortHandle;

use super::calls::{CallQueue, breaker_config, unavailable};
use super::{Backend, LeaseRequest, LendResult, Lender, MAX_LIFETIME, Settled, all_differ};
use crate::model::MAX_COST;
use crate::operation::{BucketRef, Operation, Response};
use crate::overflow::stable_hash;
use crate::{Check, Decision, Fallback, Initial, Limit, LimiterError};
use batch_sender::{BatchSender, SharedCalls};
use connection::Connection;
use probe::{Probe, Seen};

pub use config::RedisConfig;
pub use failover_status::{FailoverStatus, Promise};
pub use stanchion_redis::RedisAddress;

/// Buckets in a Redis server, with or without replicas, or in a Redis Cluster.
///
/// A Lua script makes all decisions by Redis's clock, and each run handles a batch of calls.
///
/// A promoted replica may not know about the latest spent tokens. So each promotion starts a new
/// *epoch*, in which all buckets stay empty for a short [quarantine](RedisConfig::quarantine) and
/// no token can be spent twice. [`Redis::failover_status`] tells whether your Redis settings
/// guarantee this. A [managed](FailoverStatus::is_managed) Redis keeps its buckets instead.
#[derive(Debug)]
pub struct Redis {
    config: RedisConfig,
    /// One queue and circuit breaker for each hash tag, so that an unavailable node does not block
    /// the others.
    queues: Vec<CallQueue>,
    seen: Seen,
    tasks: Vec<AbortHandle>,
    turn: AtomicU16,
    /// Part of each bucket from which this server takes leases. They must return to the same part.
    lending_part: u16,
}

impl Redis {
    /// Connects. While Redis is unreachable, calls fail with [`LimiterError::Unavailable`].
    ///
    /// # Errors
    /// [`LimiterError::Config`] when the configuration is invalid, Redis rejects the credentials,
    /// or it is too old.
    pub async fn connect(
        config: RedisConfig,
        clock: Clock,
        entropy: &Entropy,
    ) -> Result<Self, LimiterError> {
        config.check()?;
        let seen = Seen::default();
        let lending_part = u16::from_le_bytes(entropy.bytes());
        let mut tasks = Vec::new();
        let tags = config.tags();
        let room = config.queue.div_ceil(usize::from(tags));
        // The client of a cluster shares one connection to each node.
        let connections = if tags > 1 { 1 } else { config.connections };
        let connection = Connection::new(&config, &clock)?;
        let mut queues = Vec::with_capacity(usize::from(tags));
        for tag in 0..tags {
            let breaker = breaker("redis", breaker_config(config.reply_within), &clock);
            let (queue, waiting) = CallQueue::new(room, config.reply_within, breaker, &clock);
            let calls = Arc::new(SharedCalls {
                waiting: Mutex::new(waiting),
                epoch_key: config.epoch_key(tag),
                config: config.clone(),
                seen: seen.clone(),
            });
            for _ in 0..connections {
                let another = connection.another(&config, &clock)?;
                let sender = BatchSender::new(Arc::clone(&calls), another);
                tasks.push(tokio::spawn(sender.run()).abort_handle());
            }
            queues.push(queue);
        }
        let own_connection = Connection::new(&config, &clock)?;
        let mut probe = Probe::new(own_connection, &config, queues.clone(), seen.clone());
        match probe.inspect().await {
            // Redis can start later.
            Err(LimiterError::Unavailable(_)) => {}
            inspected => inspected?,
        }
        tasks.push(tokio::spawn(watch(probe, config.probe_every)).abort_handle());
        Ok(Self {
            config,
            queues,
            seen,
            tasks,
            turn: AtomicU16::new(lending_part),
            lending_part,
        })
    }

    /// Returns what the current Redis settings guarantee during a failover; `None` until Redis has
    /// been reached.
    #[must_use]
    pub fn failover_status(&self) -> Option<FailoverStatus> {
        self.seen.get()
    }

    /// Reads how long the Sentinels or the cluster wait before they consider a node down. Returns
    /// `None` for a single server, or if there is no response.
    pub async fn detection_time(&self) -> Option<Duration> {
        detection::read(&self.config).await
    }

    fn bound(&self, limit: &Limit) -> u64 {
        let assumed = self.config.assumed_overlap;
        let promise = self.seen.promise();
        // Before the first contact, assume the worst.
        let promise = promise.unwrap_or(Promise::Twice { overlap: None });
        let promise = match promise {
            // Such a limit has no quarantine, so two primaries can serve it for as long.
            Promise::Exact if limit.initial() == Initial::Full => Promise::Twice {
                overlap: Some(self.config.quarantine_after_loss()),
            },
            promise => promise,
        };
        promise.bound(limit, assumed)
    }

    /// Tests whether Redis accepts checks, and returns the time at which its newest epoch began, by
    /// Redis's clock.
    ///
    /// Redis knows every token spent since then, so only a limit that was created later starts with
    /// full buckets.
    ///
    /// # Errors
    /// The same errors that a check would get.
    pub async fn probe(&self) -> Result<Timestamp, LimiterError> {
        let mut latest_us = 0;
        for epoch in probe::take_tokens(&self.config, &self.queues).await? {
            let start_us = epoch
                .0
                .rsplit('-')
                .next()
                .and_then(|start| start.parse().ok());
            latest_us = start_us.unwrap_or(0).max(latest_us);
        }
        Ok(Timestamp::from_micros(latest_us))
    }

    /// Number of parts of each bucket. Only a cluster divides buckets.
    fn parts(&self, limit: &Limit) -> u16 {
        if self.config.tags() > 1 {
            limit.parts()
        } else {
            1
        }
    }

    /// Hash tag and key of a bucket. The same key of several limits has one hash tag, so that one
    /// script run can check them together.
    fn bucket(&self, limit: &Limit, key: &str, part: u16) -> (u16, BucketRef) {
        let prefix = &self.config.prefix;
        let name = limit.namespace();
        let parts = self.parts(limit);
        let divided = (parts > 1).then(|| limit.part(part % parts)).flatten();
        let (limit, part, name) = match &divided {
            Some(divided) => (divided, part % parts, format!("{name}/{}", part % parts)),
            None => (limit, 0, name.to_string()),
        };
        let tag = tag_of(key, part, self.config.tags());
        let bucket = BucketRef {
            key: format!("{prefix}:{{{tag}}}:{name}:{key}"),
            shape: limit.shape(),
            origin: limit.origin().clone(),
            marker: None,
            former_marker: None,
            quota: None,
            receipt: None,
        };
        (tag, bucket)
    }

    /// Divides a postpaid cost among all parts of its bucket, and sends an operation to each.
    async fn call_parts(
        &self,
        check: &Check<'_>,
        operation: fn(BucketRef, u64) -> Operation,
    ) -> Result<Vec<Response>, LimiterError> {
        let parts = self.parts(check.limit());
        // A retry must give each part the same cost.
        let first = check.id().map_or_else(|| self.next_part() % parts, |_| 0);
        let call = |n: u16| {
            let (tag, mut bucket) = self.bucket(check.limit(), check.key(), first + n);
            let name = bucket.key.strip_suffix(check.key()).unwrap_or_default();
            let name = name.trim_end_matches(':');
            let marker = |id| format!("{name}#ids:{id}");
            bucket.marker = check.id().map(marker);
            bucket.former_marker = check.former_id().map(marker);
            let cost = match check.cost() {
                MAX_COST => MAX_COST,
                cost => (cost + u64::from(n)) / u64::from(parts),
            };
            self.call(tag, operation(bucket, cost))
        };
        join_all((0..parts).map(call)).await.into_iter().collect()
    }

    /// The next part of a bucket, in rotation.
    fn next_part(&self) -> u16 {
        self.turn.fetch_add(1, Ordering::Relaxed)
    }

    /// Checks buckets with the same hash tag: all or nothing.
    async fn check_in(
        &self,
        tag: u16,
        checks: &[(&Check<'_>, BucketRef)],
    ) -> Result<Vec<Decision>, LimiterError> {
        let costs = checks.iter();
        let costs = costs.map(|(check, bucket)| (bucket.clone(), check.cost()));
        let mut response = self.call(tag, Operation::Check(costs.collect())).await?;
        for ((check, bucket), level) in checks.iter().zip(&mut response.levels) {
            if !level.holds && self.parts(check.limit()) > 1 {
                // The next attempt goes to another part, which may be empty.
                level.until_held = level.until_held.max(bucket.shape.time_for(check.cost(), 0));
            }
        }
        let limits: Vec<_> = checks.iter().map(|(check, _)| check.limit()).collect();
        fall_back_in_quarantine(&response, &limits)?;
        response.decisions(&limits, |limit| self.bound(limit))
    }

    /// Checks one hash tag after the other. After a denial, taken tokens are returned; if this
    /// fails, they count as spent.
    async fn check_in_turn(
        &self,
        checks: &[Check<'_>],
        tags: &BTreeMap<u16, Vec<(usize, BucketRef)>>,
    ) -> Result<Vec<Decision>, LimiterError> {
        let mut decisions: Vec<Option<Decision>> = vec![None; checks.len()];
        let mut taken: Vec<(u16, usize, &BucketRef)> = Vec::new();
        let mut refusal = None;
        for (tag, buckets) in tags {
            let here: Vec<_> = buckets
                .iter()
                .map(|(n, bucket)| (&checks[*n], bucket.clone()))
                .collect();
            let response = self.check_in(*tag, &here).await;
            let allowed = response
                .as_ref()
                .is_ok_and(|answered| answered.iter().all(|one| one.allowed));
            if allowed {
                taken.extend(buckets.iter().map(|(n, bucket)| (*tag, *n, bucket)));
            }
            match response {
                Ok(answered) => {
                    for ((n, _), decision) in buckets.iter().zip(answered) {
                        decisions[*n] = Some(decision);
                    }
                }
                Err(error) => refusal = Some(error),
            }
            if !allowed {
                self.put_back(checks, &taken, &mut decisions).await;
                break;
            }
        }
        if let Some(error) = refusal {
            return Err(error);
        }
        let asked = checks.iter().zip(decisions);
        Ok(asked
            .map(|(check, decision)| decision.unwrap_or_else(|| Decision::not_asked(check)))
            .collect())
    }

    async fn put_back(
        &self,
        checks: &[Check<'_>],
        taken: &[(u16, usize, &BucketRef)],
        decisions: &mut [Option<Decision>],
    ) {
        for (tag, n, bucket) in taken {
            let cost = checks[*n].cost();
            let refund = Operation::Refund((*bucket).clone(), cost);
            let returned = self.call(*tag, refund).await;
            if let Some(decision) = &mut decisions[*n] {
                decision.allowed = false;
                if returned.is_ok() {
                    decision.remaining += cost;
                }
            }
        }
    }

    /// Sends an operation on buckets with the same hash tag, and waits for the response.
    async fn call(&self, tag: u16, operation: Operation) -> Result<Response, LimiterError> {
        let queue = self.queues.get(usize::from(tag));
        let queue = queue.ok_or_else(|| unavailable("there is no such hash tag"))?;
        queue.call(operation).await
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

/// Reports a quarantine as an outage if the fallbacks can admit the call. Otherwise the denial
/// states the time to wait.
fn fall_back_in_quarantine(response: &Response, limits: &[&Limit]) -> Result<(), LimiterError> {
    if response.is_quarantined
        && limits
            .iter()
            .all(|limit| limit.fallback() != Fallback::Deny)
    {
        return Err(unavailable(
            "Redis is in quarantine after a restart or a failover",
        ));
    }
    Ok(())
}

/// Hash tag of a key and a part.
fn tag_of(key: &str, part: u16, tags: u16) -> u16 {
    let hash = stable_hash(key.bytes().chain(part.to_le_bytes()));
    u16::try_from(hash % u64::from(tags.max(1))).unwrap_or_default()
}

async fn watch(mut probe: Probe, every: Duration) {
    loop {
        tokio::time::sleep(every).await;
        if let Err(error) = probe.inspect().await {
            tracing::debug!(%error, "the probe of Redis has failed");
        }
    }
}

#[async_trait]
impl Backend for Redis {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        let part = self.next_part();
        let mut tags: BTreeMap<u16, Vec<(usize, BucketRef)>> = BTreeMap::new();
        for (n, check) in checks.iter().enumerate() {
            let (tag, bucket) = self.bucket(check.limit(), check.key(), part);
            if check.cost() > bucket.shape.burst() {
                let cost = check.cost();
                let burst = bucket.shape.burst();
                return Err(LimiterError::CostAboveBurst { cost, burst });
            }
            tags.entry(tag).or_default().push((n, bucket));
        }
        let mut all = tags.iter();
        match (all.next(), all.next()) {
            (None, _) => Ok(Vec::new()),
            (Some((tag, buckets)), None) => {
                let here = checks
                    .iter()
                    .zip(buckets.iter().map(|(_, bucket)| bucket.clone()));
                self.check_in(*tag, &here.collect::<Vec<_>>()).await
            }
            _ => self.check_in_turn(checks, &tags).await,
        }
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let limit = check.limit();
        let responses = self.call_parts(&check, Operation::Charge).await?;
        let response = batch::sum(responses, check.cost());
        let response = response.ok_or_else(|| unavailable("Redis sent an invalid response"))?;
        fall_back_in_quarantine(&response, &[limit])?;
        Ok(response.decisions(&[limit], |limit| self.bound(limit))?[0])
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.call_parts(&check, Operation::Refund).await.map(drop)
    }
}

#[async_trait]
impl Lender for Redis {
    async fn lend(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        let limit = request.limit;
        let (tag, bucket) = self.bucket(limit, request.key, self.lending_part);
        let lend = Operation::lend(bucket, request, self.drift())?;
        if request.lifetime > self.config.longest_lease.min(MAX_LIFETIME) {
            return Err(LimiterError::Config(
                "the lease lifetime exceeds `longest_lease`, on which the quarantine depends"
                    .to_owned(),
            ));
        }
        let response = self.call(tag, lend).await?;
        fall_back_in_quarantine(&response, &[limit])?;
        response.lent(limit, self.bound(limit))
    }

    async fn settle(
        &self,
        limit: &Limit,
        key: &str,
        settled: &[Settled],
    ) -> Result<(), LimiterError> {
        let (tag, bucket) = self.bucket(limit, key, self.lending_part);
        let settle = Operation::settle(bucket, settled)?;
        self.call(tag, settle).await.map(drop)
    }
}
