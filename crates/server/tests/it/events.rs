//! Sources, webhooks and `image.import` in a running server.

mod backlog;
#[cfg(feature = "amqp")]
mod brokers;
mod copies;
mod downloads;
mod imports;
mod inbox;
mod managed;
mod notifications;
mod orders;
mod outages;
mod proxies;
mod quantities;
mod replaced_images;
mod settings;
mod webhooks;
