//! Errors of the limiter.

use std::sync::Arc;

use stanchion_limiter::backend::Backend;
use stanchion_limiter::{Check, Decision, LimiterError};
use stanchion_limits_api::grpc::RateLimitConfig;
use stanchion_limits_api::grpc::messages::rate_limit_response::Code::OverLimit;
use tonic::Code;

use super::service::{Service, address, ask, descriptor, request};

/// Backend that always fails.
#[derive(Debug)]
enum FailingBackend {
    /// Returns this error.
    Error(LimiterError),
    /// Never responds.
    Silent,
}

#[async_trait::async_trait]
impl Backend for FailingBackend {
    async fn check(&self, _: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        match self {
            Self::Error(error) => Err(error.clone()),
            Self::Silent => std::future::pending().await,
        }
    }

    async fn refund(&self, _: Check<'_>) -> Result<(), LimiterError> {
        unreachable!("the service returns no tokens")
    }
}

async fn over(lost: FailingBackend, config: RateLimitConfig) -> Service {
    Service::over(Arc::new(lost), config).await
}

#[tokio::test]
async fn an_unavailable_backend_returns_an_error() {
    let unavailable = LimiterError::Unavailable("redis".to_owned());
    let misconfigured = LimiterError::Config("gone".to_owned());
    for (error, code) in [
        (unavailable, Code::Unavailable),
        (misconfigured, Code::FailedPrecondition),
    ] {
        let service = over(FailingBackend::Error(error), RateLimitConfig::default()).await;
        assert_eq!(service.refusal(request(vec![address("a")])).await, code);
        // A descriptor without a matching rule does not need the backend.
        let unlimited = request(vec![descriptor(&[("unknown", "a")])]);
        assert!(service.ask(unlimited).await.is_ok());
    }
}

#[tokio::test]
async fn a_missing_limit_returns_an_error_with_its_name() {
    let service = Service::start().await;
    let asked = request(vec![address("a"), descriptor(&[("gone", "x")])]);
    let status = service.ask(asked).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert!(status.message().contains("no-such-limit"), "{status}");
    let response = service.decide(vec![address("a")]).await;
    assert_eq!(
        response.statuses[0].limit_remaining, 2,
        "the failed request took no tokens"
    );
}

#[tokio::test]
async fn a_slow_response_times_out() {
    let config = RateLimitConfig {
        timeout_ms: 50,
        ..RateLimitConfig::default()
    };
    let service = over(FailingBackend::Silent, config).await;
    let code = service.refusal(request(vec![address("a")])).await;
    assert_eq!(code, Code::DeadlineExceeded);
}

#[tokio::test]
async fn excess_calls_are_rejected_immediately() {
    let config = RateLimitConfig {
        max_in_flight: 2,
        timeout_ms: 60_000,
        ..RateLimitConfig::default()
    };
    let service = over(FailingBackend::Silent, config).await;
    let channel = service.channel().await;
    let stuck = || tokio::spawn(ask(channel.clone(), request(vec![address("a")])));
    let calls = [stuck(), stuck(), stuck()];
    let (first, ..) = futures_util::future::select_all(calls).await;
    let code = first.unwrap().unwrap_err().code();
    assert_eq!(code, Code::ResourceExhausted);
}

#[tokio::test]
async fn errors_that_clients_can_cause_refuse_the_request() {
    for error in [
        LimiterError::TooManyBuckets,
        LimiterError::CostAboveBurst { cost: 2, burst: 1 },
    ] {
        let service = over(FailingBackend::Error(error), RateLimitConfig::default()).await;
        let response = service.decide(vec![address("a")]).await;
        assert_eq!(response.overall_code(), OverLimit);
    }
}
