//! The distribution of calls over SKUs.

use stanchion_sim::Ranks;

use super::cells::Spread;

/// The exponent of Zipf's law.
const EXPONENT: f64 = 1.01;

/// The SKUs of a spread with their shares of the calls.
pub(super) struct Skus {
    names: Vec<String>,
    ranks: Ranks,
}

impl Skus {
    pub(super) fn of(spread: Spread) -> Self {
        let (count, exponent) = match spread {
            Spread::Hot => (1, 0.0),
            Spread::Zipf => (100, EXPONENT),
            Spread::Uniform => (10_000, 0.0),
        };
        Self {
            names: (1..=count).map(|rank| format!("LAB-{rank}")).collect(),
            ranks: Ranks::new(count, exponent),
        }
    }

    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    /// The SKU for a random number from 0 to 1.
    pub(super) fn at(&self, share: f64) -> &str {
        &self.names[self.ranks.at(share)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_sku_has_the_largest_share() {
        let skus = Skus::of(Spread::Zipf);
        assert_eq!(skus.names().len(), 100);
        assert_eq!(skus.at(0.0), "LAB-1");
        // 1 of about 5.1, which is the sum of the weights.
        assert_eq!((skus.at(0.19), skus.at(0.20)), ("LAB-1", "LAB-2"));
        assert_eq!(skus.at(1.0), "LAB-100");
    }

    #[test]
    fn a_uniform_spread_has_equal_shares() {
        let skus = Skus::of(Spread::Uniform);
        assert_eq!((skus.at(0.5), skus.at(0.99995)), ("LAB-5001", "LAB-10000"));
        assert_eq!(Skus::of(Spread::Hot).at(0.7), "LAB-1");
    }
}
