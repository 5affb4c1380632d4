#![doc = include_str!("../README.md")]

mod catalog_cache;
pub mod etag;
mod module;
mod page;
mod problems;
mod routes;
mod search;
mod tasks;

pub use catalog_cache::{
    CachedList, CachedProduct, CatalogCache, Freshness, ListKey, Written, json,
};
pub use module::Storefront;
pub use routes::{CacheHeaders, JSON, PRIVATE, with_status};
pub use search::Search;
pub use stanchion_cache::{Cached, InvalidAddress, Redis, RedisAddress, RedisConfig, Source};
