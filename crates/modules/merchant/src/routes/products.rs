//! Products.

pub(crate) mod create;
pub(crate) mod delete;
pub(super) mod representation;
pub(super) mod schemas;
pub(crate) mod update;
