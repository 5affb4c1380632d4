//! Wiring: creates the parts of the server from the configuration.

pub(crate) mod buckets;
pub(crate) mod cache;
pub(crate) mod database;
pub(crate) mod demo_data;
pub(crate) mod demo_images;
mod disks;
pub(crate) mod events;
pub(crate) mod fleet;
pub(crate) mod guard;
pub(crate) mod images;
pub(crate) mod incidents;
pub(crate) mod jobs;
pub(crate) mod limits;
pub(crate) mod peers;
pub(crate) mod popularity;
mod search_index;
pub(crate) mod stock;
pub(crate) mod surface;
pub(crate) mod upkeep;
