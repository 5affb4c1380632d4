#![doc = include_str!("../README.md")]

pub mod autoscale;
pub mod backend;
mod builder;
mod claims;
pub mod cleanup;
#[cfg(feature = "conformance")]
pub mod conformance;
mod context;
pub mod cron;
mod ending;
mod error;
mod failure;
pub mod fleet;
mod handler;
mod jobs;
mod leases;
pub mod load;
mod model;
mod observe;
mod paused;
pub mod queue_stats;
pub mod remote;
pub mod rescue;
mod schedule;
pub mod share;
pub mod states;
mod watch;
mod work;
mod worker;

pub use backend::{CANCELLED_TOPIC, COMPLETED_TOPIC, JobStore, MIGRATIONS, TOPIC, open};
pub use builder::JobsBuilder;
pub use context::Context;
pub use error::{Invalid, JobsError};
pub use failure::Failure;
pub use handler::{Handler, Handlers};
pub use jobs::{Jobs, MAX_BULK, MAX_PAGE};
pub use model::{
    Args, Attempt, Backoff, Claimed, Concurrency, ConcurrencyKey, Enqueued, Fence, InputHash,
    Jitter, JobId, JobResult, JobRow, Kind, LeaseId, MAX_AFTER, MAX_ARGS_BYTES, MAX_ATTEMPTS_KEPT,
    MAX_CONCURRENCY, MAX_CONCURRENCY_KEY_BYTES, MAX_MESSAGE_CHARS, MAX_NAME, MAX_RATE_TOKENS,
    MAX_RESULT_BYTES, MAX_WORKER, NewJob, Outcome, Policy, Priority, Progress, QueueName, Rate,
    Reason, RunAt, Settlement, Traceparent, Unique, UniqueScope, Worker,
};
pub use paused::PausedQueues;
pub use schedule::Schedule;
pub use stanchion_kernel::{Timestamp, Uuid};
pub use stanchion_store::{Store, StoreConfig, StoreError, Transaction, Tx};
pub use states::{Event, State};
pub use tokio_util::sync::CancellationToken;
pub use watch::EndWatcher;
pub use work::{Job, Weight};
pub use worker::{LinkTrace, Maintenance, Runner, WorkerConfig};
