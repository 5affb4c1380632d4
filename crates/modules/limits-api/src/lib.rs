#![doc = include_str!("../README.md")]

mod api;
mod bucket_keys;
pub mod buckets;
pub mod grpc;
mod module;
mod peers;
mod placement;
mod problems;
mod routes;
mod settings;

pub use api::LimitsApi;
pub use placement::Placement;
pub use problems::LimitProblem;
pub use settings::{
    BackendWord, FallbackWord, InitialWord, LimitEntry, LimiterSection, Per, RateText,
};
