//! Test with a real Envoy and the configuration of the handbook.

use axum::Router;
use axum::routing::get;
use reqwest::{Response, StatusCode};
use stanchion_testkit::{Envoy, Fetch as _, eventually, free_port};
use stanchion_web::{Drained, HttpConfig, Listener};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::service::Service;
use crate::world::{SOON, client, header};

const CONFIGURATION: &str = include_str!("../../../../../docs/examples/envoy/envoy.yaml");

/// Envoy in front of a web server. It calls `service` for every request.
struct EnvoyProxy {
    envoy: Envoy,
    url: String,
    client: reqwest::Client,
    _page: AbortOnDropHandle<Drained>,
}

/// Replaces a string that the configuration contains exactly once.
fn with(configuration: &str, old: &str, new: &str) -> String {
    assert_eq!(configuration.matches(old).count(), 1, "{old}");
    configuration.replace(old, new)
}

impl EnvoyProxy {
    /// Starts Envoy and waits until it considers the service healthy.
    async fn start(service: &Service, failure_mode_deny: bool, configuration: &str) -> Self {
        let mut configuration = configuration.to_owned();
        let loopback = "127.0.0.1:0".parse().unwrap();
        let page = Listener::bind(loopback, &HttpConfig::default()).await;
        let page = page.unwrap();
        let page_port = page.local_addr().unwrap().port();
        let router = Router::new().route("/", get(|| async { "the page" }));
        let page = tokio::spawn(page.serve(router, CancellationToken::new()));
        let port = free_port();
        let admin_port = free_port();
        for (old, new) in [
            (10_000, port),
            (9_901, admin_port),
            (8_000, page_port),
            (8_081, service.address.port()),
        ] {
            let [old, new] = [old, new].map(|port| format!("port_value: {port} }}"));
            configuration = with(&configuration, &old, &new);
        }
        let deny = format!("failure_mode_deny: {failure_mode_deny}");
        let configuration = with(&configuration, "failure_mode_deny: true", &deny);
        let envoy = Envoy::start(&configuration, admin_port).await;
        eventually("Envoy reports the service as healthy", SOON, || async {
            let clusters = envoy.admin("/clusters").await;
            let mut ours = clusters
                .lines()
                .filter(|line| line.starts_with("stanchion::"));
            ours.any(|line| line.ends_with("::health_flags::healthy"))
        })
        .await;
        Self {
            envoy,
            url: format!("http://127.0.0.1:{port}/"),
            client: client().build().unwrap(),
            _page: AbortOnDropHandle::new(page),
        }
    }

    async fn get(&self) -> Response {
        self.client.get(&self.url).fetch().await
    }
}

#[tokio::test]
#[ignore = "needs Envoy"]
async fn envoy_enforces_the_limit_and_forwards_the_headers() {
    let service = Service::start().await;
    let proxy = EnvoyProxy::start(&service, true, CONFIGURATION).await;
    let policy = "\"addresses\";q=3;w=3600";
    for left in [2, 1, 0] {
        let state = format!("\"addresses\";r={left};t=1200");
        let response = proxy.get().await;
        assert_eq!(response.status(), StatusCode::OK, "{}", proxy.envoy.log());
        assert_eq!(header(&response, "ratelimit-policy"), policy);
        assert_eq!(header(&response, "ratelimit"), state);
        assert!(!response.headers().contains_key("retry-after"));
        assert_eq!(response.text().await.unwrap(), "the page");
    }
    for _ in 0..2 {
        let response = proxy.get().await;
        assert_eq!(response.status(), StatusCode::TOO_MANY_REQUESTS);
        assert_eq!(header(&response, "ratelimit-policy"), policy);
        assert_eq!(header(&response, "ratelimit"), "\"addresses\";r=0;t=1200");
        assert_eq!(header(&response, "retry-after"), "1200");
    }
}

/// Stops the service and checks the status of the following requests.
async fn without_the_service(failure_mode_deny: bool, expected: StatusCode) {
    let service = Service::start().await;
    let proxy = EnvoyProxy::start(&service, failure_mode_deny, CONFIGURATION).await;
    for _ in 0..3 {
        assert_eq!(proxy.get().await.status(), StatusCode::OK);
    }
    let response = proxy.get().await;
    assert_eq!(response.status(), StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(service.end().await, Drained::Clean);
    for _ in 0..3 {
        assert_eq!(proxy.get().await.status(), expected);
    }
}

#[tokio::test]
#[ignore = "needs Envoy"]
async fn envoy_with_failure_mode_deny_refuses_requests_if_the_service_is_down() {
    without_the_service(true, StatusCode::INTERNAL_SERVER_ERROR).await;
}

#[tokio::test]
#[ignore = "needs Envoy"]
async fn envoy_without_failure_mode_deny_allows_requests_if_the_service_is_down() {
    without_the_service(false, StatusCode::OK).await;
}

#[tokio::test]
#[ignore = "needs Envoy"]
async fn no_header_value_avoids_a_limit_behind_envoy() {
    let service = Service::start().await;
    let action = "- request_headers: { header_name: x-client, descriptor_key: remote_address }";
    let configuration = with(CONFIGURATION, "- remote_address: {}", action);
    let proxy = EnvoyProxy::start(&service, false, &configuration).await;
    for value in [vec![b'x'; 6_000], b"caf\xe9".to_vec(), b"th\xe9s".to_vec()] {
        for expected in [200, 200, 200, 429] {
            let request = proxy.client.get(&proxy.url).header("x-client", &*value);
            assert_eq!(request.status().await, expected, "{:?}", &value[..4]);
        }
    }
}
