use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::LimiterError;
use stanchion_limiter::backend::{
    LeaseId, LeaseRequest, LendResult, Lender as _, RedisAddress, RedisConfig,
};
use stanchion_testkit::{Direction, Proxy, assert_matches, eventually};

use super::fleet::{DEADLINE, at, fill, limit, primary, replica, unfenced};
use super::partition::partition;
use crate::calls::left;

const LIFETIME: Duration = Duration::from_secs(30);

/// The replica confirms every debit, and a promotion starts no epoch.
fn acknowledged(place: RedisAddress) -> RedisConfig {
    RedisConfig {
        acknowledged_by: 1,
        ..unfenced(place)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_partition_admits_nothing_more_when_the_replica_acknowledges_everything() {
    assert_eq!(partition(Vec::new(), acknowledged, true).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn an_unconfirmed_lease_is_not_granted_to_a_repeated_request() {
    let primary = primary(Vec::new()).await;
    let proxy = Proxy::start(("127.0.0.1", primary.port()));
    let _replica = replica(proxy.addr().port(), Vec::new()).await;
    primary.wait_for_replicas(1).await;
    fill(&primary, false).await;
    let connect = async || {
        let config = RedisConfig {
            longest_lease: LIFETIME,
            ..acknowledged(at(&primary))
        };
        crate::redis::connect(config).await
    };
    let first = connect().await;
    let second = connect().await;
    let limit = limit();
    let request = LeaseRequest {
        limit: &limit,
        key: "key",
        id: LeaseId(Ids::new(Clock::system(), Entropy::system()).next()),
        tokens: 50,
        lifetime: LIFETIME,
        settled: &[],
    };
    // Opens both connections and loads the script before the partition.
    for redis in [&first, &second] {
        left(redis, &limit, "key").await;
    }
    proxy.drop_bytes(Direction::Both);
    for redis in [&first, &second] {
        let asked = redis.lend(&request).await;
        assert_matches!(asked, Err(LimiterError::Unavailable(_)));
    }
    let more = LeaseRequest {
        tokens: 60,
        ..request
    };
    proxy.heal();
    primary.wait_for_replicas(1).await;
    eventually("the replica confirms the lease", DEADLINE, || async {
        matches!(second.lend(&request).await, Ok(LendResult::Granted { .. }))
    })
    .await;
    let asked = second.lend(&more).await;
    assert_matches!(asked, Ok(LendResult::Refused { .. }));
}
