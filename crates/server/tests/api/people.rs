//! Staff accounts: invitations, roles and sessions.

mod actions;
mod attacks;
mod invitations;
mod oidc;
mod sessions;
mod shop;
mod takeovers;
mod tracking;

use reqwest::Method;
use serde_json::json;
use stanchion_store::query::Query;
use stanchion_testkit::{DatabaseKind, Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::{Access, Scope};

use crate::shop::Shop;
use crate::world::{Options, World, each, merged, migrated, product};
use shop::{Browser, PASSWORD, person};

on_both_databases! {
    a_role_decides_what_a_person_can_change
    a_viewer_reads_and_is_refused_by_every_write
    a_link_works_once_until_it_expires_or_is_replaced
    a_session_ends_when_it_is_idle_old_or_signed_out
    a_new_password_ends_the_old_one_and_its_sessions
    the_last_owner_stays_even_if_two_leave_at_once
    no_one_grants_more_than_they_have
    a_reset_shuts_out_a_thief_at_once_but_not_the_last_owner
    a_damaged_role_is_listed_and_kept_but_grants_nothing
    a_removed_owner_loses_their_links_and_their_keys_are_listed
}

async fn a_role_decides_what_a_person_can_change(shop: Shop) {
    shop.world.product(&shop.key, "LAMP", "active").await;
    for (role, expected) in [
        ("owner", [201, 200, 200]),
        ("manager", [201, 200, 403]),
        ("editor", [201, 403, 403]),
        ("warehouse", [403, 200, 403]),
        ("viewer", [403, 403, 403]),
    ] {
        let browser = shop.join(role, role).await;
        let requests = [
            shop.in_browser(&browser, Method::POST, "/v1/products")
                .json(&product(role, "active")),
            shop.in_browser(&browser, Method::POST, "/v1/stock/LAMP/adjustments")
                .json(&json!({"delta": 1})),
            shop.in_browser(&browser, Method::GET, "/v1/people"),
        ];
        for (request, status) in requests.into_iter().zip(expected) {
            assert_eq!(request.status().await.as_u16(), status, "{role}");
        }
    }
    for name in ["EDITOR", "editor\u{200b}"] {
        shop.invite(&shop.key, name, "owner")
            .invalid_at("/email")
            .await;
    }
}

async fn a_viewer_reads_and_is_refused_by_every_write(shop: Shop) {
    shop.world.product(&shop.key, "LAMP", "active").await;
    let viewer = shop.join("vic", "viewer").await;
    for path in ["/v1/products", "/v1/stock/LAMP", "/v1/reservations"] {
        shop.in_browser(&viewer, Method::GET, path)
            .fetch()
            .ok()
            .await;
    }
    // The other routes are public, or concern only the caller's own sessions.
    let writes = shop.world.routes.iter().filter(|route| {
        route.method != "GET"
            && !matches!(
                route.access,
                Access::Open | Access::AnonymousRead(_) | Access::AnyKey
            )
    });
    for route in writes {
        let path = route.path.replace(['{', '}'], "");
        let request = shop.in_browser(&viewer, route.method.parse().unwrap(), &path);
        assert_eq!(request.status().await, 403, "{} {path}", route.method);
    }
}

async fn a_link_works_once_until_it_expires_or_is_replaced(shop: Shop) {
    let replaced = shop.invite(&shop.key, "ed", "editor").created().await;
    let path = format!("/v1/people/{}/password-link", id_of(&replaced["person"]));
    let expired = shop.request(Method::POST, &path).fetch().created().await;
    shop.use_link(&replaced, PASSWORD)
        .refused(404, "not-found")
        .await;
    shop.pass_hours(24).await;
    shop.use_link(&expired, PASSWORD)
        .refused(404, "not-found")
        .await;

    let link = shop.request(Method::POST, &path).fetch().created().await;
    for weak in [
        "too short",
        "abababababababab",
        "1234567890123456",
        "manchesterunited",
        "Ed@shop.example!",
    ] {
        shop.use_link(&link, weak).invalid_at("/new_password").await;
    }
    let (first, second) = tokio::join!(
        shop.use_link(&link, PASSWORD),
        shop.use_link(&link, PASSWORD)
    );
    let mut statuses = [first.status().as_u16(), second.status().as_u16()];
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 404]);
}

async fn a_session_ends_when_it_is_idle_old_or_signed_out(shop: Shop) {
    let idle = shop.join("ed", "editor").await;
    let active = Browser::new(shop.sign_in("ED", PASSWORD).fetch().await).await;
    for hour in 0..12 {
        assert_eq!(shop.is_signed_in(&idle).await, hour < 2);
        let extend = shop.in_browser(&active, Method::POST, "/v1/session/extend");
        assert_eq!(extend.status().await, 204);
        shop.pass_hours(1).await;
    }
    assert!(!shop.is_signed_in(&active).await);

    let leaving = Browser::new(shop.sign_in("ed", PASSWORD).fetch().await).await;
    assert_eq!(
        shop.in_browser(&leaving, Method::DELETE, "/v1/session")
            .status()
            .await,
        204
    );
    assert!(!shop.is_signed_in(&leaving).await);
}

async fn a_new_password_ends_the_old_one_and_its_sessions(shop: Shop) {
    let old = shop.join("ed", "editor").await;
    let change = |password: &str| {
        let body = json!({"email": "ed@shop.example", "password": password, "new_password": "walnut comet harbor"});
        shop.in_browser(&old, Method::POST, "/v1/session")
            .json(&body)
    };
    assert_eq!(change("a session is not enough").status().await, 401);
    let common = json!({"email": "ed@shop.example", "password": PASSWORD, "new_password": "manchesterunited"});
    let weaken = shop
        .in_browser(&old, Method::POST, "/v1/session")
        .json(&common);
    weaken.fetch().invalid_at("/new_password").await;
    let new = Browser::new(change(PASSWORD).fetch().await).await;
    assert!(shop.is_signed_in(&new).await);
    assert!(!shop.is_signed_in(&old).await);
    assert_eq!(shop.sign_in("ed", PASSWORD).status().await, 401);
    assert_eq!(
        shop.sign_in("ed", "walnut comet harbor").status().await,
        201
    );
}

async fn the_last_owner_stays_even_if_two_leave_at_once(shop: Shop) {
    let ann = shop.join("ann", "owner").await;
    let bob = shop.join("bob", "owner").await;
    shop.invite(&shop.key, "pending", "owner").created().await;
    let remove = shop.in_browser(&ann, Method::DELETE, &ann.path);
    let demote = shop
        .in_browser(&bob, Method::PATCH, &bob.path)
        .json(&json!({"role": "editor"}));
    let (removed, demoted) = tokio::join!(remove.status(), demote.status());
    let mut statuses = [removed.as_u16(), demoted.as_u16()];
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 409]);
}

async fn no_one_grants_more_than_they_have(shop: Shop) {
    let world = &shop.world;
    let owner = shop.join("ann", "owner").await;
    let narrow = world
        .key(&[Scope::Ops, Scope::CatalogWrite, Scope::StockRead])
        .await;
    let link = shop.invite(&narrow, "ed", "editor").created().await;
    let editor = format!("/v1/people/{}", id_of(&link["person"]));
    let promote = || {
        world
            .request(Method::PATCH, &editor)
            .json(&json!({"role": "owner"}))
    };
    for request in [
        promote(),
        world
            .request(Method::POST, "/v1/people")
            .json(&person("max", "owner")),
        world.request(Method::POST, &format!("{}/password-link", owner.path)),
        world.request(Method::DELETE, &owner.path),
    ] {
        request
            .bearer_auth(&narrow)
            .fetch()
            .refused(403, "forbidden")
            .await;
    }
    // The narrow key has seen the link, which must not become an owner's.
    promote().bearer_auth(&shop.key).fetch().ok().await;
    shop.use_link(&link, PASSWORD)
        .refused(404, "not-found")
        .await;

    let scopes = Scope::ALL.map(Scope::as_str);
    for limited in [
        json!({"name": "expiring", "scopes": scopes, "expires_in_seconds": 600}),
        json!({"name": "team", "scopes": scopes, "queues": ["mail"]}),
        json!({"name": "team", "scopes": scopes, "limits": ["mails"]}),
    ] {
        let created = world
            .post_as(&shop.key, "/v1/keys")
            .json(&limited)
            .fetch()
            .created()
            .await;
        shop.invite(created["key"].as_str().unwrap(), "max", "owner")
            .refused(403, "forbidden")
            .await;
    }
}

async fn a_removed_owner_loses_their_links_and_their_keys_are_listed(shop: Shop) {
    let ann = shop.join("ann", "owner").await;
    let max = shop.join("max", "owner").await;
    let body = json!({"name": "spare", "scopes": Scope::ALL.map(Scope::as_str)});
    let spare = shop
        .in_browser(&max, Method::POST, "/v1/keys")
        .json(&body)
        .fetch()
        .created()
        .await;
    let invitation = shop
        .invite(spare["key"].as_str().unwrap(), "friend", "owner")
        .created()
        .await;
    for (path, body) in [
        (
            "/v1/schedules/report",
            json!({"cron": "0 3 1 1 *", "job": {"kind": "report", "queue": "reports"}}),
        ),
        (
            "/v1/webhooks/erp",
            json!({"url": "https://erp.example/events", "types": ["category.*"]}),
        ),
    ] {
        for (owner, path) in [(&max, path.to_owned()), (&ann, format!("{path}-of-ann"))] {
            let status = shop
                .in_browser(owner, Method::PUT, &path)
                .json(&body)
                .status()
                .await;
            assert!(status.is_success(), "{path}: {status}");
        }
    }
    let ed = shop.join("ed", "editor").await;
    let promote = shop.in_browser(&max, Method::PATCH, &ed.path);
    promote.json(&json!({"role": "owner"})).fetch().ok().await;
    let eve = shop.join("eve", "editor").await;
    let reset = format!("{}/password-link", eve.path);
    let reset = shop
        .in_browser(&max, Method::POST, &reset)
        .fetch()
        .created()
        .await;

    let removed = shop
        .in_browser(&ann, Method::DELETE, &max.path)
        .fetch()
        .ok()
        .await;
    assert_eq!(each(&removed["valid_keys"], "/name"), json!(["spare"]));
    assert!(!shop.is_signed_in(&max).await);
    shop.use_link(&reset, PASSWORD)
        .refused(404, "not-found")
        .await;

    shop.use_link(&invitation, PASSWORD)
        .refused(404, "not-found")
        .await;

    let revoke = shop.in_browser(&ann, Method::DELETE, &format!("/v1/keys/{}", id_of(&spare)));
    assert_eq!(revoke.status().await, 204);
    let details = shop
        .in_browser(&ann, Method::GET, &max.path)
        .fetch()
        .ok()
        .await;
    assert_eq!(details["valid_keys"], json!([]));
    assert_eq!(
        each(&details["creations"], "/name"),
        json!([
            "ed@shop.example",
            "eve@shop.example",
            "friend@shop.example",
            "report",
            "erp"
        ])
    );
    shop.invite(&shop.key, "max", "editor").created().await;
}

#[tokio::test]
async fn no_mitigation_keeps_an_owner_from_signing_in_to_end_it() {
    let shop = Shop::start().await;
    let link = shop.invite(&shop.key, "ann", "owner").created().await;
    for (name, effect) in [
        ("frozen", json!({"switch": "read-only", "enabled": true})),
        (
            "closed",
            json!({"scope": "class:writes", "requests_per_second": 0}),
        ),
    ] {
        let body = merged(effect, &json!({"ttl_seconds": 600, "reason": "test"}));
        let start = shop.request(Method::PUT, &format!("/v1/mitigations/{name}"));
        start.json(&body).fetch().ok().await;
    }
    shop.use_link(&link, PASSWORD).created().await;
    let ann = Browser::new(shop.sign_in("ann", PASSWORD).fetch().await).await;
    let end = shop.in_browser(&ann, Method::DELETE, "/v1/mitigations/closed");
    assert!(end.status().await.is_success());
}

async fn a_damaged_role_is_listed_and_kept_but_grants_nothing(shop: Shop) {
    let world = &shop.world;
    shop.join("ed", "editor").await;
    let update = Query::new("damage", "UPDATE stanchion_web.people SET role = 'buyer'");
    update.execute(&world.store).await.unwrap();
    let ed = Browser::new(shop.sign_in("ed", PASSWORD).fetch().await).await;
    let current = shop
        .in_browser(&ed, Method::GET, "/v1/keys/current")
        .fetch()
        .ok()
        .await;
    assert_eq!(current["scopes"], json!([]));

    let rename = world
        .request(Method::PATCH, &ed.path)
        .json(&json!({"name": "Edgar"}));
    rename.bearer_auth(&shop.key).fetch().ok().await;
    let page = world.get_as(&shop.key, "/v1/people").fetch().ok().await;
    assert_eq!(each(&page["items"], "/role"), json!(["buyer"]));
}

async fn a_reset_shuts_out_a_thief_at_once_but_not_the_last_owner(shop: Shop) {
    let ann = shop.join("ann", "owner").await;
    let ed = shop.join("ed", "editor").await;
    let reset = |path: &str| shop.in_browser(&ann, Method::POST, &format!("{path}/password-link"));
    reset(&ed.path).fetch().created().await;
    assert!(!shop.is_signed_in(&ed).await);
    assert_eq!(shop.sign_in("ed", PASSWORD).status().await, 401);
    reset(&ann.path).fetch().refused(409, "last-owner").await;
}

#[tokio::test]
async fn a_temporary_key_leads_to_no_access_outside_its_process() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let other = Shop::new(World::over(&file.url(), Options::default()).await).await;
    let mut demo = Shop::new(World::over(&file.url(), Options::default()).await).await;
    demo.client.key = demo.temporary_key().await;

    let max = demo.join("max", "owner").await;
    let post = |path: &str| demo.in_browser(&max, Method::POST, path);
    let spare = json!({"name": "spare", "scopes": ["ops"]});
    let spare = post("/v1/keys").json(&spare).fetch().created().await;
    let link = post("/v1/people")
        .json(&person("friend", "owner"))
        .fetch()
        .created()
        .await;
    for (shop, works) in [(&other, false), (&demo, true)] {
        assert_eq!(shop.is_signed_in(&max).await, works);
        let with_spare = shop.get_as(spare["key"].as_str().unwrap(), "/v1/people");
        for status in [
            with_spare.status().await,
            shop.sign_in("max", PASSWORD).status().await,
            shop.use_link(&link, PASSWORD).await.status(),
        ] {
            assert_eq!(status.is_success(), works, "{status}");
        }
    }
    let lasting = other.join("ed", "editor").await;
    let promote = demo.in_browser(&max, Method::PATCH, &lasting.path);
    assert_eq!(promote.json(&json!({"role": "owner"})).status().await, 403);
}
