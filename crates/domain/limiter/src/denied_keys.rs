//! Which keys does a limit deny most? Pure.
//!
//! A counter for each key would let a flood of addresses fill the memory. So we keep 128 counters,
//! by the algorithm of Misra and Gries ("Finding repeated elements", 1982): a denial of a further
//! key takes one off every counter, and frees those that reach zero. A key with more than 1/129 of
//! all denials always keeps its counter, and no count is ever too high.

use std::collections::HashMap;
use std::time::Duration;

const COUNTERS: usize = 128;
/// The counts are those of this window and the one before, so that an old flood hides no new one.
const WINDOW: Duration = Duration::from_mins(30);

/// The keys that a limit has denied most in the last 30 to 60 minutes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MostDenied {
    /// Keys with their denials, the most first.
    pub keys: Vec<(String, u64)>,
    /// Denials of all keys.
    pub total: u64,
    /// Number of denials by which a count can be too low. A missing key has at most as many.
    pub max_error: u64,
}

#[derive(Debug, Default)]
pub(crate) struct DeniedKeys {
    /// Number of the window of `current`.
    window: u64,
    current: Counters,
    previous: Counters,
}

#[derive(Debug, Default)]
struct Counters {
    by_key: HashMap<String, u64>,
    total: u64,
    /// Times that every counter was lowered.
    decrements: u64,
}

impl DeniedKeys {
    /// Counts a denial at a time of the monotonic clock.
    pub(crate) fn record(&mut self, key: &str, now: Duration) {
        self.advance(now);
        let counters = &mut self.current;
        counters.total += 1;
        if let Some(count) = counters.by_key.get_mut(key) {
            *count += 1;
        } else if counters.by_key.len() < COUNTERS {
            counters.by_key.insert(key.to_owned(), 1);
        } else {
            counters.decrements += 1;
            counters.by_key.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
        }
    }

    pub(crate) fn most_denied(&mut self, now: Duration) -> MostDenied {
        self.advance(now);
        let mut by_key = self.previous.by_key.clone();
        for (key, count) in &self.current.by_key {
            *by_key.entry(key.clone()).or_default() += count;
        }
        let mut keys: Vec<_> = by_key.into_iter().collect();
        keys.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
        MostDenied {
            keys,
            total: self.previous.total + self.current.total,
            max_error: self.previous.decrements + self.current.decrements,
        }
    }

    fn advance(&mut self, now: Duration) {
        let window = now.as_secs() / WINDOW.as_secs();
        if window <= self.window {
            return;
        }
        self.previous = std::mem::take(&mut self.current);
        if window > self.window + 1 {
            self.previous = Counters::default();
        }
        self.window = window;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_keys_neither_hides_a_frequent_one_nor_fills_the_memory() {
        let mut denied = DeniedKeys::default();
        for n in 0..50_000 {
            denied.record(&format!("visitor-{n}"), Duration::ZERO);
            if n % 50 == 0 {
                denied.record("crawler", Duration::ZERO);
            }
        }
        let most = denied.most_denied(Duration::ZERO);
        assert!(most.keys.len() <= COUNTERS);
        assert_eq!(most.total, 51_000);
        let (key, count) = &most.keys[0];
        assert_eq!(key, "crawler");
        assert!((*count..=count + most.max_error).contains(&1_000));
        assert!(most.max_error <= 51_000 / 129);
    }

    #[test]
    fn denials_are_forgotten_within_an_hour() {
        let minutes = Duration::from_mins;
        let mut denied = DeniedKeys::default();
        denied.record("ada", minutes(1));
        denied.record("bob", minutes(31));
        denied.record("ada", minutes(32));
        let counts = [("ada".to_owned(), 2), ("bob".to_owned(), 1)];
        assert_eq!(denied.most_denied(minutes(59)).keys, counts);
        assert_eq!(denied.most_denied(minutes(60)).total, 2);
        denied.record("eve", minutes(61));
        assert_eq!(denied.most_denied(minutes(120)), MostDenied::default());
    }
}
