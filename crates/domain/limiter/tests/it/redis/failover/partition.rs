use std::time::Duration;

use stanchion_limiter::backend::{RedisAddress, RedisConfig};
use stanchion_testkit::{Direction, Proxy, Sentinels, SentinelsOptions};

use super::fleet::{Fleet, Settings, at, fenced, fencing, limit, of, primary, replica, unfenced};

/// Disconnects a primary and its clients from the replica and the Sentinels. Returns the tokens
/// beyond the limit.
pub(super) async fn partition(
    settings: Settings,
    config: fn(RedisAddress) -> RedisConfig,
    is_exact: bool,
) -> u64 {
    let old = primary(settings.clone()).await;
    let proxy = Proxy::start(("127.0.0.1", old.port()));
    let proxy_port = proxy.addr().port();
    let _replica = replica(proxy_port, settings).await;
    old.wait_for_replicas(1).await;
    let options = SentinelsOptions {
        primary_port: Some(proxy_port),
        ..SentinelsOptions::default()
    };
    let sentinels = Sentinels::start(&old, options).await;
    let mut fleet = Fleet::new(limit());
    fleet.join(config(at(&old))).await;
    fleet.join(config(of(&sentinels))).await;
    fleet.is_exact(is_exact).await;
    fleet.admits(2 * limit().burst()).await;

    proxy.drop_bytes(Direction::Both);
    let time = Duration::from_secs(5);
    fleet
        .keeps_limit_during("the partition", time, is_exact)
        .await;
    sentinels.primary_after(proxy_port).await;
    proxy.heal();
    // A fenced primary needs the old one as its replica before it accepts writes.
    fleet.admits(2 * limit().burst()).await;
    fleet.excess().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_partition_of_the_primary_admits_nothing_more_behind_the_fence() {
    assert_eq!(partition(fencing(1), fenced, true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_partition_of_the_primary_breaks_the_promise_without_the_fence() {
    assert!(partition(Vec::new(), unfenced, false).await > 0);
}
