//! Popularity of products or SKUs by Zipf's law.

/// Cumulative shares of the calls, from the most popular element to the least popular one.
#[derive(Debug)]
pub struct Ranks(Vec<f64>);

impl Ranks {
    /// Distributes the calls over `count` elements. An exponent of 0 gives equal shares.
    pub fn new(count: u32, exponent: f64) -> Self {
        let weights = (1..=count).map(|rank| f64::from(rank).powf(-exponent));
        let total: f64 = weights.clone().sum();
        let shares = weights.scan(0.0, |sum, weight| {
            *sum += weight / total;
            Some(*sum)
        });
        Self(shares.collect())
    }

    /// Index of the element for a random number from 0 to 1.
    pub fn at(&self, share: f64) -> usize {
        let at = self.0.partition_point(|upto| *upto <= share);
        at.min(self.0.len() - 1)
    }
}
