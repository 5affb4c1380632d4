//! Simulation of the stock ledger on a random database and network.

mod client;
mod database;
mod fault_rates;
mod history;
mod oracle;
mod port;
mod server;
mod simulation;
mod workload;
mod wrong;

pub use history::{Answer, Change, Decision, Event, History, Left, Request};
pub use oracle::check;
pub use simulation::{LOCKED_SKU, Simulation};
pub use wrong::Wrong;
