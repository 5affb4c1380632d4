use std::time::Duration;

use crate::Quota;
use crate::bucket::Level;
use crate::model::MAX_COST;

/// Tokens that one key of a quota has used in its latest period.
///
/// It stores the used tokens and not the remaining ones, so it stays correct if the quota is raised
/// or lowered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    pub(super) used: u64,
    pub(super) period_end_us: u64,
}

impl Usage {
    /// Returns the usage that counts at a moment, given the stored one.
    ///
    /// The period only moves forward. If the clock is set back over midnight, calls go on paying
    /// from the later period, because the earlier one has been granted already.
    pub(super) fn at(now_us: u64, quota: &Quota, stored: Option<Self>) -> Self {
        match stored {
            Some(usage) if now_us < usage.period_end_us => usage,
            _ => Self {
                used: 0,
                period_end_us: quota.end_us(now_us),
            },
        }
    }

    /// Adds a cost, also beyond the quota.
    pub(super) fn add(&mut self, cost: u64) {
        self.used = self.used.saturating_add(cost).min(MAX_COST - 1);
    }

    /// Returns the level for a cost, in a quota of `allowance` tokens.
    pub(super) fn level(self, allowance: u64, now_us: u64, cost: u64) -> Level {
        let tokens = allowance.saturating_sub(self.used);
        let holds = cost <= tokens;
        let until_reset = Duration::from_micros(self.period_end_us.saturating_sub(now_us));
        Level {
            holds,
            tokens,
            owed: self.used.saturating_sub(allowance),
            until_held: if holds { Duration::ZERO } else { until_reset },
            until_full: until_reset,
        }
    }
}
