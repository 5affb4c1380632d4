#![doc = include_str!("../README.md")]

mod cloud_event;
mod decoder;
mod events;
mod handlers;
mod job_filter;
mod module;
mod problems;
mod registry;
mod restore;
mod routes;
mod settings;
mod slack;
mod source;
mod status;
mod webhook;

pub use decoder::Decoder;
pub(crate) use events::Services;
pub use events::{Events, Plan, PlanConfig};
pub use handlers::job_kinds;
pub use problems::EventProblem;
pub use restore::{ALL_SWITCHES, pause_if_copied, pause_restored};
pub use settings::{
    Destination, EventFormat, EventsSection, Format, SettingsError, SourceSection, WebhookSection,
};
pub use status::{Attempt, ConnectionState, FailedEvent, LastError, SourceStatus, WebhookStatus};
pub use webhook::{MIGRATIONS, backed_up_positions, is_stored, restore_cursors, resume};
