//! Other tools: those that benchmarks compare with Stanchion, and load generators.

pub(crate) mod grpc;
pub(crate) mod install;
pub(crate) mod nginx;
pub(crate) mod pgbench;
pub(crate) mod wrk;
