mod cases;
mod counted;
mod properties;
mod scaled;

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Leased, LeasedConfig, Memory, MemoryConfig};
use stanchion_limiter::conformance::{CASES, Sharing, Subject};
use stanchion_limiter::{LimiterError, ServerCount};

use crate::memory::advancing;
use counted::Counted;
use scaled::Scaled;

/// A store that counts its calls, and the clock that it shares with the servers.
struct World {
    store: Arc<Counted>,
    clock: Clock,
    hand: ManualClock,
}

impl World {
    /// The store was created a year ago, so its buckets are full.
    fn new() -> Self {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let memory = Memory::new(MemoryConfig::default(), clock.clone());
        hand.advance(Duration::from_hours(366 * 24));
        let store = Arc::new(Counted::new(memory));
        Self { store, clock, hand }
    }

    fn server(&self, servers: u16) -> Leased {
        let servers = ServerCount::new(NonZeroU16::new(servers).expect("servers"));
        let mut config = LeasedConfig::default();
        config.terms.servers = servers;
        self.configured(config).expect("a configuration")
    }

    fn configured(&self, config: LeasedConfig) -> Result<Leased, LimiterError> {
        let ids = Ids::new(self.clock.clone(), Entropy::system());
        let store = Arc::clone(&self.store);
        Leased::new(store, config, self.clock.clone(), ids)
    }

    fn subject(&self, backend: Arc<dyn Backend>, other: Arc<dyn Backend>) -> Subject {
        let newborn = Memory::new(MemoryConfig::default(), self.clock.clone());
        let hand = self.hand.clone();
        Subject {
            backend,
            other,
            newborn: Arc::new(newborn),
            pass: advancing(hand),
            clock: self.clock.clone(),
            sharing: Sharing::Exact,
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_servers_conform_with_limits_that_are_too_small_for_leases() {
    for case in CASES {
        eprintln!("{}", case.name);
        let world = World::new();
        // With ten servers, the bursts of all cases are too small.
        let one = world.server(10);
        let other = world.server(10);
        (case.examine)(world.subject(Arc::new(one), Arc::new(other))).await;
        assert_eq!(world.store.granted(), 0, "{}", case.name);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_conforms_with_limits_that_are_large_enough_for_leases() {
    let mut granted = 0;
    for case in CASES {
        eprintln!("{}", case.name);
        let world = World::new();
        // This case has large limits already, and their histories cannot be scaled.
        let by = if case.name.ends_with("its_moment") {
            1
        } else {
            1000
        };
        // The cases count exactly, so no other server may have leases.
        let server: Arc<dyn Backend> = Arc::new(Scaled::new(world.server(1), by));
        (case.examine)(world.subject(Arc::clone(&server), server)).await;
        granted += world.store.granted();
    }
    assert!(granted >= 10, "{granted} leases");
}
