//! Simulation of the autoscaler with random workers, run times and arrivals.

mod check;
mod history;
mod profile;
mod simulation;
mod workers;
mod wrong;

pub use check::check;
pub use history::{History, Moment};
pub use profile::Profile;
pub use simulation::Simulation;
pub use wrong::Wrong;
