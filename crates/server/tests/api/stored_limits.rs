//! Stored limits in front of routes.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{DatabaseKind, Fetch as _, Pending as _, eventually, on_both_databases};
use stanchion_web::auth::Scope;

use crate::world::{Options, SOON, World, each, header, merged, migrated};

const CATEGORIES: &str = "/v1/categories";

/// Sends a request for `/v1/limits` followed by `path`, with a new key.
async fn call(world: &World, method: Method, path: &str, body: Option<Value>) -> Response {
    let request = world.request(method, &format!("/v1/limits{path}"));
    let request = request.bearer_auth(world.key(&[Scope::LimitsAdmin]).await);
    body.iter()
        .fold(request, reqwest::RequestBuilder::json)
        .fetch()
        .await
}

/// Stores a limit of one request a day, with further fields.
async fn put(world: &World, name: &str, fields: Value) -> Response {
    let limit = json!({"rate": {"tokens": 1, "period_seconds": 86_400}, "burst": 1});
    let body = Some(merged(limit, &fields));
    call(world, Method::PUT, &format!("/{name}"), body).await
}

fn on_categories() -> Value {
    json!({"per": "client", "callers": "anonymous", "routes": ["GET /v1/categories"]})
}

on_both_databases! {
    a_stored_limit_protects_its_routes_until_it_is_changed
    the_number_of_limits_on_routes_is_bounded
    an_update_of_a_limit_keeps_omitted_fields
    debts_from_checks_do_not_follow_a_limit_to_a_route
}

async fn a_stored_limit_protects_its_routes_until_it_is_changed(world: World) {
    let stored = put(&world, "crawlers", on_categories()).created().await;
    assert_eq!(merged(stored.clone(), &on_categories()), stored);
    assert_eq!([&stored["fallback"], &stored["initial"]], ["share", "full"]);
    let first = world.visit(CATEGORIES).fetch().await;
    assert_eq!(first.status(), StatusCode::OK);
    assert!(header(&first, "ratelimit-policy").starts_with("\"crawlers\""));
    let denied = world
        .visit(CATEGORIES)
        .fetch()
        .refused(429, "quota-exceeded");
    assert_eq!(denied.await["violated-policies"], json!(["crawlers"]));
    world.json("/v1/products").await;
    let key = world.key(&[Scope::CatalogRead]).await;
    world.get_as(&key, CATEGORIES).fetch().ok().await;

    // A limit can be sent back as it was read, and keeps its buckets.
    put(&world, "crawlers", stored).ok().await;
    assert_eq!(world.visit(CATEGORIES).status().await, 429);
    let reset = "/crawlers/bucket/reset?key=::ffff:127.0.0.1";
    call(&world, Method::POST, reset, None).ok().await;
    world.json(CATEGORIES).await;

    let moved = json!({"per": "key", "callers": "all", "routes": ["GET /v1/products"]});
    put(&world, "crawlers", moved).ok().await;
    world.json(CATEGORIES).await;
    world.get_as(&key, "/v1/products").fetch().ok().await;
    assert_eq!(world.get_as(&key, "/v1/products").status().await, 429);
    assert_eq!(
        put(&world, "crawlers", json!({"per": "check"})).ok().await["per"],
        "check"
    );
    world.get_as(&key, "/v1/products").fetch().ok().await;
}

async fn an_update_of_a_limit_keeps_omitted_fields(world: World) {
    let for_checks = json!({"initial": "empty", "fallback": "share", "servers": 3, "shadow": true});
    for (name, fields) in [("crawlers", on_categories()), ("mails", for_checks)] {
        put(&world, name, fields.clone()).created().await;
        let updated = put(&world, name, json!({})).ok().await;
        assert_eq!(merged(updated.clone(), &fields), updated);
    }
    world.json(CATEGORIES).await;
    assert_eq!(world.visit(CATEGORIES).status().await, 429);

    put(&world, "crawlers", json!({"shared": false})).ok().await;
    assert_eq!(
        put(&world, "crawlers", json!({})).ok().await["shared"],
        false
    );
    for (name, fields) in [
        ("crawlers", json!({"durable": true})),
        ("mails", json!({"shared": false})),
    ] {
        put(&world, name, fields).invalid_at("/shared").await;
    }
    let for_checks = put(&world, "crawlers", json!({"per": "check"})).ok().await;
    assert_eq!(for_checks["shared"], true);

    let closed = put(&world, "mails", json!({"fallback": "deny"})).ok().await;
    assert_eq!(closed.get("servers"), None);
    let moved = put(&world, "mails", on_categories()).ok().await;
    assert_eq!([&moved["fallback"], &moved["initial"]], ["share", "full"]);
}

async fn the_number_of_limits_on_routes_is_bounded(world: World) {
    for number in 0..16 {
        let name = format!("limit-{number}");
        put(&world, &name, on_categories()).created().await;
    }
    let more = put(&world, "more", on_categories());
    more.refused(409, "too-many-limits").await;
    put(&world, "limit-0", on_categories()).ok().await;
    put(&world, "more", json!({})).created().await;
    world.json(CATEGORIES).await;
}

#[tokio::test]
async fn a_stored_limit_on_all_routes_can_always_be_removed() {
    let world = World::start().await;
    put(&world, "all", json!({"per": "global"})).created().await;
    world.json(CATEGORIES).await;
    let key = world.key(&Scope::ALL).await;
    assert_eq!(world.get_as(&key, "/v1/stock").status().await, 429);
    let open =
        "/ /console/main.js /readyz /v1/keys/current /v1/mitigations /v1/limits /v1/limits/all";
    for path in open.split(' ') {
        assert_eq!(world.get_as(&key, path).status().await, 200, "{path}");
    }
    assert_eq!(
        call(&world, Method::DELETE, "/all", None).await.status(),
        204
    );
    world.get_as(&key, "/v1/stock").fetch().ok().await;
}

#[tokio::test]
async fn refused_callers_pay_only_into_their_own_buckets() {
    for per in ["route", "global"] {
        let world = World::start().await;
        put(&world, "all", json!({"per": per})).created().await;
        put(&world, "own", json!({"per": "key"})).created().await;
        let outsider = world.key(&[Scope::LimitsCheck]).await;
        for expected in [403, 429] {
            assert_eq!(world.visit("/v1/locations").status().await, 401);
            assert_eq!(world.get_as("garbage", "/v1/locations").status().await, 401);
            assert_eq!(
                world.get_as(&outsider, "/v1/locations").status().await,
                expected
            );
        }
        for expected in [200, 429] {
            let key = world.key(&Scope::ALL).await;
            assert_eq!(world.get_as(&key, "/v1/locations").status().await, expected);
        }
    }
}

#[tokio::test]
async fn a_refusal_by_the_handler_costs_only_the_callers_own_tokens() {
    for per in ["route", "global"] {
        let world = World::start().await;
        let team = json!({"name": "billing", "scopes": ["jobs:enqueue"], "queues": ["billing"]});
        let admin = world.key(&Scope::ALL).await;
        let create = world.post_as(&admin, "/v1/keys").json(&team);
        let team = create.fetch().created().await;
        put(&world, "all", json!({"per": per})).created().await;
        put(&world, "own", json!({"per": "key"})).created().await;
        let job = json!({"kind": "greet", "queue": "mail"});
        for expected in [403, 429] {
            let request = world.post_as(team["key"].as_str().unwrap(), "/v1/jobs");
            assert_eq!(request.json(&job).status().await, expected);
        }
        for expected in [201, 429] {
            let key = world.key(&Scope::ALL).await;
            let request = world.post_as(&key, "/v1/jobs");
            assert_eq!(request.json(&job).status().await, expected);
        }
    }
}

#[tokio::test]
async fn all_errors_of_a_placement_are_named() {
    let world = World::start().await;
    let routes = ["GET /v1/search", "GET /nothing", "DELETE /v1/limits/{name}"];
    let closed = json!({"per": "key", "callers": "anonymous", "fallback": "deny", "initial": "auto", "routes": routes});
    let no_per = json!({"callers": "anonymous", "routes": routes});
    for (fields, expected) in [
        (closed, "/callers /fallback /initial /routes/1 /routes/2"),
        (no_per, "/callers /routes"),
    ] {
        let problem = put(&world, "a", fields).refused(422, "validation").await;
        let errors = problem["errors"].as_array().unwrap().iter();
        let pointers: Vec<_> = errors
            .map(|error| error["pointer"].as_str().unwrap())
            .collect();
        assert_eq!(pointers.join(" "), expected);
    }
    let listed = call(&world, Method::GET, "", None).ok().await;
    let is_listed = |route: &str| listed["routes"].as_array().unwrap().contains(&json!(route));
    assert_eq!(routes.map(is_listed), [true, false, false]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stored_limit_reaches_running_and_new_servers() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let start = async |settings| {
        let options = Options {
            settings,
            ..Options::default()
        };
        World::over(&file.url(), options).await
    };
    let here = start("").await;
    let running = start("").await;
    let limits = running.limits.clone();
    let follow = async move { limits.follow().await };
    tokio::spawn(running.stop.clone().run_until_cancelled_owned(follow));
    put(&here, "crawlers", on_categories()).created().await;
    let new = start("").await;
    let disabled = start("limiter.enabled = false").await;
    let is_limited = async |world: &World| {
        let response = world.visit(CATEGORIES).fetch().await;
        response.headers().contains_key("ratelimit")
    };
    assert!(is_limited(&new).await && !is_limited(&disabled).await);
    put(&disabled, "a", on_categories())
        .invalid_at("/per")
        .await;
    eventually("the limit applies", SOON, || is_limited(&running)).await;
    call(&here, Method::DELETE, "/crawlers", None).await;
    let is_free = async || !is_limited(&running).await;
    eventually("the limit has ended", SOON, is_free).await;
}

/// Creates a check that would empty a bucket for a day.
fn drain(limit: &str, key: &str) -> Value {
    json!({"limit": limit, "key": key, "cost": 10_000_000, "postpaid": true})
}

#[tokio::test]
async fn a_check_cannot_drain_a_limit_on_routes() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let world = World::over(&file.url(), Options::default()).await;
    let on_route = json!({"per": "route", "routes": ["GET /v1/categories"]});
    put(&world, "stored", on_route).created().await;
    put(&world, "mails", json!({"initial": "full"}))
        .created()
        .await;
    // This server applies no limits to its routes, but shares their buckets.
    let options = Options {
        settings: "[limiter]\nenabled = false",
        ..Options::default()
    };
    let only_for_checks = World::over(&file.url(), options).await;

    let key = world.key(&[Scope::LimitsCheck]).await;
    let mail = json!({"limit": "mails", "key": "ada"});
    let stored = drain("stored", "GET /v1/categories");
    for (server, body) in [
        (&world, stored.clone()),
        (&world, json!({"checks": [mail, stored]})),
        (&only_for_checks, stored.clone()),
    ] {
        let check = server.post_as(&key, "/v1/limits/check").json(&body);
        let refusal = check.fetch().refused(403, "forbidden").await;
        assert_eq!(refusal["scope"], "limits:admin");
    }
    world.json(CATEGORIES).await;
    let check = world.post_as(&key, "/v1/limits/check").json(&mail);
    assert_eq!(check.fetch().ok().await["allowed"], true);

    let admin = world.key(&[Scope::LimitsCheck, Scope::LimitsAdmin]).await;
    world
        .post_as(&admin, "/v1/limits/check")
        .json(&stored)
        .fetch()
        .ok()
        .await;
    put(&world, "stored", json!({"per": "check"})).ok().await;
    world
        .post_as(&key, "/v1/limits/check")
        .json(&stored)
        .fetch()
        .ok()
        .await;
}

async fn debts_from_checks_do_not_follow_a_limit_to_a_route(world: World) {
    put(&world, "moved", json!({"durable": true}))
        .created()
        .await;
    let key = world.key(&[Scope::LimitsCheck]).await;
    let check = world.post_as(&key, "/v1/limits/check");
    check
        .json(&drain("moved", "GET /v1/categories"))
        .fetch()
        .ok()
        .await;
    let on_route = json!({"per": "route", "routes": ["GET /v1/categories"]});
    put(&world, "moved", on_route).ok().await;
    assert_eq!(world.visit(CATEGORIES).status().await, 200);
    assert_eq!(world.visit(CATEGORIES).status().await, 429);
}

#[tokio::test]
async fn a_restricted_key_reaches_only_its_own_limits() {
    let world = World::start().await;
    put(&world, "theirs", json!({})).created().await;
    put(&world, "crawlers", on_categories()).created().await;
    let scopes = ["limits:check", "limits:admin"];
    let team = json!({"name": "team", "scopes": scopes, "limits": ["mails", "crawlers"]});
    let create = world.post_as(&world.key(&Scope::ALL).await, "/v1/keys");
    let team = create.json(&team).fetch().created().await;
    let send = |method, path: &str, body: &Value| {
        let request = world.request(method, path).json(body);
        request.bearer_auth(team["key"].as_str().unwrap()).fetch()
    };
    let size = json!({"rate": {"tokens": 1, "period_seconds": 60}, "burst": 3});

    let named: Vec<_> = world
        .routes
        .iter()
        .filter(|route| route.path.starts_with("/v1/limits/{name}"))
        .collect();
    assert_eq!(named.len(), 12);
    for name in ["theirs", "missing"] {
        for route in &named {
            let mut path = route.path.replace("{name}", name);
            let mut parameters = route.query_parameters.iter().flatten();
            if parameters.any(|parameter| parameter == "key") {
                path.push_str("?key=ada");
            }
            let body = if route.rejects_body {
                &Value::Null
            } else {
                &size
            };
            let refusal =
                send(route.method.parse().unwrap(), &path, body).refused(403, "forbidden");
            assert_eq!(refusal.await["limit"], name, "{path}");
        }
        let refusal =
            send(Method::POST, "/v1/limits/check", &drain(name, "ada")).refused(403, "forbidden");
        assert_eq!(refusal.await["limit"], name);
    }

    send(Method::PUT, "/v1/limits/mails", &size).created().await;
    send(Method::PUT, "/v1/limits/crawlers", &size).ok().await;
    send(Method::POST, "/v1/limits/check", &drain("mails", "ada"))
        .ok()
        .await;
    let on_checkout =
        json!({"per": "route", "callers": "all", "routes": ["POST /v1/reservations"]});
    let on_checkout = merged(size, &on_checkout);
    for path in ["/v1/limits/mails", "/v1/limits/crawlers"] {
        send(Method::PUT, path, &on_checkout)
            .refused(403, "forbidden")
            .await;
    }
    let list = world
        .get_as(team["key"].as_str().unwrap(), "/v1/limits")
        .fetch()
        .ok()
        .await;
    assert_eq!(each(&list["items"], "/name"), json!(["crawlers", "mails"]));
}
