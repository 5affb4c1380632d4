//! Benchmarks, with one module for each.

pub(crate) mod brokers;
pub(crate) mod cache;
pub(crate) mod guard;
pub(crate) mod incident;
pub(crate) mod instructions;
pub(crate) mod job_clients;
pub(crate) mod jobs;
pub(crate) mod limiter;
pub(crate) mod middleware;
pub(crate) mod peers;
pub(crate) mod shop;
pub(crate) mod soak;
pub(crate) mod stock;
