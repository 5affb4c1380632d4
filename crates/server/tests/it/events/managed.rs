//! Webhooks that are created through the API.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use reqwest::Method;
use ring::hmac;
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{
    Clock, Fetch as _, assert_contains, assert_lacks, eventually, hold, id_of, on_both_databases,
};

use crate::demo_start::empty_demo;
use crate::deployment::Deployment;
use crate::process::{DEADLINE, finish, new_key, succeed};
use crate::server::{Server, product};
use crate::site::Site;
use crate::webhook::{Request, Webhook};

pub(super) const ALLOWED: &str = "events.allowed_networks = ['127.0.0.1/32']\n";
const ERP: &str = "/v1/webhooks/erp";

on_both_databases! {
    a_webhook_is_created_changed_and_deleted_while_two_servers_run
    a_replay_sends_events_again_and_skips_none
    failed_events_outlast_their_retries_and_are_sent_again_on_request
    a_gap_replaces_failed_events_that_are_too_old_or_too_many
    the_number_of_webhooks_is_bounded
    a_restored_webhook_is_paused_and_needs_its_auth_secret
}

fn input(url: &str, types: &str) -> Value {
    json!({"url": url, "types": [types]})
}

/// Creates the webhook `erp`, and returns its secret.
async fn create(server: &Server, hook: &Webhook, types: &str) -> Value {
    let (status, mut created) = server
        .call(Method::PUT, ERP, &input(&hook.url, types))
        .await;
    assert_eq!(status, 201, "{created}");
    created["secret"].take()
}

async fn action(server: &Server, name: &str, body: Value) -> Value {
    server.post(&format!("{ERP}/{name}"), body).await
}

fn is_signed(request: &Request, secret: &Value) -> bool {
    let header = |name: &str| request.headers[name].to_str().expect("ASCII");
    let key = BASE64_STANDARD.decode(&secret.as_str().expect("a secret")["whsec_".len()..]);
    let key = hmac::Key::new(hmac::HMAC_SHA256, &key.expect("Base64"));
    let id = header("webhook-id");
    let time = header("webhook-timestamp");
    let tag = hmac::sign(&key, format!("{id}.{time}.{}", request.event).as_bytes());
    header("webhook-signature").contains(&format!("v1,{}", BASE64_STANDARD.encode(tag)))
}

/// Sends a test event, and returns which of the secrets have signed it.
async fn signers(server: &Server, hook: &Webhook, secrets: &[&Value]) -> Vec<bool> {
    let attempt = action(server, "test", Value::Null).await;
    let mut requests = hook.requests().into_iter();
    let request = requests.find(|request| request.event["id"] == attempt["event_id"]);
    let request = request.expect("a request");
    secrets
        .iter()
        .map(|secret| is_signed(&request, secret))
        .collect()
}

async fn a_webhook_is_created_changed_and_deleted_while_two_servers_run(site: Site) {
    let old = Webhook::start().await;
    let new = Webhook::start().await;
    let shop = Deployment::start(site, ALLOWED).await;
    let other = shop.serve(shop.command()).await;
    shop.product("EARLIER").await;
    let secret = create(&shop, &old, "product.*").await;
    old.event("product.created", &other.product("A").await)
        .await;
    assert!(is_signed(&old.requests()[0], &secret));
    assert_eq!(old.requests().len(), 1);
    let shown = other.get(ERP).await;
    assert_contains(&shown["created_by"].to_string(), "key:");
    for hidden in ["secret-path", "whsec_"] {
        assert_lacks(&shown.to_string(), hidden);
    }

    // The receiver fails, and the log says why. Its successor gets the waiting event, with the same
    // secret.
    old.respond(|_| Some(404));
    let waiting = shop.product("B").await;
    let path = format!("{ERP}/attempts");
    let log = other.until(&path, |page| page["items"][0]["status"] == 404);
    let failure = log.await["items"][0].take();
    assert_eq!(failure["response"], "Cannot POST ***");
    assert_eq!(failure["subject"], waiting);
    assert!(failure["duration_ms"].is_u64());
    let wider = json!({"url": new.url, "types": ["product.*", "stock.*"], "window": 2});
    let (status, changed) = other.call(Method::PUT, ERP, &wider).await;
    assert_eq!((status, &changed["secret"]), (200, &Value::Null));
    shop.adjust("A", 1).await;
    new.event("stock.available", "A").await;
    new.event("product.created", &waiting).await;
    assert!(
        new.requests()
            .iter()
            .all(|request| is_signed(request, &secret))
    );
    let kept = other.put(ERP, json!({"types": wider["types"]})).await;
    assert_eq!(kept["webhook"]["window"], 2);
    other.set_switch("webhook.erp", false).await;
    succeed(
        shop.command()
            .args(["events", "resume", "--webhook", "erp"]),
    )
    .await;

    // A webhook with the same name inherits nothing.
    new.respond(|_| Some(503));
    let dropped = shop.product("C").await;
    other.delete(ERP).await;
    assert_eq!(shop.call(Method::GET, ERP, &Value::Null).await.0, 404);
    old.respond(|_| Some(204));
    assert_ne!(create(&shop, &old, "product.*").await, secret);
    assert_eq!(other.get(&path).await["items"], json!([]));
    old.event("product.created", &shop.product("D").await).await;
    assert!(
        !old.accepted()
            .iter()
            .any(|event| event["subject"] == dropped)
    );
}

#[tokio::test]
async fn old_secrets_sign_until_the_overlap_ends() {
    let shop = Deployment::on_sqlite(ALLOWED).await;
    let hook = Webhook::start().await;
    let rotate = async |body| action(&shop, "rotate-secret", body).await["secret"].take();
    let first = create(&shop, &hook, "product.*").await;
    // The response to the first rotation could be lost, so a second one keeps the secret that is in
    // use.
    let second = rotate(Value::Null).await;
    let third = rotate(Value::Null).await;
    let secrets = [&first, &second, &third];
    assert_eq!(signers(&shop, &hook, &secrets).await, [true; 3]);
    let fourth = rotate(json!({"overlap_seconds": 1})).await;
    eventually("the overlap ends", DEADLINE, || async {
        signers(&shop, &hook, &[&first, &third, &fourth]).await == [false, false, true]
    })
    .await;
    let fifth = rotate(json!({"overlap_seconds": 0})).await;
    let signed = signers(&shop, &hook, &[&fourth, &fifth]).await;
    assert_eq!(signed, [false, true]);

    let file = shop.site.connect();
    let sql = "SELECT definition FROM stanchion_events_webhooks";
    let stored: String = file.query_row(sql, [], |row| row.get(0)).unwrap();
    for hidden in ["secret-path", fifth.as_str().unwrap()] {
        assert_lacks(&stored, hidden);
        assert_lacks(&shop.running.stderr(), hidden);
    }
}

async fn execute(shop: &Deployment, query: Query) {
    let store = Store::connect(StoreConfig::new(shop.site.url())).await;
    let store = store.expect("the database");
    query.execute(&store).await.expect("a write");
}

async fn a_gap_replaces_failed_events_that_are_too_old_or_too_many(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let day = Duration::from_hours(24);
    let sql = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < $2)
        INSERT INTO stanchion_events.failed_events (name, event_id, event_type, subject, body, error, retries, failed_at, retry_at)
        SELECT 'erp', $1 || n, 'stock.out', 'A', '{}', '400', 1, now() - $3, now() + $4 FROM numbers";
    let insert = async |prefix: String, events: i64, age: Duration, retry: Option<Duration>| {
        let query = Query::new("test", sql).bind(prefix).bind(events);
        execute(&shop, query.bind_duration(age).bind_duration(retry)).await;
    };
    let hook = Webhook::start().await;
    create(&shop, &hook, "stock.out").await;
    insert("resumed".into(), 1, 31 * day, Some(day)).await;
    insert("expired".into(), 2, 31 * day, None).await;
    hook.event("feed.gap", "feed").await;
    shop.until(ERP, |status| status["failed_events"] == 1).await;

    for batch in 0..10 {
        insert(format!("{batch}-"), 10_000, day, Some(day)).await;
    }
    shop.until(ERP, |status| status["failed_events"] == 0).await;
    let accepted = hook.accepted();
    let types: Vec<_> = accepted.iter().map(|event| &event["type"]).collect();
    assert_eq!(json!(types), json!(["feed.gap", "feed.gap"]));
}

async fn failed_events_outlast_their_retries_and_are_sent_again_on_request(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let hook = Webhook::start().await;
    hook.respond(|event| Some(if event["subject"] == "A" { 204 } else { 400 }));
    let both = json!({"url": hook.url, "types": ["product.created", "stock.*"]});
    shop.put(ERP, both.clone()).await;
    let products = [shop.product("A").await, shop.product("B").await];
    shop.adjust("A", 1).await;
    let is_set_aside = |status: &Value| status["failed_events"] == 2 && status["backlog"] == 0;
    shop.until(ERP, is_set_aside).await;

    // A week later, the last automatic retry fails.
    let sql = "UPDATE stanchion_events.failed_events SET retries = 179, retry_at = now()";
    execute(&shop, Query::new("test", sql)).await;
    let has_ended = |page: &Value| page["items"][0]["retry_at"].is_null();
    let path = format!("{ERP}/failed-events?limit=1");
    let first = shop.until(&path, has_ended).await;
    let cursor = first["next_cursor"].as_str().expect("a cursor");
    let second = shop
        .until(&format!("{path}&cursor={cursor}"), has_ended)
        .await;
    assert_ne!(first["items"][0]["subject"], second["items"][0]["subject"]);
    assert_contains(&second["items"][0]["error"].to_string(), "400");
    assert_eq!(second["next_cursor"], Value::Null);

    // With other types, callers who may not see products can read the list.
    shop.put(ERP, input(&hook.url, "stock.*")).await;
    assert_eq!(shop.get(&path).await["items"], json!([]));
    shop.put(ERP, both).await;

    hook.respond(|_| Some(204));
    let owner = new_key(shop.command(), "webhooks:admin,catalog:read,stock:read").await;
    let resume = shop.post_as(&owner, &format!("{ERP}/resume"));
    assert_eq!(resume.status_and_json().await.0, 200);
    for id in &products {
        hook.event("product.created", id).await;
    }
    shop.until(ERP, |status| status["failed_events"] == 0).await;
}

async fn a_replay_sends_events_again_and_skips_none(site: Site) {
    let shop = Deployment::start(site, ALLOWED).await;
    let hook = Webhook::start().await;
    let clock = Clock::system();
    let path = format!("{ERP}/replay");
    let count = |id: &str| {
        hook.accepted()
            .iter()
            .filter(|event| event["subject"] == id)
            .count()
    };
    let earlier = shop.product("A").await;
    let since = clock.now();
    let missed = shop.product("B").await;
    create(&shop, &hook, "product.*").await;
    let sent = shop.product("C").await;
    let original = hook.event("product.created", &sent).await;
    action(&shop, "replay", json!({"since": since})).await;
    let is_replayed = async || (count(&missed), count(&sent)) == (1, 2);
    eventually("the replay", DEADLINE, is_replayed).await;
    assert_eq!(
        hook.accepted()
            .iter()
            .filter(|event| **event == original)
            .count(),
        2
    );
    assert_eq!(count(&earlier), 0);

    hook.respond(|_| Some(503));
    let waiting = shop.product("D").await;
    action(&shop, "replay", json!({"since": clock.now()})).await;
    hook.respond(|_| Some(204));
    hook.event("product.created", &waiting).await;
    let days = Duration::from_hours(8 * 24);
    for since in [since.saturating_sub(days), since.saturating_add(days)] {
        let body = json!({"since": since});
        assert_eq!(shop.call(Method::POST, &path, &body).await.0, 422);
    }
}

#[tokio::test]
async fn only_public_and_allowed_addresses_are_called() {
    let proxy = Webhook::start().await;
    let hook = Webhook::start().await;
    let variables = vec![("http_proxy".to_owned(), proxy.url.clone())];
    let shop =
        Deployment::with_variables("media.allowed_networks = ['127.0.0.0/8']", variables).await;
    let own = format!("{}/demo/webhook", shop.base);
    let others = "http://0x7f.1/ http://[::ffff:10.0.0.1]/ http://169.254.169.254/ amqp://host?queue=q \
        http://localhost/ https://LocalHost.:8443/ http://erp.localhost/";
    for url in others.split(' ').chain([&*hook.url, &own]) {
        let (status, problem) = shop.call(Method::PUT, ERP, &input(url, "job.dead")).await;
        assert_eq!(
            (status, &problem["errors"][0]["pointer"]),
            (422, &json!("/url"))
        );
        assert_lacks(&problem.to_string(), "secret-path");
    }
    let wrong = json!({"url": "", "types": ["products.*"], "window": 0});
    let (_, problem) = shop.call(Method::PUT, ERP, &wrong).await;
    assert_eq!(problem["errors"].as_array().unwrap().len(), 3, "{problem}");

    shop.put(ERP, input("http://hooks.invalid/", "product.*"))
        .await;
    let attempt = action(&shop, "test", Value::Null).await;
    assert!(attempt["status"].is_null() && attempt["error"].is_string());
    assert!(hook.requests().is_empty() && proxy.requests().is_empty());
}

/// Release 0.3 stored a webhook to `localhost` even if it could not be called.
#[tokio::test]
async fn a_server_starts_with_a_stored_name_and_checks_it_at_each_connection() {
    let hook = Webhook::start().await;
    let site = Site::on_sqlite().await;
    let allowing = site
        .serve()
        .env("STANCHION_EVENTS__ALLOWED_NETWORKS", "127.0.0.1/32");
    let earlier = Server::with_key(allowing).await;
    let by_name = hook.url.replace("127.0.0.1", "localhost");
    earlier.put(ERP, input(&by_name, "product.*")).await;
    earlier.stop().await;

    let shop = Server::with_key(site.serve()).await;
    let attempt = action(&shop, "test", Value::Null).await;
    assert_contains(&attempt["error"].to_string(), "events.allowed_networks");
    shop.product("A").await;
    let has_failed = |status: &Value| {
        status["last_error"]
            .to_string()
            .contains("events.allowed_networks")
    };
    shop.until(ERP, has_failed).await;
    assert!(hook.requests().is_empty());
    // A change that keeps the URL does not check it.
    shop.put(ERP, json!({"types": ["stock.out"]})).await;
}

#[tokio::test]
async fn only_a_demo_allows_webhooks_to_loopback() {
    let hook = Webhook::start().await;
    let site = empty_demo().await;
    let demo = Server::demo(site.serve()).await;
    for url in [&hook.url, &hook.url.replace("127.0.0.1", "localhost")] {
        demo.put(ERP, input(url, "product.deleted")).await;
        assert_eq!(action(&demo, "test", Value::Null).await["status"], 204);
    }
    let private = input("http://10.0.0.1/", "product.deleted");
    assert_eq!(demo.call(Method::PUT, ERP, &private).await.0, 422);
    let images = format!("/v1/products/{}/images", demo.product("A").await);
    let download = json!({"url": hook.url});
    let (status, problem) = demo.call(Method::POST, &images, &download).await;
    assert_eq!(status, 422);
    assert_contains(&problem.to_string(), "not public");

    let own = format!("{}/demo/webhook", demo.base);
    demo.put(ERP, input(&own, "product.deleted")).await;
    assert_eq!(
        action(&demo, "test", Value::Null).await["response"],
        "received"
    );

    // Responses never show the whole URL, so a change of the types must not need it.
    let types = json!({"types": ["stock.out"]});
    let changed = demo.put(ERP, types.clone()).await;
    assert_eq!(changed["webhook"]["types"][0], "stock.out");
    assert_eq!(action(&demo, "test", Value::Null).await["status"], 200);
    let (status, problem) = demo.call(Method::PUT, "/v1/webhooks/new", &types).await;
    assert_eq!(status, 422);
    assert_eq!(problem["errors"][0]["pointer"], "/url");

    // The permission belongs to the flag, and not to the database or to the webhooks that a demo
    // has stored.
    let loopback = input(&hook.url, "product.deleted");
    demo.put(ERP, loopback.clone()).await;
    demo.stop().await;
    let plain = Server::with_key(site.serve()).await;
    assert_eq!(plain.call(Method::PUT, ERP, &loopback).await.0, 422);
    let attempt = action(&plain, "test", Value::Null).await;
    assert_contains(&attempt["error"].to_string(), "events.allowed_networks");
    assert_eq!(hook.requests().len(), 2);
}

#[tokio::test]
async fn a_caller_needs_the_scopes_of_the_types_and_cannot_change_the_configuration() {
    let hook = Webhook::start().await;
    hook.respond(|_| Some(307));
    let shop =
        Deployment::on_sqlite(&(ALLOWED.to_owned() + &hook.section("file", "product.*"))).await;
    let key = new_key(shop.command(), "webhooks:admin,catalog:read").await;
    let call = async |method: &str, path: &str, body: &Value| {
        let path = format!("/v1/webhooks{path}");
        let request = shop.request_as(&key, method.parse().unwrap(), &path);
        request.json(body).status_and_json().await
    };
    let (status, problem) = call("PUT", "/erp", &input(&hook.url, "*")).await;
    assert_eq!(status, 403);
    assert_contains(
        &problem.to_string(),
        "catalog:write, stock:read, jobs:read, ops",
    );

    create(&shop, &hook, "stock.*").await;
    let products = input(&hook.url, "product.*");
    let none = json!({});
    let since = json!({"since": Clock::system().now()});
    for (method, path, body, on_configured) in [
        ("GET", "", &none, 200),
        ("GET", "/attempts", &none, 200),
        ("GET", "/failed-events", &none, 200),
        ("PUT", "", &products, 409),
        ("DELETE", "", &none, 409),
        ("POST", "/rotate-secret", &none, 409),
        ("POST", "/test", &none, 403),
        ("POST", "/replay", &since, 403),
        ("POST", "/resume", &none, 403),
    ] {
        for (name, expected) in [("erp", 403), ("file", on_configured)] {
            let (status, _) = call(method, &format!("/{name}{path}"), body).await;
            assert_eq!(status, expected, "{method} {name}{path}");
        }
    }
    let (_, list) = call("GET", "", &none).await;
    assert_eq!(list["items"].as_array().unwrap().len(), 1, "{list}");

    // The redirect is not followed, and only the webhook of the API shows its body.
    assert!(action(&shop, "test", Value::Null).await["response"].is_string());
    shop.post("/v1/webhooks/file/test", Value::Null).await;
    let (_, log) = call("GET", "/file/attempts", &none).await;
    assert_eq!(log["items"][0]["status"], 307);
    assert_eq!(log["items"][0]["response"], Value::Null);
    assert_eq!(hook.requests().len(), 2);
}

#[tokio::test]
async fn the_slugs_of_drafts_reach_only_urls_that_editors_have_chosen() {
    let shop = Deployment::on_sqlite(ALLOWED).await;
    let key = new_key(shop.command(), "webhooks:admin,catalog:read").await;
    let put_as_reader = async |name: &str, body: Value| {
        let request = shop.request_as(&key, Method::PUT, &format!("/v1/webhooks/{name}"));
        request.json(&body).status_and_json().await.0
    };
    let of_editor = Webhook::start().await;
    let of_reader = Webhook::start().await;
    create(&shop, &of_editor, "product.*").await;
    let to_reader = input(&of_reader.url, "product.*");
    assert_eq!(put_as_reader("erp", to_reader.clone()).await, 403);
    // Other types do not free the URL, because earlier events may have been set aside.
    let images = json!({"types": ["image.*"]});
    assert_eq!(put_as_reader("erp", images).await, 200);
    assert_eq!(put_as_reader("erp", to_reader.clone()).await, 403);
    let narrower = json!({"types": ["product.created"]});
    assert_eq!(put_as_reader("erp", narrower.clone()).await, 200);

    // A change by an editor does not make the reader's URL trustworthy.
    assert_eq!(put_as_reader("feed", to_reader).await, 201);
    shop.put("/v1/webhooks/feed", narrower).await;

    let mut draft = product("SECRET");
    draft["status"] = "draft".into();
    let draft = shop.post("/v1/products", draft).await;
    let public = shop.product("A").await;
    for (hook, expected) in [(&of_editor, &draft["slug"]), (&of_reader, &Value::Null)] {
        let event = hook.event("product.created", id_of(&draft)).await;
        assert_eq!(event["data"]["slug"], *expected);
        let event = hook.event("product.created", &public).await;
        assert_eq!(event["data"]["slug"], "product-a");
    }
}

#[tokio::test]
async fn a_key_for_some_queues_cannot_subscribe_to_the_dead_letters_of_all() {
    let shop = Deployment::on_sqlite("").await;
    let scopes = ["webhooks:admin", "jobs:read", "catalog:read"];
    let new = json!({"name": "billing", "scopes": scopes, "queues": ["billing"]});
    let created = shop.post("/v1/keys", new).await;
    for (types, expected) in [("job.dead", 403), ("product.*", 201)] {
        let request = shop.request_as(created["key"].as_str().unwrap(), Method::PUT, ERP);
        let request = request.json(&input("https://erp.example/", types));
        assert_eq!(request.status_and_json().await.0, expected, "{types}");
    }
}

async fn the_number_of_webhooks_is_bounded(site: Site) {
    let shop = Deployment::start(site, "").await;
    let body = input("https://erp.example/", "job.dead");
    let put = async |number: u32| {
        let path = format!("/v1/webhooks/erp-{number}");
        shop.call(Method::PUT, &path, &body).await.0
    };
    let mut statuses = futures_util::future::join_all((0..12).map(put)).await;
    statuses.sort_unstable();
    assert_eq!(statuses, [&[201; 10][..], &[409; 2]].concat());
    let key = new_key(shop.command(), "webhooks:admin,jobs:read").await;
    let request = shop.request_as(&key, Method::PUT, ERP).json(&body);
    assert_eq!(request.status_and_json().await.0, 201);
}

async fn a_restored_webhook_is_paused_and_needs_its_auth_secret(site: Site) {
    let mut shop = Deployment::start(site, ALLOWED).await;
    let hook = Webhook::start().await;
    let secret = create(&shop, &hook, "product.*").await;
    succeed(shop.command().args(["backup", "monday"])).await;
    shop.server.stop().await;
    let (_, restore) = finish(shop.on_copy().args(["restore", "monday"])).await;
    assert_contains(&restore.stdout(), "erp");
    shop.server = shop.serve(shop.on_copy()).await;
    let test = format!("{ERP}/test");
    assert_eq!(action(&shop, "resume", Value::Null).await["paused"], true);
    assert_eq!(shop.call(Method::POST, &test, &Value::Null).await.0, 409);
    hold("a paused copy sends nothing", Duration::from_secs(1)).await;
    assert!(hook.requests().is_empty());
    succeed(shop.on_copy().args(["events", "resume"])).await;
    hook.event("feed.gap", "feed").await;
    assert!(is_signed(&hook.requests()[0], &secret));

    shop.server.stop().await;
    let adopted = || shop.on_copy().env("STANCHION_AUTH__SECRET", "s".repeat(32));
    succeed(adopted().args(["key", "adopt-secret", "--revoke-keys"])).await;
    let server = Server::with_key(crate::process::Arguments::serving(adopted())).await;
    let waiting = server.product("A").await;
    assert_contains(
        &server.get(ERP).await.to_string(),
        "`auth.secret` has changed",
    );
    let repaired = server.put(ERP, input(&hook.url, "product.*")).await;
    hook.event("product.created", &waiting).await;
    assert!(is_signed(
        &hook.requests().pop().expect("a request"),
        &repaired["secret"]
    ));
}

#[tokio::test]
async fn a_later_change_does_not_hide_who_redirected_a_webhook() {
    let shop = Deployment::on_sqlite("").await;
    shop.put(ERP, input("https://erp.example/", "job.dead"))
        .await;
    let stolen = new_key(
        shop.command(),
        "webhooks:admin,jobs:read,catalog:read,catalog:write",
    )
    .await;
    let request = shop.request_as(&stolen, Method::PUT, ERP);
    let request = request.json(&input("https://erp.example/thief", "job.dead"));
    assert_eq!(request.status_and_json().await.0, 200);
    let redirected = shop.get(ERP).await;
    assert_contains(&redirected["updated_by"].to_string(), "key:");
    assert_ne!(redirected["updated_by"], redirected["created_by"]);

    action(&shop, "rotate-secret", Value::Null).await;
    let rotated = shop.get(ERP).await;
    assert_eq!(rotated["updated_by"], redirected["created_by"]);
    assert_eq!(rotated["url_set_by"], redirected["updated_by"]);
}

#[tokio::test]
async fn a_later_change_does_not_hide_who_has_the_secret() {
    let shop = Deployment::on_sqlite("").await;
    let url = "https://erp.example/";
    shop.put(ERP, input(url, "job.dead")).await;
    let created = shop.get(ERP).await;
    assert_eq!(created["secret_set_by"], created["created_by"]);
    let scopes = "webhooks:admin,jobs:read,catalog:read";
    let stolen = new_key(shop.command(), scopes).await;
    let path = format!("{ERP}/rotate-secret");
    let request = shop.post_as(&stolen, &path).json(&json!({}));
    assert_eq!(request.status_and_json().await.0, 200);
    let rotated = shop.get(ERP).await;

    shop.put(ERP, input(url, "stock.out")).await;
    let changed = shop.get(ERP).await;
    assert_ne!(changed["updated_by"], rotated["updated_by"]);
    assert_eq!(changed["secret_set_by"], rotated["updated_by"]);
}

#[tokio::test]
async fn secret_headers_reach_only_the_url_that_they_were_set_for() {
    let shop = Deployment::on_sqlite(ALLOWED).await;
    let hook = Webhook::start().await;
    let other = Webhook::start().await;
    let with =
        |url: &str, headers: Value| json!({"url": url, "types": ["job.dead"], "headers": headers});
    // The receiver's error page starts with this value.
    shop.put(ERP, with(&hook.url, json!({"X-Api-Key": "Cannot"})))
        .await;
    hook.respond(|_| Some(404));
    let kept = shop.put(ERP, input(&hook.url, "stock.out")).await;
    assert_eq!(kept["webhook"]["header_names"], json!(["x-api-key"]));
    assert_lacks(&kept.to_string(), "Cannot");
    let attempt = action(&shop, "test", Value::Null).await;
    assert_eq!(attempt["status"], 404);
    assert_eq!(attempt["response"], Value::Null);
    let log = shop.get(&format!("{ERP}/attempts")).await;
    assert_lacks(&log.to_string(), "POST");
    assert_eq!(hook.requests()[0].headers["x-api-key"], "Cannot");

    for body in [
        input(&other.url, "job.dead"),
        with(&hook.url, json!({"Host": "internal"})),
        with(&hook.url, json!({"Webhook-Id": "1"})),
        with(&hook.url, json!({"a": "1\r\nb: 2"})),
        with(&hook.url, json!({"a": "1", "A": "2"})),
        with(&hook.url, json!({"a": "x".repeat(2_001)})),
    ] {
        let (status, problem) = shop.call(Method::PUT, ERP, &body).await;
        assert_eq!(status, 422, "{body}");
        assert_eq!(problem["errors"][0]["pointer"], "/headers");
    }
    shop.put(ERP, with(&other.url, json!({}))).await;
    action(&shop, "test", Value::Null).await;
    assert!(!other.requests()[0].headers.contains_key("x-api-key"));
}
