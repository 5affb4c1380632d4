//! Attempts to keep or to gain control of the shop with an old API key or a borrowed session.

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_store::Backend;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::{ApiKey, Scope};
use stanchion_web::keys::MIGRATIONS;

use super::shop::{Browser, PASSWORD, person};
use crate::guard;
use crate::shop::Shop;
use crate::world::each;

const NEW_PASSWORD: &str = "walnut comet harbor";

on_both_databases! {
    keys_manage_nothing_after_their_owner_has_lost_authority
    an_upgrade_orphans_the_unmarked_keys_of_former_owners
    an_upgrade_removes_the_password_of_a_groups_member
    a_link_ends_with_the_key_that_created_it
    a_key_can_reset_the_password_of_its_own_creator
    an_orphaned_key_is_marked_and_cannot_block_the_audit_log
    no_key_slips_past_a_new_password
    an_old_session_needs_the_password_to_grant_access
    signing_in_ends_the_session_of_the_same_browser
}

fn all_scopes() -> Value {
    json!({"name": "spare", "scopes": Scope::ALL.map(Scope::as_str)})
}

fn secret(created: &Value) -> String {
    created["key"].as_str().unwrap().to_owned()
}

/// What an owner has kept: an API key, its child and its grandchild, and an invitation from the
/// last one.
struct Kept {
    keys: Vec<String>,
    invitation: Value,
}

impl Kept {
    async fn by(shop: &Shop, owner: &Browser, friend: &str) -> Self {
        let first = shop.in_browser(owner, Method::POST, "/v1/keys");
        let mut keys = vec![secret(&first.json(&all_scopes()).fetch().created().await)];
        for parent in 0..2 {
            let child = shop.post_as(&keys[parent], "/v1/keys");
            keys.push(secret(&child.json(&all_scopes()).fetch().created().await));
        }
        let invitation = shop.invite(&keys[2], friend, "owner").created().await;
        Self { keys, invitation }
    }

    async fn assert_only_sells(&self, shop: &Shop, victim: &Browser) {
        let world = &shop.world;
        let revoke = format!("/v1/keys/{}", shop.key.parse::<ApiKey>().unwrap().id);
        for key in &self.keys {
            let mut requests = grants(victim, |method, path| world.request(method, path));
            requests.push(world.request(Method::DELETE, &revoke));
            for request in requests {
                request
                    .bearer_auth(key)
                    .fetch()
                    .refused(403, "forbidden")
                    .await;
            }
            let delivery = world.post_as(key, "/v1/stock/LAMP/adjustments");
            delivery.json(&json!({"delta": 1})).fetch().ok().await;
            let cart = json!({"lines": [{"sku": "LAMP", "quantity": 1}]});
            world
                .post_as(key, "/v1/reservations")
                .json(&cart)
                .fetch()
                .created()
                .await;
        }
        shop.use_link(&self.invitation, PASSWORD)
            .refused(404, "not-found")
            .await;
    }
}

/// Returns every request that changes people or creates a key. The last one removes the victim.
fn grants(
    victim: &Browser,
    request: impl Fn(Method, &str) -> RequestBuilder,
) -> Vec<RequestBuilder> {
    vec![
        request(Method::POST, "/v1/keys").json(&all_scopes()),
        request(Method::POST, "/v1/people").json(&person("thief", "owner")),
        request(Method::PATCH, &victim.path).json(&json!({"role": "warehouse"})),
        request(Method::POST, &format!("{}/password-link", victim.path)),
        request(Method::DELETE, &victim.path),
    ]
}

fn change_password(shop: &Shop, name: &str) -> RequestBuilder {
    let email = format!("{name}@shop.example");
    let body = json!({"email": email, "password": PASSWORD, "new_password": NEW_PASSWORD});
    shop.anonymous(Method::POST, "/v1/session").json(&body)
}

async fn set_role(shop: &Shop, person: &Browser, role: &str) {
    let update = shop.request(Method::PATCH, &person.path);
    update.json(&json!({"role": role})).fetch().ok().await;
}

async fn keys_manage_nothing_after_their_owner_has_lost_authority(shop: Shop) {
    shop.world.product(&shop.key, "LAMP", "active").await;
    let ann = shop.join("ann", "owner").await;
    let unaffected = Kept::by(&shop, &ann, "colleague").await;
    for event in ["removed", "demoted", "promoted-again", "changed", "reset"] {
        let max = shop.join(event, "owner").await;
        let kept = Kept::by(&shop, &max, &format!("friend-of-{event}")).await;
        match event {
            "removed" => {
                shop.in_browser(&ann, Method::DELETE, &max.path)
                    .fetch()
                    .ok()
                    .await;
            }
            "demoted" => set_role(&shop, &max, "editor").await,
            "promoted-again" => {
                set_role(&shop, &max, "editor").await;
                set_role(&shop, &max, "owner").await;
            }
            "changed" => {
                let max = Browser::new(change_password(&shop, event).fetch().await).await;
                // The new session's keys have full authority.
                Kept::by(&shop, &max, "successor").await;
            }
            _ => {
                let reset =
                    shop.in_browser(&ann, Method::POST, &format!("{}/password-link", max.path));
                let link = reset.fetch().created().await;
                shop.use_link(&link, NEW_PASSWORD).created().await;
            }
        }
        kept.assert_only_sells(&shop, &ann).await;
    }
    // Neither a new name nor another sign-in changes anything.
    let rename = shop.in_browser(&ann, Method::PATCH, &ann.path);
    rename
        .json(&json!({"name": "Anna", "role": "owner"}))
        .fetch()
        .ok()
        .await;
    shop.sign_in("ann", PASSWORD).fetch().created().await;
    shop.invite(&unaffected.keys[2], "ed", "editor")
        .created()
        .await;
    shop.use_link(&unaffected.invitation, PASSWORD)
        .created()
        .await;
}

async fn an_orphaned_key_is_marked_and_cannot_block_the_audit_log(shop: Shop) {
    let ann = shop.join("ann", "owner").await;
    Kept::by(&shop, &ann, "colleague").await;
    let max = shop.join("max", "owner").await;
    let kept = Kept::by(&shop, &max, "friend").await;
    let marks = async |query: &str| {
        each(
            &shop.get(&format!("/v1/keys?{query}")).await["items"],
            "/orphaned",
        )
    };
    assert_eq!(marks("limit=3").await, json!([false, false, false]));
    let removed = shop.request(Method::DELETE, &max.path).fetch().ok().await;
    assert_eq!(
        each(&removed["valid_keys"], "/orphaned"),
        json!([true, true, true])
    );
    assert_eq!(
        marks("").await,
        json!([true, true, true, false, false, false, false])
    );
    // The key that names the person is on another page.
    assert_eq!(marks("limit=1").await, json!([true]));

    let key = &kept.keys[0];
    let read = |path| shop.in_browser(&ann, Method::GET, path).status();
    let limit =
        json!({"rate": {"tokens": 1, "period_seconds": 86_400}, "burst": 1, "per": "route"});
    let store = shop.world.request(Method::PUT, "/v1/limits/all");
    store.bearer_auth(key).json(&limit).fetch().created().await;
    for (path, expected) in [("/v1/locations", [200, 429]), ("/v1/audit-log", [200, 200])] {
        assert_eq!([read(path).await, read(path).await], expected, "{path}");
    }
    let block = json!({"scope": "class:lists", "requests_per_second": 0});
    guard::start(&shop.world, key, "lists", block).await;
    assert_eq!(read("/v1/products").await, 503);
    assert_eq!(read("/v1/audit-log").await, 200);
}

async fn an_upgrade_orphans_the_unmarked_keys_of_former_owners(shop: Shop) {
    shop.world.product(&shop.key, "LAMP", "active").await;
    let ann = shop.join("ann", "owner").await;
    let anns = Kept::by(&shop, &ann, "friend-of-ann").await;
    // Release 0.2 changed only the person's row.
    for (name, sql) in [
        (
            "max",
            "UPDATE stanchion_web.people SET removed_at = now(), password_hash = NULL WHERE name = 'max'",
        ),
        (
            "eve",
            "UPDATE stanchion_web.people SET role = 'editor' WHERE name = 'eve'",
        ),
    ] {
        let owner = shop.join(name, "owner").await;
        let kept = Kept::by(&shop, &owner, &format!("friend-of-{name}")).await;
        shop.execute(sql).await;
        repeat_backfill(&shop).await;
        kept.assert_only_sells(&shop, &ann).await;
        if name == "eve" {
            set_role(&shop, &owner, "owner").await;
            kept.assert_only_sells(&shop, &ann).await;
        }
    }
    let child = shop.post_as(&anns.keys[0], "/v1/keys");
    child.json(&all_scopes()).fetch().created().await;
}

async fn an_upgrade_removes_the_password_of_a_groups_member(shop: Shop) {
    shop.join("ann", "owner").await;
    shop.join("ed", "editor").await;
    // Release 0.2 could set the password of anyone.
    shop.execute("UPDATE stanchion_web.people SET role_group = 'editors' WHERE name = 'ed'")
        .await;
    repeat_backfill(&shop).await;
    assert_eq!(shop.sign_in("ed", PASSWORD).status().await, 401);
    assert_eq!(shop.sign_in("ann", PASSWORD).status().await, 201);
}

/// Applies the migration that repairs the people and API keys of earlier releases again.
async fn repeat_backfill(shop: &Shop) {
    let steps = match shop.world.store.backend() {
        Backend::Sqlite(_) => MIGRATIONS.sqlite,
        Backend::Postgres(_) => MIGRATIONS.postgres,
    };
    let step = steps.iter().find(|step| step.name == "backfill").unwrap();
    for statement in step.sql.trim_end().split_terminator(';') {
        shop.execute(statement).await;
    }
}

async fn a_link_ends_with_the_key_that_created_it(shop: Shop) {
    let stolen = shop.world.key(&Scope::ALL).await;
    let link = shop.invite(&stolen, "thief", "owner").created().await;
    let id = stolen.parse::<ApiKey>().unwrap().id;
    shop.world.keys.revoke(id, None).await.unwrap();
    shop.use_link(&link, PASSWORD)
        .refused(404, "not-found")
        .await;
}

async fn a_key_can_reset_the_password_of_its_own_creator(shop: Shop) {
    shop.join("ann", "owner").await;
    let max = shop.join("max", "owner").await;
    let kept = Kept::by(&shop, &max, "friend").await;
    let reset = || shop.post_as(&kept.keys[0], &format!("{}/password-link", max.path));
    let link = reset().fetch().created().await;
    shop.use_link(&link, NEW_PASSWORD).created().await;
    reset().fetch().refused(403, "forbidden").await;
}

async fn no_key_slips_past_a_new_password(shop: Shop) {
    let stolen = shop.join("ann", "owner").await;
    let thief = async || {
        let mut last = None;
        loop {
            let create = shop.in_browser(&stolen, Method::POST, "/v1/keys");
            let response = create.json(&all_scopes()).fetch().await;
            if response.status() == 401 {
                return last;
            }
            assert_eq!(response.status(), 201);
            last = Some(secret(&response.json().await.unwrap()));
        }
    };
    let (first, second, third, _) = tokio::join!(
        thief(),
        thief(),
        thief(),
        change_password(&shop, "ann").fetch().created()
    );
    let last_keys: Vec<String> = [first, second, third].into_iter().flatten().collect();
    assert!(!last_keys.is_empty());
    for key in last_keys {
        shop.invite(&key, "thief", "owner")
            .refused(403, "forbidden")
            .await;
    }
}

async fn an_old_session_needs_the_password_to_grant_access(shop: Shop) {
    let borrowed = shop.join("ann", "owner").await;
    let ed = shop.join("ed", "editor").await;
    shop.pass_hours(1).await;
    let extend = shop.in_browser(&borrowed, Method::POST, "/v1/session/extend");
    assert_eq!(extend.status().await, 204);
    for request in grants(&ed, |method, path| shop.in_browser(&borrowed, method, path)) {
        request
            .fetch()
            .refused(403, "reauthentication-required")
            .await;
    }
    let leaked = shop.world.key(&[Scope::StockWrite]).await;
    let revoke = format!("/v1/keys/{}", leaked.parse::<ApiKey>().unwrap().id);
    assert_eq!(
        shop.in_browser(&borrowed, Method::DELETE, &revoke)
            .status()
            .await,
        204
    );
    shop.in_browser(&borrowed, Method::GET, "/v1/people")
        .fetch()
        .ok()
        .await;

    let ann = Browser::new(shop.sign_in("ann", PASSWORD).fetch().await).await;
    // A password in one browser does nothing for another.
    let create = shop
        .in_browser(&borrowed, Method::POST, "/v1/keys")
        .json(&all_scopes());
    create
        .fetch()
        .refused(403, "reauthentication-required")
        .await;
    for request in grants(&ed, |method, path| shop.in_browser(&ann, method, path)) {
        let status = request.status().await;
        assert!(status.is_success(), "{status}");
    }
}

async fn signing_in_ends_the_session_of_the_same_browser(shop: Shop) {
    let elsewhere = shop.join("ann", "owner").await;
    let first = Browser::new(shop.sign_in("ann", PASSWORD).fetch().await).await;
    let again = |password| {
        shop.sign_in("ann", password)
            .header("cookie", &first.cookies)
    };
    assert_eq!(again("a slip of the finger").status().await, 401);
    assert!(shop.is_signed_in(&first).await);
    let second = Browser::new(again(PASSWORD).fetch().await).await;
    assert!(!shop.is_signed_in(&first).await);
    assert!(shop.is_signed_in(&second).await);

    // So does a colleague who accepts an invitation in that browser.
    let link = shop.invite(&shop.key, "ed", "editor").created().await;
    let accept = shop.in_browser(&second, Method::POST, "/v1/password");
    let body = json!({"token": link["token"], "new_password": PASSWORD});
    let session = accept.json(&body).fetch().created().await;
    assert_eq!(id_of(&session["person"]), id_of(&link["person"]));
    assert!(!shop.is_signed_in(&second).await);
    assert!(shop.is_signed_in(&elsewhere).await);
}
