//! Rate limits: administration, checks, and limits of routes.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use sfv::{BareItem, List, ListEntry, Parser};
use stanchion_kernel::{Clock, ManualClock, Timestamp, Uuid};
use stanchion_limiter::{Limit, Rate};
use stanchion_testkit::eventually;
use stanchion_web::auth::{ApiKey, Scope};
use stanchion_web::{Callers, Per, RouteLimit};

use crate::world::{Fetch as _, FromWorld, Options, Pending as _, SOON, World, problem};

const PER_CLIENT: Per = Per::Client { ipv6_prefix: 64 };

/// Server with a manual clock for the buckets, which are full at first.
struct LimitedServer {
    world: World,
    hand: ManualClock,
    admin: String,
}

impl FromWorld for LimitedServer {
    async fn from_world(world: World) -> Self {
        let scopes = [Scope::LimitsAdmin, Scope::LimitsCheck];
        Self {
            admin: world.key(&scopes).await,
            hand: Clock::manual(Timestamp::default()).1,
            world,
        }
    }
}

impl LimitedServer {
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
            ..Self::from_world(world).await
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

/// Parses a header with structured values: names with parameters.
fn fields(response: &Response, field: &str) -> Vec<(String, Vec<(String, i64)>)> {
    let fields = response.headers().get_all(field).into_iter();
    let text: Vec<&str> = fields.map(|value| value.to_str().unwrap()).collect();
    let list: List = Parser::new(&text.join(", ")).parse().unwrap();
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

fn named(name: &str, parameters: [(&str, i64); 2]) -> (String, Vec<(String, i64)>) {
    let parameters = parameters.map(|(key, value)| (key.to_owned(), value));
    (name.to_owned(), parameters.to_vec())
}

/// Checks that a request was denied, and returns the names of the limits that denied it.
async fn violated(response: Response) -> Value {
    problem(response, "quota-exceeded").await["violated-policies"].clone()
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
    let first = made.headers()["etag"].to_str().unwrap().to_owned();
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
    let rate = json!({"tokens": 1, "period_seconds": 1});
    for (body, pointer) in [
        (json!({"rate": rate, "burst": 0}), "/burst"),
        (
            json!({"rate": {"tokens": 0, "period_seconds": 1}, "burst": 1}),
            "/rate",
        ),
        (
            json!({"rate": {"tokens": 1, "period_seconds": 0}, "burst": 1}),
            "/rate",
        ),
        (
            json!({"rate": {"tokens": 1_u64 << 53, "period_seconds": 1}, "burst": 1}),
            "/rate/tokens",
        ),
        (
            json!({"rate": {"tokens": 1, "period_seconds": 1_u64 << 40}, "burst": 1}),
            "/rate/period_seconds",
        ),
        (
            json!({"rate": {"tokens": 1, "period_seconds": 300_000_000}, "burst": 2}),
            "/burst",
        ),
        (
            json!({"rate": {"tokens": 1, "period_seconds": 1, "per": "s"}, "burst": 1}),
            "/rate/per",
        ),
        (json!({"rate": rate, "burst": -1}), "/burst"),
        (json!({"rate": rate, "burst": 1.5}), "/burst"),
        (json!({"rate": rate}), "/burst"),
        (json!({"rate": rate, "burst": 1, "color": "red"}), "/color"),
        (json!({"rate": rate, "burst": 1, "parts": 2}), "/parts"),
        (json!({"rate": rate, "burst": 100, "parts": 65}), "/parts"),
        (
            json!({"rate": rate, "burst": 1, "fallback": "maybe"}),
            "/fallback",
        ),
        (
            json!({"rate": rate, "burst": 1, "fallback": "share", "servers": 65_535}),
            "/servers",
        ),
        (
            json!({"rate": rate, "burst": 1, "fallback": "share", "servers": 0}),
            "/servers",
        ),
        (json!({"rate": rate, "burst": 1, "servers": 2}), "/servers"),
    ] {
        let told = problem(server.put("a", body.clone()).await, "validation").await;
        assert_eq!(told["errors"][0]["pointer"], pointer, "{body} {told}");
    }
    for name in ["UPPER", "a%20b", "%C3%A4", &"a".repeat(65)] {
        problem(server.put(name, small()).await, "not-found").await;
    }
}

#[tokio::test]
async fn a_limit_from_the_configuration_is_read_only() {
    let limit = route_limit("browsing", 3, PER_CLIENT, Callers::Anonymous);
    let server = LimitedServer::open(vec![limit]).await;
    let read = server.send(Method::GET, "/v1/limits/browsing").await;
    assert!(!read.headers().contains_key("etag"));
    let read: Value = read.json().await.unwrap();
    assert_eq!(read["source"], "config");
    assert_eq!(read["burst"], 3);
    let listed = server.send(Method::GET, "/v1/limits").ok().await;
    assert_eq!(listed["items"], json!([read]));
    problem(server.put("browsing", small()).await, "limit-is-fixed").await;
    let removed = server.send(Method::DELETE, "/v1/limits/browsing").await;
    problem(removed, "limit-is-fixed").await;
}

#[tokio::test]
async fn a_check_takes_tokens_until_the_bucket_is_empty() {
    let server = LimitedServer::open(Vec::new()).await;
    server.put("searches", small()).await;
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
        "allowed": false, "limit": "searches", "remaining": 0, "retry_after": 10.0, "reset_after": 30.0, "bound": 0,
    });
    assert_eq!(refused, expected);
    server.hand.advance(Duration::from_secs(10));
    assert_eq!(ask(json!(1)).await["allowed"], true);
}

#[tokio::test]
async fn several_checks_take_all_tokens_or_none() {
    let server = LimitedServer::open(Vec::new()).await;
    server.put("one", small()).await;
    server
        .put(
            "two",
            json!({"rate": {"tokens": 1, "period_seconds": 10}, "burst": 1}),
        )
        .await;
    let both = json!({"checks": [{"limit": "one", "key": "k"}, {"limit": "two", "key": "k"}]});
    let first = server.check("", both.clone()).ok().await;
    assert_eq!(first["allowed"], true, "{first}");
    let second = server.check("", both.clone()).ok().await;
    assert_eq!(second["allowed"], false, "{second}");
    assert_eq!(
        second["decisions"][0]["remaining"], 2,
        "a denied check takes no tokens"
    );
    let enforced = problem(server.check("?enforce", both).await, "quota-exceeded").await;
    assert_eq!(enforced["violated-policies"], json!(["two"]));
}

#[tokio::test]
async fn an_enforced_check_returns_the_headers_and_the_status() {
    let server = LimitedServer::open(Vec::new()).await;
    server.put("searches", small()).await;
    let body = json!({"limit": "searches", "key": "k", "cost": 3});
    let allowed = server.check("?enforce", body.clone()).await;
    assert_eq!(allowed.status(), StatusCode::OK);
    let policy = [named("searches", [("q", 3), ("w", 30)])];
    assert_eq!(fields(&allowed, "ratelimit-policy"), policy);
    assert_eq!(
        fields(&allowed, "ratelimit"),
        [named("searches", [("r", 0), ("t", 10)])]
    );
    let refused = server.check("?enforce=true", body.clone()).await;
    assert_eq!(refused.status(), StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(refused.headers()["retry-after"], "30");
    assert_eq!(fields(&refused, "ratelimit-policy"), policy);
    assert_eq!(
        fields(&refused, "ratelimit"),
        [named("searches", [("r", 0), ("t", 30)])]
    );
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
    let server = LimitedServer::open(Vec::new()).await;
    server.put("a", small()).await;
    let long = "k".repeat(257);
    let many = vec![json!({"limit": "a", "key": "k"}); 17];
    for (body, kind) in [
        (json!({"limit": "b", "key": "k"}), "not-found"),
        (json!({"limit": "NO NAME", "key": "k"}), "not-found"),
        (
            json!({"limit": "a", "key": "k", "cost": 4}),
            "cost-above-burst",
        ),
        (json!({"limit": "a", "key": ""}), "validation"),
        (json!({"limit": "a", "key": long}), "validation"),
        (json!({"limit": "a", "key": "k", "cost": -1}), "validation"),
        (json!({"limit": "a"}), "validation"),
        (json!({}), "validation"),
        (json!({"checks": []}), "validation"),
        (json!({"checks": many}), "validation"),
        (
            json!({"checks": [{"limit": "a", "key": "k"}, {"limit": "a", "key": "k"}]}),
            "validation",
        ),
        (
            json!({"checks": [{"limit": "a", "key": "k"}], "limit": "a"}),
            "validation",
        ),
        (
            json!({"limit": "a", "key": "k", "color": "red"}),
            "validation",
        ),
    ] {
        let told = problem(server.check("", body.clone()).await, kind).await;
        assert!(kind != "cost-above-burst" || told["burst"] == 3, "{told}");
    }
    let response = server
        .check("", json!({"limit": "a", "key": "k", "cost": 0}))
        .ok()
        .await;
    assert_eq!(response["remaining"], 3, "invalid checks take no tokens");
}

#[tokio::test]
async fn a_change_reaches_another_server_on_the_same_database() {
    let directory = stanchion_testkit::TempDir::new().unwrap();
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    let here = World::over(&url, Options::default()).await;
    let there = World::over(&url, Options::default()).await;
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
    let limit = route_limit("browsing", 2, PER_CLIENT, Callers::Anonymous);
    let server = LimitedServer::open(vec![limit]).await;
    let world = &server.world;
    for left in [1, 0] {
        let response = world.get("/v1/products").fetch().await;
        assert_eq!(response.status(), StatusCode::OK);
        assert_eq!(
            fields(&response, "ratelimit-policy"),
            [named("browsing", [("q", 2), ("w", 20)])]
        );
        assert_eq!(
            fields(&response, "ratelimit")[0].1[0],
            ("r".to_owned(), left)
        );
    }
    for path in ["/v1/products", "/openapi.json", "/docs", "/no/such/route"] {
        let refused = world.get(path).fetch().await;
        assert_eq!(refused.headers()["retry-after"], "10", "{path}");
        assert_eq!(
            fields(&refused, "ratelimit"),
            [named("browsing", [("r", 0), ("t", 10)])]
        );
        let told = problem(refused, "quota-exceeded").await;
        assert_eq!(told["violated-policies"], json!(["browsing"]));
    }
    let view = format!("/v1/products/{}/views", Uuid::nil());
    let view = world.request(Method::POST, &view).fetch().await;
    problem(view, "quota-exceeded").await;
    let guess = world
        .get("/v1/products")
        .bearer_auth("garbage")
        .fetch()
        .await;
    problem(guess, "quota-exceeded").await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let known = world.get_as(&reader, "/v1/products").fetch().await;
    assert_eq!(known.status(), StatusCode::OK);
    assert!(!known.headers().contains_key("ratelimit"));
    for path in ["/healthz", "/readyz", "/metrics"] {
        let probe = world.get(path).fetch().await;
        assert_eq!(probe.status(), StatusCode::OK, "{path}");
        assert!(!probe.headers().contains_key("ratelimit"), "{path}");
    }
    server.hand.advance(Duration::from_secs(10));
    let again = world.get("/v1/products").fetch().await;
    assert_eq!(again.status(), StatusCode::OK);
}

#[tokio::test]
async fn invalid_credentials_cost_a_token() {
    let limit = route_limit("browsing", 2, PER_CLIENT, Callers::Anonymous);
    let server = LimitedServer::open(vec![limit]).await;
    let guess = || server.world.get("/v1/keys").bearer_auth("garbage").fetch();
    for _ in 0..2 {
        problem(guess().await, "unauthenticated").await;
    }
    problem(guess().await, "quota-exceeded").await;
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
    let (first, second) = (
        server.world.key(&[Scope::CatalogRead]).await,
        server.world.key(&[Scope::CatalogRead]).await,
    );
    let get = async |key: &str, path: &str| server.world.get_as(key, path).fetch().await;
    for _ in 0..3 {
        let response = get(&first, "/v1/products").await;
        assert_eq!(response.status(), StatusCode::OK);
        assert_eq!(fields(&response, "ratelimit").len(), 3);
    }

    assert_eq!(
        violated(get(&first, "/v1/products").await).await,
        json!(["key"])
    );
    assert_eq!(
        get(&second, "/v1/products").await.status(),
        StatusCode::OK,
        "a denied request takes no token of other limits"
    );
    assert_eq!(
        violated(get(&second, "/v1/products").await).await,
        json!(["route"])
    );
    assert_eq!(
        get(&second, "/v1/categories").await.status(),
        StatusCode::OK
    );
    let anonymous = server.world.get("/v1/categories").fetch().await;
    assert_eq!(anonymous.status(), StatusCode::OK);
    assert_eq!(
        fields(&anonymous, "ratelimit").len(),
        1,
        "only the global limit applies"
    );
    let anonymous = server.world.get("/v1/categories").fetch().await;
    assert_eq!(violated(anonymous).await, json!(["all"]));
}

#[tokio::test]
async fn a_new_key_is_not_looked_up_while_the_limit_of_its_address_is_exceeded() {
    let limit = route_limit("browsing", 2, PER_CLIENT, Callers::Anonymous);
    let server = LimitedServer::open(vec![limit]).await;
    let (known, new) = (server.world.key(&[]).await, server.world.key(&[]).await);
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
    assert_eq!(violated(ask(&new).await).await, json!(["browsing"]));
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
        options.http.trusted_proxies =
            Vec::from_iter(trusted.then(|| "127.0.0.0/8".parse().unwrap()));
        let server = LimitedServer::with(vec![limit], options).await;
        let from = async |address: IpAddr| {
            let request = server.world.get("/v1/products");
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
        let response = server.world.get("/v1/products").fetch().await;
        assert_eq!(response.status(), StatusCode::OK);
        assert!(!response.headers().contains_key("ratelimit-policy"));
    }
}

async fn a_limit_keeps_its_initial_content_and_needs_no_number_of_servers(server: LimitedServer) {
    for (initial, allowed) in [("auto", true), ("full", true), ("empty", false)] {
        let rate = json!({"tokens": 1, "period_seconds": 86_400});
        let body = json!({"rate": rate, "burst": 1, "fallback": "share", "initial": initial});
        assert_eq!(server.put(initial, body).await.status(), 201);
        let read = server
            .send(Method::GET, &format!("/v1/limits/{initial}"))
            .ok()
            .await;
        assert_eq!(
            (&read["initial"], read.get("servers")),
            (&json!(initial), None)
        );
        let checked = server
            .check("?enforce", json!({"limit": initial, "key": "k"}))
            .await;
        assert_eq!(checked.status() == 200, allowed, "{initial}");
    }
}

#[tokio::test]
async fn a_postpaid_cost_is_taken_although_the_call_is_denied() {
    let server = LimitedServer::open(Vec::new()).await;
    server.put("words", small()).await;
    let check = async |body| server.check("", body).await.json::<Value>().await.unwrap();
    let late = json!({"limit": "words", "key": "late", "cost": 5, "postpaid": true});
    let first = check(late.clone()).await;
    assert_eq!(json!([first["allowed"], first["bound"]]), json!([true, 2]));
    let early = json!({"limit": "words", "key": "early", "cost": 3});
    let both = check(json!({"checks": [early, late]})).await;
    assert_eq!(
        json!([both["allowed"], both["decisions"][1]["bound"]]),
        json!([false, 7])
    );
    assert_eq!(check(early).await["allowed"], true);
}
