//! Time-limited mitigations and their audit trail.

pub(crate) mod delete;
pub(crate) mod history;
pub(crate) mod list;
pub(crate) mod put;
pub(crate) mod representation;
