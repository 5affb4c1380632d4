//! Stored limits.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_limiter::backend::{Memory, MemoryConfig};
use stanchion_limiter::registry::{
    MAX_STORED, Precondition, Registry, RegistryError, Stored, TOPIC,
};
use stanchion_limiter::{Fallback, Limit, LimitName, Limiter, Rate};
use stanchion_store::Store;
use stanchion_store::feed::{Kind, Start};
use stanchion_testkit::{TestDatabase, assert_matches, eventually, on_both_databases};
use tokio::task::JoinSet;

use crate::databases::{execute, store};

const DEADLINE: Duration = Duration::from_secs(10);

fn registry(store: &Store, fixed: Vec<Limit>) -> Registry {
    let buckets = Memory::new(MemoryConfig::default(), Clock::system());
    Registry::new(store, Limiter::new(Arc::new(buckets)), fixed)
}

fn limit(name: &str, burst: u64) -> Limit {
    Limit::new(name, Rate::per_second(1), burst).expect("a limit")
}

fn named(name: &str) -> LimitName {
    name.parse().expect("a name")
}

/// Stores a limit, and returns whether it is new.
async fn put(registry: &Registry, limit: Limit) -> (Stored, bool) {
    let put = registry.put(limit, &Precondition::None).await;
    put.expect("stored")
}

async fn delete(registry: &Registry, name: &str) -> i64 {
    let deleted = registry
        .delete(&named(name), &Precondition::None, Vec::new())
        .await;
    deleted.expect("deleted")
}

on_both_databases! {
    a_change_of_a_limit_does_not_fill_the_lost_bucket_of_an_override
    overrides_are_bounded_and_deleted_with_their_limit
    invalid_rows_are_skipped_and_can_be_deleted
    a_limit_is_read_as_it_was_stored
    a_change_can_require_a_version
    concurrent_edits_see_each_other
    a_limit_that_is_created_again_has_a_higher_version
    every_change_appears_once_in_the_feed
    one_of_several_concurrent_changes_succeeds
    a_change_reaches_every_server_that_follows
    a_limit_of_the_configuration_cannot_be_changed
    limits_beyond_the_bound_are_rejected
}

async fn invalid_rows_are_skipped_and_can_be_deleted(database: TestDatabase) {
    let store = store(&database.url()).await;
    let registry = registry(&store, Vec::new());
    let bad = limit("bad", 1);
    put(&registry, limit("good", 1)).await;
    put(&registry, bad.clone()).await;
    let set = async |by| registry.set_override(bad.name(), "k", by, Vec::new()).await;
    set(Some(&bad)).await.expect("stored");
    for table in ["limits", "overrides"] {
        let edit = |mark| {
            format!("UPDATE stanchion_limiter{mark}{table} SET burst = 9e18 WHERE name = 'bad'")
                .leak()
        };
        execute(&store, edit('_'), edit('.')).await;
    }
    registry.reload().await.expect("loaded");
    assert_eq!(registry.limiter().limits().len(), 1);
    set(None).await.expect("deleted");
    delete(&registry, "bad").await;
}

async fn concurrent_edits_see_each_other(database: TestDatabase) {
    let registry = registry(&store(&database.url()).await, Vec::new());
    let name = named("a");
    drop(registry.edit(&name).await.expect("an abandoned edit"));
    let raise = async || {
        let mut edit = registry.edit(&name).await.expect("an edit");
        let current = edit.current().await.expect("read");
        let raised = limit("a", current.map_or(1, |stored| stored.limit.burst() + 1));
        let put = edit.put(&raised, None, &Precondition::None).await;
        put.expect("stored");
    };
    futures_util::future::join_all((0..3).map(|_| raise())).await;
    let stored = registry.get(&name).await.expect("read").expect("a limit");
    assert_eq!(stored.limit.burst(), 3);
}

async fn a_limit_is_read_as_it_was_stored(database: TestDatabase) {
    let registry = registry(&store(&database.url()).await, Vec::new());
    let servers = Some(NonZeroU16::new(3).expect("not zero"));
    let rate = Rate::new(7, Duration::from_hours(24));
    let divided = Limit::new("c.d_e-f", rate, 1_000).and_then(|limit| limit.in_parts(4));
    let all = [
        limit("a", 1).kept_durably(true),
        limit("aa", 1).with_fallback(Fallback::Share { servers: None }),
        limit("b", 9).with_fallback(Fallback::Allow).in_shadow(true),
        divided
            .expect("a limit")
            .with_fallback(Fallback::Share { servers }),
    ];
    for limit in &all {
        let (stored, is_new) = put(&registry, limit.clone()).await;
        assert!(is_new);
        let read = registry.get(limit.name()).await.expect("read");
        assert_eq!(read, Some(stored));
    }
    let listed = registry.list().await.expect("listed");
    let listed: Vec<_> = listed.into_iter().map(|stored| stored.limit).collect();
    assert_eq!(listed, all);
    let held = registry.limiter().limits();
    let settings = |limit: &Limit| {
        (
            limit.shape(),
            limit.fallback(),
            limit.is_shadow(),
            limit.parts(),
        )
    };
    let is_same =
        |(a, b): (&Arc<Limit>, _)| a.name() == Limit::name(b) && settings(a) == settings(b);
    let is_current = held.len() == all.len() && held.iter().zip(&all).all(is_same);
    assert!(is_current, "the change takes effect immediately");
}

async fn a_change_can_require_a_version(database: TestDatabase) {
    let registry = registry(&store(&database.url()).await, Vec::new());
    let missing = registry.put(limit("a", 1), &Precondition::Exists).await;
    assert_matches!(missing, Err(RegistryError::Conflict { current: None }));
    let (first, _) = put(&registry, limit("a", 1)).await;
    let requires_first = Precondition::OneOf(vec![first.version]);
    let changed = registry.put(limit("a", 2), &requires_first).await;
    let (second, is_new) = changed.expect("stored");
    assert!(!is_new && second.version > first.version);
    let outdated = registry.put(limit("a", 3), &requires_first).await;
    let Err(RegistryError::Conflict { current }) = outdated else {
        panic!("{outdated:?}")
    };
    assert_eq!(current, Some(second.version));
    let outdated = registry
        .delete(&named("a"), &requires_first, Vec::new())
        .await;
    assert_matches!(outdated, Err(RegistryError::Conflict { .. }));
    assert_eq!(registry.get(&named("a")).await.expect("read"), Some(second));
    let deleted = registry
        .delete(&named("a"), &Precondition::Exists, Vec::new())
        .await;
    deleted.expect("deleted");
    assert_eq!(registry.limiter().limit(&named("a")), None);
    let again = registry
        .delete(&named("a"), &Precondition::None, Vec::new())
        .await;
    assert_matches!(again, Err(RegistryError::NotFound));
}

async fn a_limit_that_is_created_again_has_a_higher_version(database: TestDatabase) {
    let registry = registry(&store(&database.url()).await, Vec::new());
    let (first, _) = put(&registry, limit("a", 1)).await;
    let deleted = delete(&registry, "a").await;
    let (again, is_new) = put(&registry, limit("a", 1)).await;
    assert!(is_new && first.version < deleted && deleted < again.version);
}

async fn every_change_appears_once_in_the_feed(database: TestDatabase) {
    let store = store(&database.url()).await;
    let registry = registry(&store, Vec::new());
    let mut tail = store.tail("test", Start::Now).await.expect("a tail");
    let (created, _) = put(&registry, limit("a", 1)).await;
    let (updated, _) = put(&registry, limit("a", 2)).await;
    let outdated = Precondition::OneOf(vec![0]);
    assert!(registry.put(limit("a", 3), &outdated).await.is_err());
    let deleted = delete(&registry, "a").await;
    let mut changes = Vec::new();
    while changes.len() < 3 {
        let polled = tail.next().await.expect("polled");
        let polled = polled.entries.into_iter().map(|entry| entry.change);
        changes.extend(polled.filter(|change| change.topic == TOPIC));
    }
    let changes: Vec<_> = changes
        .iter()
        .map(|change| (change.key.as_str(), change.version, change.kind))
        .collect();
    let expected = [
        ("a", created.version, Kind::Created),
        ("a", updated.version, Kind::Updated),
        ("a", deleted, Kind::Deleted),
    ];
    assert_eq!(changes, expected);
}

async fn one_of_several_concurrent_changes_succeeds(database: TestDatabase) {
    let registry = registry(&store(&database.url()).await, Vec::new());
    let (first, _) = put(&registry, limit("a", 1)).await;
    let requires_first = Precondition::OneOf(vec![first.version]);
    let changes = (2..10).map(|burst| {
        let registry = registry.clone();
        let requires_first = requires_first.clone();
        async move { registry.put(limit("a", burst), &requires_first).await }
    });
    let results = changes.collect::<JoinSet<_>>().join_all().await;
    assert_eq!(results.iter().flatten().count(), 1);
}

async fn a_change_reaches_every_server_that_follows(database: TestDatabase) {
    let here = registry(&store(&database.url()).await, Vec::new());
    let there = registry(&store(&database.url()).await, Vec::new());
    let follower = there.clone();
    let follow = tokio::spawn(async move { follower.follow().await });
    let arrives = async |burst| {
        eventually("the other server knows the change", DEADLINE, || async {
            let known = there.limiter().limit(&named("a"));
            known.map(|limit| limit.burst()) == burst
        })
        .await;
    };
    for burst in [1, 2] {
        put(&here, limit("a", burst)).await;
        arrives(Some(burst)).await;
    }
    delete(&here, "a").await;
    arrives(None).await;
    follow.abort();
}

async fn a_limit_of_the_configuration_cannot_be_changed(database: TestDatabase) {
    let store = store(&database.url()).await;
    let before = registry(&store, Vec::new());
    for name in ["a", "b"] {
        put(&before, limit(name, 1)).await;
    }
    let registry = registry(&store, vec![limit("a", 7)]);
    registry.reload().await.expect("read");
    let bursts = registry.limiter().limits();
    let bursts: Vec<_> = bursts.iter().map(|limit| limit.burst()).collect();
    assert_eq!(bursts, [7, 1]);
    let refused = registry.put(limit("a", 2), &Precondition::None).await;
    assert_matches!(refused, Err(RegistryError::Fixed));
    let refused = registry
        .delete(&named("a"), &Precondition::None, Vec::new())
        .await;
    assert_matches!(refused, Err(RegistryError::Fixed));
}

async fn limits_beyond_the_bound_are_rejected(database: TestDatabase) {
    let store = store(&database.url()).await;
    execute(
        &store,
        "WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 999)
        INSERT INTO stanchion_limiter_limits (name, tokens, period_us, burst, fallback, shadow, parts, version, updated_at_us)
        SELECT 'limit-' || n, 1, 1000000, 1, 'deny', 0, 1, 1, 0 FROM numbers",
        "INSERT INTO stanchion_limiter.limits (name, tokens, period_us, burst, fallback, shadow, parts, version, updated_at)
        SELECT 'limit-' || n, 1, 1000000, 1, 'deny', false, 1, 1, now() FROM generate_series(1, 999) AS n",
    )
    .await;
    let registry = registry(&store, Vec::new());
    put(&registry, limit(&format!("limit-{MAX_STORED}"), 1)).await;
    let refused = registry.put(limit("more", 1), &Precondition::None).await;
    assert_matches!(refused, Err(RegistryError::Full));
    // Existing limits can still be changed.
    put(&registry, limit("limit-7", 2)).await;
}

async fn overrides_are_bounded_and_deleted_with_their_limit(database: TestDatabase) {
    let store = store(&database.url()).await;
    let here = registry(&store, Vec::new());
    let there = registry(&store, Vec::new());
    let name = named("mails");
    let larger = limit("mails", 9);
    let set = async |key| {
        here.set_override(&name, key, Some(&larger), Vec::new())
            .await
    };
    assert_matches!(set("vip").await, Err(RegistryError::NotFound));
    put(&here, limit("mails", 1)).await;
    set("vip").await.expect("stored");
    there.reload().await.expect("loaded");
    let mails = there.limiter().limit(&name).expect("a limit");
    let bursts = ["vip", "other"].map(|key| there.limiter().for_key(&mails, key).burst());
    assert_eq!(bursts, [9, 1]);
    execute(
        &store,
        "WITH RECURSIVE numbers (n) AS (VALUES (4) UNION ALL SELECT n + 1 FROM numbers WHERE n < 10000)
        INSERT INTO stanchion_limiter_overrides SELECT 'mails', 'k' || n, 1, 1, 1, 0 FROM numbers",
        "INSERT INTO stanchion_limiter.overrides SELECT 'mails', 'k' || n, 1, 1, 1, now() FROM generate_series(4, 10000) AS n",
    )
    .await;
    here.reload().await.expect("loaded");
    set("next to last").await.expect("stored");
    // The first server does not hear of this one.
    let last = there.set_override(&name, "last", Some(&larger), Vec::new());
    last.await.expect("stored");
    assert_matches!(set("new").await, Err(RegistryError::TooManyOverrides));
    set("vip").await.expect("replaced");
    assert_matches!(
        here.set_override(&name, "vip", None, Vec::new()).await,
        Ok(())
    );
    set("new").await.expect("stored");
    delete(&here, "mails").await;
    assert_eq!(here.overrides().await.expect("listed"), []);
}

async fn a_change_of_a_limit_does_not_fill_the_lost_bucket_of_an_override(database: TestDatabase) {
    let store = store(&database.url()).await;
    let fast = |burst| Limit::new("mails", Rate::per_second(1_000_000), burst).expect("a limit");
    let slow = crate::calls::daily("mails", 9);
    put(&registry(&store, Vec::new()), fast(1)).await;
    let restarted = registry(&store, Vec::new());
    let set = restarted.set_override(slow.name(), "k", Some(&slow), Vec::new());
    set.await.expect("stored");
    put(&restarted, fast(2)).await;
    let limiter = restarted.limiter();
    let own = limiter.for_key(&limiter.limits()[0], "k");
    assert_eq!(limiter.read(&own, "k").await.expect("read").remaining, 0);
}
