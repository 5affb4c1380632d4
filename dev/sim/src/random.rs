//! Random numbers that depend on the seed.

use std::time::Duration;

use stanchion_kernel::Entropy;

/// A generator of random numbers. Clones share its state.
#[derive(Clone, Debug)]
pub(crate) struct Random(Entropy);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Entropy::seeded(seed))
    }

    /// Creates an independent generator.
    pub(crate) fn fork(&self) -> Entropy {
        Entropy::seeded(u64::from_le_bytes(self.0.bytes()))
    }

    /// Returns a number in `low..=high`.
    pub(crate) fn between(&self, low: u64, high: u64) -> u64 {
        low + self.0.below(high.saturating_sub(low).saturating_add(1))
    }

    pub(crate) fn index(&self, len: usize) -> usize {
        usize::try_from(self.0.below(len as u64)).unwrap_or_default()
    }

    pub(crate) fn pick<'a, T>(&self, of: &'a [T]) -> &'a T {
        &of[self.index(of.len())]
    }

    /// Returns `true` with a probability of `chance` in 1,000.
    pub(crate) fn permille(&self, chance: u64) -> bool {
        self.0.below(1000) < chance
    }

    pub(crate) fn millis(&self, low: u64, high: u64) -> Duration {
        Duration::from_millis(self.between(low, high))
    }

    /// Returns the time until the next of some independent events, which are `mean` apart on
    /// average.
    pub(crate) fn gap(&self, mean: Duration) -> Duration {
        let chance = self.between(1, 1_000_000) as f64 / 1e6;
        mean.mul_f64(chance.ln().abs())
    }

    /// Returns whole milliseconds from zero to `longest`.
    pub(crate) fn up_to(&self, longest: Duration) -> Duration {
        self.millis(0, longest.as_millis() as u64)
    }
}
