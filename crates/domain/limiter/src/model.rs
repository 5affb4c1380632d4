//! Limits, checks and decisions.

mod check;
mod decision;
mod limit;
mod rate;

pub use check::{Check, MAX_KEY};
pub use decision::Decision;
pub use limit::{Fallback, InvalidLimit, Limit, LimitName, MAX_NAME, MAX_PARTS};
pub use rate::Rate;
