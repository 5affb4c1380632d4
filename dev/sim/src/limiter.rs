//! The limiter with its leases, on a Redis that fails over or on a database that restarts, over an
//! unreliable network.

mod client;
mod comparison;
mod failover;
mod fault_rates;
mod history;
mod lender;
mod node;
mod oracle;
mod pair;
mod server;
mod setup;
mod simulation;
mod world;
mod wrong;

pub use comparison::Comparison;
pub use history::{Call, Event, History, Outcome, Part, Purpose};
pub use oracle::check;
pub use simulation::{Simulation, Store};
pub use wrong::Wrong;
