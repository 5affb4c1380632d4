//! Products.

pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod export;
pub(crate) mod get;
pub(crate) mod import;
pub(crate) mod list;
pub(crate) mod patch;
pub(crate) mod prices;
pub(crate) mod replace;
mod representation;
pub(crate) mod view;
