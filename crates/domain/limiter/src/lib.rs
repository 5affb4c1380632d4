#![doc = include_str!("../README.md")]

pub mod backend;
pub mod bucket;
mod builder;
pub mod client;
#[cfg(feature = "conformance")]
pub mod conformance;
mod denied_keys;
mod error;
pub mod gossip;
pub mod lease;
mod limiter;
mod model;
mod observe;
pub mod operation;
mod origin;
mod overflow;
mod owned_check;
#[cfg(feature = "store")]
pub mod registration;
#[cfg(feature = "store")]
pub mod registry;
mod server_count;
#[cfg(feature = "tower")]
pub mod tower;

pub use bucket::{MAX_DEBT, MAX_FILL};
pub use builder::LimiterBuilder;
pub use denied_keys::MostDenied;
pub use error::LimiterError;
pub use limiter::Limiter;
pub use model::{
    Check, Decision, Fallback, InvalidLimit, Limit, LimitName, MAX_KEY, MAX_NAME, MAX_PARTS,
    MAX_PLANS, Period, Plans, Quota, RECEIPT_LIFETIME, RETRY_WINDOW, Rate, Receipt,
};
pub use origin::{Initial, LimitHistory, Origin, Start};
pub use owned_check::{OwnedCheck, Verdict, policy_field};
pub use server_count::ServerCount;
pub use stanchion_kernel::{Clock, Timestamp};
#[cfg(feature = "store")]
pub use stanchion_store::{Store, StoreConfig, StoreError};
