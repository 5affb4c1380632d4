//! Metrics of gossip.

use std::time::Duration;

use metrics::{counter, gauge};

/// `stanchion_limiter_gossip_dropped_total`: rejected values of other nodes, by reason.
pub(crate) fn gossip_dropped(reason: &'static str) {
    counter!("stanchion_limiter_gossip_dropped_total", "reason" => reason).increment(1);
}

/// `stanchion_limiter_gossip_live_nodes` and `stanchion_limiter_gossip_view_age_seconds`: number of
/// other live nodes, and the largest possible age of the updates from one of them.
pub(crate) fn view(live: usize, oldest: Duration) {
    gauge!("stanchion_limiter_gossip_live_nodes").set(number(live));
    gauge!("stanchion_limiter_gossip_view_age_seconds").set(oldest.as_secs_f64());
}

/// `stanchion_limiter_gossip_buckets`: number of stored buckets.
pub(crate) fn buckets(count: usize) {
    gauge!("stanchion_limiter_gossip_buckets").set(number(count));
}

/// `stanchion_limiter_gossip_bound_tokens`: largest number of tokens that could be admitted beyond
/// a limit, over the buckets that were used since the last round.
pub(crate) fn bound(limit: &str, tokens: u64) {
    let tokens = number(usize::try_from(tokens).unwrap_or(usize::MAX));
    gauge!("stanchion_limiter_gossip_bound_tokens", "limit" => limit.to_owned()).set(tokens);
}

fn number(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX))
}
