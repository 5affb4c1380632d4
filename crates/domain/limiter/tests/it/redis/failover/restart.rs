use std::time::Duration;

use stanchion_testkit::{Redis as Server, RedisOptions, Sentinels, SentinelsOptions, hold};

use super::fleet::{
    Fleet, QUARANTINE, at, fenced, fencing, fill, limit, of, primary, replica, slow,
};

/// Kills a server with an exhausted bucket and starts it again. With `is_full`, its buckets are
/// full then, which is wrong.
async fn restart(is_full: bool) -> u64 {
    let server = Server::start(RedisOptions::default()).await;
    fill(&server, true).await;
    let mut fleet = Fleet::new(slow());
    fleet.join(fenced(at(&server))).await;
    fleet.admits(slow().burst()).await;
    server.sigkill();
    server.start_again().await;
    if is_full {
        fill(&server, true).await;
    }
    fleet.admits(1).await;
    let time = Duration::from_secs(2);
    fleet
        .keeps_limit_during("demand after the restart", time, !is_full)
        .await;
    fleet.excess().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_restart_without_data_does_not_grant_the_burst_again() {
    assert_eq!(restart(false).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_restart_with_full_buckets_breaks_the_promise() {
    assert!(restart(true).await > 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_replica_replaces_a_killed_primary_and_grants_nothing_twice() {
    let old = primary(fencing(1)).await;
    let _replica = replica(old.port(), fencing(1)).await;
    old.wait_for_replicas(1).await;
    let sentinels = Sentinels::start(&old, SentinelsOptions::default()).await;
    let mut fleet = Fleet::new(limit());
    for _ in 0..2 {
        fleet.join(fenced(of(&sentinels))).await;
    }
    fleet.is_exact(true).await;
    fleet.admits(2 * limit().burst()).await;
    old.sigkill();
    sentinels.primary_after(old.port()).await;
    // The new primary accepts writes when the old one has become its replica.
    old.start_again().await;
    fleet.admits(2 * limit().burst()).await;
    assert_eq!(fleet.excess().await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn nothing_is_admitted_during_the_quarantine() {
    let server = Server::start(RedisOptions::default()).await;
    let mut fleet = Fleet::new(limit());
    fleet.join(fenced(at(&server))).await;
    hold("the quarantine", QUARANTINE.mul_f64(0.8)).await;
    assert_eq!(fleet.admitted(), 0);
    fleet.admits(1).await;
}
