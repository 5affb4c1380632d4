//! The entries that each write leaves in the history.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::product_saves::PHOTO;
use crate::shop::Shop;
use crate::world::{each, product};

on_both_databases! {
    each_write_is_recorded_with_its_author_and_its_values
    the_requests_of_one_save_are_one_action
    simultaneous_first_requests_with_one_key_are_one_action
    an_edit_does_not_join_an_action_that_was_undone
    an_action_key_lasts_an_hour_however_many_edits_follow
    a_damaged_entry_or_task_changes_nothing_and_blocks_no_other
    every_route_that_changes_the_catalog_is_recorded
}

/// The routes with the scope `catalog:write` that change no product and no category.
const UNRECORDED: [&str; 7] = [
    "DELETE /v1/search/misses",
    "POST /v1/actions/preview",
    "POST /v1/actions/{id}/cancel",
    "PUT /v1/locales/{tag}",
    "PUT /v1/markets/{key}",
    "PUT /v1/search/synonyms",
    "PUT /v1/shop",
];

async fn each_write_is_recorded_with_its_author_and_its_values(shop: Shop) {
    let id = shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    let author = format!("key:{}", id_of(&shop.get("/v1/keys/current").await));
    let variant = shop.get("/v1/products/a").await["variants"][0].clone();
    for _ in 0..2 {
        shop.patch(
            &format!("/v1/variants/{}", id_of(&variant)),
            json!({"cost": 700}),
        )
        .await;
    }
    shop.patch("/v1/products/a", json!({"slug": null})).await;
    shop.send(Method::POST, "/v1/stock/a/adjustments", json!({"delta": 1}))
        .ok()
        .await;
    let path = format!("/v1/products/{}", id.as_str().unwrap());
    assert_eq!(shop.overwrite(Method::DELETE, &path).status().await, 204);

    let page = shop.get(&format!("{path}/history?limit=3")).await;
    let items = &page["items"];
    assert_eq!(
        each(items, "/kind"),
        json!(["deleted", "updated", "updated"])
    );
    assert_eq!(each(items, "/author_id"), json!([author, author, author]));
    assert_eq!(
        items[1]["fields"],
        json!([{"field": "slug", "before": "a", "after": "lamp-a"}])
    );
    assert_eq!(
        items[2]["fields"],
        json!([{"field": "cost", "variant_id": variant["id"], "sku": "a", "before": null, "after": 700}])
    );
    let cursor = page["next_cursor"].as_str().unwrap();
    let rest = shop.get(&format!("{path}/history?cursor={cursor}")).await;
    assert_eq!(each(&rest["items"], "/kind"), json!(["created"]));
    assert_eq!(rest["next_cursor"], Value::Null);

    for (filter, count) in [
        (&*format!("author={author}"), 4),
        ("author=other", 0),
        ("hide_edits=true", 0),
    ] {
        let page = shop.get(&format!("/v1/actions?{filter}")).await;
        assert_eq!(page["items"].as_array().unwrap().len(), count, "{filter}");
    }
    let ledger = shop.get("/v1/stock/a/movements").await;
    let movements = ledger["items"].as_array().unwrap();
    assert!(movements.len() >= 3, "{ledger}");
    assert!(
        movements
            .iter()
            .all(|movement| movement["author_id"] == author),
        "{ledger}"
    );
    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    assert_eq!(
        shop.get_as(&reader, &format!("{path}/history"))
            .status()
            .await,
        403
    );
}

async fn the_requests_of_one_save_are_one_action(shop: Shop) {
    let save =
        |method: Method, path: &str| shop.overwrite(method, path).header("action-key", "save-1");
    let create = save(Method::POST, "/v1/products").json(&product("a", "active"));
    let path = format!("/v1/products/{}", id_of(&create.fetch().created().await));
    shop.create("b", json!({})).await;
    let upload = save(Method::POST, &format!("{path}/images")).header("content-type", "image/jpeg");
    assert_eq!(upload.body(PHOTO).status().await, 202);
    let cost = json!({"cost": 1});
    save(Method::PATCH, &path).json(&cost).fetch().ok().await;
    let actions = shop.get("/v1/actions").await;
    assert_eq!(each(&actions["items"], "/change_count"), json!([1, 1]));
    assert_eq!(actions["items"][1]["example"]["kind"], "created");

    // Another author's key is another action.
    let colleague = shop.world.key(&[Scope::CatalogWrite]).await;
    let edit = shop
        .world
        .overwrite(Method::PATCH, "/v1/products/b")
        .bearer_auth(colleague);
    edit.header("action-key", "save-1")
        .json(&cost)
        .fetch()
        .ok()
        .await;
    assert_eq!(shop.undo(&actions["items"][1]).await["skips"], json!([]));
    assert_eq!(shop.variants("/cost").await, json!([1]));

    let invalid = shop
        .overwrite(Method::PATCH, "/v1/products/b")
        .header("action-key", "a b");
    assert_eq!(invalid.json(&cost).status().await, 400);
}

/// Patches a product with the `Action-Key` `save-1`, and returns the action of its latest change.
async fn save_with_key(shop: &Shop, slug: &str, patch: Value) -> Value {
    let path = format!("/v1/products/{slug}");
    let request = shop.overwrite(Method::PATCH, &path);
    let request = request.header("action-key", "save-1").json(&patch);
    request.fetch().ok().await;
    shop.get(&format!("{path}/history")).await["items"][0]["action_id"].clone()
}

async fn simultaneous_first_requests_with_one_key_are_one_action(shop: Shop) {
    let slugs = ["a", "b", "c", "d", "e", "f", "g", "h"];
    for slug in slugs {
        shop.create(slug, json!({})).await;
    }
    let saves = slugs.map(|slug| save_with_key(&shop, slug, json!({"cost": 1})));
    let actions = join_all(saves).await;
    let last = shop.last_action().await;
    assert_eq!(actions, vec![last["id"].clone(); slugs.len()]);
    assert_eq!(last["change_count"], slugs.len());
}

async fn an_edit_does_not_join_an_action_that_was_undone(shop: Shop) {
    shop.create("a", json!({"cost": 1})).await;
    shop.create("b", json!({"cost": 1})).await;
    let first = save_with_key(&shop, "a", json!({"cost": 2})).await;

    // The undo of another action does not end it.
    shop.patch("/v1/products/b", json!({"cost": 2})).await;
    shop.undo(&shop.last_action().await).await;
    assert_eq!(save_with_key(&shop, "a", json!({"cost": 3})).await, first);

    shop.undo(&json!({"id": first})).await;
    let second = save_with_key(&shop, "a", json!({"cost": 4})).await;
    assert_ne!(second, first);
    assert_eq!(save_with_key(&shop, "b", json!({"cost": 4})).await, second);
}

async fn an_action_key_lasts_an_hour_however_many_edits_follow(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.create("b", json!({})).await;
    let save = async |patch: Value| save_with_key(&shop, "a", patch).await;
    // An action's age is in its id, so this gives the key an older action.
    let age = async |minutes: u64| {
        let now = shop.world.store.clock().now();
        let begun = now.saturating_sub(Duration::from_mins(minutes));
        let id = Uuid::from_u128(u128::try_from(begun.as_millis()).unwrap() << 80);
        let sql = "UPDATE stanchion_catalog.action_keys SET action_id = $1";
        let query = Query::new("age", sql).bind(id);
        query.execute(&shop.world.store).await.unwrap();
        json!(id)
    };

    // A change of the stock alone stores its action with another statement.
    save(json!({"stock": {"on_hand": 5, "expected": 3}})).await;
    let first = shop.get("/v1/actions").await["items"][0]["id"].clone();
    for cost in 1..=101 {
        shop.patch("/v1/products/b", json!({"cost": cost})).await;
    }
    assert_eq!(save(json!({"cost": 1})).await, first);

    let recent = age(55).await;
    assert_eq!(save(json!({"cost": 2})).await, recent);

    let expired = age(61).await;
    let second = save(json!({"cost": 3})).await;
    assert_ne!(second, expired);
    assert_eq!(save(json!({"cost": 4})).await, second);
}

async fn a_damaged_entry_or_task_changes_nothing_and_blocks_no_other(shop: Shop) {
    let motto = shop.create("a", json!({"seo_title": "Lamp"})).await;
    let duty = shop.create("b", json!({"cost": 5})).await;
    let intact = shop.create("c", json!({})).await;
    let delete = json!({"operation": {"type": "delete"}, "product_ids": [motto, duty, intact]});
    let deletion = shop.run(delete.clone()).await;
    shop.execute(r#"UPDATE stanchion_catalog.changes SET diff = replace(replace(diff, 'seo_title', 'motto'), '"cost":5', '"duty":5')"#)
        .await;
    let restore = shop.undo(&deletion).await;
    assert_eq!(
        each(&restore["skips"], "/name"),
        json!(["Lamp a", "Lamp b"])
    );
    assert_eq!(shop.variants("/sku").await, json!(["c"]));

    shop.execute(
        r#"UPDATE stanchion_catalog.run_items SET skips = replace(skips, 'refused', 'embargo') WHERE skips LIKE '%"name":"Lamp a"%'"#,
    )
    .await;
    let path = format!("/v1/actions/{}/skipped", id_of(&restore));
    assert_eq!(
        each(&shop.get(&path).await["items"], "/name"),
        json!(["Lamp b"])
    );

    assert_eq!(
        shop.request(Method::POST, "/v1/actions")
            .json(&delete)
            .status()
            .await,
        202
    );
    shop.execute("UPDATE stanchion_catalog.runs SET task = replace(task, 'unchanged_since', 'only_in_market')")
        .await;
    shop.finish().await;
    assert_eq!(shop.last_action().await["progress"]["finished"], false);
    assert_eq!(shop.variants("/sku").await, json!(["c"]));
}

async fn every_route_that_changes_the_catalog_is_recorded(shop: Shop) {
    let id = shop.create("a", json!({})).await;
    let variant = shop.get("/v1/products/a").await["variants"][0].clone();
    let new_variant = json!({"variants": [{"sku": "a2", "regular_price": 1}]});
    let raise = json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": [id]});
    shop.send(Method::PUT, "/v1/locales/fr", json!({}))
        .created()
        .await;
    let mut row = shop.get("/v1/translations?locale=fr").await["items"][0].clone();
    row["translation"] = json!("Lampes");
    let mut covered = BTreeSet::from(UNRECORDED.map(str::to_owned));
    let mut image = String::new();
    for (route, body) in [
        ("POST /v1/products", product("b", "active")),
        ("POST /v1/catalog/import", product("c", "active")),
        ("POST /v1/actions", raise),
        ("POST /v1/translations", json!({"items": [row]})),
        ("PUT /v1/products/{product}", json!({"name": "Torch"})),
        ("PATCH /v1/products/{product}", new_variant),
        ("PUT /v1/variants/{id}", json!({"cost": 1})),
        ("PATCH /v1/variants/{id}", json!({"cost": 2})),
        ("DELETE /v1/variants/{id}", Value::Null),
        ("POST /v1/products/{product}/images", Value::Null),
        ("PATCH /v1/images/{id}", json!({"alt": "A torch"})),
        ("DELETE /v1/images/{id}", Value::Null),
        ("DELETE /v1/products/{product}", Value::Null),
        ("PUT /v1/categories/{key}", json!({"name": "Tents"})),
        ("PATCH /v1/categories/{key}", json!({"name": "Tarps"})),
        ("DELETE /v1/categories/{key}", Value::Null),
    ] {
        let (method, path) = route.split_once(' ').expect("a route");
        let path = path
            .replace("{product}", "a")
            .replace("{key}", "tents")
            .replace("images/{id}", &format!("images/{image}"))
            .replace("{id}", id_of(&variant));
        let before = shop.last_action().await;
        let mut request = shop.overwrite(method.parse().expect("a method"), &path);
        if path.ends_with("/images") {
            request = request.header("content-type", "image/jpeg").body(PHOTO);
        } else if path.ends_with("/import") {
            request = request.body(body.to_string());
        } else if !body.is_null() {
            request = request.json(&body);
        }
        let response = request.read_text().await;
        if path.ends_with("/images") {
            let upload: Value = serde_json::from_str(&response).expect("JSON");
            image = upload["image_id"].as_str().expect(&response).to_owned();
        }
        shop.finish().await;
        let action = shop.last_action().await;
        assert_ne!(action["id"], before["id"], "{route}: {response}");
        assert_eq!(action["change_count"], 1, "{route}");
        covered.insert(route.to_owned());
    }

    let document = shop.get("/openapi.json").await;
    for (path, operations) in document["paths"].as_object().expect("paths") {
        for (method, operation) in operations.as_object().expect("operations") {
            if method != "get" && operation["security"].to_string().contains("catalog:write") {
                let route = format!("{} {path}", method.to_uppercase());
                assert!(covered.remove(route.as_str()), "add {route} to this test");
            }
        }
    }
    assert!(covered.is_empty(), "{covered:?}");
}
