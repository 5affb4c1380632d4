//! An outsider's attacks on the sign-in.

use std::cell::Cell;

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::json;
use stanchion_testkit::{Fetch as _, Pending as _, assert_contains, assert_lacks, eventually};
use stanchion_web::Secret;
use stanchion_web::auth::ApiKey;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::shop::PASSWORD;
use crate::shop::Shop;
use crate::world::{SOON, World, header};

/// Starts a server behind a proxy, with an API that every origin may call.
async fn start() -> Shop {
    let world = World::with_http(|http| {
        http.trusted_proxies = vec!["127.0.0.1/32".parse().unwrap()];
        http.cors_origins = vec!["*".to_owned()];
    });
    Shop::new(world.await).await
}

async fn status_from(host: u8, request: RequestBuilder) -> u16 {
    request
        .header("x-forwarded-for", format!("203.0.113.{host}"))
        .status()
        .await
        .as_u16()
}

#[tokio::test]
async fn a_failed_sign_in_does_not_reveal_whether_the_account_exists() {
    let shop = start().await;
    shop.join("ann", "owner").await;
    shop.invite(&shop.key, "invited", "editor").created().await;
    let removed = shop.join("removed", "editor").await;
    shop.request(Method::DELETE, &removed.path)
        .fetch()
        .ok()
        .await;
    let mut problems = Vec::new();
    for (name, password) in [
        ("ann", "wrong"),
        ("nobody", PASSWORD),
        ("invited", ""),
        ("removed", PASSWORD),
        ("ann\0", PASSWORD),
        ("'OR'1'='1'--", PASSWORD),
    ] {
        let mut problem = shop
            .sign_in(name, password)
            .fetch()
            .refused(401, "unauthenticated")
            .await;
        problem["instance"].take();
        problems.push(problem);
    }
    problems.dedup();
    assert_eq!(problems.len(), 1, "{problems:?}");
    shop.sign_in("ann", &"a".repeat(5_000))
        .fetch()
        .refused(413, "payload-too-large")
        .await;
}

/// Repeats an attempt while it gets 503, which checks no password. That happens if the queue is
/// full, and if the limiter's database takes more than a second on a busy machine.
async fn decided_status_from(host: u8, request: RequestBuilder) -> u16 {
    let status = Cell::new(503);
    eventually("the attempt is decided", 6 * SOON, || async {
        status.set(status_from(host, request.try_clone().unwrap()).await);
        status.get() != 503
    })
    .await;
    status.get()
}

#[tokio::test]
async fn parallel_guesses_use_up_only_their_own_network() {
    let shop = start().await;
    shop.join("ann", "owner").await;
    let attempt = |host, name, password| decided_status_from(host, shop.sign_in(name, password));
    // These would also use up the account's 30 attempts, if the refused ones counted there.
    let statuses = join_all((0..40).map(|_| attempt(1, "ann", "guess"))).await;
    let count = |wanted| statuses.iter().filter(|status| **status == wanted).count();
    assert!(count(401) <= 10, "{statuses:?}");
    assert_eq!(count(401) + count(429), 40, "{statuses:?}");
    assert_eq!(attempt(1, "ann", PASSWORD).await, 429);
    assert_eq!(attempt(1, "nobody", "guess").await, 429);
    assert_eq!(attempt(2, "ann", PASSWORD).await, 201);
}

#[tokio::test]
async fn a_botnet_is_throttled_and_cannot_lock_out_a_known_browser() {
    let shop = start().await;
    let ann = shop.join("ann", "owner").await;
    let colleague = shop.join("ed", "editor").await;
    // An unknown account is throttled too, or the limit would reveal which ones exist.
    for name in ["nobody", "ann"] {
        let mut guesses = 0;
        let guess = || {
            shop.sign_in(name, "guess")
                .header("cookie", &colleague.cookies)
        };
        while status_from(guesses, guess()).await != 429 {
            guesses += 1;
            assert!(guesses < 35, "{name} is not throttled");
        }
        assert!(guesses >= 30, "{name} got only {guesses} attempts");
    }
    // With the session's cookie too, the first sign-in would replace that session.
    let mut cookies = ann.cookies.split("; ");
    let device = cookies.find(|cookie| cookie.contains("device")).unwrap();
    let known = |password: &str| shop.sign_in("ann", password).header("cookie", device);
    // Correct passwords cost nothing, but a person has at most ten sessions.
    for _ in 0..10 {
        assert!(shop.is_signed_in(&ann).await);
        assert_eq!(known(PASSWORD).status().await, 201);
    }
    assert!(!shop.is_signed_in(&ann).await);
    for _ in 0..10 {
        assert_eq!(known("typo").status().await, 401);
    }
}

#[tokio::test]
async fn a_stolen_device_cookie_buys_ten_more_guesses_and_locks_no_one_out() {
    let shop = start().await;
    let ann = shop.join("ann", "owner").await;
    let known = |password: &str| shop.sign_in("ann", password).header("cookie", &ann.cookies);
    // The thief's network has ten guesses even without the cookie.
    for _ in 0..20 {
        assert_eq!(status_from(1, known("guess")).await, 401);
    }
    assert_eq!(status_from(1, known("guess")).await, 429);
    assert_eq!(status_from(2, known(PASSWORD)).await, 201);
}

#[tokio::test]
async fn a_stored_limit_with_the_same_name_does_not_affect_sign_ins() {
    let shop = start().await;
    shop.join("ann", "owner").await;
    let tiny = json!({"rate": {"tokens": 1, "period_seconds": 3_600}, "burst": 1});
    for (suffix, status) in [("", 201), ("/override?key=203.0.113.1", 204)] {
        let path = format!("/v1/limits/stanchion.sign-in.network{suffix}");
        let put = shop.request(Method::PUT, &path);
        let response = put.json(&tiny).fetch().await;
        assert_eq!(response.status().as_u16(), status);
    }
    assert_eq!(status_from(1, shop.sign_in("ann", "typo")).await, 401);
    assert_eq!(status_from(1, shop.sign_in("ann", PASSWORD)).await, 201);
}

#[tokio::test]
async fn no_other_origin_can_use_a_session() {
    let shop = start().await;
    let ann = shop.join("ann", "owner").await;
    let other = shop.join("ed", "editor").await;
    let bare = || shop.visit("/v1/people");
    let from = |site: &str| {
        shop.in_browser(&ann, Method::GET, "/v1/people")
            .header("sec-fetch-site", site)
    };
    let as_key = ApiKey {
        id: ann
            .authorization
            .strip_prefix("Session ")
            .unwrap()
            .parse()
            .unwrap(),
        secret: Secret::decode(ann.cookies.split(['=', ';']).nth(1).unwrap())
            .unwrap()
            .0,
    };
    assert_eq!(from("same-origin").status().await, 200);
    for request in [
        bare().header("cookie", &ann.cookies),
        bare().header("authorization", &ann.authorization),
        bare()
            .header("authorization", &ann.authorization)
            .header("cookie", &other.cookies),
        bare().bearer_auth(as_key),
        from("same-site"),
        from("cross-site"),
    ] {
        let response = request
            .header("origin", "https://evil.example")
            .fetch()
            .await;
        assert_eq!(response.status(), 401);
        assert!(
            !response
                .headers()
                .contains_key("access-control-allow-credentials")
        );
    }
    let by_script = shop
        .sign_in("ann", PASSWORD)
        .header("sec-fetch-site", "cross-site");
    assert_eq!(by_script.status().await, 403);
    let body = json!({"email": "ann@shop.example", "password": PASSWORD});
    let by_form = shop
        .anonymous(Method::POST, "/v1/session")
        .header("content-type", "text/plain");
    assert_eq!(by_form.body(body.to_string()).status().await, 415);
}

#[tokio::test]
async fn a_shared_cache_gets_nothing_that_a_cookie_has_unlocked() {
    let shop = start().await;
    let ann = shop.join("ann", "owner").await;
    let (draft, _) = shop.world.product(&shop.key, "LAMP", "draft").await;
    let draft = format!("/v1/products/{}", draft["slug"].as_str().unwrap());
    for path in [draft.as_str(), "/v1/products", "/v1/categories"] {
        let response = shop.in_browser(&ann, Method::GET, path).fetch().await;
        assert_eq!(response.status(), 200, "{path}");
        assert_contains(&header(&response, "cache-control"), "private");
    }
    assert_eq!(
        shop.visit(&draft)
            .header("cookie", &ann.cookies)
            .status()
            .await,
        404
    );
}

#[tokio::test]
async fn cookies_are_hidden_from_scripts_and_secure_outside_loopback() {
    let shop = start().await;
    shop.join("ann", "owner").await;
    for (origin, is_secure) in [
        ("http://localhost:8080", false),
        ("http://[::1]:8080", false),
        ("http://localhost.shop.example", true),
        ("https://shop.example", true),
        ("null", true),
    ] {
        // An outdated credential must not get in the way.
        let request = shop.sign_in("ann", PASSWORD).bearer_auth("garbage");
        let response = request.header("origin", origin).fetch().await;
        assert_eq!(header(&response, "cache-control"), "no-store");
        let cookies = response.headers().get_all("set-cookie");
        assert_eq!(cookies.iter().count(), 2);
        for cookie in cookies {
            let cookie = cookie.to_str().unwrap();
            assert_contains(cookie, "; HttpOnly");
            assert_contains(cookie, "; SameSite=Strict");
            assert_lacks(cookie, "Domain=");
            assert_eq!(cookie.contains("; Secure"), is_secure, "{origin}");
            assert_eq!(cookie.starts_with("__Host-"), is_secure, "{origin}");
        }
    }
}

#[tokio::test]
async fn a_stalled_sign_in_takes_no_permit_from_other_requests() {
    let world = World::with_http(|http| http.max_in_flight = 1).await;
    let shop = Shop::new(world).await;
    let head = "POST /v1/session HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n\
        content-length: 9\r\nexpect: 100-continue\r\n\r\n";
    let mut stalled = TcpStream::connect(shop.world.address).await.unwrap();
    stalled.write_all(head.as_bytes()).await.unwrap();
    let mut status = [0; 12];
    stalled.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 100");
    shop.world.product(&shop.key, "LAMP", "active").await;
}
