//! Rate limits: administration, checks, and limits of routes.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use sfv::{FieldType as _, List, Parser};
use stanchion_kernel::{Clock, ManualClock, Timestamp, Uuid};
use stanchion_limiter::{Limit, Rate};
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, assert_contains, eventually,
    on_both_databases, problem,
};
use stanchion_web::auth::{ApiKey, Scope};
use stanchion_web::{Callers, Per, RouteLimit};

use crate::world::{Options, SOON, World, assert_problems, header, merged, migrated};

const PER_CLIENT: Per = Per::Client { ipv6_prefix: 64 };

/// Server with a manual clock for the buckets, which are full at first.
struct LimitedServer {
    world: World,
    hand: ManualClock,
    admin: String,
}

impl Fixture for LimitedServer {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

impl LimitedServer {
    async fn new(world: World) -> Self {
        let scopes = [Scope::LimitsAdmin, Scope::LimitsCheck];
        Self {
            admin: world.key(&scopes).await,
            hand: Clock::manual(Timestamp::default()).1,
            world,
        }
    }

    /// Starts a server with a limit of `burst` requests for each anonymous client.
    async fn browsing(burst: u64) -> Self {
        let limit = route_limit("browsing", burst, PER_CLIENT, Callers::Anonymous);
        Self::open(vec![limit]).await
    }

    /// Starts a server with the stored limit [`small`].
    async fn with_small(name: &str) -> Self {
        let server = Self::open(Vec::new()).await;
        server.put(name, small()).created().await;
        server
    }

    async fn open(route_limits: Vec<RouteLimit>) -> Self {
        Self::with(route_limits, Options::default()).await
    }

    async fn with(route_limits: Vec<RouteLimit>, options: Options) -> Self {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let options = Options {
            route_limits: Some((route_limits, clock)),
            ..options
        };
        let world = World::with(options).await;
        hand.advance(Duration::from_hours(24));
        Self {
            hand,
            ..Self::new(world).await
        }
    }

    async fn put(&self, name: &str, body: Value) -> Response {
        let path = format!("/v1/limits/{name}");
        let request = self.world.request(Method::PUT, &path);
        let request = request.bearer_auth(&self.admin).json(&body);
        request.fetch().await
    }

    async fn send(&self, method: Method, path: &str) -> Response {
        let request = self.world.request(method, path).bearer_auth(&self.admin);
        request.fetch().await
    }

    /// Calls a path below `/v1/limits`.
    async fn call(&self, method: Method, path: &str) -> Response {
        self.send(method, &format!("/v1/limits/{path}")).await
    }

    async fn check(&self, query: &str, body: Value) -> Response {
        let path = format!("/v1/limits/check{query}");
        let request = self.world.post_as(&self.admin, &path);
        request.json(&body).fetch().await
    }
}

fn small() -> Value {
    json!({"rate": {"tokens": 1, "period_seconds": 10}, "burst": 3})
}

fn route_limit(name: &str, burst: u64, per: Per, callers: Callers) -> RouteLimit {
    let rate = Rate::new(1, Duration::from_secs(10));
    RouteLimit {
        limit: Arc::new(Limit::new(name, rate, burst).unwrap()),
        per,
        callers,
        routes: Vec::new(),
    }
}

/// Returns all lines of a header as one structured list, in its canonical form.
fn fields(response: &Response, field: &str) -> String {
    let fields = response.headers().get_all(field).into_iter();
    let text: Vec<&str> = fields.map(|value| value.to_str().unwrap()).collect();
    let list: List = Parser::new(&text.join(", ")).parse().unwrap();
    list.serialize().unwrap()
}

/// Checks that this limit, and no other, has denied a request.
async fn assert_denied(response: Response, limit: &str) {
    let denied = problem(response, "quota-exceeded").await;
    assert_eq!(denied["violated-policies"], json!([limit]));
}

on_both_databases! {
    a_limit_can_be_created_read_updated_and_deleted
    a_limit_keeps_its_initial_content_and_needs_no_number_of_servers
}

async fn a_limit_can_be_created_read_updated_and_deleted(server: LimitedServer) {
    let made = server.put("searches", small()).await;
    assert_eq!(made.status(), StatusCode::CREATED);
    let first = made.headers()["etag"].clone();
    let body = json!({
        "rate": {"tokens": 5, "period_seconds": 60}, "burst": 9, "fallback": "share", "servers": 3,
        "shadow": true, "parts": 2,
    });
    let replaced = server.put("searches", body.clone()).await;
    assert_eq!(replaced.status(), StatusCode::OK);
    assert_ne!(replaced.headers()["etag"], first);
    let read = server.send(Method::GET, "/v1/limits/searches").ok().await;
    for (field, value) in body.as_object().unwrap() {
        assert_eq!(&read[field], value, "{field}");
    }
    assert_eq!(read["source"], "api");
    assert_eq!(read["name"], "searches");
    let listed = server.send(Method::GET, "/v1/limits").ok().await;
    assert_eq!(listed["items"], json!([read]));
    let removed = server.send(Method::DELETE, "/v1/limits/searches").await;
    assert_eq!(removed.status(), StatusCode::NO_CONTENT);
    for method in [Method::GET, Method::DELETE] {
        let gone = server.send(method, "/v1/limits/searches").await;
        problem(gone, "not-found").await;
    }
}

#[tokio::test]
async fn an_update_of_a_limit_can_require_a_version() {
    let server = LimitedServer::open(Vec::new()).await;
    let put = async |tag: &str| {
        let request = server.world.request(Method::PUT, "/v1/limits/a");
        let request = request.header("if-match", tag).bearer_auth(&server.admin);
        request.json(&small()).fetch().await
    };
    problem(put("*").await, "precondition-failed").await;
    let made = server.put("a", small()).await;
    let first = header(&made, "etag");
    let second = put(&first).await;
    assert_eq!(second.status(), StatusCode::OK);
    let told = problem(put(&first).await, "precondition-failed").await;
    assert_eq!(told["current_version"], 2, "{told}");
    problem(put("garbage").await, "bad-request").await;
    let delete = server.world.request(Method::DELETE, "/v1/limits/a");
    let delete = delete.header("if-match", &first).bearer_auth(&server.admin);
    problem(delete.fetch().await, "precondition-failed").await;
}

#[tokio::test]
async fn errors_of_a_new_limit_are_listed_by_field() {
    let server = LimitedServer::open(Vec::new()).await;
    let rate =
        |tokens: u64, seconds: u64| json!({"rate": {"tokens": tokens, "period_seconds": seconds}});
    let unknown = json!({"rate": {"tokens": 1, "period_seconds": 1, "per": "s"}});
    server.put("a", rate(1, 1)).invalid_at("/burst").await;
    for (fields, pointer) in [
        (json!({"burst": 0}), "/burst"),
        (rate(0, 1), "/rate"),
        (rate(1, 0), "/rate"),
        (rate(1 << 53, 1), "/rate/tokens"),
        (rate(1, 1 << 40), "/rate/period_seconds"),
        (merged(rate(1, 300_000_000), &json!({"burst": 2})), "/burst"),
        (unknown, "/rate/per"),
        (json!({"burst": -1}), "/burst"),
        (json!({"burst": 1.5}), "/burst"),
        (json!({"color": "red"}), "/color"),
        (json!({"parts": 2}), "/parts"),
        (json!({"burst": 100, "parts": 65}), "/parts"),
        (json!({"fallback": "maybe"}), "/fallback"),
        (json!({"fallback": "share", "servers": 65_535}), "/servers"),
        (json!({"fallback": "share", "servers": 0}), "/servers"),
        (json!({"servers": 2}), "/servers"),
    ] {
        let valid = merged(rate(1, 1), &json!({"burst": 1}));
        let body = merged(valid, &fields);
        server.put("a", body).invalid_at(pointer).await;
    }
    for name in ["UPPER", "a%20b", "%C3%A4", &"a".repeat(65)] {
        problem(server.put(name, small()).await, "not-found").await;
    }
}

#[tokio::test]
async fn a_limit_from_the_configuration_is_listed_without_an_etag() {
    let server = LimitedServer::browsing(3).await;
    let read = server.send(Method::GET, "/v1/limits/browsing").await;
    assert!(!read.headers().contains_key("etag"));
    let read: Value = read.json().await.unwrap();
    assert_eq!(read["source"], "config");
    assert_eq!(read["burst"], 3);
    let listed = server.send(Method::GET, "/v1/limits").ok().await;
    assert_eq!(listed["items"], json!([read]));
}

#[tokio::test]
async fn each_error_has_its_status_and_problem_type() {
    let server = LimitedServer::browsing(3).await;
    let request = |method: Method, path: &str| {
        let request = server.world.request(method, &format!("/v1/limits/{path}"));
        request.bearer_auth(&server.admin)
    };
    let put = |name: &str| request(Method::PUT, name).json(&small());
    let check = |limit: &str, cost: i64| {
        let body = json!({"limit": limit, "key": "k", "cost": cost});
        request(Method::POST, "check?enforce").json(&body)
    };
    put("a").fetch().created().await;
    check("a", 3).fetch().ok().await;
    let update_missing = put("none").header("if-match", "*");
    assert_problems(vec![
        (request(Method::GET, "none"), 404, "not-found"),
        (put("browsing"), 409, "limit-is-fixed"),
        (request(Method::DELETE, "browsing"), 409, "limit-is-fixed"),
        (update_missing, 412, "precondition-failed"),
        (check("none", 1), 404, "not-found"),
        (check("a", -1), 422, "validation"),
        (check("a", 4), 422, "cost-above-burst"),
        (check("a", 1), 429, "quota-exceeded"),
    ])
    .await;
}

#[tokio::test]
async fn a_check_takes_tokens_until_the_bucket_is_empty() {
    let server = LimitedServer::with_small("searches").await;
    let ask = async |cost: Value| -> Value {
        let body = json!({"limit": "searches", "key": "k", "cost": cost});
        server.check("", body).ok().await
    };
    let peeked = ask(json!(0)).await;
    assert_eq!(peeked["allowed"], true);
    assert_eq!(peeked["remaining"], 3);
    assert_eq!(ask(json!(2)).await["remaining"], 1);
    assert_eq!(ask(Value::Null).await["remaining"], 0);
    let refused = ask(json!(1)).await;
    let expected = json!({
        "allowed": false, "limit": "searches", "remaining": 0, "retry_after_seconds": 10.0, "reset_after_seconds": 30.0, "bound": 0,
    });
    assert_eq!(refused, expected);
    server.hand.advance(Duration::from_secs(10));
    assert_eq!(ask(json!(1)).await["allowed"], true);
}

#[tokio::test]
async fn several_checks_take_all_tokens_or_none() {
    let server = LimitedServer::with_small("one").await;
    let single = merged(small(), &json!({"burst": 1}));
    server.put("two", single).await;
    let both = json!({"checks": [{"limit": "one", "key": "k"}, {"limit": "two", "key": "k"}]});
    let first = server.check("", both.clone()).ok().await;
    assert_eq!(first["allowed"], true, "{first}");
    let second = server.check("", both.clone()).ok().await;
    assert_eq!(second["allowed"], false, "{second}");
    assert_eq!(
        second["decisions"][0]["remaining"], 2,
        "a denied check takes no tokens"
    );
    assert_denied(server.check("?enforce", both).await, "two").await;
}

#[tokio::test]
async fn an_enforced_check_returns_the_headers_and_the_status() {
    let server = LimitedServer::with_small("searches").await;
    let body = json!({"limit": "searches", "key": "k", "cost": 3});
    let allowed = server.check("?enforce", body.clone()).await;
    assert_eq!(allowed.status(), StatusCode::OK);
    let policy = r#""searches";q=3;w=30"#;
    assert_eq!(fields(&allowed, "ratelimit-policy"), policy);
    assert_eq!(fields(&allowed, "ratelimit"), r#""searches";r=0;t=10"#);
    let refused = server.check("?enforce=true", body.clone()).await;
    assert_eq!(refused.status(), StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(refused.headers()["retry-after"], "30");
    assert_eq!(fields(&refused, "ratelimit-policy"), policy);
    assert_eq!(fields(&refused, "ratelimit"), r#""searches";r=0;t=30"#);
    problem(refused, "quota-exceeded").await;
    let asked = server.check("", body.clone()).await;
    assert!(
        !asked.headers().contains_key("ratelimit"),
        "a check without `enforce` has no headers"
    );
    for query in ["?enforce=no", "?enforce&enforce", "?force"] {
        problem(server.check(query, body.clone()).await, "bad-request").await;
    }
}

#[tokio::test]
async fn invalid_checks_are_rejected() {
    let server = LimitedServer::with_small("a").await;
    let one = json!({"limit": "a", "key": "k"});
    let with = |fields| merged(one.clone(), &fields);
    for (body, kind) in [
        (with(json!({"limit": "b"})), "not-found"),
        (with(json!({"limit": "NO NAME"})), "not-found"),
        (with(json!({"cost": 4})), "cost-above-burst"),
        (with(json!({"key": ""})), "validation"),
        (with(json!({"key": "k".repeat(257)})), "validation"),
        (with(json!({"cost": -1})), "validation"),
        (with(json!({"color": "red"})), "validation"),
        (json!({"limit": "a"}), "validation"),
        (json!({}), "validation"),
        (json!({"checks": []}), "validation"),
        (json!({"checks": vec![&one; 17]}), "validation"),
        (json!({"checks": [one, one]}), "validation"),
        (json!({"checks": [one], "limit": "a"}), "validation"),
    ] {
        let told = problem(server.check("", body).await, kind).await;
        assert!(kind != "cost-above-burst" || told["burst"] == 3, "{told}");
    }
    let response = server.check("", with(json!({"cost": 0}))).ok().await;
    assert_eq!(response["remaining"], 3, "invalid checks take no tokens");
}

#[tokio::test]
async fn a_change_reaches_another_server_on_the_same_database() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let here = World::over(&file.url(), Options::default()).await;
    let there = World::over(&file.url(), Options::default()).await;
    let follower = there.limits.clone();
    let follow = tokio::spawn(async move { follower.follow().await });
    let key = here.key(&[Scope::LimitsAdmin, Scope::LimitsCheck]).await;
    let put = here.request(Method::PUT, "/v1/limits/a").bearer_auth(&key);
    put.json(&small()).fetch().await;
    eventually("the other server knows the limit", SOON, || async {
        let check = there.post_as(&key, "/v1/limits/check");
        let check = check.json(&json!({"limit": "a", "key": "k", "cost": 0}));
        check.status().await == StatusCode::OK
    })
    .await;
    follow.abort();
}

#[tokio::test]
async fn a_limit_for_anonymous_callers_does_not_affect_others() {
    let server = LimitedServer::browsing(2).await;
    let world = &server.world;
    for left in [1, 0] {
        let response = world.visit("/v1/products").fetch().await;
        assert_eq!(response.status(), StatusCode::OK);
        assert_eq!(
            fields(&response, "ratelimit-policy"),
            r#""browsing";q=2;w=20"#
        );
        assert_contains(&fields(&response, "ratelimit"), &format!(";r={left};"));
    }
    for path in ["/v1/products", "/openapi.json", "/docs", "/no/such/route"] {
        let refused = world.visit(path).fetch().await;
        assert_eq!(refused.headers()["retry-after"], "10", "{path}");
        assert_eq!(fields(&refused, "ratelimit"), r#""browsing";r=0;t=10"#);
        assert_denied(refused, "browsing").await;
    }
    let view = format!("/v1/products/{}/views", Uuid::nil());
    let view = world.request(Method::POST, &view).fetch().await;
    problem(view, "quota-exceeded").await;
    let guess = world.get_as("garbage", "/v1/products").fetch().await;
    problem(guess, "quota-exceeded").await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let known = world.get_as(&reader, "/v1/products").fetch().await;
    assert_eq!(known.status(), StatusCode::OK);
    assert!(!known.headers().contains_key("ratelimit"));
    let scraper = world.key(&[Scope::MetricsRead]).await;
    let probes = ["/healthz", "/readyz", "/console/main.js"].map(|path| world.visit(path));
    for probe in probes
        .into_iter()
        .chain([world.get_as(&scraper, "/metrics")])
    {
        let probe = probe.fetch().await;
        let path = probe.url().path();
        assert_eq!(probe.status(), StatusCode::OK, "{path}");
        assert!(!probe.headers().contains_key("ratelimit"), "{path}");
    }
    server.hand.advance(Duration::from_secs(10));
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
}

#[tokio::test]
async fn invalid_credentials_cost_a_token() {
    let server = LimitedServer::browsing(2).await;
    let guess = || {
        server
            .world
            .visit("/v1/keys")
            .bearer_auth("garbage")
            .fetch()
    };
    for _ in 0..2 {
        problem(guess().await, "unauthenticated").await;
    }
    problem(guess().await, "quota-exceeded").await;

    // The audit log counts the guess that got 429 too.
    let world = &server.world;
    world.host.audit_log.flush_counts().await.unwrap();
    let operator = world.key(&[Scope::Ops]).await;
    let log = world.get_as(&operator, "/v1/audit-log?action=request.refused");
    assert_eq!(log.fetch().ok().await["items"][0]["details"]["count"], 3);
}

#[tokio::test]
async fn limits_can_be_per_credential_per_route_or_global() {
    let mut per_route = route_limit("route", 4, Per::Route, Callers::All);
    per_route.routes = vec!["GET /v1/products".to_owned()];
    let limits = vec![
        route_limit("key", 3, Per::Key, Callers::All),
        per_route,
        route_limit("all", 6, Per::Global, Callers::All),
    ];
    let server = LimitedServer::open(limits).await;
    let first = server.world.key(&[Scope::CatalogRead]).await;
    let second = server.world.key(&[Scope::CatalogRead]).await;
    let get = async |key: &str, path: &str| server.world.get_as(key, path).fetch().await;
    for _ in 0..3 {
        let response = get(&first, "/v1/products").await;
        assert_eq!(response.status(), StatusCode::OK);
        assert_eq!(fields(&response, "ratelimit").split(", ").count(), 3);
    }

    assert_denied(get(&first, "/v1/products").await, "key").await;
    // A denied request takes no token of other limits.
    get(&second, "/v1/products").ok().await;
    assert_denied(get(&second, "/v1/products").await, "route").await;
    get(&second, "/v1/categories").ok().await;
    let anonymous = server.world.visit("/v1/categories").fetch().await;
    assert_eq!(anonymous.status(), StatusCode::OK);
    assert_eq!(
        fields(&anonymous, "ratelimit").split(", ").count(),
        1,
        "only the global limit applies"
    );
    let anonymous = server.world.visit("/v1/categories").fetch().await;
    assert_denied(anonymous, "all").await;
}

#[tokio::test]
async fn a_new_key_is_not_looked_up_while_the_limit_of_its_address_is_exceeded() {
    let server = LimitedServer::browsing(2).await;
    let known = server.world.key(&[]).await;
    let new = server.world.key(&[]).await;
    let ask = async |key: &str| server.world.get_as(key, "/v1/products").fetch().await;
    assert_eq!(ask(&known).await.status(), StatusCode::OK);
    let guess = ApiKey {
        id: Uuid::from_u128(9),
        ..new.parse().unwrap()
    };
    let guess = guess.to_string();

    for _ in 0..2 {
        problem(ask(&guess).await, "unauthenticated").await;
    }
    // A query would find the key.
    assert_denied(ask(&new).await, "browsing").await;
    assert_eq!(ask(&known).await.status(), StatusCode::OK);
    server.hand.advance(Duration::from_secs(10));
    assert_eq!(ask(&new).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn the_client_address_comes_from_trusted_proxies() {
    for (trusted, expected) in [
        (true, StatusCode::OK),
        (false, StatusCode::TOO_MANY_REQUESTS),
    ] {
        let limit = route_limit("browsing", 1, PER_CLIENT, Callers::Anonymous);
        let mut options = Options::default();
        options.http.trusted_proxies = trusted
            .then(|| "127.0.0.0/8".parse().unwrap())
            .into_iter()
            .collect::<Vec<_>>();
        let server = LimitedServer::with(vec![limit], options).await;
        let from = async |address: IpAddr| {
            let request = server.world.visit("/v1/products");
            let request = request.header("x-forwarded-for", address.to_string());
            request.status().await
        };
        assert_eq!(from([203, 0, 113, 1].into()).await, StatusCode::OK);
        assert_eq!(from([203, 0, 113, 2].into()).await, expected);
        let network = |last| IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 1, 0, 0, 0, last));
        assert_eq!(from(network(1)).await, expected);
        assert_eq!(
            from(network(2)).await,
            StatusCode::TOO_MANY_REQUESTS,
            "both addresses are in one network"
        );
    }
}

#[tokio::test]
async fn a_shadow_limit_allows_all_requests_and_sends_no_headers() {
    let mut limit = route_limit("browsing", 1, PER_CLIENT, Callers::All);
    limit.limit = Arc::new((*limit.limit).clone().in_shadow(true));
    let server = LimitedServer::open(vec![limit]).await;
    for _ in 0..3 {
        let response = server.world.visit("/v1/products").fetch().await;
        assert_eq!(response.status(), StatusCode::OK);
        assert!(!response.headers().contains_key("ratelimit-policy"));
    }
}

async fn a_limit_keeps_its_initial_content_and_needs_no_number_of_servers(server: LimitedServer) {
    for (initial, allowed) in [("auto", true), ("full", true), ("empty", false)] {
        let rate = json!({"tokens": 1, "period_seconds": 86_400});
        let body = json!({"rate": rate, "burst": 1, "fallback": "share", "initial": initial});
        assert_eq!(server.put(initial, body).await.status(), 201);
        let path = format!("/v1/limits/{initial}");
        let read = server.send(Method::GET, &path).ok().await;
        assert_eq!(read["initial"], initial);
        assert_eq!(read.get("servers"), None);
        let checked = server
            .check("?enforce", json!({"limit": initial, "key": "k"}))
            .await;
        assert_eq!(checked.status() == 200, allowed, "{initial}");
    }
}

#[tokio::test]
async fn a_postpaid_cost_is_taken_although_the_call_is_denied() {
    let server = LimitedServer::with_small("words").await;
    let check = async |body| server.check("", body).await.json::<Value>().await.unwrap();
    let late = json!({"limit": "words", "key": "late", "cost": 5, "postpaid": true});
    let first = check(late.clone()).await;
    assert_eq!(json!([first["allowed"], first["bound"]]), json!([true, 2]));
    let early = json!({"limit": "words", "key": "early", "cost": 3});
    let both = check(json!({"checks": [early, late]})).await;
    assert_eq!(both["allowed"], false);
    assert_eq!(both["decisions"][1]["bound"], 7);
    assert_eq!(check(early).await["allowed"], true);
}

#[tokio::test]
async fn a_mistaken_cost_is_bounded_and_can_be_undone() {
    let server = LimitedServer::with_small("words").await;
    let get = async |path| server.call(Method::GET, path).await;
    let state = async || {
        let bucket: Value = get("words/bucket?key=a%2Fb").await.json().await.unwrap();
        json!([bucket["remaining"], bucket["debt"]])
    };
    let charge = |n: u64| json!({"limit": "words", "key": "a/b", "cost": n, "postpaid": true});
    let twice = json!({"checks": [charge(5), charge(5)]});
    let refund = "words/bucket/refund?key=a%2Fb";
    for (path, id, body, expected) in [
        ("check", Some("1"), charge(2), [1, 0]),
        ("check", Some("2"), twice, [0, 9]),
        (refund, Some("2"), json!({"tokens": 4}), [0, 5]),
        ("check", Some("3"), charge(1 << 50), [0, 8_640]),
        ("words/bucket/reset?key=a%2Fb", None, json!({}), [3, 0]),
        ("check", Some("5"), charge(9), [0, 6]),
    ] {
        let path = format!("/v1/limits/{path}");
        for _attempt in 0..2 {
            let mut request = server.world.post_as(&server.admin, &path).json(&body);
            if let Some(id) = id {
                request = request.header("idempotency-key", id);
            }
            let response = request.fetch().await;
            assert_eq!(response.status(), StatusCode::OK, "{path}");
            assert_eq!(state().await, json!(expected), "{path} {body}");
        }
    }
    server.call(Method::DELETE, "words").await;
    server.put("words", small()).created().await;
    assert_eq!(state().await, json!([3, 0]), "a new limit");
    problem(get("words/bucket").await, "bad-request").await;
    let unmanageable = json!({"limit": "words", "key": "a\0b"});
    assert_eq!(server.check("", unmanageable).await.status(), 422);
    problem(get("none/bucket?key=a").await, "not-found").await;
}

#[tokio::test]
async fn a_retry_with_another_api_key_charges_and_refunds_nothing() {
    let server = LimitedServer::with_small("words").await;
    let scopes = [Scope::LimitsAdmin, Scope::LimitsCheck];
    let rotated = server.world.key(&scopes).await;
    let charge = |n: u64| json!({"limit": "words", "key": "a", "cost": n, "postpaid": true});
    for (path, body, debt) in [
        ("check", charge(8), 5),
        ("check", charge(1), 6),
        ("words/bucket/refund?key=a", json!({"tokens": 2}), 4),
    ] {
        for api_key in [&server.admin, &rotated] {
            let request = server.world.post_as(api_key, &format!("/v1/limits/{path}"));
            let request = request.header("idempotency-key", "7").json(&body);
            request.fetch().ok().await;
            let bucket = server.call(Method::GET, "words/bucket?key=a").ok().await;
            assert_eq!(bucket["debt"], debt, "{path} {body}");
        }
    }
}

#[tokio::test]
async fn an_override_applies_to_routes_and_checks_until_it_is_deleted() {
    let server = LimitedServer::browsing(1).await;
    let path = "browsing/override?key=::FFFF:7f00:1";
    let larger = small();
    assert_eq!(server.put(path, larger.clone()).await.status(), 204);
    let listed = server.call(Method::GET, "browsing/overrides").await;
    let listed: Value = listed.json().await.unwrap();
    let expected = merged(larger, &json!({"key": "127.0.0.1"}));
    assert_eq!(listed["items"], json!([expected]));
    let browse = || server.world.request(Method::GET, "/v1/products").fetch();
    assert_contains(&fields(&browse().await, "ratelimit-policy"), "q=3");
    let check = json!({"checks": [{"limit": "browsing", "key": "127.0.0.1", "cost": 2}]});
    assert_eq!(server.check("?enforce", check.clone()).await.status(), 200);
    assert_denied(browse().await, "browsing").await;
    for status in [204, 404] {
        assert_eq!(server.call(Method::DELETE, path).await.status(), status);
    }
    problem(server.check("", check).await, "cost-above-burst").await;
}
