//! The usage of a quota as its periods pass. Only SQLite has a clock that a test can set.

use std::sync::Arc;

use stanchion_kernel::{Clock, Entropy, Timestamp};
use stanchion_limiter::backend::{Backend as _, Database};
use stanchion_limiter::registry::{MIGRATIONS, Precondition, Registry};
use stanchion_limiter::{Check, Limit, Limiter, Period, Quota, Store, StoreConfig};
use stanchion_testkit::SqliteFile;

use crate::calls::check;

struct Vendor {
    file: SqliteFile,
    set_clock: Box<dyn Fn(Timestamp)>,
    database: Arc<Database>,
    registry: Registry,
    limit: Limit,
}

impl Vendor {
    async fn new(buckets: usize) -> Self {
        let file = SqliteFile::temporary();
        let (clock, hand) = Clock::manual("2027-01-15T00:00:00Z".parse().expect("a time"));
        let store = Store::open(StoreConfig::new(file.url()), clock, Entropy::system());
        let store = store.await.expect("a store");
        store.prepare(MIGRATIONS, true).await.expect("ready");
        let database = Arc::new(Database::new(&store, buckets));
        let quota = Quota::new(Period::Month, "Europe/Berlin").expect("a zone");
        let limit = Limit::new("calls", quota.bucket_rate(100), 100).expect("a limit");
        Self {
            file,
            set_clock: Box::new(move |now| hand.step_wall(now)),
            registry: Registry::new(&store, Limiter::new(database.clone()), Vec::new()),
            database,
            limit: limit.with_quota(Some(quota)),
        }
    }

    async fn wait_until(&self, moment: &str) {
        (self.set_clock)(moment.parse().expect("a time"));
        self.database.prune().await.expect("pruned");
    }

    async fn charge(&self, key: &str, cost: u64) {
        assert!(check(&*self.database, &self.limit, key, cost).await.allowed);
    }

    /// Lists the previous and the current period as `KEY=USED`, and `?` if that is not exact.
    async fn usage(&self) -> [String; 2] {
        let quota = self.limit.quota().expect("a quota");
        let periods = self.registry.periods(quota).await.expect("periods");
        let list = async |period| {
            let mut words = Vec::new();
            let mut after = String::new();
            loop {
                let page = self.registry.usage(&self.limit, period, &after, 200);
                let page = page.await.expect("a page");
                words.extend(page.used.iter().map(|(key, used)| format!("{key}={used}")));
                words.extend((!page.is_exact).then(|| "?".to_owned()));
                match page.next {
                    Some(next) => after = next,
                    None => return words.join(" "),
                }
            }
        };
        [list(&periods.previous).await, list(&periods.current).await]
    }
}

#[tokio::test]
async fn a_month_is_listed_until_the_next_one_ends() {
    let vendor = Vendor::new(100).await;
    vendor.charge("ada", 7).await;
    vendor.charge("bob", 3).await;
    vendor.charge("eve", 5).await;
    assert_eq!(vendor.usage().await, ["", "ada=7 bob=3 eve=5"]);

    vendor.wait_until("2027-01-31T23:00:00Z").await;
    vendor.charge("ada", 1).await;
    vendor.charge("eve", 2).await;
    let reset = Check::reset(&vendor.limit, "eve").expect("a check");
    vendor.database.refund(reset).await.expect("reset");
    vendor.wait_until("2027-02-28T22:59:59Z").await;
    assert_eq!(vendor.usage().await, ["ada=7 bob=3 eve=5", "ada=1"]);

    // January is not the period before March, although it is this key's last one.
    vendor.wait_until("2027-03-01T00:00:00Z").await;
    vendor.charge("bob", 4).await;
    assert_eq!(vendor.usage().await, ["ada=1", "bob=4"]);
}

#[tokio::test]
async fn a_period_that_ended_before_the_upgrade_is_inexact() {
    let vendor = Vendor::new(100).await;
    let stored = vendor
        .registry
        .put(vendor.limit.clone(), &Precondition::None);
    stored.await.expect("stored");
    assert_eq!(vendor.usage().await, ["", ""]);
    vendor
        .file
        .execute("UPDATE stanchion_limiter_limits SET usage_kept_at_us = updated_at_us");
    assert_eq!(vendor.usage().await, ["?", ""]);
    vendor.wait_until("2027-02-02T00:00:00Z").await;
    assert_eq!(vendor.usage().await, ["", ""]);
}

#[tokio::test]
async fn only_a_period_with_too_many_keys_is_inexact() {
    let vendor = Vendor::new(1).await;
    vendor.charge("ada", 1).await;
    vendor.charge("10.1.0.1", 9).await;
    assert_eq!(vendor.usage().await, ["", "ada=1 ?"]);

    // This key's row starts as a copy of the overflow bucket of its network.
    vendor.wait_until("2027-02-02T00:00:00Z").await;
    vendor.charge("10.1.0.2", 2).await;
    assert_eq!(vendor.usage().await, ["ada=1 ?", "10.1.0.2=2"]);
}

#[tokio::test]
async fn the_list_goes_on_after_a_page_of_keys_from_another_period() {
    let vendor = Vendor::new(10_000).await;
    let keys: Vec<_> = (0..1_100).map(|n| format!("customer-{n}")).collect();
    futures_util::future::join_all(keys.chunks(20).map(async |keys| {
        for key in keys {
            vendor.charge(key, 1).await;
        }
    }))
    .await;
    vendor.wait_until("2027-02-02T00:00:00Z").await;
    vendor.charge("zoe", 2).await;
    let [previous, current] = vendor.usage().await;
    assert_eq!(previous.split(' ').count(), 1_100);
    assert_eq!(current, "zoe=2");
}
