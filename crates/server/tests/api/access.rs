//! Required credentials of all routes.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use stanchion_kernel::Uuid;
use stanchion_testkit::{Fetch as _, eventually, on_both_databases, problem};
use stanchion_web::auth::{Access, ApiKey, NameSet, Scope, ScopeSet};
use stanchion_web::keys::NewKey;

use crate::world::{Options, SOON, World};

/// Routes that need no credentials.
const OPEN: [&str; 17] = [
    "GET /",
    "GET /console/{*path}",
    "GET /docs",
    "GET /docs/{file}",
    "GET /healthz",
    "GET /openapi.json",
    "GET /problems/{name}",
    "GET /readyz",
    "GET /v1/session/methods",
    "POST /v1/first-owner",
    "POST /v1/first-owner/check",
    "POST /v1/oidc/session",
    "POST /v1/oidc/start",
    "POST /v1/password",
    "POST /v1/password/lookup",
    "POST /v1/session",
    "POST /v1/session/link",
];
/// Routes that can be public, depending on the configuration.
const ANONYMOUS: [&str; 15] = [
    "GET /media/{key}",
    "GET /v1/availability",
    "GET /v1/categories",
    "GET /v1/categories/{key}",
    "GET /v1/images/{id}",
    "GET /v1/locales",
    "GET /v1/markets",
    "GET /v1/products",
    "GET /v1/products/{product}",
    "GET /v1/products/{product}/related",
    "GET /v1/search",
    "GET /v1/shop",
    "GET /v1/variants",
    "GET /v1/variants/{id}",
    "POST /v1/products/{product}/views",
];

fn closed() -> Options {
    let mut options = Options::default();
    options.auth.anonymous_read = false;
    options
}

fn concrete(path: &str) -> String {
    path.replace("{id}", &Uuid::from_u128(7).to_string())
        .replace("{product}", "lamp")
        .replace("{queue}", "mail")
        .replace("{file}", "index.html")
        .replace("{*path}", "main.js")
        .replace("{key}", "lamps")
        .replace("{name}", "not-found")
}

#[tokio::test]
async fn only_the_allowed_routes_need_no_credentials() {
    let world = World::with(closed()).await;
    let with = |wanted: fn(Access) -> bool| -> BTreeSet<String> {
        let routes = world.routes.iter().filter(|route| wanted(route.access));
        routes
            .map(|route| format!("{} {}", route.method, route.path))
            .collect()
    };
    let open = with(|access| access == Access::Open);
    let expected = OPEN.map(str::to_owned).into();
    assert_eq!(open, expected);
    let anonymous = with(|access| matches!(access, Access::AnonymousRead(_)));
    assert_eq!(anonymous, ANONYMOUS.map(str::to_owned).into());
    let without_scope = with(|access| access == Access::AnyKey);
    let own = [
        "DELETE /v1/session",
        "DELETE /v1/sessions/{id}",
        "GET /v1/keys/current",
        "GET /v1/sessions",
        "POST /v1/oidc/link",
        "POST /v1/session/extend",
    ];
    assert_eq!(without_scope, own.map(str::to_owned).into());
}

#[tokio::test]
async fn all_other_routes_require_a_valid_key_with_the_scope() {
    let world = World::with(closed()).await;
    let known: ApiKey = world.key(&Scope::ALL).await.parse().unwrap();
    let wrong = ApiKey {
        secret: [7; 32],
        ..known.clone()
    };
    let unknown = ApiKey {
        id: Uuid::from_u128(99),
        ..known
    };
    let mut checked = 0;
    for route in world
        .routes
        .iter()
        .filter(|route| route.access != Access::Open)
    {
        let name = format!("{} {}", route.method, route.path);
        let method: Method = route.method.parse().unwrap();
        let request = || world.request(method.clone(), &concrete(&route.path));
        let none = request().fetch().await;
        assert_eq!(none.status(), StatusCode::UNAUTHORIZED, "{name}");
        assert_eq!(
            none.headers()["www-authenticate"],
            "Bearer realm=\"stanchion\""
        );
        let mut refusals = Vec::new();
        for text in [wrong.to_string(), unknown.to_string(), "garbage".to_owned()] {
            let response = request().bearer_auth(text).fetch().await;
            assert_eq!(response.status(), StatusCode::UNAUTHORIZED, "{name}");
            let challenge = response.headers()["www-authenticate"].clone();
            let mut told = problem(response, "unauthenticated").await;
            assert!(told["detail"].to_string().contains("Authorization: Bearer"));
            told["instance"].take();
            refusals.push((challenge, told));
        }
        assert!(
            refusals.windows(2).all(|pair| pair[0] == pair[1]),
            "{name}: the responses differ"
        );
        checked += 1;
        let Some(needed) = route.access.scope() else {
            continue;
        };
        let others = Scope::ALL
            .into_iter()
            .filter(|scope| !route.access.is_granted_by(ScopeSet::from_iter([*scope])));
        let without = world.key(&others.collect::<Vec<_>>()).await;
        let response = request().bearer_auth(&without).fetch().await;
        assert_eq!(response.status(), StatusCode::FORBIDDEN, "{name}");
        assert_eq!(
            problem(response, "forbidden").await["scope"],
            needed.as_str()
        );
        // The stock's value reveals both quantities and costs.
        let for_costs = (route.path == "/v1/reports/stock-value").then_some(Scope::CatalogWrite);
        let scopes: Vec<_> = [needed].into_iter().chain(for_costs).collect();
        let with = world.key(&scopes).await;
        let response = request().bearer_auth(&with).fetch().await;
        let refused =
            [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&response.status());
        assert!(!refused, "{name} rejects a key with the scope");
    }
    assert_eq!(checked, 161, "check the access of the new route");
}

#[tokio::test]
async fn open_routes_ignore_credentials() {
    let world = World::with(closed()).await;
    for route in world
        .routes
        .iter()
        .filter(|route| route.access == Access::Open && route.method == "GET")
    {
        let path = concrete(&route.path);
        let response = world
            .visit(&path)
            .header("accept", "text/html")
            .bearer_auth("garbage")
            .fetch()
            .await;
        assert!(
            response.status().as_u16() < 400,
            "{path}: {}",
            response.status()
        );
    }
}

#[tokio::test]
async fn invalid_credentials_are_rejected_even_if_none_are_required() {
    let world = World::start().await;
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
    for field in [
        "Bearer garbage",
        "Basic dXNlcjpwYXNz",
        "Bearer",
        "Bearer a, b",
    ] {
        let request = world.visit("/v1/products").header("authorization", field);
        problem(request.fetch().await, "unauthenticated").await;
    }
    let reader = world.key(&[Scope::CatalogRead]).await;
    let twice = world.get_as(&reader, "/v1/products").bearer_auth(&reader);
    problem(twice.fetch().await, "unauthenticated").await;
}

#[tokio::test]
async fn a_key_without_the_scope_can_read_everything_that_is_public() {
    let world = World::start().await;
    let key = world.key(&[Scope::JobsRead]).await;
    let mut checked = Vec::new();
    for route in &world.routes {
        if !matches!(route.access, Access::AnonymousRead(_)) {
            continue;
        }
        let path = concrete(&route.path);
        let request = || world.request(route.method.parse().unwrap(), &path);
        let anonymous = request().status().await;
        let with_key = request().bearer_auth(&key).status().await;
        assert_eq!(with_key, anonymous, "{path}");
        checked.push(format!("{} {}", route.method, route.path));
    }
    checked.sort();
    assert_eq!(checked, ANONYMOUS);
}

#[tokio::test]
async fn metrics_require_a_key_even_on_loopback() {
    let world = World::start().await;
    problem(world.visit("/metrics").fetch().await, "unauthenticated").await;
    for (scope, expected) in [
        (Scope::Ops, StatusCode::FORBIDDEN),
        (Scope::MetricsRead, StatusCode::OK),
    ] {
        let key = world.key(&[scope]).await;
        let request = world.get_as(&key, "/metrics");
        assert_eq!(request.status().await, expected, "{scope}");
    }
}

on_both_databases! { a_revoked_key_is_rejected_immediately }

async fn a_revoked_key_is_rejected_immediately(world: World) {
    let follower = world.keys.clone();
    let follow = tokio::spawn(async move { follower.follow().await });
    let admin = world.key(&[Scope::Ops]).await;
    let victim = world.key(&[Scope::CatalogRead]).await;
    let id = victim.parse::<ApiKey>().unwrap().id;
    let ask = || async { world.get_as(&victim, "/v1/products").status().await };
    eventually("the key works", SOON, || async {
        ask().await == StatusCode::OK
    })
    .await;
    let revoke = world
        .request(Method::DELETE, &format!("/v1/keys/{id}"))
        .bearer_auth(&admin);
    assert_eq!(revoke.status().await, StatusCode::NO_CONTENT);
    assert_eq!(ask().await, StatusCode::UNAUTHORIZED);
    follow.abort();
}

#[tokio::test]
async fn an_expired_key_is_refused() {
    let world = World::start().await;
    let new = NewKey {
        name: "short".to_owned(),
        scopes: vec!["catalog:read".to_owned()],
        queues: NameSet::default(),
        limits: NameSet::default(),
        expires_in: Some(std::time::Duration::from_millis(1)),
        created_by: None,
    };
    let made = world.keys.create(new).await.unwrap();
    let key = ApiKey {
        id: made.record.id,
        secret: made.secret,
    }
    .to_string();
    eventually("the key has expired", SOON, || async {
        let response = world.get_as(&key, "/v1/products").fetch().await;
        response.status() == StatusCode::UNAUTHORIZED
    })
    .await;
}
