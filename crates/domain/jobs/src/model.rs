//! Data types of the queue.

mod args;
mod attempt;
mod claim;
mod concurrency;
mod id;
mod job;
mod name;
mod policy;
mod rate;
mod settlement;
mod trace;

pub use args::{Args, InputHash, JobResult, MAX_ARGS_BYTES, MAX_RESULT_BYTES};
pub use attempt::{Attempt, MAX_ATTEMPTS_KEPT, MAX_MESSAGE_CHARS, Reason};
pub use claim::{Claimed, Fence};
pub use concurrency::{Concurrency, ConcurrencyKey, MAX_CONCURRENCY, MAX_CONCURRENCY_KEY_BYTES};
pub use id::{JobId, LeaseId};
pub use job::{Enqueued, JobRow, MAX_AFTER, NewJob, Progress, RunAt, Unique, UniqueScope};
pub use name::{Kind, MAX_NAME, MAX_WORKER, Priority, QueueName, Worker};
pub use policy::{Backoff, Jitter, Policy};
pub use rate::{MAX_RATE_TOKENS, Rate};
pub use settlement::{Outcome, Settlement};
pub use trace::Traceparent;

pub(crate) use attempt::message;
