//! Simulation of the stock ledger on a random database and network.

mod backend;
mod client;
mod comparison;
mod database;
mod fault_rates;
mod history;
#[cfg(feature = "month")]
mod month;
mod oracle;
mod server;
mod shipped;
mod simulation;
mod workload;
mod wrong;

pub use comparison::Comparison;
pub use history::{Change, Decision, Event, History, Left, Request, Response};
#[cfg(feature = "month")]
pub use month::{Month, ShopFault};
pub use oracle::check;
pub use simulation::{LOCKED_SKU, Simulation};
pub use wrong::Wrong;
