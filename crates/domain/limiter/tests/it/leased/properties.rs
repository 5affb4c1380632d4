//! Servers that lease tokens, with clock drift and lost responses. The limit is checked over all
//! time windows in exact arithmetic.

use std::num::NonZeroU16;
use std::time::Duration;

use proptest::prelude::*;
use stanchion_kernel::Uuid;
use stanchion_limiter::backend::{DRIFT, Epoch, LeaseId, Settled};
use stanchion_limiter::bucket::{Bucket, Level};
use stanchion_limiter::lease::{
    LeaseManager, LeaseRecord, LeasedTokens, LendingBucket, Order, Step, TakeResult, Terms,
    holder_end_us, store_end_us,
};
use stanchion_limiter::{Decision, Limit, Rate, ServerCount};
use stanchion_testkit::small_or_large;

/// Speed of an exact clock. Clocks differ from it by up to 1 %.
const UNITS: u64 = 1000;

struct Server {
    leased: LeasedTokens,
    manager: LeaseManager,
    /// Speed of its clock in [`UNITS`].
    speed: u64,
    /// The request without a response.
    request: Option<Order>,
    /// The response from the store, which has not arrived yet.
    response: Option<Level>,
}

struct World {
    limit: Limit,
    terms: Terms,
    bucket: LendingBucket,
    store_speed: u64,
    servers: Vec<Server>,
    now_us: u64,
    ids: u128,
    /// Admissions: the time on the clock of the store, and the tokens.
    admitted: Vec<(u64, u64)>,
}

#[derive(Clone, Debug)]
enum Act {
    Pass(u64),
    Spend(usize, u64),
    /// A server requests its next lease in advance.
    Ahead(usize),
    /// The request arrives at the store.
    Arrive(usize),
    /// The response arrives at the server.
    Response(usize),
    /// The request or its response is lost.
    Lose(usize),
    /// A server returns its leases. The flag tells whether it gets the response.
    Withdraw(usize, bool),
    /// The store checks a cost.
    Central(usize, u64),
}

impl World {
    fn new(limit: Limit, terms: Terms, store_speed: u64, speeds: &[u64]) -> Self {
        let now_us = 1_000_000_000;
        let server = |speed: &u64| Server {
            leased: LeasedTokens::default(),
            manager: LeaseManager::new(now_us * speed / UNITS),
            speed: *speed,
            request: None,
            response: None,
        };
        let shape = limit.shape();
        Self {
            bucket: LendingBucket::new(Bucket::full(shape, now_us * store_speed / UNITS), shape),
            terms,
            store_speed,
            servers: speeds.iter().map(server).collect(),
            now_us,
            ids: 0,
            admitted: Vec::new(),
            limit,
        }
    }

    fn store_us(&self) -> u64 {
        self.now_us * self.store_speed / UNITS
    }

    fn server_us(&self, at: usize) -> u64 {
        self.now_us * self.servers[at].speed / UNITS
    }

    fn act(&mut self, act: &Act) {
        match *act {
            Act::Pass(us) => self.now_us += us,
            Act::Spend(at, cost) => self.spend(at, cost),
            Act::Ahead(at) => self.ahead(at),
            Act::Arrive(at) => self.arrive(at),
            Act::Response(at) => self.respond(at),
            Act::Lose(at) => self.lose(at),
            Act::Withdraw(at, is_answered) => self.withdraw(at, is_answered),
            Act::Central(at, cost) => self.central(at, cost),
        }
    }

    fn spend(&mut self, at: usize, cost: u64) {
        for _ in 0..3 {
            let server_us = self.server_us(at);
            let store_us = self.store_us();
            let id = self.id();
            let server = &mut self.servers[at];
            if let TakeResult::Taken { .. } = server.leased.take(cost, || server_us) {
                self.admitted.push((store_us, cost));
                return;
            }
            if server.request.is_some() {
                return;
            }
            let leased = &server.leased;
            let terms = &self.terms;
            let limit = &self.limit;
            match server
                .manager
                .step(leased, terms, limit, cost, server_us, id)
            {
                Step::Take => {}
                Step::Lend(order) => {
                    server.request = Some(order);
                    return;
                }
                Step::Central => return self.central(at, cost),
                Step::Denied { .. } => return,
            }
        }
    }

    fn id(&mut self) -> LeaseId {
        self.ids += 1;
        LeaseId(Uuid::from_u128(self.ids))
    }

    fn ahead(&mut self, at: usize) {
        let server_us = self.server_us(at);
        let id = self.id();
        let server = &mut self.servers[at];
        if server.request.is_none() {
            let leased = &server.leased;
            let terms = &self.terms;
            let limit = &self.limit;
            server.request = server
                .manager
                .order_ahead(leased, terms, limit, server_us, id);
        }
    }

    fn settle(&mut self, settled: &[Settled]) {
        let store_us = self.store_us();
        for settled in settled {
            self.bucket.settle(store_us, settled.id, settled.unspent);
        }
    }

    /// A request can arrive repeatedly.
    fn arrive(&mut self, at: usize) {
        let store_us = self.store_us();
        let Some(order) = self.servers[at].request.clone() else {
            return;
        };
        self.settle(&order.settled);
        let lease = LeaseRecord {
            id: order.id,
            tokens: order.tokens,
            ends_us: store_end_us(store_us, self.terms.lifetime, DRIFT),
        };
        let level = self.bucket.lend(self.limit.shape(), store_us, lease);
        self.servers[at].response = Some(level);
    }

    fn respond(&mut self, at: usize) {
        let server_us = self.server_us(at);
        let server = &mut self.servers[at];
        if server.response.is_none() {
            return;
        }
        let (Some(order), Some(level)) = (server.request.take(), server.response.take()) else {
            return;
        };
        let leased = &server.leased;
        let terms = &self.terms;
        let limit = &self.limit;
        if level.holds {
            let epoch = Epoch("one".into());
            server
                .manager
                .granted(leased, terms, DRIFT, &order, epoch, server_us);
        } else {
            let decision = Decision::new(limit, level, false, 0);
            server
                .manager
                .refused(terms, limit, 1, order.tokens, &decision, server_us);
        }
    }

    fn lose(&mut self, at: usize) {
        let server_us = self.server_us(at);
        let server = &mut self.servers[at];
        server.response = None;
        if let Some(order) = server.request.take() {
            server
                .manager
                .retry_settling(&self.terms, order.settled, server_us);
        }
    }

    fn withdraw(&mut self, at: usize, is_answered: bool) {
        let server_us = self.server_us(at);
        let server = &mut self.servers[at];
        if server.request.is_some() {
            return;
        }
        let settled = server
            .manager
            .withdraw(&server.leased, &self.terms, server_us);
        self.settle(&settled);
        if !is_answered {
            let server = &mut self.servers[at];
            server
                .manager
                .retry_settling(&self.terms, settled, server_us);
        }
    }

    fn central(&mut self, at: usize, cost: u64) {
        let server_us = self.server_us(at);
        let store_us = self.store_us();
        let level = self.bucket.take(self.limit.shape(), store_us, cost);
        let server = &mut self.servers[at];
        if level.holds {
            self.admitted.push((store_us, cost));
            server.manager.admitted(&self.terms, cost, server_us);
        } else {
            let decision = Decision::new(&self.limit, level, false, 0);
            server
                .manager
                .refused(&self.terms, &self.limit, cost, cost, &decision, server_us);
        }
    }

    /// Finds a time window with more tokens than the limit allows:
    /// `sum × period > burst × period + tokens × time`.
    fn broken(&self) -> Option<String> {
        let rate = self.limit.rate();
        let period_us = rate.period().as_micros();
        for (last, (until, _)) in self.admitted.iter().enumerate() {
            let mut sum = 0;
            for (since, cost) in self.admitted[..=last].iter().rev() {
                sum += u128::from(*cost);
                let given = u128::from(rate.tokens()) * u128::from(until - since);
                if sum * period_us > u128::from(self.limit.burst()) * period_us + given {
                    return Some(format!("{sum} from {since} to {until}"));
                }
            }
        }
        None
    }
}

fn acts(servers: usize, burst: u64) -> impl Strategy<Value = Vec<Act>> {
    let at = 0..servers;
    let act = prop_oneof![
        4 => prop_oneof![0u64..1_000, 0u64..100_000, 400_000u64..600_000, 970_000u64..1_040_000].prop_map(Act::Pass),
        8 => (at.clone(), prop_oneof![1u64..5, 1u64..=60, 1u64..=burst]).prop_map(|(at, cost)| Act::Spend(at, cost)),
        2 => at.clone().prop_map(Act::Ahead),
        6 => at.clone().prop_map(Act::Arrive),
        6 => at.clone().prop_map(Act::Response),
        1 => at.clone().prop_map(Act::Lose),
        1 => (at.clone(), any::<bool>()).prop_map(|(at, is_answered)| Act::Withdraw(at, is_answered)),
        1 => (at, 1..=burst).prop_map(|(at, cost)| Act::Central(at, cost)),
    ];
    proptest::collection::vec(act, 1..200)
}

fn terms(servers: u16) -> Terms {
    let servers = NonZeroU16::new(servers).expect("servers");
    Terms {
        servers: ServerCount::new(servers),
        horizon: Duration::from_millis(100),
        lifetime: Duration::from_secs(1),
        pause: Duration::from_millis(10),
    }
}

/// A random world and its events.
#[derive(Debug)]
struct Scenario {
    servers: u16,
    burst: u64,
    rate: u64,
    store_speed: u64,
    speeds: Vec<u64>,
    acts: Vec<Act>,
}

fn scenarios() -> impl Strategy<Value = Scenario> {
    let rates = prop_oneof![0u64..10, 0u64..1_000, 0u64..100_000];
    (1u16..=3, 0u64..600, rates, 990u64..=1010).prop_flat_map(
        |(servers, more, rate, store_speed)| {
            let burst = 200 * u64::from(servers) + more;
            let speeds = proptest::collection::vec(990u64..=1010, usize::from(servers));
            (speeds, acts(servers.into(), burst)).prop_map(move |(speeds, acts)| Scenario {
                servers,
                burst,
                rate: rate + 1,
                store_speed,
                speeds,
                acts,
            })
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(small_or_large(64, 256)))]

    #[test]
    fn no_window_has_more_than_the_burst_and_what_the_rate_gave(scenario in scenarios()) {
        let limit = Limit::new("p", Rate::per_second(scenario.rate), scenario.burst).expect("a limit");
        let mut world = World::new(limit, terms(scenario.servers), scenario.store_speed, &scenario.speeds);
        for act in &scenario.acts {
            world.act(act);
        }
        prop_assert_eq!(world.broken(), None);
    }
}

proptest! {
    #[test]
    fn a_lease_expires_on_the_server_before_it_expires_in_the_store(
        sent_us in 0u64..1_000_000_000, delay_us in 0u64..10_000_000, lifetime_ms in 10u64..=60_000,
        server_speed in 990u64..=1010, store_speed in 990u64..=1010,
    ) {
        let lifetime = Duration::from_millis(lifetime_ms);
        let on = |speed: u64, us: u64| us * speed / UNITS;
        let server_end_us = holder_end_us(on(server_speed, sent_us), lifetime, DRIFT);
        let end_us = store_end_us(on(store_speed, sent_us + delay_us), lifetime, DRIFT);
        // True time at which the lease expires in the store.
        let true_us = (end_us * UNITS).div_ceil(store_speed);
        prop_assert!(on(server_speed, true_us) >= server_end_us);
    }
}

#[test]
fn demand_above_the_rate_gets_at_least_95_percent_of_it() {
    for shares in [[1, 1, 1], [10, 1, 0], [100, 5, 1]] {
        let rate = 2_000;
        let burst = 1_000;
        let limit = Limit::new("p", Rate::per_second(rate), burst).unwrap();
        let mut world = World::new(limit, terms(3), UNITS, &[UNITS; 3]);
        for _ in 0..5_000 {
            world.now_us += 1_000;
            for (at, share) in shares.iter().enumerate() {
                for _ in 0..*share {
                    world.spend(at, 3);
                }
                // The response arrives after a millisecond.
                world.respond(at);
                world.arrive(at);
            }
        }
        let admitted: u64 = world.admitted.iter().map(|(_, cost)| cost).sum();
        let available = burst + 5 * rate;
        assert!(world.broken().is_none());
        assert!(
            admitted * 100 >= 95 * available,
            "{admitted} of {available} with {shares:?}"
        );
    }
}
