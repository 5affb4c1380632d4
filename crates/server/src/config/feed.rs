use stanchion_kernel::settings::millis;

use super::database::defaults;

stanchion_kernel::section! {
    /// `[feed]`: the change feed, through which servers learn of each other's changes.
    [feed] FeedSection {
        /// Interval at which the change feed is read when no notification arrives. A revoked API
        /// key is refused by other servers after this time.
        poll_ms: u64 = millis(defaults().feed_poll), Integer(10..=500);
        /// How long changes are kept, and so how long events wait for a broken receiver. A consumer
        /// that was offline for longer is told that it missed some. If servers differ, the shortest
        /// time applies.
        retention_seconds: u64 = defaults().feed_retention.as_secs(), Integer(60..=31_536_000);
    }
}
