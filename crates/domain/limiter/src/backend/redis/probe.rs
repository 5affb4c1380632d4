//! Regularly reads the settings of Redis, because they can change, and tests whether it accepts
//! checks.

use std::sync::{Arc, Mutex, PoisonError};

use futures_util::future::join_all;
use stanchion_kernel::observe::Dependency;

use super::config::RedisConfig;
use super::connection::Connection;
use super::failover_status::{FailoverStatus, Promise, Setup};
use crate::backend::Epoch;
use crate::backend::calls::CallQueue;
use crate::bucket::Shape;
use crate::operation::{BucketRef, Operation};
use crate::{Initial, LimiterError, Origin, observe};

/// Last known status; `None` before the first contact.
#[derive(Clone, Debug, Default)]
pub(super) struct Seen(Arc<Mutex<Option<FailoverStatus>>>);

impl Seen {
    pub(super) fn get(&self) -> Option<FailoverStatus> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// The promise, for the bound of every decision.
    pub(super) fn promise(&self) -> Option<Promise> {
        let seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.as_ref().map(|status| status.promise)
    }

    /// Whether Redis is [managed](FailoverStatus::is_managed); `None` before the first contact.
    pub(super) fn is_managed(&self) -> Option<bool> {
        let seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.as_ref().map(|status| status.is_managed)
    }

    /// Stores and logs a changed status.
    fn set(&self, status: FailoverStatus) {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if seen.as_ref() == Some(&status) {
            return;
        }
        observe::promise(status.promise);
        for remark in &status.remarks {
            tracing::warn!("a Redis failover can admit more than the limits allow: {remark}");
        }
        *seen = Some(status);
    }
}

/// Takes a token under each hash tag, and returns their epochs.
///
/// A Redis that is out of memory or has a strict ACL still responds to `INFO`, and even runs a
/// script that writes nothing.
pub(super) async fn take_tokens(
    config: &RedisConfig,
    queues: &[CallQueue],
) -> Result<Vec<Epoch>, LimiterError> {
    let calls = queues.iter().zip(0..).map(|(queue, tag)| {
        let bucket = BucketRef {
            key: format!("{}@probe", config.epoch_key(tag)),
            shape: Shape::PROBE,
            origin: Origin {
                initial: Initial::Full,
                ..Origin::default()
            },
            marker: None,
            former_marker: None,
            quota: None,
            receipt: None,
        };
        queue.probe(Operation::Check(vec![(bucket, 1)]))
    });
    let responses = join_all(calls).await.into_iter();
    responses.map(|response| Ok(response?.epoch)).collect()
}

pub(super) struct Probe {
    config: RedisConfig,
    queues: Vec<CallQueue>,
    connection: Connection,
    setup: Setup,
    seen: Seen,
    redis: Dependency,
    /// The epoch of each hash tag at the last successful probe.
    epochs: Vec<Epoch>,
}

impl Probe {
    pub(super) fn new(
        connection: Connection,
        config: &RedisConfig,
        queues: Vec<CallQueue>,
        seen: Seen,
    ) -> Self {
        let setup = Setup {
            quarantine: config.quarantine,
            after_last_write: config.after_last_write(),
            acknowledged_by: config.acknowledged_by,
        };
        Self {
            config: config.clone(),
            queues,
            connection,
            setup,
            seen,
            redis: Dependency::new("redis"),
            epochs: Vec::new(),
        }
    }

    /// Reads the settings and runs the script once.
    ///
    /// # Errors
    /// [`LimiterError::Config`] when a server cannot be used, [`LimiterError::Unavailable`] when it
    /// is unreachable or rejects checks.
    pub(super) async fn inspect(&mut self) -> Result<(), LimiterError> {
        let read = self.read().await;
        self.redis.record(match &read {
            Err(LimiterError::Unavailable(why)) => Err(why),
            Err(error) => Err(error),
            Ok(()) => Ok(()),
        });
        read
    }

    async fn read(&mut self) -> Result<(), LimiterError> {
        let all = self.connection.settings().await?;
        let mut worst: Option<FailoverStatus> = None;
        for settings in &all {
            settings.refuse_old()?;
            let status = settings.assess(&self.setup);
            worst = Some(match worst {
                Some(worst) => worst.and(status),
                None => status,
            });
        }
        if let Some(status) = worst {
            self.seen.set(status);
        }
        let epochs = take_tokens(&self.config, &self.queues).await?;
        self.report_loss(&epochs);
        self.epochs = epochs;
        Ok(())
    }

    fn report_loss(&self, epochs: &[Epoch]) {
        let pairs = self.epochs.iter().zip(epochs);
        let hash_tags = pairs.filter(|(before, now)| before != now).count();
        // Counting 0 registers the counter, so that `increase()` sees the first loss.
        observe::bucket_losses(u64::from(hash_tags > 0));
        if hash_tags > 0 {
            tracing::warn!(
                hash_tags,
                "Redis has lost its rate limit buckets; limits that fail closed deny requests until they have refilled"
            );
        }
    }
}
