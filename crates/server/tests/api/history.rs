//! The history, bulk changes and undo. These servers run no actions in the background, so each test decides when one continues.

use std::collections::BTreeSet;
use std::time::Duration;

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_web::auth::Scope;

use crate::product_saves::PHOTO;
use crate::world::{Fetch as _, FromWorld, Pending as _, World, each, id_of, merged, product};

on_both_databases! {
    each_write_is_recorded_with_its_author_and_its_values
    an_undo_keeps_later_changes_and_can_be_undone
    a_bulk_change_reaches_each_product_once
    a_bulk_change_skips_what_its_preview_did_not_show
    each_operation_is_applied_and_undone
    an_import_is_one_action_and_its_undo_touches_no_quantity
    an_undo_puts_withdrawn_products_back_on_sale
    an_undo_waits_for_carts_and_unshipped_orders
    deleted_products_are_restored_unless_their_skus_are_in_use
    changes_of_variants_and_categories_are_undone
    a_preview_warns_of_a_price_jump_but_not_of_its_undo
    the_history_of_a_later_release_is_tolerated
    every_route_that_changes_the_catalog_is_recorded
    an_undo_respects_names_that_have_a_new_meaning
    invalid_actions_are_rejected
    a_sale_shows_the_lowest_prior_price_if_it_is_known
}

/// The routes with the scope `catalog:write` that change no product and no category.
const UNRECORDED: [&str; 4] = [
    "DELETE /v1/search/misses",
    "POST /v1/actions/preview",
    "PUT /v1/search/synonyms",
    "PUT /v1/shop",
];

struct Shop {
    world: World,
    key: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        Self { world, key }
    }
}

impl Shop {
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.world.overwrite(method, path).bearer_auth(&self.key)
    }

    fn post(&self, path: &str, body: &Value) -> RequestBuilder {
        self.request(Method::POST, path).json(body)
    }

    async fn get(&self, path: &str) -> Value {
        self.request(Method::GET, path).fetch().ok().await
    }

    async fn patch(&self, path: &str, body: Value) {
        self.request(Method::PATCH, path)
            .json(&body)
            .fetch()
            .ok()
            .await;
    }

    /// Creates a product for 49.99 whose slug is its SKU, and returns its id.
    async fn create(&self, sku: &str, fields: Value) -> Value {
        let mut body = merged(product(sku, "active"), &fields);
        body["slug"] = json!(sku);
        self.post("/v1/products", &body).fetch().created().await["id"].clone()
    }

    async fn import(&self, file: &str) {
        let request = self.request(Method::POST, "/v1/catalog/import?currency=EUR");
        let report = request.body(file.to_owned()).read_text().await;
        assert!(report.contains(r#""failed":0"#), "{report}");
    }

    /// Lists a value of each variant, by SKU.
    async fn variants(&self, pointer: &str) -> Value {
        each(&self.get("/v1/variants?limit=200").await["items"], pointer)
    }

    async fn last_action(&self) -> Value {
        self.get("/v1/actions").await["items"][0].clone()
    }

    async fn finish(&self) {
        while self.world.products.continue_actions().await {}
    }

    /// Runs an action to its end, and returns it with its `skips`.
    async fn run(&self, body: Value) -> Value {
        let started = self
            .post("/v1/actions", &body)
            .fetch()
            .expect_json(StatusCode::ACCEPTED)
            .await;
        self.finish().await;
        let path = format!("/v1/actions/{}", id_of(&started));
        let mut action = self.get(&path).await;
        assert_eq!(action["progress"]["finished"], true, "{action}");
        action["skips"] = self.get(&format!("{path}/skipped")).await["items"].clone();
        action
    }

    async fn preview(&self, body: &Value) -> Value {
        self.post("/v1/actions/preview", body).fetch().ok().await
    }

    /// Runs a statement like another application.
    async fn execute(&self, sql: &'static str) {
        let query = Query::new("test", sql);
        query.execute(&self.world.store).await.expect(sql);
    }

    async fn undo(&self, action: &Value) -> Value {
        self.run(undoing(action)).await
    }
}

fn undoing(action: &Value) -> Value {
    json!({"operation": {"type": "undo", "action_id": action["id"]}})
}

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
    shop.post("/v1/stock/a/adjustments", &json!({"delta": 1}))
        .fetch()
        .ok()
        .await;
    let path = format!("/v1/products/{}", id.as_str().unwrap());
    assert_eq!(shop.request(Method::DELETE, &path).status().await, 204);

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
        shop.world
            .get_as(&reader, &format!("{path}/history"))
            .status()
            .await,
        403
    );
}

async fn an_undo_keeps_later_changes_and_can_be_undone(shop: Shop) {
    shop.create("a", json!({})).await;
    let path = "/v1/products/a";
    shop.patch(
        path,
        json!({"name": "Wrong", "regular_price": 1, "attributes": {"color": "red"}}),
    )
    .await;
    let mistake = shop.last_action().await;
    shop.patch(path, json!({"attributes": {"watts": 9}})).await;
    // Like a server of release 0.1, this leaves no history.
    shop.execute("UPDATE stanchion_catalog.variants SET regular_price = 2")
        .await;

    let preview = shop.preview(&undoing(&mistake)).await;
    let undo = shop.undo(&mistake).await;
    assert_eq!(undo["skips"], preview["skips"]);
    assert_eq!(each(&undo["skips"], "/field"), json!(["regular_price"]));
    let changes = shop
        .get(&format!("/v1/actions/{}/changes", id_of(&undo)))
        .await;
    assert_eq!(
        each(&changes["items"], "/fields"),
        each(&preview["changes"], "/fields")
    );
    let page = shop.get(path).await;
    assert_eq!(page["name"], "Lamp a");
    assert_eq!(page["attributes"], json!({"color": "moss", "watts": 9}));
    assert_eq!(page["variants"][0]["regular_price"], 2);

    assert_eq!(shop.undo(&mistake).await["change_count"], 0);
    shop.undo(&undo).await;
    assert_eq!(shop.get(path).await["name"], "Wrong");
}

async fn a_bulk_change_reaches_each_product_once(shop: Shop) {
    let rows: Vec<_> = (0..150)
        .map(|n| format!("S-{n},Lamp {n},10.00\n"))
        .collect();
    shop.import(&format!("sku,name,price\n{}", rows.concat()))
        .await;
    let ids = shop.variants("/product_id").await;
    let body = json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": ids});
    let start = || {
        shop.post("/v1/actions", &body)
            .header("idempotency-key", "1")
            .fetch()
            .expect_json(StatusCode::ACCEPTED)
    };
    let action = start().await;
    assert!(shop.world.products.continue_actions().await);
    assert_eq!(
        shop.last_action().await["progress"],
        json!({"total": 150, "done": 100, "skipped": 0, "finished": false})
    );
    shop.post("/v1/actions", &undoing(&action))
        .fetch()
        .refused(409, "action-running")
        .await;
    assert_eq!(start().await, action);

    tokio::join!(shop.finish(), shop.finish());
    assert_eq!(
        shop.variants("/regular_price").await,
        json!(vec![1001; 150])
    );
    assert_eq!(shop.undo(&action).await["change_count"], 150);
    assert_eq!(
        shop.variants("/regular_price").await,
        json!(vec![1000; 150])
    );
}

async fn a_bulk_change_skips_what_its_preview_did_not_show(shop: Shop) {
    let mut ids = Vec::new();
    for (sku, price) in [("a", 66_000), ("b", 66_000), ("c", 5)] {
        ids.push(shop.create(sku, json!({"regular_price": price})).await);
    }
    let mut body =
        json!({"operation": {"type": "add_to_price", "amount": -65_000}, "product_ids": ids});
    let preview = shop.preview(&body).await;
    assert_eq!(preview["changed"], 2);
    assert_eq!(preview["warnings"][0]["count"], 2);
    assert_eq!(preview["warnings"][0]["example"], "a: 660.00 to 10.00");
    shop.patch("/v1/products/a", json!({"name": "Unrelated"}))
        .await;
    shop.patch("/v1/products/b", json!({"regular_price": 70_000}))
        .await;

    body["unchanged_since"] = preview["previewed_at"].clone();
    let action = shop.run(body).await;
    assert_eq!(
        each(&action["skips"], "/reason"),
        json!(["changed", "refused"])
    );
    assert_eq!(
        action["skips"][1]["detail"],
        "Its price would be negative or too high."
    );
    assert_eq!(action["progress"]["skipped"], 2);
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([1000, 70_000, 5])
    );
}

async fn each_operation_is_applied_and_undone(shop: Shop) {
    let id = shop.create("a", json!({"sale": {"price": 4000}})).await;
    let original = shop.get("/v1/products/a").await;
    let regular = "/variants/0/regular_price";
    let paid = "/variants/0/price/amount";
    for (operation, pointer, expected) in [
        (json!({"type": "set_price", "amount": 7}), regular, json!(7)),
        (
            json!({"type": "scale_price", "basis_points": -5000}),
            regular,
            json!(2500),
        ),
        (
            json!({"type": "start_sale", "basis_points": 2000}),
            paid,
            json!(3999),
        ),
        (json!({"type": "end_sale"}), paid, json!(4999)),
        (
            json!({"type": "set_status", "status": "draft"}),
            "/status",
            json!("draft"),
        ),
        (
            json!({"type": "add_category", "category": "new"}),
            "/categories",
            json!(["lamps", "new"]),
        ),
        (
            json!({"type": "set_main_category", "category": "new"}),
            "/categories",
            json!(["new"]),
        ),
    ] {
        let action = shop
            .run(json!({"operation": operation, "product_ids": [id]}))
            .await;
        let changed = shop.get("/v1/products/a").await;
        assert_eq!(changed.pointer(pointer), Some(&expected), "{operation}");
        shop.undo(&action).await;
        let reverted = shop.get("/v1/products/a").await;
        assert_eq!(
            reverted.pointer(pointer),
            original.pointer(pointer),
            "{operation}"
        );
    }
}

async fn an_import_is_one_action_and_its_undo_touches_no_quantity(shop: Shop) {
    shop.create("a", json!({})).await;
    let file = "sku,name,price\na,Lamp,1.00\nb,Stocked,2.00\nc,Edited,3.00\nd,Untouched,4.00";
    shop.import(file).await;
    let import = shop.last_action().await;
    assert_eq!(import["kind"], "import");
    assert_eq!(import["change_count"], 4);
    shop.import(file).await;
    assert_eq!(shop.last_action().await, import);

    shop.post("/v1/stock/b/adjustments", &json!({"delta": 5}))
        .fetch()
        .ok()
        .await;
    shop.patch("/v1/products/edited", json!({"cost": 1})).await;
    let undo = shop.undo(&import).await;
    assert_eq!(
        each(&undo["skips"], "/reason"),
        json!(["has_stock", "changed"])
    );
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([4999, 200, 300])
    );
    assert_eq!(shop.get("/v1/stock/b").await["on_hand"], 5);
}

async fn an_undo_puts_withdrawn_products_back_on_sale(shop: Shop) {
    let file =
        "Handle,Title,Option1 Name,Option1 Value,SKU,Price,Status\ntee,Tee,Size,S,S,9,active";
    shop.import(&format!("{file}\ntee,,,M,M,9,\nmug,Mug,,,MUG,9,active"))
        .await;
    let creation = shop.last_action().await;
    let path = "/v1/catalog/import?complete=true&withdraw=true";
    let report = shop
        .request(Method::POST, path)
        .body(file)
        .read_text()
        .await;
    assert_eq!(shop.last_action().await["change_count"], 2, "{report}");
    assert_eq!(shop.world.get("/v1/products/mug").status().await, 404);

    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.world.get("/v1/products/mug").status().await, 200);
    assert_eq!(shop.variants("/enabled").await, json!([true, true, true]));
    assert_eq!(shop.undo(&creation).await["skips"], json!([]));
    assert_eq!(shop.variants("/sku").await, json!([]));
}

async fn an_undo_waits_for_carts_and_unshipped_orders(shop: Shop) {
    shop.create("card", json!({"track_stock": false})).await;
    let creation = shop.last_action().await;
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.patch("/v1/products/a", json!({"sku": "b"})).await;
    let renaming = shop.last_action().await;
    let lines = json!({"lines": [{"sku": "b", "quantity": 1}, {"sku": "card", "quantity": 1}]});
    let cart = shop
        .post("/v1/reservations", &lines)
        .fetch()
        .created()
        .await;
    assert_eq!(
        shop.undo(&renaming).await["skips"][0]["detail"],
        "b is in a customer's cart. Try again later."
    );

    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    shop.post(&confirm, &json!({})).fetch().ok().await;
    assert_eq!(
        shop.undo(&creation).await["skips"][0]["detail"],
        "An order of card has not been shipped yet."
    );
    assert_eq!(shop.undo(&renaming).await["skips"], json!([]));
    assert_eq!(shop.get("/v1/stock/a").await["confirmed"], 1);
}

async fn deleted_products_are_restored_unless_their_skus_are_in_use(shop: Shop) {
    // The component comes first, so it can be deleted only in the second pass.
    let ids = [
        shop.create("a", json!({"stock": {"on_hand": 3}})).await,
        shop.create("kit", json!({"components": [{"sku": "a", "quantity": 2}]}))
            .await,
        shop.create("taken", json!({})).await,
    ];
    let mut body = json!({"operation": {"type": "delete"}, "product_ids": [ids[0]]});
    let editor = shop.world.key(&[Scope::CatalogWrite]).await;
    let preview = shop
        .world
        .post_as(&editor, "/v1/actions/preview")
        .json(&body)
        .fetch()
        .ok()
        .await;
    assert_eq!(each(&preview["skips"], "/reason"), json!(["has_stock"]));
    body["product_ids"] = json!(ids);
    let deletion = shop.run(body).await;
    assert_eq!(deletion["progress"]["skipped"], 0);
    assert_eq!(shop.variants("/sku").await, json!([]));
    assert_eq!(shop.world.get("/v1/products/kit").status().await, 404);
    shop.create("taken", json!({})).await;
    shop.patch("/v1/products/taken", json!({"slug": "a"})).await;

    let restore = shop.undo(&deletion).await;
    assert_eq!(each(&restore["skips"], "/reason"), json!(["sku_taken"]));
    assert_eq!(shop.get("/v1/products/lamp-a").await["id"], ids[0]);
    assert_eq!(
        shop.world.get("/v1/products/kit").fetch().ok().await["id"],
        ids[1]
    );
    assert_eq!(shop.get("/v1/stock/a").await["on_hand"], 0);
    shop.undo(&restore).await;
    assert_eq!(shop.variants("/sku").await, json!(["taken"]));
}

async fn changes_of_variants_and_categories_are_undone(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.patch(
        "/v1/products/a",
        json!({"variants": [{"sku": "b", "regular_price": 1}]}),
    )
    .await;
    let ids = shop.variants("/id").await;
    let variants = json!([{"id": ids[0], "sku": "renamed"}, {"sku": "c", "regular_price": 1}]);
    shop.patch(
        "/v1/products/a",
        json!({"variants": variants, "remove_variants": [ids[1]]}),
    )
    .await;
    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.variants("/id").await, ids);
    assert_eq!(shop.get("/v1/stock/a").await["on_hand"], 3);

    let path = "/v1/categories/tents";
    shop.request(Method::PUT, path)
        .json(&json!({"name": "Tents"}))
        .fetch()
        .created()
        .await;
    let creation = shop.last_action().await;
    shop.patch(path, json!({"seo_title": "Camping"})).await;
    let edit = shop.last_action().await;
    assert_eq!(shop.request(Method::DELETE, path).status().await, 204);
    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.get(path).await["seo_title"], "Camping");
    assert_eq!(
        each(&shop.undo(&creation).await["skips"], "/reason"),
        json!(["changed"])
    );
    shop.undo(&edit).await;
    shop.undo(&creation).await;
    assert_eq!(shop.request(Method::GET, path).status().await, 404);
}

async fn a_preview_warns_of_a_price_jump_but_not_of_its_undo(shop: Shop) {
    let id = shop.create("a", json!({"regular_price": 6000})).await;
    let set_price = |amount: i64| json!({"operation": {"type": "set_price", "amount": amount}, "product_ids": [id]});
    for (amount, expected) in [
        (0, json!(["zero_price"])),
        (1000, json!(["price_jump"])),
        (3000, json!([])),
        (12_001, json!(["price_jump"])),
    ] {
        let preview = shop.preview(&set_price(amount)).await;
        assert_eq!(each(&preview["warnings"], "/kind"), expected, "{amount}");
    }
    let mistake = shop.run(set_price(100)).await;
    let preview = shop.preview(&undoing(&mistake)).await;
    assert_eq!(preview["changed"], 1);
    assert_eq!(preview["warnings"], json!([]));
    shop.patch("/v1/products/a", json!({"sale": {"price": 80}}))
        .await;
    let preview = shop.preview(&undoing(&mistake)).await;
    assert_eq!(each(&preview["warnings"], "/kind"), json!(["kept_sale"]));
}

async fn the_history_of_a_later_release_is_tolerated(shop: Shop) {
    let id = shop
        .create("a", json!({"seo_title": "Lamp", "cost": 5}))
        .await;
    let delete = json!({"operation": {"type": "delete"}, "product_ids": [id]});
    let deletion = shop.run(delete.clone()).await;
    shop.execute("UPDATE stanchion_catalog.changes SET diff = replace(replace(diff, 'seo_title', 'motto'), 'cost', 'duty')")
        .await;
    let restore = shop.undo(&deletion).await;
    assert_eq!(each(&restore["skips"], "/field"), json!(["motto"]));

    shop.execute(
        "UPDATE stanchion_catalog.run_items SET skips = replace(skips, 'irreversible', 'embargo')",
    )
    .await;
    let path = format!("/v1/actions/{}/skipped", id_of(&restore));
    assert_eq!(shop.get(&path).await["items"][0]["reason"], "refused");

    assert_eq!(shop.post("/v1/actions", &delete).status().await, 202);
    shop.execute("UPDATE stanchion_catalog.runs SET task = replace(task, 'unchanged_since', 'only_in_market')")
        .await;
    shop.finish().await;
    assert_eq!(shop.last_action().await["progress"]["finished"], false);
    assert_eq!(shop.variants("/sku").await, json!(["a"]));
}

async fn every_route_that_changes_the_catalog_is_recorded(shop: Shop) {
    let id = shop.create("a", json!({})).await;
    let variant = shop.get("/v1/products/a").await["variants"][0].clone();
    let new_variant = json!({"variants": [{"sku": "a2", "regular_price": 1}]});
    let raise = json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": [id]});
    let mut covered = BTreeSet::from(UNRECORDED.map(str::to_owned));
    let mut image = String::new();
    for (route, body) in [
        ("POST /v1/products", product("b", "active")),
        ("POST /v1/catalog/import", product("c", "active")),
        ("POST /v1/actions", raise),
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
        let mut request = shop.request(method.parse().expect("a method"), &path);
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

async fn an_undo_respects_names_that_have_a_new_meaning(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("kit", json!({"components": [{"sku": "a", "quantity": 2}]}))
        .await;
    let renamed = json!({"id": shop.variants("/id").await[0], "sku": "b", "regular_price": 1});
    shop.patch(
        "/v1/products/a",
        json!({"slug": "b", "variants": [renamed]}),
    )
    .await;
    let mistake = shop.last_action().await;
    shop.create("a", json!({})).await;
    let undo = shop.undo(&mistake).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["slug", "sku", null]));
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([4999, 4999, 4999])
    );
    let kit = shop.get("/v1/products/kit").await;
    assert_eq!(kit["variants"][0]["components"][0]["sku"], "b");

    let sized = |sku: &str| json!({"variants": [{"sku": sku, "regular_price": 1, "options": {"Size": sku}}]});
    shop.patch("/v1/products/a", sized("a")).await;
    let first_size = shop.last_action().await;
    shop.patch("/v1/products/a", sized("c")).await;
    assert_eq!(shop.undo(&first_size).await["change_count"], 0);
}

async fn invalid_actions_are_rejected(shop: Shop) {
    let id = shop.create("a", json!({})).await;
    for (operation, pointer) in [
        (json!({"type": "set_price"}), "/operation/amount"),
        (
            json!({"type": "set_price", "amount": -1}),
            "/operation/amount",
        ),
        (
            json!({"type": "delete", "status": "draft"}),
            "/operation/status",
        ),
        (
            json!({"type": "start_sale", "basis_points": 0}),
            "/operation/basis_points",
        ),
        (
            json!({"type": "undo", "action_id": id}),
            "/operation/action_id",
        ),
        (
            json!({"type": "start_sale", "basis_points": 1, "ends_at": "2020-01-01T00:00:00Z"}),
            "/operation/ends_at",
        ),
        (json!({"type": "delete"}), "/product_ids"),
    ] {
        shop.post("/v1/actions", &json!({"operation": operation}))
            .fetch()
            .invalid_at(pointer)
            .await;
    }
    let body = json!({"operation": {"type": "end_sale"}, "product_ids": [id]});
    for _ in 0..10 {
        assert_eq!(shop.post("/v1/actions", &body).status().await, 202);
    }
    shop.post("/v1/actions", &body)
        .fetch()
        .refused(409, "action-running")
        .await;
    shop.finish().await;
    shop.run(body).await;
}

async fn a_sale_shows_the_lowest_prior_price_if_it_is_known(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("draft", json!({"status": "draft"})).await;
    shop.create("disabled", json!({"enabled": false})).await;
    let backdate = Query::new(
        "backdate",
        "UPDATE stanchion_catalog.variants SET created_at = now() - $1",
    );
    backdate
        .bind_duration(Duration::from_hours(31 * 24))
        .execute(&shop.world.store)
        .await
        .unwrap();
    shop.create("new", json!({"sale": {"price": 3000}})).await;
    shop.patch("/v1/products/a", json!({"regular_price": 9000}))
        .await;
    let prior_prices = async || {
        let path = "/v1/availability?details=true&sku=a&sku=new&sku=draft&sku=disabled";
        let offers = shop.world.get(path).fetch().ok().await;
        each(&offers["items"], "/lowest_prior_price/amount")
    };
    assert_eq!(prior_prices().await, json!([null, null]));
    for slug in ["a", "draft", "disabled"] {
        let variant = json!({"sku": slug, "enabled": true, "sale": {"price": 3000}});
        let patch = json!({"status": "active", "variants": [variant]});
        shop.patch(&format!("/v1/products/{slug}"), patch).await;
    }
    assert_eq!(prior_prices().await, json!([4999, null, null, null]));

    for (days_hidden, expected) in [(6, json!(4999)), (8, json!(null))] {
        let hide = json!({"status": "draft", "variants": [{"sku": "a", "enabled": false}]});
        shop.patch("/v1/products/a", hide).await;
        let backdate = Query::new(
            "backdate",
            "UPDATE stanchion_catalog.publications SET hidden_at = now() - $1 WHERE hidden_at IS NOT NULL",
        );
        backdate
            .bind_duration(Duration::from_hours(days_hidden * 24))
            .execute(&shop.world.store)
            .await
            .unwrap();
        shop.undo(&shop.last_action().await).await;
        assert_eq!(prior_prices().await, json!([expected, null, null, null]));
    }

    // Clients send pages back. Release 0.1 rejects the field, and the next release may add it.
    let mut page = shop.world.get("/v1/products/a").fetch().ok().await;
    assert_eq!(page["variants"][0].get("lowest_prior_price"), None);
    page["variants"][0]["lowest_prior_price"] = json!({"amount": 4999});
    shop.request(Method::PUT, "/v1/products/a")
        .json(&page)
        .fetch()
        .ok()
        .await;
}
