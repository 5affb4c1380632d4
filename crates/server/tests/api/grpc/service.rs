//! Test server for the rate limit service, and functions that create messages.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::http::uri::PathAndQuery;
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Memory, MemoryConfig};
use stanchion_limiter::{Limit, Limiter, Rate};
use stanchion_limits_api::grpc::messages::rate_limit_descriptor::Entry;
use stanchion_limits_api::grpc::messages::{
    RateLimitDescriptor, RateLimitRequest, RateLimitResponse,
};
use stanchion_limits_api::grpc::{
    RateLimit, RateLimitConfig, Rule, RuleEntry, Rules, SHOULD_RATE_LIMIT,
};
use stanchion_web::{Drained, HttpConfig, Listener};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use tonic_prost::ProstCodec;

use crate::world::SOON;

/// Running service with a manual clock and full buckets.
pub(super) struct Service {
    pub(super) address: SocketAddr,
    pub(super) draining: CancellationToken,
    pub(super) stop: CancellationToken,
    pub(super) clock: Option<ManualClock>,
    served: JoinHandle<Drained>,
}

/// Three requests per hour for each address, five for each user, and 100 postpaid words for each
/// writer.
pub(super) fn limits() -> Vec<Limit> {
    let hourly = |name, tokens| {
        let rate = Rate::new(tokens, Duration::from_secs(3_600));
        Limit::new(name, rate, tokens).unwrap()
    };
    vec![
        hourly("addresses", 3),
        hourly("users", 5),
        hourly("words", 100),
    ]
}

pub(super) fn rules() -> Vec<Rule> {
    let any = |key: &str| RuleEntry {
        key: key.to_owned(),
        value: None,
    };
    let rule = |entries, limit: &str, by: Option<&str>| Rule {
        domain: "shop".to_owned(),
        entries,
        limit: limit.to_owned(),
        by: by.map(|key| vec![key.to_owned()]),
        postpaid: limit == "words",
    };
    vec![
        rule(vec![any("remote_address")], "addresses", None),
        rule(vec![any("user"), any("path")], "users", Some("user")),
        rule(vec![any("writer")], "words", None),
        rule(vec![any("gone")], "no-such-limit", None),
    ]
}

impl Service {
    pub(super) async fn start() -> Self {
        Self::with(RateLimitConfig::default()).await
    }

    pub(super) async fn with(config: RateLimitConfig) -> Self {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let memory = Memory::new(MemoryConfig::default(), clock);
        hand.advance(Duration::from_secs(3_600));
        let mut service = Self::over(Arc::new(memory), config).await;
        service.clock = Some(hand);
        service
    }

    pub(super) async fn over(backend: Arc<dyn Backend>, config: RateLimitConfig) -> Self {
        let limiter = Limiter::new(backend);
        limiter.replace(limits());
        Self::of(limiter, config).await
    }

    pub(super) async fn of(limiter: Limiter, config: RateLimitConfig) -> Self {
        let service = RateLimit::new(limiter, Rules::new(rules()).unwrap(), config);
        let loopback = "127.0.0.1:0".parse().unwrap();
        let listener = Listener::bind(loopback, &HttpConfig::default()).await;
        let listener = listener.unwrap();
        let address = listener.local_addr().unwrap();
        let draining = CancellationToken::new();
        let stop = CancellationToken::new();
        let served = tokio::spawn(service.serve(listener, draining.clone(), stop.clone()));
        Self {
            address,
            draining,
            stop,
            clock: None,
            served,
        }
    }

    pub(super) async fn channel(&self) -> Channel {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.address)).unwrap();
        endpoint.timeout(SOON).connect().await.unwrap()
    }

    pub(super) async fn ask(&self, request: RateLimitRequest) -> Result<RateLimitResponse, Status> {
        ask(self.channel().await, request).await
    }

    /// Sends a request with these descriptors, which must get a response.
    pub(super) async fn decide(&self, descriptors: Vec<RateLimitDescriptor>) -> RateLimitResponse {
        self.ask(request(descriptors)).await.unwrap()
    }

    /// Sends a request and returns the code of the expected error.
    pub(super) async fn refusal(&self, request: RateLimitRequest) -> Code {
        self.ask(request).await.unwrap_err().code()
    }

    /// Stops the service and returns the result.
    pub(super) async fn end(self) -> Drained {
        self.stop.cancel();
        let ended = tokio::time::timeout(SOON, self.served).await;
        ended.expect("the service ends").unwrap()
    }
}

pub(super) async fn ask(
    channel: Channel,
    request: RateLimitRequest,
) -> Result<RateLimitResponse, Status> {
    let mut grpc = Grpc::new(channel);
    grpc.ready().await.unwrap();
    let path = PathAndQuery::from_static(SHOULD_RATE_LIMIT);
    let response = grpc.unary(tonic::Request::new(request), path, ProstCodec::default());
    response.await.map(tonic::Response::into_inner)
}

pub(super) fn descriptor(pairs: &[(&str, &str)]) -> RateLimitDescriptor {
    let entry = |(key, value): &(&str, &str)| Entry {
        key: (*key).to_owned(),
        value: (*value).to_owned(),
    };
    RateLimitDescriptor {
        entries: pairs.iter().map(entry).collect(),
        hits_addend: None,
        is_negative_hits: false,
    }
}

/// Gives a descriptor its own cost.
pub(super) fn costing(cost: u64, mut descriptor: RateLimitDescriptor) -> RateLimitDescriptor {
    descriptor.hits_addend = Some(cost);
    descriptor
}

pub(super) fn address(value: &str) -> RateLimitDescriptor {
    descriptor(&[("remote_address", value)])
}

pub(super) fn request(descriptors: Vec<RateLimitDescriptor>) -> RateLimitRequest {
    RateLimitRequest {
        domain: "shop".to_owned(),
        descriptors,
        hits_addend: 0,
    }
}
