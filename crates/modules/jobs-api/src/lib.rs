#![doc = include_str!("../README.md")]

mod api;
pub mod image_import;
mod intake;
mod job_input;
mod module;
mod problems;
mod routes;
mod schedules;
mod settings;
mod worker;
mod worker_demand;

pub use api::JobsApi;
pub use intake::{JobRequest, OwnKind, OwnKinds, PolicyInput, Refusal};
pub use problems::{JobProblem, to_problem};
pub use schedules::{check_schedules, schedules_with_narrowed_days};
pub use settings::{JobsSection, ScheduleEntry};
pub use worker::{Duty, Work};
