//! A lock-free counter of the events in each second of the last minute.

use std::sync::atomic::{AtomicU64, Ordering};

const SECONDS: usize = 60;

/// Counts for each of the last 60 seconds. Each value has the second in its upper half and the
/// count in its lower half.
#[derive(Debug)]
pub(crate) struct LastMinute([AtomicU64; SECONDS]);

impl Default for LastMinute {
    fn default() -> Self {
        Self([const { AtomicU64::new(0) }; SECONDS])
    }
}

impl LastMinute {
    /// Counts an event. Returns the number of earlier events in the same second.
    pub(crate) fn add(&self, now_us: u64) -> u32 {
        let second = now_us / 1_000_000;
        let value = &self.0[second as usize % SECONDS];
        if value.load(Ordering::Relaxed) >> 32 < second {
            value.fetch_max(second << 32, Ordering::Relaxed);
        }
        value.fetch_add(1, Ordering::Relaxed) as u32
    }

    /// Adds up the events of the last minute.
    pub(crate) fn sum<'a>(parts: impl Iterator<Item = &'a Self>, now_us: u64) -> Self {
        let mut sum = Self::default();
        for (place, value) in parts.flat_map(|part| part.0.iter().enumerate()) {
            let total = sum.0[place].get_mut();
            let value = value.load(Ordering::Relaxed);
            if (value >> 32) + SECONDS as u64 > now_us / 1_000_000 {
                *total = value + u64::from(*total as u32);
            }
        }
        sum
    }

    /// Returns the number of events that exceeded `per_second`.
    pub(crate) fn above(&self, per_second: u32, now_us: u64) -> u64 {
        let values = self.0.iter().map(|value| value.load(Ordering::Relaxed));
        let recent = values.filter(|value| (value >> 32) + SECONDS as u64 > now_us / 1_000_000);
        recent
            .map(|value| u64::from((value as u32).saturating_sub(per_second)))
            .sum()
    }
}
