//! The history of the catalog, bulk changes and undo.

pub(super) mod cancel;
pub(super) mod changes;
pub(super) mod list;
pub(super) mod start;
