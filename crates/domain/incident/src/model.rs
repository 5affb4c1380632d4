//! Telemetry, which is the input, and incidents, which are the output.

mod cause_kind;
mod incident;
mod telemetry;

pub use cause_kind::CauseKind;
pub use incident::*;
pub use telemetry::*;
