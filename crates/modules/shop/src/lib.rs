#![doc = include_str!("../README.md")]

pub mod access;
mod availability;
mod error;
pub mod extract;
pub mod form;
pub mod ndjson;
pub mod problems;
mod settings;
mod shop;
mod status_cache;
mod unmatched;

pub use availability::{Availability, Supply};
pub use error::{ShopError, UnservedLine};
pub use problems::ShopProblem;
pub use settings::{
    CachePolicy, CacheSection, CatalogSection, MediaSection, SearchSection, ShopSettings,
    StockSection,
};
pub use shop::{ATTEMPTS, Shop, stock_history};
pub use status_cache::StatusCache;
pub use unmatched::UnmatchedFilter;
