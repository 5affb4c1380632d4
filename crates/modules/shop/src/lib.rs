#![doc = include_str!("../README.md")]

mod catalog_cache;
mod error;
mod idempotency;
mod incidents;
pub mod job_input;
pub mod pictures;
mod sales;

pub use catalog_cache::{
    CachedProduct, CatalogCache, CatalogCacheConfig, Freshness, ListKey, body_hash, json,
};
pub use error::AppError;
pub use idempotency::{KeyedAnswer, run_once};
pub use incidents::{IncidentList, Incidents};
pub use pictures::{PictureSettings, Pictures};
pub use sales::{KeyLookup, Sales};
pub use stanchion_cache::{Cached, InvalidAddress, Place, Redis, RedisConfig, Source};
