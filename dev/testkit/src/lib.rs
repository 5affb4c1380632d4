#![doc = include_str!("../README.md")]

mod api_client;
mod assertions;
mod both_databases;
mod broker;
mod certificate;
mod cloud;
pub mod data;
mod environment;
mod envoy;
mod http;
mod installed;
mod matching;
mod mongodb;
pub mod month;
mod network;
mod pgbouncer;
mod ports;
mod postgres;
mod process;
mod proxy;
mod redis;
pub mod relevance;
mod repository;
mod responses;
mod server;
mod size;
mod sqlite;
mod time_zone;
mod timeouts;
mod waiting;

pub use api_client::ApiClient;
pub use assertions::{assert_contains, assert_lacks};
pub use both_databases::{DatabaseKind, Fixture, TestDatabase, fixture};
pub use broker::{Broker, BrokerKind, BrokerOptions};
pub use certificate::Certificate;
pub use cloud::{Azure, S3};
pub use environment::in_clean_environment;
pub use envoy::Envoy;
pub use http::{http_builder, http_client};
pub use installed::allow_servers;
pub use mongodb::MongoDb;
pub use network::{Network, free_address};
pub use pgbouncer::PgBouncer;
pub use ports::free_port;
pub use postgres::{
    Database, Exchange, Paused, Plan, Postgres, PostgresOptions, PostgresPair, PostgresProxy,
    UNUSUAL_DEFAULTS, full_scan,
};
pub use process::{Process, Running};
pub use proxy::{Direction, Proxy};
pub use redis::{Redis, RedisCluster, RedisOptions, Sentinels, SentinelsOptions};
pub use repository::in_repository;
pub use responses::{Fetch, Pending, id_of, problem};
pub use server::{Server, server_binary};
pub use size::small_or_large;
pub use sqlite::SqliteFile;
pub use stanchion_kernel::{Clock, ManualClock};
pub use tempfile::TempDir;
pub use time_zone::{time_zone_at, time_zone_at_noon};
pub use timeouts::GENEROUS_TIMEOUTS;
pub use waiting::{eventually, hold, patiently, within};
