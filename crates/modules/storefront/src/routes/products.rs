//! Product pages and lists.

pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod related;
pub(crate) mod view;
