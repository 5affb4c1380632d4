use std::time::Duration;

use crate::bucket::Level;
use crate::model::MAX_COST;
use crate::{Period, Quota};

/// Tokens that one key of a quota has used in its latest period, and in the one before.
///
/// It stores the used tokens and not the remaining ones, so it stays correct if the quota is raised
/// or lowered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    pub(super) used: u64,
    pub(super) previously_used: u64,
    pub(super) period_end_us: u64,
    /// Decides how long the row is kept.
    pub(super) period: Period,
}

impl Usage {
    /// Returns the usage that counts at a moment, given the stored one.
    ///
    /// The period only moves forward. If the clock is set back over midnight, calls go on paying
    /// from the later period, because the earlier one has been granted already.
    pub(super) fn at(now_us: u64, quota: &Quota, stored: Option<Self>) -> Self {
        let period = quota.period();
        match stored {
            Some(usage) if now_us < usage.period_end_us => Self { period, ..usage },
            _ => {
                let period_end_us = quota.end_us(now_us);
                let previous =
                    stored.filter(|usage| quota.end_us(usage.period_end_us) == period_end_us);
                Self {
                    used: 0,
                    previously_used: previous.map_or(0, |usage| usage.used),
                    period_end_us,
                    period,
                }
            }
        }
    }

    /// Returns the usage without anything used in the present period. This also frees a key from a
    /// period in the future, after the clock was ahead.
    pub(super) fn reset(self, now_us: u64, quota: &Quota) -> Self {
        if self.period_end_us == quota.end_us(now_us) {
            Self { used: 0, ..self }
        } else {
            Self::at(now_us, quota, None)
        }
    }

    /// Returns what was used in a period, given its end and the end of the next one.
    #[cfg(feature = "store")]
    pub(crate) fn used_in(self, end_us: u64, next_end_us: u64) -> u64 {
        if self.period_end_us == end_us {
            self.used
        } else if self.period_end_us == next_end_us {
            self.previously_used
        } else {
            0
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
