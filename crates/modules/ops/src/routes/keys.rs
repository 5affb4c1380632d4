//! Endpoints of `/v1/keys`.

pub(crate) mod create;
pub(crate) mod current;
pub(crate) mod list;
pub(crate) mod revoke;
pub(super) mod view;
