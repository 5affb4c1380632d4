#![doc = include_str!("../README.md")]

mod audit;
mod availability;
mod catalog_cache;
mod error;
pub mod images;
mod module;
mod page;
mod problems;
mod products;
mod routes;
mod sales;
mod search;
mod settings;
mod sheet;
mod shop;
mod status_cache;
mod stock_list;
mod tasks;

pub use audit::audit;
pub use availability::Availability;
pub use catalog_cache::{
    CachedList, CachedProduct, CatalogCache, Freshness, ListKey, Written, json,
};
pub use error::{ShopError, UnservedLine};
pub use images::{ImageSettings, Images, job_kinds};
pub use problems::ShopProblem;
pub use products::import::{Import, ImportFile, ImportInput};
pub use products::shop_files::ShopFileQueue;
pub use products::{Products, WriteOff};
pub use sales::Sales;
pub use search::Search;
pub use settings::{
    CachePolicy, CacheSection, CatalogSection, MediaSection, SearchSection, ShopSettings,
    StockSection,
};
pub use sheet::export_sheet;
pub use shop::Shop;
pub use stanchion_cache::{Cached, InvalidAddress, Redis, RedisAddress, RedisConfig, Source};
