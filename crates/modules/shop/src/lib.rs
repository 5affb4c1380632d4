#![doc = include_str!("../README.md")]

mod catalog_cache;
mod error;
mod idempotency;
pub mod images;
mod incidents;
pub mod job_input;
mod sales;

pub use catalog_cache::{
    CachedProduct, CatalogCache, CatalogCacheConfig, Freshness, ListKey, body_hash, json,
};
pub use error::AppError;
pub use idempotency::{KeyedResponse, run_once};
pub use images::{ImageSettings, Images};
pub use incidents::{IncidentList, Incidents};
pub use sales::{KeyLookup, Sales};
pub use stanchion_cache::{Cached, InvalidAddress, Redis, RedisAddress, RedisConfig, Source};
