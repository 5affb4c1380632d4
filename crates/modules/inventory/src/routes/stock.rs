//! Stock levels.

pub(crate) mod adjust;
pub(crate) mod counts;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod movements;
pub(crate) mod patch;
mod representation;
pub(crate) mod settings;
pub(crate) mod transfer;
