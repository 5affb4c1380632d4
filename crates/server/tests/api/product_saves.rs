//! Saving and deleting a product with all its variants.

use futures_util::future::join_all;
use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Pending as _, assert_lacks, eventually, id_of, on_both_databases, problem,
};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{SOON, assert_problems, each, header, merged, product_of_page};

on_both_databases! {
    a_save_changes_only_what_it_mentions
    a_failed_save_changes_nothing
    a_slug_that_is_in_use_is_refused
    all_invalid_fields_are_named_at_their_place
    only_edits_of_the_same_part_conflict
    the_tag_of_a_variant_is_valid_only_for_it
    saving_a_public_page_keeps_the_private_fields
    a_quantity_cannot_undo_a_sale
    a_repeated_save_does_not_bring_back_shipped_units
    a_saved_quantity_conflicts_only_with_the_same_quantity
    stock_and_private_fields_need_their_scopes
    only_one_of_several_clients_gets_a_slug
    a_variant_cannot_move_to_another_product
    a_bundle_follows_its_renamed_components
    variants_share_an_image
    a_product_is_deleted_completely_or_not_at_all
    a_deletion_fails_after_any_unseen_change
    the_feed_has_one_entry_for_a_save_and_one_for_a_deletion
}

const TEE: &str = "/v1/products/tee";
const DETAILS: &str = "/v1/products/tee?details=true";
pub(crate) const PHOTO: &[u8] = include_bytes!("../../../../docs/images/demo-product.jpg");

fn size(size: &str) -> Value {
    json!({"sku": size, "options": {"Size": size}, "regular_price": 1900, "stock": {"on_hand": 5}})
}

fn new_product(slug: &str, variants: &[Value]) -> Value {
    json!({"name": "Tee", "slug": slug, "categories": ["tops"], "status": "active", "currency": "EUR", "variants": variants})
}

/// Creates a shirt in the sizes S and M, with 5 units each, and returns the ids of these variants.
/// M is disabled.
async fn create_tee(shop: &Shop) -> Value {
    let small = json!({"cost": 7, "private_attributes": {"supplier": "Acme"}});
    let medium = json!({"enabled": false, "weight_grams": 180});
    let variants = [merged(size("S"), &small), merged(size("M"), &medium)];
    let tee = shop.create_product(new_product("tee", &variants)).await;
    each(&tee["variants"], "/id")
}

fn variant_path(id: &Value) -> String {
    format!("/v1/variants/{}", id.as_str().unwrap())
}

async fn read_tag(shop: &Shop, path: &str) -> String {
    header(&shop.request(Method::GET, path).fetch().await, "etag")
}

async fn create_in_one_size(shop: &Shop, slug: &str, sku: &str) -> Response {
    let request = shop.request(Method::POST, "/v1/products");
    request.json(&new_product(slug, &[size(sku)])).fetch().await
}

async fn patch_if_match(shop: &Shop, path: &str, tag: &str, body: Value) -> Response {
    let request = shop.request(Method::PATCH, path).header("if-match", tag);
    request.json(&body).fetch().await
}

/// Saves on top of the current version.
async fn save(shop: &Shop, body: Value) -> Response {
    patch_if_match(shop, TEE, &read_tag(shop, DETAILS).await, body).await
}

async fn delete_tee(shop: &Shop, tag: &str) -> Response {
    let request = shop.request(Method::DELETE, TEE).header("if-match", tag);
    request.fetch().await
}

async fn reserve(shop: &Shop, sku: &str) -> String {
    let lines = json!({"lines": [{"sku": sku, "quantity": 2}]});
    let request = shop.request(Method::POST, "/v1/reservations").json(&lines);
    let cart = request.fetch().created().await;
    format!("/v1/reservations/{}", id_of(&cart))
}

/// Adds a photo of a variant, and returns its id.
async fn upload_photo(shop: &Shop, variant: &Value) -> Value {
    let path = format!("{TEE}/images?variant={}", variant.as_str().unwrap());
    let upload = shop.request(Method::POST, &path).body(PHOTO);
    let upload = upload.header("content-type", "image/jpeg");
    upload.read_json().await["image_id"].take()
}

async fn a_save_changes_only_what_it_mentions(shop: Shop) {
    let ids = create_tee(&shop).await;
    assert_eq!(shop.visit(TEE).read_json().await["name"], "Tee");
    let renamed = json!({"id": ids[0], "sku": "TOP-S"});
    let body = json!({"name": "Top", "variants": [size("L"), renamed]});
    let saved = save(&shop, body).ok().await;
    let page = shop.get(DETAILS).await;
    for (pointer, expected) in [
        ("/sku", json!(["TOP-S", "M", "L"])),
        ("/enabled", json!([true, false, true])),
        ("/weight_grams", json!([null, 180, null])),
        ("/cost", json!([7, null, null])),
        ("/private_attributes/supplier", json!(["Acme", null, null])),
        ("/version", json!([2, 1, 2])),
        ("/locations/0/on_hand", json!([5, 5, 5])),
    ] {
        assert_eq!(each(&page["variants"], pointer), expected, "{pointer}");
    }
    assert_eq!(saved, product_of_page(page));
    assert_eq!(shop.visit(TEE).read_json().await["name"], "Top");
    assert_eq!(save(&shop, json!({})).ok().await, saved);

    let body = json!({"slug": "top", "remove_variants": [ids[1]]});
    let moved = save(&shop, body).ok().await;
    assert_eq!(each(&moved["variants"], "/sku"), json!(["TOP-S", "L"]));
    assert_eq!(shop.request(Method::GET, TEE).status().await, 301);
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
}

async fn a_failed_save_changes_nothing(shop: Shop) {
    let ids = create_tee(&shop).await;
    create_in_one_size(&shop, "cap", "CAP").created().await;
    reserve(&shop, "S").await;
    let before = shop.get(DETAILS).await;
    let small = |fields: Value| merged(json!({"id": ids[0]}), &fields);
    let elsewhere = json!({"on_hand": 1, "location": "moon"});
    for (last, name) in [
        (size("CAP"), "sku-taken"),
        (merged(size("S"), &json!({"sku": "S2"})), "options-taken"),
        (small(json!({"sku": "S2"})), "stock-reserved"),
        (small(json!({"stock": elsewhere})), "unknown-location"),
        (small(json!({"image_ids": [ids[0]]})), "validation"),
        (
            small(json!({"version": 9, "cost": 8})),
            "precondition-failed",
        ),
    ] {
        let body =
            json!({"name": "Top", "variants": [size("L"), last], "remove_variants": [ids[1]]});
        problem(save(&shop, body).await, name).await;
        assert_eq!(shop.get(DETAILS).await, before, "{name}");
    }
    let emptied = save(&shop, json!({"remove_variants": ids}));
    emptied.invalid_at("/variants").await;
    let ambiguous = save(&shop, json!({"regular_price": 1}));
    ambiguous.invalid_at("/sku").await;
    let put = |path| {
        shop.request(Method::PUT, path)
            .json(&json!({"name": "Top"}))
    };
    let missing = put("/v1/products/none").header("if-match", "*");
    assert_problems(vec![
        (put(TEE), 428, "precondition-required"),
        (
            put(TEE).header("if-match", "\"old\""),
            412,
            "precondition-failed",
        ),
        (missing, 404, "not-found"),
    ])
    .await;
    assert_eq!(shop.get(DETAILS).await, before);
}

async fn a_slug_that_is_in_use_is_refused(shop: Shop) {
    create_tee(&shop).await;
    const MUG: &str = "/v1/products/mug";
    let mug = create_in_one_size(&shop, "mug", "MUG").created().await;
    let tee = shop.get(DETAILS).await;
    let renamed = patch_if_match(&shop, MUG, "*", json!({"slug": "tee"}));
    assert_eq!(renamed.refused(409, "slug-taken").await["id"], tee["id"]);
    create_in_one_size(&shop, "tee", "CUP")
        .refused(409, "slug-taken")
        .await;
    assert_eq!(shop.get(DETAILS).await, tee);
    let page = shop.get(MUG).await;
    assert_eq!(product_of_page(page), mug);
}

async fn all_invalid_fields_are_named_at_their_place(shop: Shop) {
    let ids = create_tee(&shop).await;
    let variants = json!([
        {"id": ids[0], "barcode": "1", "regular_price": 1},
        {"id": ids[1], "regular_price": -1},
    ]);
    let body = json!({"currency": "EURO", "variants": variants});
    let told = problem(save(&shop, body).await, "validation").await;
    let expected = [
        "/currency",
        "/variants/0/barcode",
        "/variants/1/regular_price",
    ];
    assert_eq!(each(&told["errors"], "/pointer"), json!(expected));
}

async fn only_edits_of_the_same_part_conflict(shop: Shop) {
    let ids = create_tee(&shop).await;
    let [small, medium] = [0, 1].map(|at| variant_path(&ids[at]));
    let form = read_tag(&shop, TEE).await;
    let copy = shop.get(DETAILS).await;
    let tags = [
        read_tag(&shop, &small).await,
        read_tag(&shop, &medium).await,
    ];
    let price = |amount: i64| json!({"regular_price": amount});
    let text = |text: &str| json!({"description": text});
    tokio::join!(
        patch_if_match(&shop, &small, &tags[0], price(2100)).ok(),
        patch_if_match(&shop, &medium, &tags[1], price(2200)).ok(),
        patch_if_match(&shop, TEE, &form, text("Soft.")).ok(),
    );
    let saved = shop.get(DETAILS).await;
    assert_eq!(saved["description"], "Soft.");
    let prices = each(&saved["variants"], "/regular_price");
    assert_eq!(prices, json!([2100, 2200]));

    // The variants of the copy have their versions, so not even a new tag lets it undo the prices.
    let current = read_tag(&shop, TEE).await;
    let stale_copy = shop.request(Method::PUT, TEE).header("if-match", current);
    for response in [
        patch_if_match(&shop, &small, &tags[0], price(1)).await,
        patch_if_match(&shop, &small, &form, price(1)).await,
        patch_if_match(&shop, TEE, &form, text("Rough.")).await,
        stale_copy.json(&copy).fetch().await,
    ] {
        let told = problem(response, "precondition-failed").await;
        assert_eq!(told["current_version"], 4);
    }
    assert_eq!(shop.get(DETAILS).await, saved);
}

async fn the_tag_of_a_variant_is_valid_only_for_it(shop: Shop) {
    let ids = create_tee(&shop).await;
    let tag = read_tag(&shop, &variant_path(&ids[0])).await;
    for response in [
        patch_if_match(&shop, &variant_path(&ids[1]), &tag, json!({"cost": 1})).await,
        patch_if_match(&shop, TEE, &tag, json!({"name": "Top"})).await,
        delete_tee(&shop, &tag).await,
    ] {
        problem(response, "precondition-failed").await;
    }
    let saved = patch_if_match(&shop, &variant_path(&ids[0]), &tag, json!({"cost": 1})).await;
    let tag = header(&saved, "etag");
    delete_tee(&shop, &tag)
        .refused(412, "precondition-failed")
        .await;
    patch_if_match(&shop, &variant_path(&ids[0]), &tag, json!({"cost": 2}))
        .ok()
        .await;
}

async fn saving_a_public_page_keeps_the_private_fields(shop: Shop) {
    create_tee(&shop).await;
    let sale = json!({"price": 900, "starts_at": "2100-01-01T00:00:00Z"});
    let private =
        json!({"private_attributes": {"buyer": "Ann"}, "variants": [{"sku": "S", "sale": sale}]});
    let before = save(&shop, private).ok().await;
    let public = shop.visit(TEE).fetch().await;
    let tag = header(&public, "etag");
    let page = merged(public.json().await.unwrap(), &json!({"name": "Top"}));
    let put = shop.request(Method::PUT, TEE).header("if-match", tag);
    let saved = put.json(&page).fetch().ok().await;
    let changes = json!({"name": "Top", "version": 3, "updated_at": saved["updated_at"]});
    assert_eq!(saved, merged(before, &changes));
}

async fn a_quantity_cannot_undo_a_sale(shop: Shop) {
    let ids = create_tee(&shop).await;
    let count = |on_hand: i64, expected: i64| {
        let stock = json!({"on_hand": on_hand, "expected": expected});
        save(
            &shop,
            json!({"name": "Top", "variants": [{"id": ids[0], "stock": stock}]}),
        )
    };
    let cart = reserve(&shop, "S").await;
    let fulfill = shop.request(Method::POST, &format!("{cart}/fulfill"));
    fulfill.header("idempotency-key", "1").fetch().ok().await;
    let told = count(8, 5).refused(409, "stock-changed").await;
    assert_eq!(told["stock"], json!([{"sku": "S", "on_hand": 3}]));
    assert_eq!(shop.get(DETAILS).await["name"], "Tee");
    count(6, 3).ok().await;
    let level = json!([{"location": "default", "on_hand": 6, "reserved": 0}]);
    assert_eq!(shop.get(DETAILS).await["variants"][0]["locations"], level);
    // A cart does not keep the merchant from reporting a loss.
    reserve(&shop, "S").await;
    count(1, 6).ok().await;
    let page = shop.get(DETAILS).await;
    assert_eq!(page["variants"][0]["locations"][0]["on_hand"], 1);
}

async fn a_repeated_save_does_not_bring_back_shipped_units(shop: Shop) {
    let id = shop.create("s", json!({"sku": "S"})).await;
    let product = format!("/v1/products/{}", id.as_str().unwrap());
    let variant = variant_path(&shop.get(&product).await["variants"][0]["id"]);
    let delivery = json!({"stock": {"on_hand": 2, "expected": 0}});
    for path in [&product, &variant] {
        let tag = read_tag(&shop, path).await;
        patch_if_match(&shop, path, &tag, delivery.clone())
            .ok()
            .await;
        let cart = reserve(&shop, "S").await;
        let fulfill = shop.request(Method::POST, &format!("{cart}/fulfill"));
        fulfill.header("idempotency-key", &cart).fetch().ok().await;
        patch_if_match(&shop, path, &tag, delivery.clone())
            .refused(412, "precondition-failed")
            .await;
        assert_eq!(shop.get("/v1/stock/S").await["on_hand"], 0);
    }
    let tag = read_tag(&shop, &variant).await;
    patch_if_match(&shop, &variant, &tag, delivery).ok().await;
}

async fn a_saved_quantity_conflicts_only_with_the_same_quantity(shop: Shop) {
    create_tee(&shop).await;
    shop.put("/v1/locations/berlin", json!({"name": "Berlin"}))
        .await;
    let form = read_tag(&shop, TEE).await;
    let edit = |variant: Value| patch_if_match(&shop, TEE, &form, json!({"variants": [variant]}));
    let quantity = |sku: &str, location: &str, expected: i64, on_hand: i64| {
        let stock = json!({"location": location, "expected": expected, "on_hand": on_hand});
        edit(json!({"sku": sku, "stock": stock}))
    };
    shop.post("/v1/stock/S/adjustments", json!({"delta": -1}))
        .await;
    let saved = quantity("S", "default", 4, 8).ok().await;
    assert_eq!(
        shop.visit(TEE).read_json().await["version"],
        saved["version"]
    );
    edit(json!({"sku": "S", "regular_price": 1})).ok().await;
    quantity("S", "berlin", 0, 1).ok().await;
    quantity("M", "default", 5, 6).ok().await;
    quantity("S", "default", 8, 8).ok().await;
    let before = shop.get(DETAILS).await;
    let told = quantity("S", "default", 8, 9).refused(412, "precondition-failed");
    assert_eq!(told.await["current_version"], before["version"]);
    assert_eq!(shop.get(DETAILS).await, before);
}

async fn stock_and_private_fields_need_their_scopes(shop: Shop) {
    let ids = create_tee(&shop).await;
    let world = &shop.world;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let count = json!({"id": ids[0], "stock": {"on_hand": 1, "expected": 5}});
    for (method, path, body) in [
        (
            Method::POST,
            "/v1/products",
            new_product("cap", &[size("CAP")]),
        ),
        (Method::PUT, TEE, json!({"variants": [count]})),
        (Method::PATCH, &variant_path(&ids[0]), count),
    ] {
        let request = world.overwrite(method, path).bearer_auth(&writer);
        let refused = request.json(&body).fetch().refused(403, "forbidden");
        assert_eq!(refused.await["scope"], "stock:write");
    }

    let page = world.get_as(&writer, DETAILS).fetch().ok().await;
    let variant = &page["variants"][0];
    assert_eq!(variant["cost"], 7);
    assert_eq!(variant["private_attributes"]["supplier"], "Acme");
    assert_eq!(variant.get("locations"), None);
    let reader = world.key(&[Scope::CatalogRead, Scope::StockRead]).await;
    for request in [world.visit(DETAILS), world.get_as(&reader, DETAILS)] {
        problem(request.fetch().await, "forbidden").await;
    }
    assert_lacks(&world.get_as(&shop.key, TEE).read_text().await, "on_hand");
    let plain = world.get_as(&reader, TEE).fetch().ok().await.to_string();
    for private in ["cost", "supplier", "on_hand"] {
        assert_lacks(&plain, private);
    }
}

async fn only_one_of_several_clients_gets_a_slug(shop: Shop) {
    create_tee(&shop).await;
    let responses =
        join_all(["A", "B", "C", "D"].map(|sku| create_in_one_size(&shop, "cap", sku))).await;
    let mut statuses: Vec<_> = responses.iter().map(Response::status).collect();
    statuses.sort();
    assert_eq!(statuses, [201, 409, 409, 409]);

    let keyed = ["E", "F", "G", "H"].map(|sku| {
        let request = shop.request(Method::POST, "/v1/products");
        let request = request.header("idempotency-key", sku);
        request.json(&new_product("hat", &[size(sku)])).fetch()
    });
    let responses = join_all(keyed).await;
    let mut statuses: Vec<_> = responses.iter().map(Response::status).collect();
    statuses.sort();
    assert_eq!(statuses, [201, 409, 409, 409]);
}

async fn a_variant_cannot_move_to_another_product(shop: Shop) {
    create_tee(&shop).await;
    let cap = create_in_one_size(&shop, "cap", "CAP").created().await;
    let id = &cap["variants"][0]["id"];
    let taken = save(&shop, json!({"variants": [{"id": id, "version": 1}]}));
    taken.invalid_at("/variants/0/id").await;
    let removed = save(&shop, json!({"remove_variants": [id]}));
    removed.invalid_at("/remove_variants/0").await;
}

async fn a_bundle_follows_its_renamed_components(shop: Shop) {
    create_tee(&shop).await;
    let parts = |skus: [&str; 2]| json!(skus.map(|sku| json!({"sku": sku, "quantity": 1})));
    let set = json!({"sku": "SET", "position": 0, "regular_price": 3000, "components": parts(["S", "M"])});
    let saved = save(&shop, json!({"variants": [set]})).ok().await;
    let rename = |at: usize, sku: &str| json!({"id": saved["variants"][at]["id"], "sku": sku});
    let body = json!({"variants": [rename(0, "SET2"), rename(1, "S2"), rename(2, "M2")]});
    let renamed = save(&shop, body).ok().await;
    assert_eq!(renamed["variants"][0]["components"], parts(["S2", "M2"]));
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
    assert_eq!(delete_tee(&shop, "*").await.status(), 204);
}

async fn variants_share_an_image(shop: Shop) {
    let ids = create_tee(&shop).await;
    let image = upload_photo(&shop, &ids[0]).await;
    let body = json!({"variants": [{"id": ids[1], "image_ids": [image]}]});
    let saved = save(&shop, body.clone()).ok().await;
    assert_eq!(each(&saved["images"], "/id"), json!([image]));
    let shown = each(&saved["variants"], "/image_ids");
    assert_eq!(shown, json!([[image], [image]]));
    assert_eq!(save(&shop, body).ok().await, saved);
}

async fn a_product_is_deleted_completely_or_not_at_all(shop: Shop) {
    let ids = create_tee(&shop).await;
    let enable = json!({"variants": [{"sku": "M", "enabled": true}]});
    save(&shop, enable).ok().await;
    let cart = reserve(&shop, "M").await;
    let before = shop.get(DETAILS).await;
    let tag = read_tag(&shop, TEE).await;
    let unconditional = shop.request(Method::DELETE, TEE).fetch();
    unconditional.refused(428, "precondition-required").await;
    let reserved = delete_tee(&shop, &tag).refused(409, "stock-reserved").await;
    assert_eq!(reserved["sku"], "M");
    assert_eq!(shop.get(DETAILS).await, before);

    let release = shop.request(Method::POST, &format!("{cart}/release"));
    release.fetch().ok().await;
    assert_eq!(shop.visit(TEE).status().await, 200);
    assert_eq!(delete_tee(&shop, &tag).await.status(), 204);
    for path in [TEE, &variant_path(&ids[0]), "/v1/stock/S", "/v1/stock/M"] {
        assert_eq!(shop.request(Method::GET, path).status().await, 404);
    }
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
}

async fn a_deletion_fails_after_any_unseen_change(shop: Shop) {
    let ids = create_tee(&shop).await;
    for change in [
        json!({"description": "Soft."}),
        json!({"variants": [{"sku": "M", "regular_price": 2100}]}),
        json!({"variants": [size("L")]}),
        json!({"remove_variants": [ids[1]]}),
    ] {
        let seen = read_tag(&shop, TEE).await;
        save(&shop, change).ok().await;
        delete_tee(&shop, &seen)
            .refused(412, "precondition-failed")
            .await;
    }
    let seen = read_tag(&shop, TEE).await;
    upload_photo(&shop, &ids[0]).await;
    delete_tee(&shop, &seen)
        .refused(412, "precondition-failed")
        .await;

    // The stock is not part of the version.
    let seen = read_tag(&shop, TEE).await;
    shop.send(
        Method::POST,
        "/v1/stock/S/adjustments",
        json!({"delta": -5}),
    )
    .ok()
    .await;
    assert_eq!(delete_tee(&shop, &seen).await.status(), 204);
}

async fn the_feed_has_one_entry_for_a_save_and_one_for_a_deletion(shop: Shop) {
    create_tee(&shop).await;
    let changes = async |after: &str| {
        let path = format!("/v1/changes?topic=product&wait_seconds=0&after={after}");
        shop.get(&path).await
    };
    let start = changes("now").await;
    let variants = json!([{"sku": "S", "cost": 8}, {"sku": "M", "cost": 9}]);
    let body = json!({"slug": "top", "variants": variants});
    let saved = save(&shop, body).ok().await;
    // An old slug still names its product.
    assert_eq!(delete_tee(&shop, "*").await.status(), 204);
    let entries = async || {
        let page = changes(start["next_cursor"].as_str().unwrap()).await;
        // On PostgreSQL, `now` can be before a change that has just been committed.
        let items = page["items"].as_array().unwrap().iter();
        let later = items.filter(|entry| entry["kind"] != "created");
        later.cloned().collect::<Value>()
    };
    let has_both = async || entries().await[1].is_object();
    eventually("the feed has the deletion", SOON, has_both).await;
    let entries = entries().await;
    for (pointer, expected) in [
        ("/key", json!([saved["id"], saved["id"]])),
        ("/kind", json!(["updated", "deleted"])),
        ("/slug", json!(["top", "top"])),
        ("/former_slug", json!(["tee", null])),
    ] {
        assert_eq!(each(&entries, pointer), expected, "{pointer}");
    }
}
