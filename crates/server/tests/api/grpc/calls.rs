//! Responses of the rate limit service.

use std::sync::Arc;
use std::time::Duration;

use stanchion_limiter::Limiter;
use stanchion_limiter::backend::Database;
use stanchion_limiter::registry::Registry;
use stanchion_limits_api::grpc::RateLimitConfig;
use stanchion_limits_api::grpc::messages::rate_limit_response::rate_limit::Unit;
use stanchion_limits_api::grpc::messages::rate_limit_response::{Code, DescriptorStatus};
use stanchion_limits_api::grpc::messages::{
    RateLimitDescriptor, RateLimitRequest, RateLimitResponse,
};

use super::service::{Service, address, costing, descriptor, limits, request};
use crate::world::World;

fn codes(response: &RateLimitResponse) -> (Code, Vec<Code>) {
    let each = response.statuses.iter().map(DescriptorStatus::code);
    (response.overall_code(), each.collect())
}

fn headers(response: &RateLimitResponse) -> Vec<(&str, &str)> {
    let headers = response.response_headers_to_add.iter();
    headers
        .map(|header| (header.key.as_str(), header.value.as_str()))
        .collect()
}

/// Counts the requests that the bucket allows, up to `max_calls`.
async fn admitted(service: &Service, descriptor: &RateLimitDescriptor, max_calls: usize) -> usize {
    for count in 0..max_calls {
        let response = service.decide(vec![descriptor.clone()]).await;
        if response.overall_code() == Code::OverLimit {
            return count;
        }
    }
    max_calls
}

#[tokio::test]
async fn requests_are_allowed_up_to_the_limit_and_then_get_retry_after() {
    let service = Service::start().await;
    let ask = || service.decide(vec![address("192.0.2.1")]);
    for left in [2, 1, 0] {
        let response = ask().await;
        assert_eq!(codes(&response), (Code::Ok, vec![Code::Ok]));
        let status = &response.statuses[0];
        let limit = status.current_limit.as_ref().unwrap();
        assert_eq!((limit.requests_per_unit, limit.unit()), (3, Unit::Hour));
        assert_eq!(
            (limit.name.as_str(), status.limit_remaining),
            ("addresses", left)
        );
        let reset_s = status.duration_until_reset.unwrap().seconds;
        assert_eq!(reset_s, i64::from(3 - left) * 1_200);
        let state = format!("\"addresses\";r={left};t=1200");
        let expected = [
            ("ratelimit-policy", "\"addresses\";q=3;w=3600"),
            ("ratelimit", &*state),
        ];
        assert_eq!(headers(&response), expected);
    }
    let response = ask().await;
    assert_eq!(codes(&response), (Code::OverLimit, vec![Code::OverLimit]));
    let expected = [
        ("ratelimit-policy", "\"addresses\";q=3;w=3600"),
        ("ratelimit", "\"addresses\";r=0;t=1200"),
        ("retry-after", "1200"),
    ];
    assert_eq!(headers(&response), expected);
    assert_eq!(admitted(&service, &address("192.0.2.2"), 4).await, 3);
    let clock = service.clock.as_ref().unwrap();
    clock.advance(Duration::from_secs(1_200));
    assert_eq!(codes(&ask().await).0, Code::Ok);
    assert_eq!(codes(&ask().await).0, Code::OverLimit);
}

#[tokio::test]
async fn hits_addend_of_a_descriptor_overrides_that_of_the_request() {
    let service = Service::start().await;
    let costs = |value, of_request, of_descriptor| RateLimitRequest {
        hits_addend: of_request,
        ..request(vec![RateLimitDescriptor {
            hits_addend: of_descriptor,
            ..address(value)
        }])
    };
    for (value, of_request, of_descriptor, left) in [
        ("unset", 0, None, 2),
        ("of the request", 2, None, 1),
        ("of the descriptor", 1, Some(3), 0),
        ("no tokens", 2, Some(0), 3),
    ] {
        let response = service.ask(costs(value, of_request, of_descriptor)).await;
        let response = response.unwrap();
        assert_eq!(response.overall_code(), Code::Ok, "{value}");
        assert_eq!(response.statuses[0].limit_remaining, left, "{value}");
        assert_eq!(admitted(&service, &address(value), 4).await, left as usize);
    }
}

#[tokio::test]
async fn a_cost_above_the_burst_is_refused_and_takes_no_tokens() {
    let service = Service::start().await;
    for cost in [4, u64::MAX] {
        let both = vec![costing(cost, address("a")), address("b")];
        let response = service.decide(both).await;
        let expected = (Code::OverLimit, vec![Code::OverLimit, Code::Ok]);
        assert_eq!(codes(&response), expected);
        let names: Vec<_> = headers(&response).iter().map(|(name, _)| *name).collect();
        assert_eq!(
            names,
            ["ratelimit-policy", "ratelimit"],
            "a retry cannot succeed"
        );
    }
    assert_eq!(admitted(&service, &address("a"), 4).await, 3);
    assert_eq!(admitted(&service, &address("b"), 4).await, 3);
}

#[tokio::test]
async fn either_all_descriptors_take_tokens_or_none() {
    let service = Service::start().await;
    let user = || descriptor(&[("user", "u"), ("path", "/a")]);
    assert_eq!(admitted(&service, &address("full"), 4).await, 3);
    let response = service.decide(vec![user(), address("full")]).await;
    let expected = (Code::OverLimit, vec![Code::Ok, Code::OverLimit]);
    assert_eq!(codes(&response), expected);
    assert_eq!(
        headers(&response)[1],
        ("ratelimit", "\"addresses\";r=0;t=1200")
    );
    let response = service.decide(vec![user(), address("new")]).await;
    assert_eq!(codes(&response), (Code::Ok, vec![Code::Ok, Code::Ok]));
    assert_eq!(
        response.statuses[0].limit_remaining, 4,
        "a refused request takes no tokens"
    );
    assert_eq!(response.statuses[1].limit_remaining, 2);
}

#[tokio::test]
async fn descriptors_with_the_same_bucket_cost_their_sum() {
    let service = Service::start().await;
    let path = |path| descriptor(&[("user", "u"), ("path", path)]);
    let three = |one| costing(3, path(one));
    let response = service.decide(vec![three("/a"), three("/b")]).await;
    let expected = (Code::OverLimit, vec![Code::OverLimit, Code::OverLimit]);
    assert_eq!(codes(&response), expected);
    let response = service.decide(vec![three("/a"), path("/b")]).await;
    assert_eq!(codes(&response), (Code::Ok, vec![Code::Ok, Code::Ok]));
    let left = response
        .statuses
        .iter()
        .map(|status| status.limit_remaining);
    assert_eq!(left.collect::<Vec<_>>(), [1, 1]);
    let sum = costing(u64::MAX, path("/a"));
    let response = service.decide(vec![sum.clone(), sum]).await;
    assert_eq!(
        response.overall_code(),
        Code::OverLimit,
        "the sum must not overflow"
    );
}

#[tokio::test]
async fn descriptors_without_a_matching_rule_are_not_limited() {
    let service = Service::start().await;
    let unknown = || descriptor(&[("unknown", "x")]);
    for _ in 0..5 {
        let response = service.decide(vec![unknown()]).await;
        assert_eq!(codes(&response), (Code::Ok, vec![Code::Ok]));
        assert_eq!(response.statuses[0].current_limit, None);
        assert_eq!(headers(&response), []);
    }
    let elsewhere = RateLimitRequest {
        domain: "other".to_owned(),
        ..request(vec![address("a")])
    };
    for _ in 0..5 {
        let response = service.ask(elsewhere.clone()).await.unwrap();
        assert_eq!(response.overall_code(), Code::Ok);
    }
    let mixed = vec![unknown(), address("a"), unknown()];
    let response = service.decide(mixed).await;
    assert_eq!(response.statuses[1].limit_remaining, 2);
    assert_eq!(response.statuses.len(), 3);
}

#[tokio::test]
async fn similar_values_have_different_buckets() {
    let service = Service::start().await;
    let long = "x".repeat(70_000);
    let longer = format!("{long}x");
    let values = [
        "", "\0", "\0\0", "a", "1:a", "a1:a", "a\r\nb", "{a}", "ä", &long, &longer,
    ];
    for value in values {
        let count = admitted(&service, &address(value), 4).await;
        assert_eq!(count, 3, "{value:?}");
    }
}

#[tokio::test]
async fn mistakes_of_the_proxy_are_rejected() {
    let service = Service::start().await;
    let without_domain = RateLimitRequest {
        domain: String::new(),
        ..request(vec![address("a")])
    };
    let refilling = RateLimitDescriptor {
        is_negative_hits: true,
        ..address("a")
    };
    for request in [without_domain, request(vec![refilling])] {
        assert_eq!(service.refusal(request).await, tonic::Code::InvalidArgument);
    }
    assert_eq!(admitted(&service, &address("a"), 4).await, 3);
}

#[tokio::test]
async fn unusual_descriptors_do_not_affect_the_other_limits() {
    let service = Service::start().await;
    let long = "x".repeat(5_000);
    let mut descriptors = vec![descriptor(&[]); 20];
    descriptors.extend([
        descriptor(&[("a", "b"); 17]),
        descriptor(&[("", "x")]),
        descriptor(&[(&long, &long)]),
        address("a"),
    ]);
    for expected in [Code::Ok, Code::Ok, Code::Ok, Code::OverLimit] {
        let response = service.decide(descriptors.clone()).await;
        assert_eq!(
            (response.overall_code(), response.statuses.len()),
            (expected, 24)
        );
    }
    let empty = service.decide(Vec::new()).await;
    assert_eq!(empty.overall_code(), Code::Ok);
}

#[tokio::test]
async fn a_request_beyond_a_bound_is_refused_without_an_error() {
    let service = Service::start().await;
    let config = RateLimitConfig::default();
    for descriptors in [
        vec![address(&"x".repeat(config.max_message_bytes))],
        vec![descriptor(&[]); config.max_descriptors + 1],
        (0..17).map(|n| address(&n.to_string())).collect(),
    ] {
        let response = service.decide(descriptors).await;
        assert_eq!(response.overall_code(), Code::OverLimit);
    }
    assert_eq!(admitted(&service, &address("0"), 4).await, 3);
}

#[tokio::test]
async fn three_responses_of_40_postpaid_tokens_exhaust_a_limit_of_100() {
    let service = Service::start().await;
    let words = |cost| costing(cost, descriptor(&[("writer", "a")]));
    let mut responses = 0;
    for _ in 0..30 {
        if admitted(&service, &words(0), 1).await == 1 {
            responses += 1;
            admitted(&service, &words(40), 1).await;
        }
    }
    assert_eq!(responses, 3);
    let late = service.decide(vec![words(179)]).await;
    assert!(
        headers(&late).contains(&("retry-after", "7200")),
        "{late:?}"
    );
}

#[tokio::test]
async fn the_override_of_a_key_applies_behind_envoy() {
    let world = World::start().await;
    let buckets = Database::new(&world.store, 10);
    let registry = Registry::new(&world.store, Limiter::new(Arc::new(buckets)), limits());
    let [addresses, larger] = [0, 1].map(|n| limits().remove(n));
    let set = registry.set_override(
        addresses.name(),
        "4:shop14:remote_address3:vip",
        Some(&larger),
        Vec::new(),
    );
    set.await.unwrap();
    let service = Service::of(registry.limiter().clone(), RateLimitConfig::default()).await;
    assert_eq!(admitted(&service, &address("vip"), 9).await, 5);
    assert_eq!(admitted(&service, &address("other"), 9).await, 3);
}
