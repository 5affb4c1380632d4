//! Promises of a worker, on both databases.

pub(crate) mod alone;
mod attempts;
pub(crate) mod bench;
mod bisection;
mod cancels;
mod clocks;
mod effects;
pub(crate) mod faults;
mod leases;
mod limits;
mod maintenance_on_postgres;
mod parked;
mod remote;
mod schedules;
mod shares;
mod shutdown;
mod waiting;
