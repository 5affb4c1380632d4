//! Simulations with many seeds, and faulty implementations that the oracles must detect.

mod autoscale;
mod guard;
mod limiter;
mod quota;
mod seeds;
mod stock;
