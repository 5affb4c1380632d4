#![doc = include_str!("../README.md")]

mod cloud_event;
mod decoder;
mod events;
mod handlers;
mod settings;
mod source;
mod status;
mod subscription;

pub use decoder::Decoder;
pub use events::{Events, Plan, Services};
pub use settings::{Destination, Format, SettingsError, SourceSection, SubscriptionSection};
pub use status::{ConnectionState, LastError, SourceStatus, SubscriptionStatus};
pub use subscription::MIGRATIONS;
