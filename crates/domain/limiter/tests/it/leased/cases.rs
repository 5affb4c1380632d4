use std::time::Duration;

use stanchion_limiter::backend::{Backend as _, Leased, LeasedConfig};
use stanchion_limiter::{Check, Limit, LimiterError, Rate};
use stanchion_testkit::assert_matches;

use super::World;
use crate::calls::{allows, check, try_check};

/// A limit that returns no token during a case.
fn slow(burst: u64) -> Limit {
    Limit::new("slow", Rate::new(1, Duration::from_secs(10)), burst).expect("a limit")
}

/// Takes ten tokens at a time until a call is denied.
async fn drain(server: &Leased, limit: &Limit) -> u64 {
    let mut admitted = 0;
    while check(server, limit, "k", 10).await.allowed {
        admitted += 10;
        assert!(admitted <= limit.burst(), "more than the burst");
    }
    admitted
}

/// Spends 200 tokens, half of them from a lease of 250.
async fn spend(server: &Leased, limit: &Limit) {
    for _ in 0..2 {
        assert!(check(server, limit, "k", 100).await.allowed);
    }
}

/// Creates a server that has 150 unspent tokens of a limit of 1,000.
async fn with_lease() -> (World, Limit, Leased) {
    let world = World::new();
    let limit = slow(1000);
    let server = world.server(1);
    spend(&server, &limit).await;
    (world, limit, server)
}

#[tokio::test]
async fn a_suspended_server_does_not_spend_an_expired_lease() {
    let (world, limit, server) = with_lease().await;
    assert_eq!(world.store.left(&limit, "k").await, 650);
    let ten = Check::new(&limit, "k", 10).unwrap();
    assert!(server.check_now(&ten).unwrap().unwrap().allowed);
    world.hand.suspend(Duration::from_secs(5));
    assert!(server.check_now(&ten).is_none());
    // The clock of the store was suspended too, so the lease is still active there.
    assert_eq!(drain(&server, &limit).await, 650);
}

#[tokio::test]
async fn a_lease_is_spent_until_its_end() {
    let (world, limit, server) = with_lease().await;
    let ten = Check::new(&limit, "k", 10).unwrap();
    world.hand.advance(Duration::from_millis(4949));
    assert!(server.check_now(&ten).unwrap().unwrap().allowed);
    world.hand.advance(Duration::from_millis(1));
    assert!(server.check_now(&ten).is_none());
}

#[tokio::test]
async fn unspent_tokens_are_returned_when_the_server_stops() {
    let (world, limit, server) = with_lease().await;
    server.give_back_all().await.unwrap();
    assert_eq!(world.store.left(&limit, "k").await, 800);
    assert_eq!(drain(&server, &limit).await, 800);
}

#[tokio::test]
async fn unspent_tokens_are_returned_before_the_lease_expires() {
    let (world, limit, server) = with_lease().await;
    server.give_back_ending().await.unwrap();
    assert_eq!(world.store.left(&limit, "k").await, 650);
    world.hand.advance(Duration::from_secs(3));
    server.give_back_ending().await.unwrap();
    assert_eq!(world.store.left(&limit, "k").await, 800);
}

#[tokio::test]
async fn a_repeated_request_after_a_lost_response_loses_no_tokens() {
    let world = World::new();
    let limit = slow(1000);
    let server = world.server(1);
    assert!(check(&server, &limit, "k", 100).await.allowed);
    world.store.lose(1);
    let hundred = [Check::new(&limit, "k", 100).unwrap()];
    let lost = server.check(&hundred).await;
    assert!(matches!(lost, Err(LimiterError::Unavailable(_))));
    assert_eq!(world.store.left(&limit, "k").await, 650);
    assert!(check(&server, &limit, "k", 100).await.allowed);
    assert_eq!(world.store.left(&limit, "k").await, 650);
    // A settlement whose response is lost is repeated, and counts once.
    world.store.lose(1);
    assert!(server.give_back_all().await.is_err());
    assert_eq!(world.store.left(&limit, "k").await, 800);
    assert_eq!(drain(&server, &limit).await, 800);
}

#[tokio::test]
async fn the_lifetime_of_a_lease_starts_with_the_first_request() {
    let world = World::new();
    let limit = slow(1000);
    let server = world.server(1);
    assert!(check(&server, &limit, "k", 100).await.allowed);
    world.store.lose(1);
    let hundred = Check::new(&limit, "k", 100).unwrap();
    assert!(server.check(&[hundred]).await.is_err());
    world.hand.advance(Duration::from_secs(2));
    assert!(check(&server, &limit, "k", 100).await.allowed);
    assert_eq!(world.store.left(&limit, "k").await, 650);
    world.hand.advance(Duration::from_millis(2949));
    let ten = Check::new(&limit, "k", 10).unwrap();
    assert!(server.check_now(&ten).unwrap().unwrap().allowed);
    world.hand.advance(Duration::from_millis(1));
    assert!(server.check_now(&ten).is_none());
}

#[tokio::test]
async fn a_quiet_key_gets_a_lease_only_if_the_limit_can_spare_it() {
    for (burst, pause_ms, is_leased) in [(2000, 300, true), (1999, 300, false), (2000, 900, false)]
    {
        let world = World::new();
        let limit = slow(burst);
        let server = world.server(1);
        for _ in 0..8 {
            assert!(check(&server, &limit, "k", 1).await.allowed);
            world.hand.advance(Duration::from_millis(pause_ms));
        }
        assert_eq!(world.store.granted() > 0, is_leased, "{burst}, {pause_ms}");
        server.give_back_all().await.unwrap();
        assert_eq!(world.store.left(&limit, "k").await, burst - 8);
    }
}

#[tokio::test]
async fn a_quiet_key_needs_no_store_call_of_its_own_until_it_goes_idle() {
    let world = World::new();
    let limit = slow(2000);
    let server = world.server(1);
    for _ in 0..4 {
        assert!(check(&server, &limit, "k", 1).await.allowed);
    }
    let one = Check::new(&limit, "k", 1).unwrap();
    // This lasts almost two lifetimes, in which the bucket gets no new token.
    for _ in 0..18 {
        world.hand.advance(Duration::from_millis(500));
        server.give_back_ending().await.unwrap();
        assert!(server.check_now(&one).unwrap().unwrap().allowed);
    }
    let granted = world.store.granted();
    for _ in 0..12 {
        world.hand.advance(Duration::from_millis(500));
        server.give_back_ending().await.unwrap();
    }
    assert!(world.store.granted() <= granted + 1);
    assert!(server.check_now(&one).is_none());
    // One token has been refilled by now.
    assert_eq!(world.store.left(&limit, "k").await, 2000 - 22 + 1);
}

/// Creates a server whose quiet key has spent 22 tokens, and is due for a replacement of its lease.
async fn with_ending_lease() -> (World, Limit, Leased) {
    let world = World::new();
    let limit = slow(2000);
    let server = world.server(1);
    for _ in 0..22 {
        assert!(check(&server, &limit, "k", 1).await.allowed);
    }
    world.hand.advance(Duration::from_secs(3));
    (world, limit, server)
}

#[tokio::test]
async fn a_replacement_whose_response_is_lost_loses_no_tokens() {
    let (world, limit, server) = with_ending_lease().await;
    world.store.lose(1);
    assert!(server.give_back_ending().await.is_err());
    assert!(check(&server, &limit, "k", 1).await.allowed);
    server.give_back_all().await.unwrap();
    assert_eq!(world.store.left(&limit, "k").await, 2000 - 23);
}

#[tokio::test]
async fn a_refused_replacement_still_returns_the_unspent_tokens() {
    let (world, limit, server) = with_ending_lease().await;
    let rest = world.store.left(&limit, "k").await;
    assert!(check(&*world.store, &limit, "k", rest).await.allowed);
    let granted = world.store.granted();
    server.give_back_ending().await.unwrap();
    assert_eq!(world.store.granted(), granted);
    let mut admitted = 0;
    while check(&server, &limit, "k", 1).await.allowed {
        admitted += 1;
    }
    assert_eq!(22 + rest + admitted, 2000);
}

#[tokio::test]
async fn a_fast_limit_is_leased_from_the_first_check_with_a_single_call() {
    for (rate, burst, calls) in [(1000, 2000, 1), (999, 2000, 2), (1000, 1999, 2)] {
        let world = World::new();
        let limit = Limit::new("fast", Rate::new(rate, Duration::from_secs(1)), burst).unwrap();
        let server = world.server(1);
        for _ in 0..2 {
            assert!(check(&server, &limit, "k", 1).await.allowed);
        }
        for _ in 0..12 {
            world.hand.advance(Duration::from_millis(500));
            server.give_back_ending().await.unwrap();
        }
        assert_eq!(world.store.calls(), calls, "{rate}, {burst}");
        assert_eq!(world.store.left(&limit, "k").await, burst);
    }
}

#[tokio::test]
async fn an_exhausted_key_causes_few_calls() {
    let world = World::new();
    let limit = slow(1000);
    let server = world.server(1);
    assert_eq!(drain(&server, &limit).await, 1000);
    let before = world.store.calls();
    for _ in 0..1000 {
        let refused = check(&server, &limit, "k", 10).await;
        assert!(!refused.allowed && refused.is_violated());
    }
    assert!(world.store.calls() - before <= 2);
}

#[tokio::test]
async fn the_next_lease_is_granted_before_the_current_one_is_used_up() {
    let world = World::new();
    let limit = slow(1_000_000);
    let server = world.server(1);
    for _ in 0..2 {
        assert!(check(&server, &limit, "k", 1000).await.allowed);
    }
    let one = Check::new(&limit, "k", 1).unwrap();
    for _ in 0..20_000 {
        let allowed = match server.check_now(&one) {
            Some(asked) => asked.unwrap().allowed,
            None => allows(&server, &limit, "k").await,
        };
        assert!(allowed);
        // Lets the task that requests the next lease run.
        tokio::task::yield_now().await;
    }
    assert!((3..10).contains(&world.store.granted()));
    // Only the first check waited for the store.
    let calls = world.store.calls();
    assert_eq!(calls, 1 + world.store.granted());
}

#[tokio::test]
async fn a_denial_by_the_store_returns_the_tokens_of_a_lease() {
    let (world, limit, server) = with_lease().await;
    let narrow = Limit::new("narrow", Rate::new(1, Duration::from_secs(10)), 10).unwrap();

    let both = |cost| {
        let checks = [Check::new(&limit, "k", 20), Check::new(&narrow, "k", cost)];
        checks.map(|check| check.expect("a check"))
    };
    assert!(server.check(&both(10)).await.unwrap()[0].allowed);
    for _ in 0..5 {
        let refused = server.check(&both(1)).await.unwrap();
        assert!(refused.iter().all(|decision| !decision.allowed));
        assert!(!refused[0].is_violated() && refused[1].is_violated());
    }
    server.give_back_all().await.unwrap();
    assert_eq!(world.store.left(&limit, "k").await, 780);
}

#[tokio::test(start_paused = true)]
async fn calls_with_a_common_lease_do_not_wait_for_the_checks_of_their_other_limits() {
    let (world, limit, server) = with_lease().await;
    let narrow = Limit::new("narrow", Rate::new(1, Duration::from_secs(10)), 10).unwrap();

    world.store.gather(2);
    let call = async |key| {
        let checks = [Check::new(&limit, "k", 10), Check::new(&narrow, key, 1)];
        let checks = checks.map(|check| check.expect("a check"));
        server.check(&checks).await.expect("a result")[0].allowed
    };
    let calls = async { tokio::join!(call("a"), call("b")) };
    let allowed = tokio::time::timeout(Duration::from_secs(10), calls).await;
    assert_eq!(allowed, Ok((true, true)));
}

#[tokio::test(start_paused = true)]
async fn all_calls_for_a_lease_fail_within_two_seconds_while_the_store_is_silent() {
    let world = World::new();
    let limit = slow(1000);
    let server = world.server(1);
    assert!(check(&server, &limit, "k", 100).await.allowed);
    world.store.fall_silent();
    let mut calls = tokio::task::JoinSet::new();
    for _ in 0..10 {
        let server = server.clone();
        let limit = limit.clone();
        calls.spawn(async move { try_check(&server, &limit, "k", 100).await });
    }
    let responses = tokio::time::timeout(Duration::from_millis(2_100), calls.join_all()).await;
    for response in responses.expect("all calls have failed") {
        assert!(matches!(response, Err(LimiterError::Unavailable(_))));
    }
}

#[tokio::test]
async fn more_servers_than_a_bucket_has_leases_for_use_the_store() {
    for (servers, is_leased) in [(32, true), (33, false)] {
        let world = World::new();
        let limit = slow(100_000);
        let server = world.server(servers);
        spend(&server, &limit).await;
        assert_eq!(world.store.granted() > 0, is_leased, "{servers} servers");
    }
}

#[tokio::test]
async fn keys_beyond_the_bound_are_checked_by_the_store() {
    let world = World::new();
    let limit = slow(1000);
    let config = LeasedConfig {
        keys: 2,
        shards: 1,
        ..LeasedConfig::default()
    };
    let server = world.configured(config).unwrap();
    for key in ["a", "b", "c", "d"] {
        for _ in 0..10 {
            assert!(check(&server, &limit, key, 100).await.allowed, "{key}");
        }
        assert!(!allows(&server, &limit, key).await, "{key}");
    }
    assert!(world.store.granted() > 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_threads_and_servers_together_get_no_more_than_the_burst() {
    let world = World::new();
    let limit = slow(100_000);
    let servers = [world.server(2), world.server(2)];
    let mut calls = tokio::task::JoinSet::new();
    for n in 0..8 {
        let server = servers[n % 2].clone();
        let limit = limit.clone();
        calls.spawn(async move {
            let mut admitted = 0;
            for _ in 0..20_000 {
                match try_check(&server, &limit, "k", 1).await {
                    Ok(decision) => admitted += u64::from(decision.allowed),
                    // On a busy machine, a check can wait for another thread for more than its
                    // second. It must then take no token.
                    Err(error) => assert_matches!(error, LimiterError::Unavailable(_)),
                }
            }
            admitted
        });
    }
    let admitted: u64 = calls.join_all().await.into_iter().sum();
    for server in &servers {
        server.give_back_all().await.unwrap();
    }
    assert_eq!(admitted + world.store.left(&limit, "k").await, 100_000);
    assert!(admitted > 90_000, "{admitted}");
}

#[tokio::test]
async fn invalid_terms_are_rejected() {
    let world = World::new();
    let changes: [fn(&mut LeasedConfig); 7] = [
        |config| config.terms.lifetime = Duration::ZERO,
        |config| config.terms.lifetime = Duration::from_secs(61),
        |config| config.terms.horizon = Duration::ZERO,
        |config| config.terms.horizon = config.terms.lifetime,
        |config| config.keys = 0,
        |config| config.shards = 0,
        |config| config.renewals = 0,
    ];
    for change in changes {
        let mut config = LeasedConfig::default();
        change(&mut config);
        assert_matches!(world.configured(config), Err(LimiterError::Config(_)));
    }
}

#[tokio::test]
async fn leases_of_the_previous_limit_are_not_spent_and_their_return_adds_nothing() {
    let world = World::new();
    let server = world.server(1);
    let fast = Limit::new("slow", Rate::per_second(10_000), 1000).unwrap();
    spend(&server, &fast).await;
    // The lease of 250 tokens leaves room for 50, and 150 of them are unspent.
    assert_eq!(drain(&server, &slow(300)).await, 50);
    world.hand.advance(Duration::from_secs(1));
    server.give_back_all().await.unwrap();
    assert_eq!(world.store.left(&slow(300), "k").await, 150);
}
