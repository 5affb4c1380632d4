//! Conformance of all backends, and the bucket against an exact model. Also stored
//! limits, the HTTP header fields and the HTTP layer.

mod calls;
mod database;
mod databases;
mod decorators;
mod fields;
#[cfg(feature = "gossip")]
mod gossip;
mod leased;
mod memory;
mod model;
mod origin;
mod properties;
mod quotas;
mod redis;
mod registry;
mod tower;
mod usage;
