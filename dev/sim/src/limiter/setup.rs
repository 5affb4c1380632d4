use std::num::NonZeroU16;
use std::time::Duration;

use stanchion_limiter::backend::DRIFT;
use stanchion_limiter::lease::Terms;
use stanchion_limiter::{Check, Limit, LimiterError, Rate, ServerCount};

use super::Store;
use super::history::Part;
use super::node::NodeConfig;
use super::wrong::Wrong;
use crate::random::Random;

/// Ticks after which an old primary has noticed its missing replica: one tick of maximum lag, and
/// up to two until its next check.
const FOUND_MISSING: u32 = 3;

/// Configuration that depends on the seed.
#[derive(Debug)]
pub(super) struct Setup {
    pub(super) servers: usize,
    pub(super) terms: Terms,
    pub(super) reply_within: Duration,
    /// Largest difference between the wall clocks of the nodes.
    pub(super) clock_error: Duration,
    /// Unit in which a node measures the silence of its replica. Redis uses seconds.
    pub(super) tick: Duration,
    /// Largest replication lag.
    pub(super) longest_lag: Duration,
    /// Approximate interval between the calls of a client.
    pub(super) pace: Duration,
    limits: [Limit; 2],
    pub(super) wrong: Option<Wrong>,
    pub(super) store: Store,
}

/// Buckets: index of the limit, and key. The first limit is leased, the second one is too small for
/// leases.
pub(super) const BUCKETS: [(usize, &str); 3] = [(0, "a"), (0, "b"), (1, "a")];

impl Setup {
    pub(super) fn of(random: &Random, store: Store, wrong: Option<Wrong>) -> Self {
        let servers = NonZeroU16::new(*random.pick(&[1, 2, 2, 3, 3, 4, 5, 8])).expect("not zero");
        let count = u64::from(servers.get());
        let lifetime = Duration::from_millis(*random.pick(&[200, 500, 1000]));
        let terms = Terms {
            servers: ServerCount::new(servers),
            horizon: lifetime / *random.pick(&[2, 4]),
            lifetime,
            pause: random.millis(5, 50),
        };
        let burst = 200 * count + random.between(0, 200 * count);
        let in_a_life = burst * *random.pick(&[1, 2, 4, 8, 16]) / 4;
        let rate = in_a_life * 1000 / u64::try_from(lifetime.as_millis()).unwrap_or(1);
        let small = random.between(10, 40);
        let limit = |name, rate, burst| {
            Limit::new(name, Rate::per_second(rate), burst).expect("a limit within its bounds")
        };
        Self {
            servers: usize::from(servers.get()),
            terms,
            reply_within: random.millis(50, 200),
            clock_error: Duration::from_millis(*random.pick(&[0, 20, 100])),
            tick: Duration::from_millis(100),
            longest_lag: random.millis(1, 200),
            pace: random.millis(25, 50),
            limits: [
                limit("leased", rate, burst),
                limit("central", small.div_ceil(4), small),
            ],
            wrong,
            store,
        }
    }

    pub(super) fn nodes(&self) -> NodeConfig {
        NodeConfig {
            store: self.store,
            wrong: self.wrong,
            quarantine: self.quarantine(),
            tick: self.tick,
        }
    }

    /// Time for which buckets stay empty after a promotion, by the limiter's own rule.
    pub(super) fn quarantine(&self) -> Duration {
        let leases = self.terms.lifetime.mul_f64(1.0 + DRIFT);
        match (self.store, self.wrong) {
            (Store::Database, _) | (_, Some(Wrong::KnowsNoEpoch)) => Duration::ZERO,
            _ => FOUND_MISSING * self.tick + self.reply_within + self.clock_error + leases,
        }
    }

    /// Time after which every lease has expired and every bucket is full, on any clock.
    pub(super) fn recovery(&self) -> Duration {
        let fill = |limit: &Limit| limit.shape().time_for(limit.burst(), 0);
        let fill = self.limits.iter().map(fill).max().unwrap_or_default();
        (self.terms.lifetime + fill).mul_f64(1.05) + self.reply_within
    }

    pub(super) fn limit(&self, bucket: usize) -> &Limit {
        &self.limits[BUCKETS[bucket].0]
    }

    pub(super) fn check<'a>(
        &'a self,
        part: &Part,
        changed: Option<&'a Limit>,
    ) -> Result<Check<'a>, LimiterError> {
        let limit = changed.unwrap_or(self.limit(part.bucket));
        Check::new(limit, BUCKETS[part.bucket].1, part.cost)
    }
}
