#![doc = include_str!("../README.md")]

mod api;
mod intake;
mod module;
mod problems;
mod routes;
mod settings;
mod worker;
mod worker_demand;

pub use api::JobsApi;
pub use intake::{JobRequest, OwnKind, OwnKinds, PolicyInput, Refusal};
pub use problems::{JobProblem, to_problem};
pub use settings::JobsSection;
pub use worker::{Duty, Work};
