//! Endpoints of `/v1/queues`.

pub(crate) mod claim;
pub(crate) mod list;
pub(crate) mod rate;
