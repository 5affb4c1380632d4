//! Products.

pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod related;
pub(super) mod representation;
pub(super) mod schemas;
pub(crate) mod update;
pub(crate) mod view;
