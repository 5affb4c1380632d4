use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Pending as _, assert_contains, assert_lacks, id_of, on_both_databases, problem,
};
use stanchion_web::auth::Scope;

use crate::world::World;

async fn make(world: &World, admin: &str, body: &Value) -> reqwest::Response {
    world.post_as(admin, "/v1/keys").json(body).fetch().await
}

async fn revoke(world: &World, admin: &str, key: &Value, query: &str) -> reqwest::Response {
    let request = world.request(Method::DELETE, &format!("/v1/keys/{}{query}", id_of(key)));
    request.bearer_auth(admin).fetch().await
}

fn secret(key: &Value) -> &str {
    key["key"].as_str().unwrap()
}

#[tokio::test]
async fn any_key_can_read_its_own_name_and_scopes() {
    let world = World::start().await;
    let body = json!({"name": "warehouse", "scopes": ["stock:write"]});
    let made = make(&world, &world.key(&Scope::ALL).await, &body)
        .created()
        .await;
    let own = world.get_as(secret(&made), "/v1/keys/current").fetch();
    let scopes = ["stock:read", "stock:write"];
    assert_eq!(
        own.ok().await,
        json!({"id": made["id"], "name": "warehouse", "scopes": scopes, "queues": null, "limits": null})
    );
}

on_both_databases! {
    the_secret_of_a_key_is_returned_once_and_a_revoked_key_is_rejected
    a_key_creates_no_key_with_more_queues_or_limits
    a_new_key_expires_with_its_creator_and_shows_it
    a_revocation_must_choose_what_becomes_of_the_descendants
}

async fn the_secret_of_a_key_is_returned_once_and_a_revoked_key_is_rejected(world: World) {
    let admin = world.key(&Scope::ALL).await;
    let body = json!({"name": "shop", "scopes": ["catalog:write"], "expires_in_seconds": 600});
    let made = make(&world, &admin, &body).await;
    assert_eq!(made.status(), StatusCode::CREATED);
    assert_eq!(made.headers()["cache-control"], "no-store");
    let made: Value = made.json().await.unwrap();
    let key = made["key"].as_str().unwrap();
    world.product(key, "A", "active").await;

    let listed = world.get_as(&admin, "/v1/keys?limit=1").read_text().await;
    assert_lacks(&listed, key);
    assert_lacks(&listed, "hash");
    let page: Value = serde_json::from_str(&listed).unwrap();
    assert_eq!(page["items"][0]["id"], made["id"]);
    assert!(page["items"][0]["expires_at"].is_string());
    let next = format!("/v1/keys?cursor={}", page["next_cursor"].as_str().unwrap());
    let rest: Value = world.get_as(&admin, &next).read_json().await;
    assert_eq!(rest["items"].as_array().unwrap().len(), 1);

    let revoke = || revoke(&world, &admin, &made, "");
    assert_eq!(revoke().await.status(), StatusCode::NO_CONTENT);
    problem(revoke().await, "not-found").await;
    let refused = world.get_as(key, "/v1/products").fetch().await;
    problem(refused, "unauthenticated").await;
}

#[tokio::test]
async fn a_caller_cannot_create_a_key_with_more_scopes() {
    let world = World::start().await;
    let operator = world.key(&[Scope::Ops]).await;
    let more = json!({"name": "x", "scopes": ["ops", "catalog:write"]});
    let refused = problem(make(&world, &operator, &more).await, "forbidden").await;
    assert_eq!(refused["scope"], "catalog:write");
    let made = make(&world, &operator, &json!({"name": "x", "scopes": ["ops"]})).await;
    assert_eq!(made.status(), StatusCode::CREATED);
}

async fn a_key_creates_no_key_with_more_queues_or_limits(world: World) {
    let body = |more| crate::world::merged(json!({"name": "x", "scopes": ["ops"]}), &more);
    let admin = world.key(&[Scope::Ops]).await;
    for (field, culprit) in [("queues", "queue"), ("limits", "limit")] {
        let team = body(json!({field: ["sms", "mail"]}));
        let team = make(&world, &admin, &team).created().await;
        for (more, names) in [
            (json!({}), json!(["mail", "sms"])),
            (json!({field: ["sms"]}), json!(["sms"])),
        ] {
            let made = make(&world, secret(&team), &body(more)).created().await;
            let own = world
                .get_as(secret(&made), "/v1/keys/current")
                .read_json()
                .await;
            assert_eq!([&made[field], &own[field]], [&names; 2]);
        }
        let wider = body(json!({field: ["mail", "billing"]}));
        let refused = make(&world, secret(&team), &wider).refused(403, "forbidden");
        assert_eq!(refused.await[culprit], "billing");
    }
}

async fn a_new_key_expires_with_its_creator_and_shows_it(world: World) {
    let admin = world.key(&[Scope::Ops]).await;
    let body = json!({"name": "short", "scopes": ["ops"], "expires_in_seconds": 600});
    let short: Value = make(&world, &admin, &body).await.json().await.unwrap();
    for life in [json!({}), json!({"expires_in_seconds": 86_400})] {
        let body = crate::world::merged(json!({"name": "child", "scopes": ["ops"]}), &life);
        let made = make(&world, secret(&short), &body).created().await;
        assert_eq!(made["expires_at"], short["expires_at"], "{life}");
        let creator = format!("key:{}", id_of(&short));
        assert_eq!(made["created_by"], creator);
    }
}

async fn a_revocation_must_choose_what_becomes_of_the_descendants(world: World) {
    let admin = world.key(&[Scope::Ops]).await;
    let body = json!({"name": "family", "scopes": ["ops"]});
    let mut family = vec![make(&world, &admin, &body).created().await];
    for n in 0..2 {
        family.push(make(&world, secret(&family[n]), &body).created().await);
    }
    let revoke = |query| revoke(&world, &admin, &family[0], query);
    let list = |key| world.get_as(secret(key), "/v1/keys").status();
    problem(revoke("?descendants=maybe").await, "bad-request").await;
    let lists_both = |response: &Value| {
        let valid = response["valid_descendants"].as_array().unwrap().iter();
        let valid: Vec<_> = valid.map(|key| &key["id"]).collect();
        assert_eq!(valid, [&family[1]["id"], &family[2]["id"]]);
    };
    let refused = revoke("").refused(409, "key-has-descendants").await;
    lists_both(&refused);
    for choice in ["descendants=true", "descendants=false"] {
        assert_contains(&refused["detail"].to_string(), choice);
    }
    assert_eq!(list(&family[0]).await, StatusCode::OK);

    lists_both(&revoke("?descendants=false").ok().await);
    assert_eq!(list(&family[0]).await, StatusCode::UNAUTHORIZED);
    assert_eq!(list(&family[2]).await, StatusCode::OK);

    let revoked = revoke("?descendants=true").await;
    assert_eq!(revoked.status(), StatusCode::NO_CONTENT);
    for key in &family {
        assert_eq!(list(key).await, StatusCode::UNAUTHORIZED);
    }
    problem(revoke("?descendants=true").await, "not-found").await;
}

#[tokio::test]
async fn errors_of_a_new_key_are_listed_by_field() {
    let world = World::start().await;
    let admin = world.key(&Scope::ALL).await;
    for (field, value, pointer) in [
        ("name", json!(""), "/name"),
        ("name", json!("a\u{0}b"), "/name"),
        ("name", json!("n".repeat(101)), "/name"),
        ("scopes", json!([]), "/scopes"),
        ("scopes", json!(["ops", "root"]), "/scopes/1"),
        ("scopes", json!(["ops", "ops"]), "/scopes/1"),
        ("expires_in_seconds", json!(0), "/expires_in_seconds"),
        ("expires_in_seconds", json!(null), "/expires_in_seconds"),
        ("queues", json!([]), "/queues"),
        ("limits", json!([]), "/limits"),
        ("limits", json!(null), "/limits"),
        ("limits", json!(["mails api"]), "/limits"),
        ("queues", json!(null), "/queues"),
        ("queues", json!(["mail", "mail.*"]), "/queues"),
        ("queues", json!(["mail billing"]), "/queues"),
        ("admin", json!(true), "/admin"),
    ] {
        let mut body = json!({"name": "x", "scopes": ["ops"]});
        body[field] = value;
        make(&world, &admin, &body).invalid_at(pointer).await;
    }
    for (path, kind) in [
        ("/v1/keys?cursor=x", "invalid-cursor"),
        ("/v1/keys?limit=0", "bad-request"),
        ("/v1/keys?limit=4294967295", "bad-request"),
        ("/v1/keys?page=2", "bad-request"),
    ] {
        problem(world.get_as(&admin, path).fetch().await, kind).await;
    }
}
