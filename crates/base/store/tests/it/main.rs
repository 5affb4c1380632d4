//! Tests of the store on both databases.
#![expect(clippy::unwrap_used, reason = "an unexpected error fails the test")]

mod databases;
mod feed;
mod follower;
mod idempotency;
mod migrations;
mod objects;
#[cfg(all(feature = "s3", feature = "azure"))]
mod objects_imitated;
mod pending;
mod postgres;
mod postgres_barrier;
mod postgres_defaults;
mod postgres_durability;
mod postgres_hints;
mod postgres_history;
mod postgres_migrations;
mod postgres_pipelines;
mod postgres_pooler;
mod postgres_promotion;
mod sqlite;
