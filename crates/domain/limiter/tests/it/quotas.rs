//! Quotas and receipts in the database. The simulation in `dev/sim` covers the calendar and the
//! clock.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};
use stanchion_limiter::backend::{
    Backend as _, Database, Leased, LeasedConfig, NearCache, NearCacheConfig,
};
use stanchion_limiter::registry::MIGRATIONS;
use stanchion_limiter::{
    Check, Limit, Limiter, LimiterError, Period, Quota, Receipt, Store, StoreConfig,
};
use stanchion_testkit::{SqliteFile, TestDatabase, on_both_databases, time_zone_at_noon};

use crate::calls::{allows, check, daily, left};
use crate::databases::store;

const HOUR: Duration = Duration::from_hours(1);

fn quota(tokens: u64, time_zone: &str) -> Limit {
    let quota = Quota::new(Period::Day, time_zone).expect("a zone");
    let limit = Limit::new("plan", quota.bucket_rate(tokens), tokens);
    limit.expect("a limit").with_quota(Some(quota))
}

/// Takes a token with a receipt.
async fn take(limiter: &Limiter, limit: &Limit, key: &str) -> Result<Receipt, LimiterError> {
    let receipt = Receipt::new(&Entropy::system());
    let check = Check::new(limit, key, 1)?.with_receipt(Some(receipt));
    assert!(limiter.check(&[check]).await?[0].has_receipt);
    Ok(receipt)
}

on_both_databases! {
    receipts_are_bounded_and_neither_they_nor_quotas_use_leases
}

async fn receipts_are_bounded_and_neither_they_nor_quotas_use_leases(empty: TestDatabase) {
    let database = Arc::new(Database::new(&store(&empty.url()).await, 100));
    let ids = Ids::new(Clock::system(), Entropy::system());
    let leased = Leased::new(
        database.clone(),
        LeasedConfig::default(),
        Clock::system(),
        ids,
    );
    let limiter = Limiter::new(Arc::new(leased.expect("a backend")));
    // A limit of this size would otherwise be served from leases.
    let limit = Arc::new(daily("large", 3_000).kept_durably(true));
    let mut receipts = Vec::new();
    for _ in 0..100 {
        receipts.push(take(&limiter, &limit, "key").await.expect("a receipt"));
    }
    assert_eq!(
        take(&limiter, &limit, "key").await,
        Err(LimiterError::TooManyBuckets)
    );
    assert_eq!(left(&*database, &limit, "key").await, 2_900);
    take(&limiter, &daily("other", 1), "key")
        .await
        .expect("room in another limit");

    let returned = limiter.return_tokens(&limit, "key", receipts[0]).await;
    assert_eq!(returned, Ok(()));
    assert_eq!(left(&*database, &limit, "key").await, 2_901);

    // Nor is a busy quota leased.
    let limit = quota(3_000, &time_zone_at_noon());
    for taken in 1..=100 {
        assert!(
            limiter
                .check(&[Check::new(&limit, "key", 1).expect("a check")])
                .await
                .expect("a decision")[0]
                .allowed
        );
        assert_eq!(left(&*database, &limit, "key").await, 3_000 - taken);
    }
}

#[tokio::test]
async fn a_quota_says_when_it_resets_and_survives_a_clock_that_was_wrong() {
    let file = SqliteFile::temporary();
    let evening: Timestamp = "2027-03-01T23:00:00Z".parse().expect("a time");
    let (clock, hand) = Clock::manual(evening);
    let store = Store::open(
        StoreConfig::new(file.url()),
        clock.clone(),
        Entropy::system(),
    )
    .await
    .expect("a store");
    store.prepare(MIGRATIONS, true).await.expect("ready");
    let database = Arc::new(Database::new(&store, 100));
    let backend = NearCache::new(database.clone(), NearCacheConfig::default(), clock);
    let limit = quota(5, "UTC");

    assert_eq!(check(&backend, &limit, "key", 5).await.reset_after, HOUR);
    // The second denial comes from the cache.
    for cost in [1, 5] {
        assert_eq!(check(&backend, &limit, "key", cost).await.retry_after, HOUR);
    }

    // Six days later, the row is still there when the clock is set back.
    hand.advance(6 * 24 * HOUR);
    assert_eq!(database.prune().await.expect("pruned"), 0);
    hand.step_wall(evening);
    assert!(!allows(&backend, &limit, "key").await);

    // A key that was used while the clock was a year ahead stays in that period until it is reset.
    hand.advance(365 * 24 * HOUR);
    assert_eq!(database.prune().await.expect("pruned"), 1);
    assert!(check(&backend, &limit, "key", 5).await.allowed);
    hand.step_wall(evening);
    assert!(!allows(&backend, &limit, "key").await);
    let reset = Check::reset(&limit, "key").expect("a check");
    backend.refund(reset).await.expect("reset");
    assert_eq!(check(&backend, &limit, "key", 5).await.reset_after, HOUR);
}
