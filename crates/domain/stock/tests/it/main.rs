//! The conformance suite on both databases, and properties of single parts.
#![expect(
    clippy::unwrap_used,
    reason = "a test that unwraps a missing value has failed"
)]

mod audits;
mod boundaries;
mod conformance;
mod cut_connections;
mod databases;
mod expiries;
mod guards;
mod lost_messages;
mod migrations;
mod notes;
mod own_transaction;
mod postgres_locks;
mod properties;
mod queues;
mod replication;
mod reserved;
mod tracking;
