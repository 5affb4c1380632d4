//! The HTTP header fields, read by an independent parser.

use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use sfv::{BareItem, List, ListEntry, Parser};
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Memory, MemoryConfig, Shadow};
use stanchion_limiter::{Limit, Limiter, OwnedCheck, Rate, Verdict};

/// Members of a header field, each with its name and parameters.
pub(crate) fn members(field: &str) -> Vec<(String, Vec<(String, i64)>)> {
    let list: List = Parser::new(field).parse().expect("a list by RFC 9651");
    let member = |entry: ListEntry| {
        let ListEntry::Item(item) = entry else {
            panic!("an inner list")
        };
        let BareItem::String(name) = item.bare_item else {
            panic!("not a string")
        };
        let parameters = item.params.into_iter().map(|(key, value)| {
            let BareItem::Integer(number) = value else {
                panic!("not an integer")
            };
            (key.to_string(), i64::from(number))
        });
        (name.to_string(), parameters.collect())
    };
    list.into_iter().map(member).collect()
}

fn limiter() -> (Limiter, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let buckets = Arc::new(Memory::new(MemoryConfig::default(), clock));
    let limiter = Limiter::new(Arc::new(Shadow::new(buckets)));
    hand.advance(Duration::from_hours(24));
    (limiter, hand)
}

fn limit(name: &str, rate: Rate, burst: u64) -> Arc<Limit> {
    Arc::new(Limit::new(name, rate, burst).expect("a limit"))
}

async fn check_owned(limiter: &Limiter, limits: &[&Arc<Limit>], cost: u64) -> Verdict {
    let owned_checks = limits
        .iter()
        .map(|limit| OwnedCheck::new(limit, "k").costing(cost));
    limiter
        .check_owned(owned_checks.collect())
        .await
        .expect("a verdict")
}

#[tokio::test]
async fn the_fields_of_an_allowed_call_have_the_remaining_tokens_of_each_limit() {
    let (limiter, _hand) = limiter();
    let burst = limit("burst", Rate::per_second(10), 100);
    let day = limit("day.all", Rate::new(1, Duration::from_hours(24)), 1);
    let verdict = check_owned(&limiter, &[&burst, &day], 1).await;
    assert!(verdict.is_allowed() && verdict.violated().count() == 0);
    assert_eq!(verdict.retry_after_seconds(), None);
    assert_eq!(
        verdict.policy_field(),
        r#""burst";q=100;w=10, "day.all";q=1;w=86400"#
    );
    let state = r#""burst";r=99;t=1, "day.all";r=0;t=86400"#;
    assert_eq!(verdict.state_field(), state);
}

#[tokio::test]
async fn the_fields_of_a_denied_call_name_the_limit_and_the_time_to_wait() {
    let (limiter, hand) = limiter();
    let slow = limit("slow", Rate::new(1, Duration::from_millis(2_500)), 2);
    let wide = limit("wide", Rate::new(1, Duration::from_hours(1)), 50);
    assert!(check_owned(&limiter, &[&slow, &wide], 2).await.is_allowed());
    let denied = check_owned(&limiter, &[&slow, &wide], 1).await;
    assert!(!denied.is_allowed());
    let violated: Vec<_> = denied.violated().map(ToString::to_string).collect();
    assert_eq!(violated, ["slow"]);
    assert_eq!(denied.retry_after_seconds(), Some(3), "rounded up");
    assert_eq!(denied.state_field(), r#""slow";r=0;t=3"#);
    hand.advance(Duration::from_secs(3));
    assert!(check_owned(&limiter, &[&slow, &wide], 1).await.is_allowed());
}

#[tokio::test]
async fn a_limit_in_shadow_mode_has_no_fields() {
    let (limiter, _hand) = limiter();
    let shadow = Limit::new("shadow", Rate::per_second(1), 1).expect("a limit");
    let shadow = Arc::new(shadow.in_shadow(true));
    for _ in 0..3 {
        let verdict = check_owned(&limiter, &[&shadow], 1).await;
        assert!(verdict.is_allowed() && verdict.violated().count() == 0);
        assert_eq!(verdict.policy_field() + &verdict.state_field(), "");
        assert_eq!(verdict.retry_after_seconds(), None);
    }
}

#[tokio::test]
async fn the_time_in_the_fields_is_that_of_the_next_token() {
    let (limiter, hand) = limiter();
    let logins = limit("logins", Rate::new(5, Duration::from_mins(15)), 5);
    for (cost, state) in [(0, "r=5;t=0"), (3, "r=2;t=180"), (2, "r=0;t=130")] {
        let verdict = check_owned(&limiter, &[&logins], cost).await;
        assert_eq!(verdict.state_field(), format!("\"logins\";{state}"));
        hand.advance(Duration::from_secs(50));
    }
}

proptest! {
    #[test]
    fn every_field_is_a_valid_structured_list(
        name in "[a-z0-9._-]{1,64}",
        tokens in 1_u64..1 << 40,
        period_us in 1_u64..1 << 40,
        burst in 1_u64..1 << 53,
    ) {
        let rate = Rate::new(tokens, Duration::from_micros(period_us));
        let Ok(limit) = Limit::new(&name, rate, burst) else { return Ok(()) };
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (limiter, _hand) = limiter();
        let verdict = runtime.block_on(check_owned(&limiter, &[&Arc::new(limit)], 1));
        let policy = members(&verdict.policy_field());
        prop_assert_eq!(policy.len(), 1);
        prop_assert_eq!(&policy[0].0, &name);
        prop_assert!(policy[0].1.iter().all(|(_, value)| *value >= 1));
        let state = members(&verdict.state_field());
        prop_assert_eq!(&state[0].0, &name);
        prop_assert!(state[0].1.iter().all(|(_, value)| *value >= 0));
        let latest = state[0].1[1].1;
        if let Some(wait) = verdict.retry_after_seconds() {
            prop_assert!(i64::try_from(wait).unwrap() >= latest);
        }
    }
}
