//! A command promotes a replica while the old primary and all connections continue.

use std::time::Duration;

use stanchion_limiter::backend::{RedisAddress, RedisConfig};
use stanchion_testkit::{Direction, Proxy, Redis as Server, eventually};

use crate::redis::age;

use super::fleet::{
    DEADLINE, Fleet, Settings, at, fenced, fencing, fill, limit, primary, replica, slow, unfenced,
};

const TWO_PRIMARIES: &str = "two primaries";

async fn promote(server: &Server) {
    server.command(&["REPLICAOF", "NO", "ONE"]).await;
}

async fn follow(server: &Server, primary: &Server) {
    let port = primary.port().to_string();
    server.command(&["REPLICAOF", "127.0.0.1", &port]).await;
}

/// Settings of Redis and configuration of the limiter, with or without the fence.
fn configured(is_fenced: bool) -> (Settings, fn(RedisAddress) -> RedisConfig) {
    if is_fenced {
        (fencing(1), fenced)
    } else {
        (Vec::new(), unfenced)
    }
}

/// Promotes B, and then A again. No Sentinel closes connections.
async fn promote_and_return(is_fenced: bool) -> u64 {
    let (settings, config) = configured(is_fenced);
    let a = primary(settings.clone()).await;
    let b = replica(a.port(), settings).await;
    a.wait_for_replicas(1).await;
    let mut fleet = Fleet::new(limit());
    // The replica rejects its clients until it is promoted.
    fleet.join(config(at(&a))).await;
    fleet.join(config(at(&b))).await;
    fleet.admits(2 * limit().burst()).await;
    for (old, new) in [(&a, &b), (&b, &a)] {
        promote(new).await;
        let time = Duration::from_secs(4);
        fleet
            .keeps_limit_during(TWO_PRIMARIES, time, is_fenced)
            .await;
        follow(old, new).await;
        new.wait_for_replicas(1).await;
        fleet.admits(2 * limit().burst()).await;
    }
    fleet.excess().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn there_and_back_admits_nothing_more_behind_the_fence() {
    assert_eq!(promote_and_return(true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn there_and_back_breaks_the_promise_without_the_fence() {
    assert!(promote_and_return(false).await > 0);
}

/// Waits for the first synchronization of a replica.
async fn knows_the_epoch(replica: &Server) {
    eventually("the replica knows the epoch", DEADLINE, || async {
        let epoch = ["GET", "stanchion:limiter:{0}:epoch"];
        !replica.command(&epoch).await.is_empty()
    })
    .await;
}

/// Kills a primary with an exhausted bucket, and promotes its replica. `change` happens to the
/// replica before.
async fn replace(
    (old, new): (Server, Server),
    is_fenced: bool,
    change: impl AsyncFnOnce(&Server),
) -> u64 {
    let mut fleet = Fleet::new(slow());
    let (_, config) = configured(is_fenced);
    fleet.join(config(at(&old))).await;
    fleet.admits(slow().burst()).await;
    old.sigkill();
    change(&new).await;
    promote(&new).await;
    fleet.join(config(at(&new))).await;
    let _replica = replica(new.port(), fencing(1)).await;
    fleet.admits(1).await;
    let time = Duration::from_secs(2);
    fleet
        .keeps_limit_during("demand after the promotion", time, is_fenced)
        .await;
    fleet.excess().await
}

/// The clock of the new primary is an hour ahead, so the stored buckets seem to have filled for an
/// hour.
async fn clock_ahead(is_fenced: bool) -> u64 {
    let (mut settings, _) = configured(is_fenced);
    settings.push(("replica-read-only".to_owned(), "no".to_owned()));
    let a = primary(settings.clone()).await;
    let b = replica(a.port(), settings).await;
    a.wait_for_replicas(1).await;
    fill(&a, is_fenced).await;
    knows_the_epoch(&b).await;
    let step = async |b: &Server| age(b, "stanchion:limiter", Duration::from_hours(1)).await;
    replace((a, b), is_fenced, step).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_new_primary_whose_clock_is_ahead_admits_nothing_more_behind_the_fence() {
    assert_eq!(clock_ahead(true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_new_primary_whose_clock_is_ahead_breaks_the_promise_without_the_fence() {
    assert!(clock_ahead(false).await > 0);
}

/// The replica has not received the debits when the primary dies.
async fn lag(is_fenced: bool) -> u64 {
    let (settings, _) = configured(is_fenced);
    let a = primary(settings.clone()).await;
    let proxy = Proxy::start(("127.0.0.1", a.port()));
    let b = replica(proxy.addr().port(), settings).await;
    a.wait_for_replicas(1).await;
    fill(&a, is_fenced).await;
    knows_the_epoch(&b).await;
    proxy.drop_bytes(Direction::ToClient);
    replace((a, b), is_fenced, async |_| {}).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_replica_that_lags_admits_nothing_more_behind_the_fence() {
    assert_eq!(lag(true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_replica_that_lags_breaks_the_promise_without_the_fence() {
    assert!(lag(false).await > 0);
}

/// One of two replicas is promoted. The other one still follows the old primary.
async fn beside_another_replica(min_replicas: u32, is_exact: bool) -> u64 {
    let settings = fencing(min_replicas);
    let a = primary(settings.clone()).await;
    let b = replica(a.port(), settings.clone()).await;
    let c = replica(a.port(), settings).await;
    a.wait_for_replicas(2).await;
    let mut fleet = Fleet::new(limit());
    fleet.join(fenced(at(&a))).await;
    fleet.is_exact(is_exact).await;
    fleet.join(fenced(at(&b))).await;
    fleet.admits(2 * limit().burst()).await;
    promote(&b).await;
    // The new primary needs its own replicas before it accepts writes.
    let _replica = replica(b.port(), fencing(min_replicas)).await;
    if min_replicas == 2 {
        follow(&c, &b).await;
    }
    let time = Duration::from_secs(8);
    fleet
        .keeps_limit_during(TWO_PRIMARIES, time, is_exact)
        .await;
    fleet.admits(limit().burst()).await;
    fleet.excess().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_promotion_beside_another_replica_admits_nothing_more_when_all_must_follow() {
    assert_eq!(beside_another_replica(2, true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_promotion_beside_another_replica_breaks_the_promise_when_one_suffices() {
    assert!(beside_another_replica(1, false).await > 0);
}
