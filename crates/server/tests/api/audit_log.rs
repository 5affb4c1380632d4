//! The audit log. `tests/it/audit_log.rs` has the command line and restores.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_guard::{self as guard, Effect, Mitigation, Origin, Switch};
use stanchion_store::query::Query;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, Pending as _, assert_contains, assert_lacks,
    eventually, hold, id_of, on_both_databases,
};
use stanchion_web::audit::{self, Action, Actor, AuditLogSection, Entry};
use stanchion_web::auth::Scope;

use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::{SOON, each};

on_both_databases! {
    an_entry_says_who_changed_a_key_and_from_where
    limits_and_markets_are_recorded_unless_nothing_changes
    webhooks_are_recorded_without_their_secrets
    a_change_is_not_stored_without_its_entry
    switches_and_mitigations_work_without_the_log_and_are_recorded_later
    refusals_are_counted_in_one_entry_without_what_was_typed
    the_log_is_filtered_and_paged_in_both_directions
    only_entries_older_than_the_retention_are_deleted
}

const HIDE_LOG: &str = "ALTER TABLE stanchion_web.audit_log RENAME COLUMN details TO hidden";
const SHOW_LOG: &str = "ALTER TABLE stanchion_web.audit_log RENAME COLUMN hidden TO details";

async fn read_page(shop: &Shop, query: &str) -> Value {
    shop.get(&format!("/v1/audit-log?{query}")).await
}

/// Returns the entries after the first one, which says that the shop's API key was created.
async fn list_entries(shop: &Shop) -> Value {
    let first = read_page(shop, "sort=oldest&limit=1").await;
    let query = format!("sort=oldest&cursor={}", id_of(&first["items"][0]));
    read_page(shop, &query).await["items"].take()
}

async fn own_actor(shop: &Shop) -> String {
    format!("key:{}", id_of(&shop.get("/v1/keys/current").await))
}

fn start_tasks(shop: &Shop) {
    let host = &shop.world.host;
    host.audit_log
        .start(&host.background, &AuditLogSection::default());
}

async fn wait_for_entries(shop: &Shop, count: usize) -> Value {
    let has_all = async || list_entries(shop).await.as_array().unwrap().len() >= count;
    eventually("the entries are written", SOON, has_all).await;
    list_entries(shop).await
}

fn limit(burst: u64) -> Value {
    json!({"rate": {"tokens": 5, "period_seconds": 60}, "burst": burst})
}

fn webhook(url: &str) -> Value {
    json!({"url": url, "types": ["stock.out"], "headers": {"x-token": "header-secret"}})
}

async fn an_entry_says_who_changed_a_key_and_from_where(shop: Shop) {
    let new = json!({"name": "deploy", "scopes": ["ops"]});
    let parent = shop.post("/v1/keys", new).await;
    let secret = parent["key"].as_str().unwrap();
    let new = json!({"name": "backdoor", "scopes": ["ops"]});
    let child = shop.post_as(secret, "/v1/keys").json(&new);
    let child = child.fetch().created().await;
    let revoke = format!("/v1/keys/{}?descendants=true", id_of(&parent));
    shop.ok(Method::DELETE, &revoke, Value::Null).await;
    let again = shop.request(Method::DELETE, &revoke);
    assert_eq!(again.status().await, StatusCode::NOT_FOUND);

    let entries = list_entries(&shop).await;
    let actions = json!(["key.created", "key.created", "key.revoked", "key.revoked"]);
    assert_eq!(each(&entries, "/action"), actions);
    let parent_id = format!("key:{}", id_of(&parent));
    let child_id = format!("key:{}", id_of(&child));
    let expected = json!({
        "id": entries[1]["id"], "occurred_at": entries[1]["occurred_at"], "action": "key.created",
        "actor": parent_id, "actor_name": "deploy", "address": "127.0.0.1",
        "target": child_id, "target_name": "backdoor", "details": {"scopes": ["ops"]},
    });
    assert_eq!(entries[1], expected);
    let of_child = read_page(&shop, &format!("target={child_id}")).await;
    let revoked = &of_child["items"][0];
    assert_eq!(revoked["actor"], own_actor(&shop).await);
    assert_eq!(revoked["target_name"], "backdoor");
    assert_eq!(revoked["details"], json!({"descendant_of": parent_id}));
    assert_lacks(&entries.to_string(), &secret[secret.len() - 20..]);
}

async fn limits_and_markets_are_recorded_unless_nothing_changes(shop: Shop) {
    let path = "/v1/limits/mails";
    let own = "/v1/limits/mails/override?key=abc";
    for (path, burst) in [(path, 7), (path, 8), (own, 20), (own, 30)] {
        for _repeated in 0..2 {
            shop.put(path, limit(burst)).await;
        }
    }
    shop.ok(Method::DELETE, own, Value::Null).await;
    shop.ok(Method::DELETE, path, Value::Null).await;
    let currency = json!({"currency": "EUR"});
    shop.put("/v1/shop", currency).await;
    for fields in [json!({"currency": "CHF"}), json!({"status": "public"})] {
        for _repeated in 0..2 {
            put_market(&shop, "ch", fields.clone()).await;
        }
    }

    let entries = list_entries(&shop).await;
    let actions = json!([
        "limit.created",
        "limit.updated",
        "limit.override_set",
        "limit.override_set",
        "limit.override_deleted",
        "limit.deleted",
        "market.created",
        "market.updated",
    ]);
    assert_eq!(each(&entries, "/action"), actions);
    assert_eq!(entries[1]["target"], "limit:mails");
    assert_eq!(entries[1]["details"]["burst"], 8);
    // The SHA-256 of "abc", from FIPS 180.
    let hash = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    assert_eq!(entries[4]["details"], json!({"key_sha256": hash}));
    assert_eq!(entries[7]["target"], "market:ch");
    assert_eq!(entries[7]["details"], json!({"status": "public"}));

    let operator = shop.world.key(&[Scope::Ops]).await;
    let list = |query| {
        let path = format!("/v1/audit-log?{query}");
        shop.get_as(&operator, &path).fetch()
    };
    let hidden = list("action=market.updated").ok().await;
    assert_eq!(hidden["items"][0]["actor"], entries[7]["actor"]);
    assert_eq!(hidden["items"][0]["target"], Value::Null);
    list("target=market:ch").refused(403, "forbidden").await;
}

async fn webhooks_are_recorded_without_their_secrets(shop: Shop) {
    let path = "/v1/webhooks/erp";
    for url in [
        "https://erp.example/path-secret?token=query-secret",
        "https://erp.example/other-secret",
    ] {
        for _repeated in 0..2 {
            shop.put(path, webhook(url)).await;
        }
    }
    let now = json!({"since": shop.world.store.clock().now()});
    for (verb, body) in [
        ("rotate-secret", json!({})),
        ("resume", Value::Null),
        ("replay", now),
        ("skip", Value::Null),
    ] {
        let path = format!("{path}/{verb}");
        shop.post(&path, body).await;
    }
    shop.ok(Method::DELETE, path, Value::Null).await;

    let entries = list_entries(&shop).await;
    let actions = json!([
        "webhook.created",
        "webhook.updated",
        "webhook.secret_rotated",
        "webhook.resumed",
        "webhook.replayed",
        "webhook.skipped",
        "webhook.deleted",
    ]);
    assert_eq!(each(&entries, "/action"), actions);
    let details = json!({
        "origin": "https://erp.example", "url_changed": true, "types": ["stock.out", "feed.gap"], "window": 8,
        "header_names": ["x-token"],
    });
    assert_eq!(entries[1]["details"], details);
    assert_lacks(&entries.to_string(), "-secret");
    assert_lacks(&entries.to_string(), "whsec_");
}

async fn a_change_is_not_stored_without_its_entry(shop: Shop) {
    let currency = json!({"currency": "EUR"});
    shop.put("/v1/shop", currency).await;
    let key = json!({"name": "new", "scopes": ["ops"]});
    let erp = webhook("https://erp.example/");
    let ada = json!({"email": "ada@shop.example", "name": "Ada", "role": "owner"});
    let changes = [
        (Method::POST, "/v1/keys", key),
        (Method::POST, "/v1/people", ada),
        (Method::PUT, "/v1/limits/mails", limit(7)),
        (Method::PUT, "/v1/markets/ch", json!({"currency": "CHF"})),
        (Method::PUT, "/v1/webhooks/erp", erp),
    ];
    let own_key = own_actor(&shop).await.replace("key:", "/v1/keys/");
    shop.execute(HIDE_LOG).await;
    for (method, path, body) in &changes {
        let status = shop.request(method.clone(), path).json(body).status().await;
        assert!(status.is_server_error(), "{path}: {status}");
    }
    let revoke = shop.request(Method::DELETE, &own_key);
    assert!(revoke.status().await.is_server_error());
    shop.execute(SHOW_LOG).await;
    let people = shop.get("/v1/people").await;
    assert_eq!(people["items"], json!([]));
    assert_eq!(shop.world.keys.list(None, 10).await.unwrap().len(), 1);
    for (method, path, body) in changes {
        shop.request(method, path)
            .json(&body)
            .fetch()
            .created()
            .await;
    }
}

async fn switches_and_mitigations_work_without_the_log_and_are_recorded_later(shop: Shop) {
    shop.execute(HIDE_LOG).await;
    // Like two servers, which must not both copy a change.
    start_tasks(&shop);
    start_tasks(&shop);
    for _repeated in 0..2 {
        let off = json!({"enabled": false, "reason": "stocktaking"});
        let result = shop.put("/v1/switches/imports", off).await;
        assert_eq!(result["stored"], true);
    }
    let mitigation = Mitigation {
        name: "automatic".parse().unwrap(),
        effect: Effect::Switch(Switch::Search, false),
        ttl_seconds: 600,
    };
    let origin = Origin {
        credential: format!("{}7", Origin::AUTOMATIC),
        reason: Some("an incident".to_owned()),
        ..Origin::default()
    };
    let mitigations = &shop.world.guard.mitigations;
    let started = mitigations.apply(guard::Action::Start(mitigation), origin);
    let end = "/v1/mitigations/automatic";
    shop.ok(Method::DELETE, end, Value::Null).await;
    shop.execute(SHOW_LOG).await;

    let all_copied = async || !mitigations.has_unaudited().await.unwrap();
    eventually("the changes are copied", SOON, all_copied).await;
    let entries = list_entries(&shop).await;
    let actions = json!([
        "switch.set",
        "switch.set",
        "mitigation.started",
        "mitigation.ended"
    ]);
    assert_eq!(each(&entries, "/action"), actions);
    let actor = own_actor(&shop).await;
    assert_eq!(
        each(&entries, "/actor"),
        json!([actor, actor, "investigator", actor])
    );
    assert_eq!(entries[0]["actor_name"], "test");
    assert_eq!(entries[0]["address"], "127.0.0.1");
    assert_eq!(entries[0]["target"], "switch:imports");
    let details = json!({"enabled": false, "reason": "stocktaking"});
    assert_eq!(entries[0]["details"], details);
    assert_eq!(entries[2]["occurred_at"], json!(started.unwrap().at));
    // The guard's own history has no retention.
    let stored = Query::new("test", "SELECT entry FROM stanchion_guard.entries");
    let stored = stored.read(&shop.world.store, |row| row.get::<String>("entry"));
    let stored = stored.await.unwrap().concat();
    assert_contains(&stored, "stocktaking");
    assert_lacks(&stored, "address");
    assert_lacks(&stored, "credential_name");
}

async fn refusals_are_counted_in_one_entry_without_what_was_typed(shop: Shop) {
    let world = &shop.world;
    let reader = world.key(&[Scope::CatalogRead]).await;
    for _ in 0..30 {
        let guess = world.get_as("my guess", "/v1/keys");
        assert_eq!(guess.status().await, StatusCode::UNAUTHORIZED);
    }
    let nosy = world.get_as(&reader, "/v1/audit-log");
    assert_eq!(nosy.status().await, StatusCode::FORBIDDEN);
    let swapped = json!({"email": "tulip@gravel.ferry", "password": "ada@shop.example"});
    let sign_in = world.request(Method::POST, "/v1/session").json(&swapped);
    assert_eq!(sign_in.status().await, StatusCode::UNAUTHORIZED);
    let forged = json!({"token": "forged"});
    let link = world
        .request(Method::POST, "/v1/session/link")
        .json(&forged);
    assert_eq!(link.status().await, StatusCode::NOT_FOUND);

    start_tasks(&shop);
    let entries = wait_for_entries(&shop, 3).await;
    assert_lacks(&entries.to_string(), "tulip");
    assert_lacks(&entries.to_string(), "my guess");
    let sign_ins = read_page(&shop, "action=session.refused").await;
    assert_eq!(each(&sign_ins["items"], "/details/count"), json!([2]));
    let requests = read_page(&shop, "action=request.refused").await;
    let details = &requests["items"][0]["details"];
    assert_eq!(details["addresses"], json!({"127.0.0.1": 31}));
    let reader_id = entries[0]["target"].as_str().unwrap();
    assert_eq!(details["callers"], json!({reader_id: 1}));
    let routes = json!({"GET /v1/keys": 30, "GET /v1/audit-log": 1});
    assert_eq!(details["routes"], routes);

    for _ in 0..2 {
        let guess = world.visit("/v1/keys");
        assert_eq!(guess.status().await, StatusCode::UNAUTHORIZED);
    }
    hold("the refusals wait", Duration::from_millis(1_500)).await;
    assert_eq!(list_entries(&shop).await, entries);
    world.host.audit_log.flush_counts().await.unwrap();
    let requests = read_page(&shop, "action=request.refused").await;
    assert_eq!(each(&requests["items"], "/details/count"), json!([2, 31]));
}

async fn the_log_is_filtered_and_paged_in_both_directions(shop: Shop) {
    for name in ["a", "b", "c"] {
        let path = format!("/v1/limits/{name}");
        shop.put(&path, limit(7)).await;
    }
    shop.ok(Method::DELETE, "/v1/limits/a", Value::Null).await;
    let entries = list_entries(&shop).await;
    let time = |index: usize| entries[index]["occurred_at"].as_str().unwrap();
    let between = format!("since={}&until={}", time(1), time(3));
    let actor = own_actor(&shop).await;
    let all = format!("action=limit.*&actor={actor}&target=limit:b&{between}&sort=oldest");
    for (query, names) in [
        ("", json!(["a", "c", "b", "a", "test"])),
        ("action=limit.*", json!(["a", "c", "b", "a"])),
        ("action=limit.deleted", json!(["a"])),
        ("actor=command-line", json!(["test"])),
        ("target=limit:a", json!(["a", "a"])),
        (&between, json!(["c", "b"])),
        (&all, json!(["b"])),
    ] {
        let page = read_page(&shop, query).await;
        assert_eq!(each(&page["items"], "/target_name"), names, "{query}");
    }
    for (sort, rest) in [("newest", ["a", "test"]), ("oldest", ["c", "a"])] {
        let first = read_page(&shop, &format!("sort={sort}&limit=3")).await;
        let cursor = first["next_cursor"].as_str().unwrap();
        let last = read_page(&shop, &format!("sort={sort}&cursor={cursor}")).await;
        assert_eq!(each(&last["items"], "/target_name"), json!(rest));
        assert_eq!(last["next_cursor"], Value::Null);
    }
    for (query, problem) in [
        ("action=key.craeted", "bad-request"),
        ("action=keys.*", "bad-request"),
        ("cursor=first", "invalid-cursor"),
    ] {
        let path = format!("/v1/audit-log?{query}");
        let request = shop.request(Method::GET, &path);
        request.fetch().refused(400, problem).await;
    }
    let routes = shop.world.routes.iter();
    let own = routes.filter(|route| route.path.starts_with("/v1/audit-log"));
    assert_eq!(own.map(|route| route.method).collect::<Vec<_>>(), ["GET"]);
}

async fn only_entries_older_than_the_retention_are_deleted(shop: Shop) {
    for (name, days) in [("old", 366), ("recent", 364)] {
        let path = format!("/v1/limits/{name}");
        shop.put(&path, limit(7)).await;
        let sql = "UPDATE stanchion_web.audit_log SET occurred_at = occurred_at - $1 WHERE target_name = $2";
        let age = Query::new("test", sql)
            .bind_duration(Duration::from_hours(24 * days))
            .bind(name.to_owned());
        age.execute(&shop.world.store).await.unwrap();
    }
    start_tasks(&shop);
    let names = async || each(&read_page(&shop, "").await["items"], "/target_name");
    let is_pruned = async || names().await == json!(["recent", "test"]);
    eventually("the old entry is deleted", SOON, is_pruned).await;
}

/// Without the lock, the second entry would be visible first, and a reader's cursor would pass the
/// place of the first one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_reader_misses_no_entry_that_commits_late_on_postgres() {
    let shop = Shop::on(DatabaseKind::Postgres).await;
    let store = &shop.world.store;
    let mut slow = store.begin().await.unwrap();
    let entry = Entry::new(Actor::command_line(), Action::SecretChanged);
    audit::record(&mut slow, entry).await.unwrap();
    let second = shop.put("/v1/limits/mails", limit(7));
    let commit_late = async {
        let sql = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'";
        eventually("the second change waits", SOON, async || {
            let waiting = Query::new("test", sql).read(store, |_| Ok(())).await;
            !waiting.unwrap().is_empty()
        })
        .await;
        assert_eq!(list_entries(&shop).await, json!([]));
        slow.commit().await.unwrap();
    };
    tokio::join!(second, commit_late);
    let actions = each(&list_entries(&shop).await, "/action");
    assert_eq!(actions, json!(["secret.changed", "limit.created"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_switch_does_not_wait_for_a_writer_of_the_log_on_postgres() {
    let shop = Shop::on(DatabaseKind::Postgres).await;
    start_tasks(&shop);
    let mut stuck = shop.world.store.begin().await.unwrap();
    let entry = Entry::new(Actor::command_line(), Action::SecretChanged);
    audit::record(&mut stuck, entry).await.unwrap();
    let off = json!({"enabled": false});
    let result = shop.put("/v1/switches/imports", off).await;
    assert_eq!(result["stored"], true);
    stuck.rollback().await.unwrap();
    let entries = wait_for_entries(&shop, 1).await;
    assert_eq!(each(&entries, "/action"), json!(["switch.set"]));
}
