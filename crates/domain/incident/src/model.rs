//! Telemetry and questions, which are the input, and incidents, which are the output.

mod cause_kind;
mod incident;
mod question;
mod telemetry;
mod timeline;

pub use cause_kind::CauseKind;
pub use incident::*;
pub use question::Question;
pub use telemetry::*;
pub use timeline::{IncidentEvent, IncidentEventKind, MitigationEnd};
