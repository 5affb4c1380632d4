//! `RateLimitService/ShouldRateLimit`.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use metrics::counter;
use stanchion_limiter::backend::MAX_CHECKS;
use stanchion_limiter::{Check, Decision, Limit, LimiterError, Verdict};
use tonic::Status;
use tonic::server::Grpc;
use tonic_prost::ProstCodec;
use tower::service_fn;

use super::buckets::{Bucket, Buckets, buckets, validate};
use super::concurrency::REFUSED;
use super::messages::rate_limit_response::Code;
use super::messages::{HeaderValue, RateLimitRequest, RateLimitResponse};
use super::request::RawRequest;
use super::{RateLimit, status};

/// Frame of gRPC without compression and with a length of zero.
const EMPTY_MESSAGE: &[u8] = &[0; 5];

pub(super) async fn should_rate_limit(
    State(service): State<RateLimit>,
    request: Request,
) -> Response {
    let codec = ProstCodec::<RateLimitResponse, RawRequest>::default();
    let mut grpc = Grpc::new(codec).max_decoding_message_size(service.0.config.max_message_bytes);
    let call = service_fn(|request: tonic::Request<RawRequest>| {
        let service = service.clone();
        async move { counted(decide(&service, &request.into_inner().into()).await) }
    });
    let mut response = grpc.unary(call, request).await;
    let status = Status::from_header_map(response.headers());
    if status.is_some_and(|status| status.code() == tonic::Code::OutOfRange) {
        // The message was too large. The library encodes a response only for a request, so it gets
        // an empty one.
        let refuse = service_fn(|_: tonic::Request<RawRequest>| {
            std::future::ready(counted(Ok(beyond_bounds())))
        });
        response = grpc
            .unary(refuse, Request::new(Body::from(EMPTY_MESSAGE)))
            .await;
    }
    response.map(Body::new)
}

fn counted(
    result: Result<RateLimitResponse, Status>,
) -> Result<tonic::Response<RateLimitResponse>, Status> {
    counter!("stanchion_envoy_requests_total", "outcome" => outcome(&result)).increment(1);
    result.map(tonic::Response::new)
}

async fn decide(
    service: &RateLimit,
    request: &RateLimitRequest,
) -> Result<RateLimitResponse, Status> {
    let service = &*service.0;
    validate(request)?;
    if request.descriptors.len() > service.config.max_descriptors {
        return Ok(beyond_bounds());
    }
    let limiter = &service.limiter;
    let buckets = buckets(request, &service.rules, |name, key| {
        Some(limiter.for_key(&limiter.limit(name)?, key))
    })?;
    let checked = match buckets.list.len() {
        0 => Ok(Vec::new()),
        1..=MAX_CHECKS => check(service, &buckets.list).await,
        _ => return Ok(beyond_bounds()),
    };
    match checked {
        Ok(decisions) if decisions.len() == buckets.list.len() => {
            Ok(response(&buckets, &decisions))
        }
        Ok(_) => Err(Status::internal("the limiter returned too few decisions")),
        // Clients can fill the table of gossip with new keys, and can exceed the burst of a part or
        // of a server's share.
        Err(LimiterError::TooManyBuckets | LimiterError::CostAboveBurst { .. }) => {
            Ok(beyond_bounds())
        }
        Err(error) => Err(failed(&error)),
    }
}

/// Refuses a request that exceeds a bound of the service. After an error, the proxy might forward
/// it without any limit.
fn beyond_bounds() -> RateLimitResponse {
    counter!(REFUSED, "reason" => "bounds").increment(1);
    RateLimitResponse {
        overall_code: Code::OverLimit.into(),
        ..RateLimitResponse::default()
    }
}

/// Whether one cost exceeds its burst. The request is refused then, so the buckets are only read.
/// Shadow limits never refuse.
fn is_refused(buckets: &[Bucket]) -> bool {
    let refuses = |bucket: &Bucket| bucket.exceeds_burst() && !bucket.limit.is_shadow();
    buckets.iter().any(refuses)
}

/// Takes the cost of all buckets, or of none. Postpaid costs are always taken.
async fn check(service: &super::Inner, buckets: &[Bucket]) -> Result<Vec<Decision>, LimiterError> {
    let is_refused = is_refused(buckets);
    let mut checks = Vec::with_capacity(buckets.len());
    for bucket in buckets {
        let is_read_only = is_refused || bucket.exceeds_burst();
        let cost = if is_read_only { 0 } else { bucket.cost };
        checks.push(if bucket.is_postpaid {
            Check::postpaid(&bucket.limit, &bucket.key, bucket.cost)?
        } else {
            Check::new(&bucket.limit, &bucket.key, cost)?
        });
    }
    let mut decisions = service.limiter.check(&checks).await?;
    if is_refused {
        for (bucket, decision) in buckets.iter().zip(&mut decisions) {
            decision.allowed = bucket.limit.is_shadow();
        }
    }
    Ok(decisions)
}

fn response(buckets: &Buckets, decisions: &[Decision]) -> RateLimitResponse {
    let decided: Vec<_> = buckets.list.iter().zip(decisions).collect();
    let is_refused = is_refused(&buckets.list);
    let status = |index: &Option<usize>| {
        let Some((bucket, decision)) = index.and_then(|index| decided.get(index)) else {
            count_descriptor("unmatched");
            return status::unlimited();
        };
        let is_short = decision.is_violated()
            || (is_refused && !bucket.is_postpaid && decision.remaining < bucket.cost);
        let (code, outcome) = if !decision.allowed && is_short {
            (Code::OverLimit, "over_limit")
        } else {
            (Code::Ok, "ok")
        };
        count_descriptor(outcome);
        status::limited(&bucket.limit, decision, code)
    };
    let is_allowed = decisions.iter().all(|decision| decision.allowed);
    let overall = if is_allowed {
        Code::Ok
    } else {
        Code::OverLimit
    };
    RateLimitResponse {
        overall_code: overall.into(),
        statuses: buckets.by_descriptor.iter().map(status).collect(),
        response_headers_to_add: headers(&decided),
    }
}

/// Headers with one entry for each limit. If a limit has several buckets, the one with the fewest
/// tokens counts.
fn headers(decided: &[(&Bucket, &Decision)]) -> Vec<HeaderValue> {
    let mut by_limit: Vec<(Arc<Limit>, Decision)> = Vec::with_capacity(decided.len());
    for (bucket, decision) in decided {
        let is_same =
            |(limit, _): &&mut (Arc<Limit>, Decision)| limit.name() == bucket.limit.name();
        match by_limit.iter_mut().find(is_same) {
            None => by_limit.push((Arc::clone(&bucket.limit), **decision)),
            Some((_, lowest)) => {
                lowest.remaining = lowest.remaining.min(decision.remaining);
                lowest.retry_after = lowest.retry_after.max(decision.retry_after);
                lowest.reset_after = lowest.reset_after.max(decision.reset_after);
            }
        }
    }
    let verdict = Verdict::new(by_limit);
    let state = verdict.state_field();
    if state.is_empty() {
        return Vec::new();
    }
    let header = |key: &str, value: String| HeaderValue {
        key: key.to_owned(),
        value,
    };
    let mut headers = vec![
        header("ratelimit-policy", verdict.policy_field()),
        header("ratelimit", state),
    ];
    if let Some(seconds) = verdict.retry_after_seconds()
        && !verdict.is_allowed()
    {
        headers.push(header("retry-after", seconds.to_string()));
    }
    headers
}

fn outcome(result: &Result<RateLimitResponse, Status>) -> &'static str {
    match result {
        Ok(response) if response.overall_code() == Code::OverLimit => "over_limit",
        Ok(_) => "ok",
        Err(status) if status.code() == tonic::Code::InvalidArgument => "invalid",
        Err(_) => "failed",
    }
}

fn count_descriptor(outcome: &'static str) {
    counter!("stanchion_envoy_descriptors_total", "outcome" => outcome).increment(1);
}

fn failed(error: &LimiterError) -> Status {
    let message = error.to_string();
    let status = match error {
        LimiterError::Unavailable(_) => Status::unavailable(message),
        LimiterError::Config(_) => Status::failed_precondition(message),
        _ => Status::internal(message),
    };
    tracing::warn!(%error, "cannot check rate limits");
    status
}
