//! Single variants, for systems that think in SKUs.

pub(crate) mod get;
pub(crate) mod list;
