//! The crate `stanchion-cache` beside the usual ways to cache products. `cargo lab cache` runs the
//! same simulation for longer.

mod comparison;
mod database;
mod history;
mod simulation;
mod usual;
mod virtual_time;

pub use comparison::Comparison;
pub use history::StaleReads;
pub use simulation::{Design, Outcome, Policy, Run};
