//! Single variants, for systems that think in SKUs.

pub(crate) mod prices;
pub(crate) mod update;
