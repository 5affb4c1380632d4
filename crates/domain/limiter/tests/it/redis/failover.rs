//! The guarantee during partitions, crashes and promotions of Redis, checked over every time window
//! and all servers.
//!
//! Each fault also meets a configuration without the guarantee. There the fault continues until the
//! limit is exceeded, which proves that the fault is real.

mod acknowledged;
pub(super) mod fleet;
mod partition;
mod paused;
mod promotion;
mod restart;
