//! Simulations with many seeds, and faulty implementations that the oracles must detect. Also the
//! command `cargo sim`.

mod autoscale;
mod cache;
mod command;
mod guard;
mod limiter;
mod quota;
mod seeds;
mod stock;
