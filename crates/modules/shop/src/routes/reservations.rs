//! Reservations of stock.

pub(crate) mod commit;
pub(crate) mod create;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod release;
