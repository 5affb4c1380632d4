#![doc = include_str!("../README.md")]

mod activity;
pub mod backend;
mod conventions;
mod detect;
mod error;
pub mod ingest;
mod investigator;
mod model;
pub mod report;
mod runbook;
mod secrets;
mod signals;
mod sketch;
mod slo;
mod statistics;
mod suggest;
mod verify;
mod window;

pub use activity::Activity;
pub use backend::MIGRATIONS;
pub use detect::Detector;
pub use error::{FileError, InvalidOtlp, InvalidRecording};
pub use investigator::{
    ActiveMitigation, Alert, AlertOutcome, Command, Investigator, InvestigatorConfig,
};
pub use model::*;
pub use runbook::investigate;
pub use slo::{BurnRate, Slo};
pub use suggest::TrafficClass;
pub use window::{Defect, Window, WindowConfig};
