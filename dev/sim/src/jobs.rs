//! A bad day of a job queue: an import arrives during an outage, and one of its jobs kills its
//! workers.

mod comparison;
mod queue;
mod simulation;
mod worker;

pub use comparison::Comparison;
