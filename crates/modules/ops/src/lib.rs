#![doc = include_str!("../README.md")]

mod collector;
mod creations;
mod disks;
mod drill;
mod incidents;
mod metrics_router;
mod module;
mod ops;
mod otlp;
mod passwords;
mod problems;
mod readiness;
mod routes;
mod runtime_metrics;
mod saturation;
mod settings;
mod sign_in;
pub mod telemetry;
mod upkeep;

pub use creations::Creation;
pub use disks::Directory;
pub use drill::{Drill, DrillFault};
pub use incidents::{IncidentList, Incidents};
pub use metrics_router::metrics_router;
pub use ops::{Ops, OpsConfig};
pub use otlp::OtlpReceiver;
pub use problems::OpsProblem;
pub use readiness::worker_probes;
pub use settings::IncidentSection;
pub use upkeep::observe_process;
