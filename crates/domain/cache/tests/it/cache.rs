use std::future::Ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use stanchion_cache::{Cache, CacheConfig, Cached, FeedAge, Need, Source};
use stanchion_kernel::{Clock, Entropy, ManualClock, Timestamp};
use tokio::sync::{Notify, Semaphore};

const TTL: Duration = Duration::from_secs(100);
const CURRENT_FOR: Duration = Duration::from_secs(10);
const STALE_FOR: Duration = Duration::from_secs(1_000);

type TestCache = Cache<u32, u32, &'static str>;

struct Subject {
    cache: TestCache,
    feed: Arc<FeedAge>,
    clock: Clock,
    hand: ManualClock,
    loads: Arc<AtomicU32>,
}

impl Subject {
    fn new(change: impl FnOnce(&mut CacheConfig)) -> Self {
        let mut config = CacheConfig {
            name: "test",
            max_bytes: 1 << 20,
            ttl: TTL,
            max_outdated: Duration::ZERO,
            max_loads: 4,
        };
        change(&mut config);
        let (clock, hand) = Clock::manual(Timestamp::default());
        let feed = Arc::new(FeedAge::new(CURRENT_FOR, STALE_FOR));
        feed.confirm(Duration::ZERO);
        let entropy = Entropy::seeded(1);
        let cache = Cache::new(config, |_, _| 8, Arc::clone(&feed), clock.clone(), entropy);
        Self {
            cache,
            feed,
            clock,
            hand,
            loads: Arc::default(),
        }
    }

    /// Reads key 1. A load returns the number of loads.
    async fn read(&self, need: Need) -> Cached<u32> {
        let load = || {
            let loads = Arc::clone(&self.loads);
            async move { Ok(loads.fetch_add(1, Ordering::SeqCst) + 1) }
        };
        self.cache.get(&1, need, load).await.unwrap()
    }

    async fn read_without_database(&self) -> Result<Cached<u32>, Arc<&'static str>> {
        let load = || async { Err("unavailable") };
        let read = self.cache.get(&1, Need::Current, load).await;
        read.or_else(|error| self.cache.get_stale(&1, Need::Current).ok_or(error))
    }

    fn advance(&self, by: Duration) {
        self.hand.advance(by);
        self.feed.confirm(self.clock.monotonic());
    }
}

fn cached(value: u32, source: Source) -> Cached<u32> {
    Cached { value, source }
}

#[tokio::test]
async fn a_value_is_loaded_once_until_it_changes_or_expires() {
    let subject = Subject::new(|_| {});
    assert_eq!(subject.read(Need::Current).await, cached(1, Source::Loaded));
    assert_eq!(subject.read(Need::Current).await, cached(1, Source::Hit));
    subject.cache.forget(&1, 1);
    assert_eq!(subject.read(Need::Current).await, cached(2, Source::Loaded));
    subject.cache.forget_all();
    assert_eq!(subject.read(Need::Current).await, cached(3, Source::Loaded));
    subject.advance(TTL * 8 / 10);
    assert_eq!(subject.read(Need::Current).await, cached(3, Source::Hit));
    subject.advance(TTL * 2 / 10);
    assert_eq!(subject.read(Need::Current).await, cached(4, Source::Loaded));
}

#[tokio::test]
async fn nothing_is_stored_while_the_feed_is_not_followed() {
    let subject = Subject::new(|_| {});
    subject.feed.reset();
    assert_eq!(
        subject.read(Need::Current).await,
        cached(1, Source::Bypassed)
    );
    assert_eq!(
        subject.read(Need::Current).await,
        cached(2, Source::Bypassed)
    );
    subject
        .cache
        .refresh(&1, || -> Ready<_> { panic!("the value cannot be used") });
    assert!(!subject.cache.can_serve());
}

#[tokio::test]
async fn entries_are_stale_while_the_feed_cannot_be_read_and_unusable_later() {
    let subject = Subject::new(|_| {});
    subject.read(Need::Current).await;
    subject.hand.advance(STALE_FOR);
    let stale = cached(1, Source::Stale(STALE_FOR));
    assert_eq!(subject.read_without_database().await.unwrap(), stale);
    assert!(subject.cache.can_serve());
    subject.hand.advance(Duration::from_secs(1));
    assert_eq!(
        subject.read_without_database().await.unwrap_err().as_ref(),
        &"unavailable"
    );
    assert!(!subject.cache.can_serve());
}

#[tokio::test]
async fn an_expired_value_replaces_an_error_but_a_changed_one_does_not() {
    let subject = Subject::new(|_| {});
    subject.read(Need::Current).await;
    subject.advance(TTL);
    let stale = cached(1, Source::Stale(Duration::ZERO));
    assert_eq!(subject.read_without_database().await.unwrap(), stale);
    subject.cache.forget(&1, 1);
    assert!(subject.read_without_database().await.is_err());
}

#[tokio::test]
async fn an_outdated_value_is_returned_for_a_limited_time_while_one_load_replaces_it() {
    let subject = Subject::new(|config| config.max_outdated = Duration::from_secs(1));
    subject.read(Need::Recent).await;
    subject.cache.forget_all_after(1);
    assert_eq!(
        subject.read(Need::Recent).await,
        cached(1, Source::Outdated)
    );
    // The read above has started a load.
    assert_eq!(subject.read(Need::Current).await.value, 2);
    assert_eq!(subject.read(Need::Recent).await, cached(2, Source::Hit));
    subject.cache.forget_all_after(2);
    subject.advance(Duration::from_secs(1));
    assert_eq!(subject.read(Need::Recent).await, cached(3, Source::Loaded));
    subject.cache.forget_all();
    assert!(!subject.cache.can_serve());
    assert_eq!(subject.read(Need::Recent).await, cached(4, Source::Loaded));
}

#[tokio::test]
async fn the_grace_period_and_the_age_of_a_stale_value_count_from_the_first_change() {
    let second = Duration::from_secs(1);
    let subject = Subject::new(|_| {});
    subject.read(Need::Current).await;
    subject.advance(second * 50);
    subject.cache.forget_all_after(1);
    assert_eq!(
        subject.read(Need::Within(second)).await,
        cached(1, Source::Outdated)
    );
    subject.advance(second);
    subject.cache.forget_all_after(2);
    let stale = |need| subject.cache.get_stale(&1, need);
    assert_eq!(stale(Need::Recent), Some(cached(1, Source::Stale(second))));
    assert_eq!(stale(Need::Current), None);
    subject.advance(STALE_FOR.saturating_sub(second));
    assert_eq!(stale(Need::Recent), None);

    // A change that arrives after an outage of the feed can be as old as the outage.
    subject.read(Need::Current).await;
    subject.hand.advance(second * 20);
    subject.cache.forget_all_after(3);
    subject.advance(Duration::ZERO);
    assert_eq!(
        stale(Need::Recent),
        Some(cached(2, Source::Stale(second * 20)))
    );
}

#[tokio::test]
async fn a_change_starts_no_second_load_within_the_grace_period() {
    let subject = Subject::new(|config| config.max_outdated = Duration::from_secs(1));
    let mut first = Box::pin(subject.read(Need::Recent));
    assert!(futures_util::poll!(&mut first).is_pending());
    subject.cache.forget_all_after(1);
    assert_eq!(subject.read(Need::Recent).await.value, 1);
    assert_eq!(subject.read(Need::Current).await.value, 2);
}

#[tokio::test]
async fn popular_values_are_loaded_before_they_expire() {
    let subject = Subject::new(|_| {});
    let hand = subject.hand.clone();
    let slow = || {
        let hand = hand.clone();
        async move {
            hand.advance(Duration::from_secs(5));
            Ok(0)
        }
    };
    subject.cache.get(&1, Need::Current, slow).await.unwrap();
    // Up to 10 % jitter, so that the entry expires between 90 and 100 seconds after its load began.
    subject.advance(Duration::from_secs(80));
    for _ in 0..1_000 {
        let read = subject.read(Need::Current).await;
        assert_ne!(read.source, Source::Loaded, "no caller waits");
        if read.value > 0 {
            return;
        }
        tokio::task::yield_now().await;
    }
    panic!("no early load");
}

#[tokio::test]
async fn many_callers_share_a_load_and_its_error() {
    let subject = Subject::new(|_| {});
    for outcome in [Err("unavailable"), Ok(7)] {
        let release = Arc::new(Notify::new());
        let loads = Arc::new(AtomicU32::new(0));
        let load = || {
            let release = Arc::clone(&release);
            let loads = Arc::clone(&loads);
            async move {
                loads.fetch_add(1, Ordering::SeqCst);
                release.notified().await;
                outcome
            }
        };
        let reads = (0..100).map(|_| subject.cache.get(&1, Need::Current, load));
        let (results, ()) = tokio::join!(futures_util::future::join_all(reads), async {
            release.notify_one();
        });
        for result in results {
            assert_eq!(
                result.map(|read| read.value).map_err(|error| *error),
                outcome
            );
        }
        assert_eq!(loads.load(Ordering::SeqCst), 1);
    }
}

#[tokio::test]
async fn a_load_survives_its_first_caller_and_a_panic_affects_no_later_one() {
    let subject = Subject::new(|_| {});
    let release = Arc::new(Notify::new());
    let load = || {
        let release = Arc::clone(&release);
        async move {
            release.notified().await;
            Ok(7)
        }
    };
    let mut first = Box::pin(subject.cache.get(&1, Need::Current, load));
    assert!(futures_util::poll!(&mut first).is_pending());
    tokio::task::yield_now().await;
    drop(first);
    let second = subject.cache.get(&1, Need::Current, || async { Ok(8) });
    release.notify_one();
    assert_eq!(second.await.unwrap().value, 7);

    subject.cache.forget(&1, 1);
    let calls = AtomicU32::new(0);
    let panics_once = || {
        let is_first = calls.fetch_add(1, Ordering::SeqCst) == 0;
        async move {
            assert!(!is_first, "an expected panic");
            Ok(9)
        }
    };
    let read = subject.cache.get(&1, Need::Current, panics_once).await;
    assert_eq!(read.unwrap(), cached(9, Source::Bypassed));
    assert_eq!(subject.read(Need::Current).await, cached(1, Source::Loaded));
}

#[tokio::test]
async fn the_number_of_concurrent_loads_is_bounded() {
    let subject = Subject::new(|_| {});
    let running = Arc::new(Semaphore::new(4));
    let load = || {
        let running = Arc::clone(&running);
        async move {
            let _permit = running.try_acquire().expect("at most four loads");
            tokio::task::yield_now().await;
            Ok(0)
        }
    };
    let keys: Vec<u32> = (0..100).collect();
    let reads = keys
        .iter()
        .map(|key| subject.cache.get(key, Need::Current, load));
    for read in futures_util::future::join_all(reads).await {
        assert_eq!(read.unwrap().source, Source::Loaded);
    }
}

#[tokio::test]
async fn the_size_is_bounded() {
    let subject = Subject::new(|config| config.max_bytes = 10_000);
    let value = || async { Ok(0) };
    for key in 0..1_000 {
        subject.cache.get(&key, Need::Current, value).await.unwrap();
    }
    let mut hits = 0;
    for key in 0..1_000 {
        let read = subject.cache.get(&key, Need::Current, value).await.unwrap();
        hits += u32::from(read.source == Source::Hit);
    }
    assert!(hits < 100, "{hits} entries of more than 100 bytes");
}

#[tokio::test]
async fn a_hit_allocates_no_memory() {
    let subject = Subject::new(|_| {});
    subject.read(Need::Current).await;
    let allocations = allocation_counter::measure(|| {
        let hit = futures_util::FutureExt::now_or_never(subject.read(Need::Current));
        assert_eq!(hit, Some(cached(1, Source::Hit)));
    });
    assert_eq!(allocations.count_total, 0);
}
