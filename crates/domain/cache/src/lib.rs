#![doc = include_str!("../README.md")]

mod cache;
mod feed_age;
mod invalidator;
mod model;
mod observe;
mod redis;
mod shared;
mod table;

pub use self::redis::{Redis, RedisConfig};
pub use cache::Cache;
pub use feed_age::{FeedAge, FeedState};
pub use invalidator::{Changes, Invalidator};
pub use model::{CacheConfig, Cached, Need, Source};
pub use shared::Codec;
pub use stanchion_redis::{InvalidAddress, RedisAddress};
