//! Endpoints for producers, workers and operators of jobs.

pub(crate) mod cancel;
pub(crate) mod cleanup;
pub(crate) mod complete;
pub(crate) mod complete_many;
pub(crate) mod discard;
pub(crate) mod enqueue;
pub(crate) mod enqueue_batch;
pub(crate) mod enqueue_many;
pub(crate) mod fail;
mod fence;
pub(crate) mod get;
pub(crate) mod heartbeat;
pub(crate) mod list;
mod policy;
mod representation;
pub(crate) mod retry;

pub(crate) use representation::raw;
