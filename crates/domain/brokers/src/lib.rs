#![doc = include_str!("../README.md")]

#[cfg(feature = "amqp")]
mod amqp;
mod endpoint;
#[cfg(feature = "kafka")]
mod kafka;
mod model;
mod settings;
#[cfg(feature = "sqs")]
mod sqs;
mod webhook;

pub use endpoint::Endpoint;
pub use model::{BrokerError, CONTENT_TYPE, Event, MAX_BATCH, Message, Receiver, Sender};
pub use settings::{Settings, SigningKey};
pub use webhook::{Reply, WebhookClient};
