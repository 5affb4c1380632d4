//! Limits, checks and decisions.

mod check;
mod decision;
mod limit;
mod plans;
mod quota;
mod rate;
mod receipt;

pub(crate) use check::MAX_COST;
pub use check::{Check, MAX_KEY, RETRY_WINDOW};
pub use decision::Decision;
pub use limit::{Fallback, InvalidLimit, Limit, LimitName, MAX_NAME, MAX_PARTS};
pub use plans::{MAX_PLANS, Plans};
pub use quota::{Period, Quota};
pub use rate::Rate;
pub use receipt::{RECEIPT_LIFETIME, Receipt};
