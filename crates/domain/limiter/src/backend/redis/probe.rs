//! Regularly reads the settings of Redis, because they can change, and tests whether it accepts
//! checks.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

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

/// The script's error if it needs `INFO` and may not call it.
const SCRIPT_LACKS_INFO: &str = "Redis does not allow INFO in a script";

/// What the script needs to know from the last probe.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    /// See [`FailoverStatus::is_managed`].
    pub(super) is_managed: bool,
    pub(super) is_primary: bool,
    /// Number of keys that all primaries have evicted; `None` if their policy evicts none.
    pub(super) evicted_keys: Option<u64>,
}

/// Result of the last probe; `None` before the first contact with a primary.
#[derive(Clone, Debug, Default)]
pub(super) struct Seen(Arc<Mutex<Option<(FailoverStatus, Reading)>>>);

impl Seen {
    fn lock(&self) -> MutexGuard<'_, Option<(FailoverStatus, Reading)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn get(&self) -> Option<FailoverStatus> {
        self.lock().as_ref().map(|(status, _)| status.clone())
    }

    /// The promise, for the bound of every decision.
    pub(super) fn promise(&self) -> Option<Promise> {
        self.lock().as_ref().map(|(status, _)| status.promise)
    }

    pub(super) fn reading(&self) -> Option<Reading> {
        self.lock().as_ref().map(|(_, reading)| *reading)
    }

    /// Stores the state of the primaries, and logs a changed status.
    fn set(&self, status: FailoverStatus, evicted_keys: Option<u64>) {
        let mut seen = self.lock();
        if seen.as_ref().is_none_or(|(known, _)| *known != status) {
            observe::promise(status.promise);
            for remark in &status.remarks {
                tracing::warn!("Redis can admit more than the limits allow: {remark}");
            }
        }
        let reading = Reading {
            is_managed: status.is_managed,
            is_primary: true,
            evicted_keys,
        };
        *seen = Some((status, reading));
    }

    fn set_replica(&self) {
        if let Some((_, reading)) = &mut *self.lock() {
            reading.is_primary = false;
        }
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
    /// The number of evicted keys at the last successful probe.
    evicted_keys: Option<u64>,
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
            script_lacks_info: false,
        };
        Self {
            config: config.clone(),
            queues,
            connection,
            setup,
            seen,
            redis: Dependency::new("redis"),
            epochs: Vec::new(),
            evicted_keys: None,
        }
    }

    /// Reads the settings and runs the script once.
    ///
    /// # Errors
    /// [`LimiterError::Config`] when a server cannot be used, [`LimiterError::Unavailable`] when it
    /// is unreachable or rejects checks.
    pub(super) async fn inspect(&mut self) -> Result<(), LimiterError> {
        let mut read = self.read().await;
        if matches!(&read, Err(LimiterError::Unavailable(why)) if why.contains(SCRIPT_LACKS_INFO)) {
            self.setup.script_lacks_info = true;
            read = self.read().await;
        }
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
        let evicted_keys = all.iter().filter_map(|settings| settings.evicted_keys);
        let evicted_keys = evicted_keys.reduce(u64::saturating_add);
        match worst {
            Some(status) => self.seen.set(status, evicted_keys),
            None => self.seen.set_replica(),
        }
        let epochs = take_tokens(&self.config, &self.queues).await?;
        self.report_loss(&epochs, evicted_keys);
        self.epochs = epochs;
        self.evicted_keys = evicted_keys;
        Ok(())
    }

    fn report_loss(&self, epochs: &[Epoch], evicted_keys: Option<u64>) {
        let pairs = self.epochs.iter().zip(epochs);
        let hash_tags = pairs.filter(|(before, now)| before != now).count();
        let has_evicted = self.evicted_keys.is_some() && evicted_keys > self.evicted_keys;
        // Counting 0 registers the counter, so that `increase()` sees the first loss.
        observe::bucket_losses(u64::from(hash_tags > 0 || has_evicted));
        if has_evicted {
            tracing::warn!(
                "Redis has evicted keys, so unknown rate limit buckets start empty; give it more memory"
            );
        }
        if hash_tags > 0 {
            tracing::warn!(
                hash_tags,
                "Redis has lost its rate limit buckets; limits that fail closed deny requests until they have refilled"
            );
        }
    }
}
