//! Reflection, health and shutdown.

use axum::http::uri::PathAndQuery;
use futures_util::StreamExt as _;
use prost::Message as _;
use stanchion_limits_api::grpc::{RateLimitConfig, SERVICE};
use stanchion_testkit::{assert_matches, eventually};
use stanchion_web::Drained;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Streaming};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

use super::service::{Service, address, ask, request};
use crate::world::SOON;

async fn reflected(service: &Service, message: MessageRequest) -> MessageResponse {
    let request = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(message),
    };
    let mut client = ServerReflectionClient::new(service.channel().await);
    let responses = client.server_reflection_info(futures_util::stream::iter([request]));
    let response = responses.await.unwrap().into_inner().message().await;
    response.unwrap().unwrap().message_response.unwrap()
}

#[tokio::test]
async fn reflection_describes_the_service() {
    let service = Service::start().await;
    let listed = MessageRequest::ListServices(String::new());
    let MessageResponse::ListServicesResponse(listed) = reflected(&service, listed).await else {
        panic!("expected a list of services");
    };
    assert!(
        listed.service.iter().any(|one| one.name == SERVICE),
        "{listed:?}"
    );
    let symbol = MessageRequest::FileContainingSymbol(SERVICE.to_owned());
    let MessageResponse::FileDescriptorResponse(described) = reflected(&service, symbol).await
    else {
        panic!("expected a file descriptor");
    };
    let file = &described.file_descriptor_proto[0];
    let file = prost_types::FileDescriptorProto::decode(&**file).unwrap();
    assert_eq!(file.service[0].method[0].name(), "ShouldRateLimit");
    for import in file.dependency {
        let named = MessageRequest::FileByFilename(import);
        let found = reflected(&service, named).await;
        assert_matches!(found, MessageResponse::FileDescriptorResponse(_));
    }
}

fn of(service: &str) -> HealthCheckRequest {
    let service = service.to_owned();
    HealthCheckRequest { service }
}

async fn health(channel: Channel, service: &str) -> ServingStatus {
    let response = HealthClient::new(channel).check(of(service)).await;
    response.unwrap().into_inner().status()
}

async fn watch(channel: Channel, service: &str) -> Streaming<HealthCheckResponse> {
    let response = HealthClient::new(channel).watch(of(service)).await;
    response.unwrap().into_inner()
}

/// Next status of a health stream; `None` at its end.
async fn next(watch: &mut Streaming<HealthCheckResponse>) -> Option<ServingStatus> {
    let next = watch.next().await?;
    Some(next.unwrap().status())
}

#[tokio::test]
async fn a_draining_server_is_unhealthy_but_still_responds() {
    let service = Service::start().await;
    let channel = service.channel().await;
    for name in ["", SERVICE] {
        let status = health(channel.clone(), name).await;
        assert_eq!(status, ServingStatus::Serving);
    }
    let mut watched = watch(channel.clone(), SERVICE).await;
    assert_eq!(next(&mut watched).await, Some(ServingStatus::Serving));
    service.draining.cancel();
    assert_eq!(next(&mut watched).await, Some(ServingStatus::NotServing));
    for name in ["", SERVICE] {
        let status = health(channel.clone(), name).await;
        assert_eq!(status, ServingStatus::NotServing);
    }
    let asked = ask(channel.clone(), request(vec![address("a")])).await;
    assert!(asked.is_ok());
    let address = service.address;
    assert_eq!(
        service.end().await,
        Drained::Clean,
        "an open health stream does not delay the shutdown"
    );
    assert_eq!(next(&mut watched).await, None);
    assert!(tokio::net::TcpStream::connect(address).await.is_err());
}

#[tokio::test]
async fn a_stopping_server_ends_health_streams() {
    let service = Service::start().await;
    let mut watched = watch(service.channel().await, "").await;
    assert_eq!(next(&mut watched).await, Some(ServingStatus::Serving));
    assert_eq!(service.end().await, Drained::Clean);
    assert_eq!(next(&mut watched).await, Some(ServingStatus::NotServing));
    assert_eq!(next(&mut watched).await, None);
}

#[tokio::test]
async fn health_streams_are_limited_and_block_no_other_calls() {
    let config = RateLimitConfig {
        max_watchers: 1,
        ..RateLimitConfig::default()
    };
    let service = Service::with(config).await;
    let channel = service.channel().await;
    let mut health = HealthClient::new(channel.clone());
    let watched = health.watch(of("")).await.unwrap();
    health.check(of("")).await.unwrap();
    let refused = health.watch(of("")).await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
    ask(channel, request(vec![address("a")])).await.unwrap();
    drop(watched);
    let is_free = async || health.clone().watch(of("")).await.is_ok();
    eventually("the permit is released", SOON, is_free).await;
}

#[tokio::test]
async fn an_unknown_method_is_unimplemented() {
    let service = Service::start().await;
    let channel = service.channel().await;
    for path in [
        "/no.such.Service/Method",
        "/envoy.service.ratelimit.v3.RateLimitService/No",
    ] {
        let mut grpc = Grpc::new(channel.clone());
        grpc.ready().await.unwrap();
        let codec = ProstCodec::<HealthCheckRequest, HealthCheckResponse>::default();
        let path = PathAndQuery::from_static(path);
        let response = grpc.unary(tonic::Request::new(of("")), path, codec).await;
        assert_eq!(response.unwrap_err().code(), Code::Unimplemented);
    }
}
