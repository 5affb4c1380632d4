#![doc = include_str!("../README.md")]

mod assertions;
mod broker;
mod certificate;
mod cloud;
pub mod data;
mod envoy;
mod installed;
mod mongodb;
mod network;
mod pgbouncer;
mod ports;
mod postgres;
mod process;
mod proxy;
mod redis;
pub mod relevance;
mod sqlite;
mod waiting;

pub use assertions::assert_contains;
pub use broker::{Broker, BrokerKind, BrokerOptions};
pub use certificate::Certificate;
pub use cloud::{Azure, S3};
pub use envoy::Envoy;
pub use installed::allow_servers;
pub use mongodb::MongoDb;
pub use network::{Network, free_address};
pub use pgbouncer::PgBouncer;
pub use ports::free_port;
pub use postgres::{Database, Plan, Postgres, PostgresOptions, full_scan};
pub use process::{Process, Running};
pub use proxy::{Direction, Proxy};
pub use redis::{Redis, RedisCluster, RedisOptions, Sentinels, SentinelsOptions};
pub use sqlite::SqliteFile;
pub use stanchion_kernel::{Clock, ManualClock};
pub use tempfile::TempDir;
pub use waiting::{eventually, hold};
