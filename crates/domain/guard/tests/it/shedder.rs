use std::cell::Cell;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use stanchion_guard::{Class, ClientId, Overloaded, Shedder, ShedderConfig, Slot};
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_testkit::{assert_matches, hold};
use tokio::time::{Instant, timeout};

type Waiting<'a> = BoxFuture<'a, Result<Slot, Overloaded>>;

fn shedder() -> (Shedder, ManualClock) {
    let (clock, time) = Clock::manual(Timestamp::default());
    let config = ShedderConfig {
        max_lists: 6,
        ..ShedderConfig::default()
    };
    (Shedder::new(&config, clock), time)
}

/// Sends requests of one client until one is rejected.
fn fill(shedder: &Shedder, class: Class) -> (Vec<Slot>, Vec<Waiting<'_>>) {
    let mut running = Vec::new();
    let mut waiting = Vec::new();
    loop {
        let mut request = shedder.admit(class, ClientId::of("greedy")).boxed();
        match (&mut request).now_or_never() {
            Some(Ok(slot)) => running.push(slot),
            Some(Err(Overloaded)) => return (running, waiting),
            None => waiting.push(request),
        }
    }
}

/// Lists that take a fixed time on the paused clock of the runtime.
struct Lists {
    shedder: Shedder,
    time: ManualClock,
    now: Cell<Instant>,
    duration: Duration,
}

#[expect(
    clippy::disallowed_methods,
    reason = "the clock of the runtime is paused"
)]
impl Lists {
    fn new(millis: u64) -> Self {
        let (shedder, time) = shedder();
        Self {
            shedder,
            time,
            now: Cell::new(Instant::now()),
            duration: Duration::from_millis(millis),
        }
    }

    /// Advances the clock of the shedder to that of the runtime.
    fn tick(&self) -> Instant {
        let now = Instant::now();
        self.time.advance(now - self.now.replace(now));
        now
    }

    /// Returns the wait of a list; `None` if it is rejected.
    async fn get(&self, client: ClientId) -> Option<Duration> {
        let arrived = self.tick();
        let slot = self.shedder.admit(Class::Lists, client).await.ok()?;
        let wait = self.tick() - arrived;
        hold("the query runs", self.duration).await;
        self.tick();
        slot.finish(true);
        Some(wait)
    }
}

/// Starts requests at a fixed rate for 30 seconds.
async fn arrive<T>(per_second: u32, get: impl AsyncFn(u32) -> T) -> Vec<T> {
    let request = async |n| {
        hold("the next arrival", Duration::from_secs(1) * n / per_second).await;
        get(n).await
    };
    join_all((0..30 * per_second).map(request)).await
}

#[tokio::test(start_paused = true)]
async fn the_client_with_the_most_open_requests_is_rejected_first() {
    let (shedder, _) = shedder();
    let (running, mut waiting) = fill(&shedder, Class::Lists);
    assert!(shedder.check(Class::Lists, ClientId::of("greedy")).is_err());
    assert!(shedder.check(Class::Lists, ClientId::of("modest")).is_ok());
    let mut modest = shedder.admit(Class::Lists, ClientId::of("modest")).boxed();
    assert!((&mut modest).now_or_never().is_none());
    assert_matches!(waiting.pop().unwrap().now_or_never(), Some(Err(Overloaded)));
    drop((running, waiting));
    drop(modest.await.unwrap());
    let load = shedder.load(Class::Lists);
    assert_eq!((load.running, load.waiting, load.rejected), (0, 0, 3));
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_class_affects_only_lower_classes() {
    let (shedder, time) = shedder();
    let client = ClientId::of("other");
    let _writes = fill(&shedder, Class::Writes);
    for class in [Class::Control, Class::Sales, Class::Reads] {
        assert!(shedder.admit(class, client).await.is_ok());
    }
    assert!(shedder.admit(Class::Bulk, client).await.is_err());
    assert!(fill(&shedder, Class::Lists).1.is_empty());
    time.advance(Duration::from_secs(1));
    assert!(shedder.admit(Class::Bulk, client).await.is_ok());
    assert!(!fill(&shedder, Class::Lists).1.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_finite_burst_waits() {
    // The last build has 64 workers, so that its queue is long for 11 seconds.
    for (pages, parallel, millis) in [(64, 64, 500), (663, 663, 50), (663, 64, 100)] {
        let lists = Lists::new(millis);
        for _ in 0..100 {
            lists.get(ClientId::of("shopper")).await.unwrap();
        }
        let build = stream::iter(0..pages).map(|_| lists.get(ClientId::of("build")));
        let waits: Vec<_> = build.buffer_unordered(parallel).collect().await;
        assert_eq!(waits.iter().flatten().count(), pages);
    }
}

#[tokio::test(start_paused = true)]
async fn sustained_overload_is_shed_until_it_ends() {
    // The capacity is 60 lists a second. Clients of the second run give up before the server does.
    for patience in [60, 2].map(Duration::from_secs) {
        let lists = Lists::new(100);
        let get = async |n| {
            timeout(patience, lists.get(ClientId::of(n)))
                .await
                .unwrap_or(None)
        };
        let waits = arrive(120, get).await;
        let waits: Vec<_> = waits[120 * 20..].iter().flatten().collect();
        assert!(waits.len() >= 590, "{} in 10 seconds", waits.len());
        assert!(waits.iter().all(|wait| wait.as_millis() <= 260));
        hold("the overload ends", Duration::from_secs(2)).await;
        let burst = join_all((0..64).map(|_| lists.get(ClientId::of(0)))).await;
        assert!(burst.iter().all(Option::is_some));
    }
}

#[tokio::test(start_paused = true)]
async fn verified_clients_get_three_quarters_and_anonymous_ones_the_rest() {
    let lists = Lists::new(100);
    let storefront = |_| lists.get(ClientId::of("storefront").verified());
    let shoppers = |n| lists.get(ClientId::of(n));
    let (storefront, shoppers) = tokio::join!(arrive(100, storefront), arrive(100, shoppers));
    // The capacity is 600 lists in ten seconds.
    let served = |waits: &[Option<Duration>]| waits[100 * 20..].iter().flatten().count();
    assert_matches!(
        (served(&storefront), served(&shoppers)),
        (440..=470, 140..=170)
    );
}

#[tokio::test(start_paused = true)]
async fn a_burst_delays_its_own_client_and_its_wait_is_bounded() {
    let lists = Lists::new(1_000);
    let burst = join_all((0..100).map(|_| lists.get(ClientId::of("build"))));
    let (burst, shopper) = tokio::join!(burst, lists.get(ClientId::of("shopper")));
    assert_eq!(shopper.unwrap().as_secs(), 1);
    assert_matches!(burst.iter().flatten().count(), 59..=65);
    assert_eq!(lists.shedder.load(Class::Lists).waiting, 0);
}

#[tokio::test(start_paused = true)]
async fn only_late_cancellations_reduce_the_limit() {
    let (shedder, time) = shedder();
    for (millis, limit) in [(500, 6), (5_000, 2)] {
        for _ in 0..60 {
            let _cancelled = fill(&shedder, Class::Lists);
            time.advance(Duration::from_millis(millis));
        }
        assert_eq!(shedder.load(Class::Lists).limit, Some(limit));
    }
}
