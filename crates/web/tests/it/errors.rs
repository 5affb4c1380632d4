//! Failures of a handler become problems.

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::Limiter;
use stanchion_limiter::backend::{Memory, MemoryConfig};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::TempDir;
use stanchion_web::auth::Authenticator;
use stanchion_web::keys::Keys;
use stanchion_web::{
    Api, AuthConfig, Host, HostConfig, MEDIA_TYPE, MiddlewareConfig, Module, Route, Routers,
};
use tower::ServiceExt as _;

struct Broken(Host);

impl Module for Broken {
    fn routes() -> Vec<Route<Arc<Self>>> {
        async fn panics() {
            panic!("a secret")
        }
        let fails = async || (StatusCode::BAD_GATEWAY, "a stack trace");
        vec![Route::page("/panics", panics), Route::page("/fails", fails)]
    }

    fn host(&self) -> &Host {
        &self.0
    }
}

/// Calls a handler through the middleware, and returns the status and the body.
async fn get(path: &str) -> (StatusCode, String) {
    let directory = TempDir::new().unwrap();
    let url = format!("sqlite:{}", directory.path().join("test.db").display());
    let store = Store::open(StoreConfig::new(url), Clock::system(), Entropy::system());
    let store = store.await.unwrap();
    let migrations = [
        stanchion_store::MIGRATIONS,
        stanchion_web::keys::MIGRATIONS,
        stanchion_guard::MIGRATIONS,
    ];
    store.migrate(&migrations).await.unwrap();
    store.ready().await.unwrap();
    let host = Host::open(store, HostConfig::default(), Default::default());
    let host = host.await.unwrap();
    let keys = Keys::new(&host.store, host.ids.clone());
    let auth = Authenticator::open(&AuthConfig::default(), keys, host.clock.clone()).await;
    let buckets = Memory::new(MemoryConfig::default(), host.clock.clone());
    let config = MiddlewareConfig {
        auth: auth.unwrap(),
        limiter: Limiter::new(Arc::new(buckets)),
        route_limits: Vec::new(),
        stored_limits: Default::default(),
        sampler: Default::default(),
        adopt_context: None,
    };
    let api = Api::default().with(Some(&Arc::new(Broken(host.clone()))));
    let router = Routers::new(&host, api, config).unwrap().public;
    let request = Request::get(path).body(Body::empty()).unwrap();
    let response = router.oneshot(request).await.unwrap();
    assert_eq!(response.headers()["content-type"], MEDIA_TYPE);
    let status = response.status();
    let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    (status, String::from_utf8(body.to_vec()).unwrap())
}

#[tokio::test]
async fn a_panic_returns_a_problem_without_its_message() {
    let (status, body) = get("/panics").await;
    assert_eq!(status, 500);
    assert!(body.contains("/problems/internal") && !body.contains("secret"));
}

#[tokio::test]
async fn errors_of_the_framework_are_converted_to_problems() {
    let (status, body) = get("/fails").await;
    assert_eq!(status, 500);
    assert!(!body.contains("stack"), "{body}");
}
