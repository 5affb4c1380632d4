//! Saving and deleting a product with all its variants.

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_testkit::eventually;
use stanchion_web::auth::Scope;

use crate::groups::each;
use crate::world::{Fetch as _, FromWorld, Pending as _, SOON, World, id_of, merged, problem};

on_both_databases! {
    a_save_changes_only_what_it_mentions
    a_failed_save_changes_nothing
    all_invalid_fields_are_named_at_their_place
    a_quantity_cannot_undo_a_sale
    stock_and_private_fields_need_their_scopes
    only_one_of_several_clients_creates_a_group
    a_product_without_a_slug_joins_with_its_version
    a_bundle_follows_its_renamed_components
    a_copy_of_a_pending_image_gets_its_own_job
    a_group_is_deleted_completely_or_not_at_all
    the_feed_announces_each_variant_of_a_save_and_of_a_deletion
}

const TEE: &str = "/v1/groups/tee";

/// A server with a shirt in the sizes S and M, with 5 units each. M is a draft.
struct Shop {
    world: World,
    key: String,
    ids: Value,
}

fn shared() -> Value {
    json!({"name": "Tee", "category": "tops", "status": "active", "options": ["size"], "regular_price": 1900, "currency": "EUR"})
}

fn size(size: &str, more: &Value) -> Value {
    let product = merged(json!({"sku": size, "attributes": {"size": size}}), more);
    json!({"product": product, "stock": {"on_hand": 5, "expected": 0}})
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        let small = json!({"position": 1, "cost": 7, "private_attributes": {"supplier": "Acme"}});
        let medium = json!({"position": 2, "status": "draft", "weight_grams": 180});
        let body = json!({"shared": shared(), "variants": [size("S", &small), size("M", &medium)]});
        let create = world.request(Method::PUT, TEE).bearer_auth(&key);
        let group = create.json(&body).fetch().created().await;
        let ids = each(&group["variants"], "/product/id");
        Self { world, key, ids }
    }
}

impl Shop {
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.world.request(method, path).bearer_auth(&self.key)
    }

    async fn read(&self) -> Value {
        let path = format!("{TEE}?details=true");
        self.request(Method::GET, &path).fetch().ok().await
    }

    /// Saves on top of the present revision.
    async fn save(&self, body: Value) -> Response {
        let revision = self.read().await["revision"].to_string();
        let request = self.request(Method::PUT, TEE).header("if-match", revision);
        request.json(&body).fetch().await
    }

    async fn reserve(&self, sku: &str) -> String {
        let lines = json!({"lines": [{"sku": sku, "quantity": 2}]});
        let request = self.request(Method::POST, "/v1/reservations").json(&lines);
        format!(
            "/v1/reservations/{}",
            id_of(&request.fetch().created().await)
        )
    }

    async fn post(&self, path: String) {
        self.request(Method::POST, &path).fetch().ok().await;
    }
}

async fn a_save_changes_only_what_it_mentions(shop: Shop) {
    let small = format!("/v1/products/{}", shop.ids[0].as_str().unwrap());
    for path in [TEE, &small] {
        assert_eq!(shop.world.get(path).read_json().await["name"], "Tee");
    }
    let large = size(
        "L",
        &merged(shared(), &json!({"position": 3, "name": "Top"})),
    );
    let renamed = json!({"id": shop.ids[0], "product": {"sku": "TOP-S"}});
    let body = json!({"shared": {"name": "Top"}, "variants": [large, renamed]});
    let saved = shop.save(body).ok().await;
    assert_eq!(saved, shop.read().await);
    for (pointer, expected) in [
        ("/product/name", json!(["Top", "Top", "Top"])),
        ("/product/sku", json!(["TOP-S", "M", "L"])),
        ("/product/status", json!(["active", "draft", "active"])),
        ("/product/weight_grams", json!([null, 180, null])),
        ("/product/cost", json!([7, null, null])),
        (
            "/product/private_attributes/supplier",
            json!(["Acme", null, null]),
        ),
        ("/product/version", json!([2, 2, 1])),
        ("/stock/0/on_hand", json!([5, 5, 5])),
    ] {
        let variants = saved["variants"].as_array().unwrap().iter();
        let values: Value = variants
            .map(|variant| variant.pointer(pointer).cloned())
            .collect();
        assert_eq!(values, expected, "{pointer}");
    }
    // Only a group may be stale for anonymous callers, unless they refuse that.
    let fresh = shop.world.get(TEE).header("cache-control", "no-cache");
    for request in [shop.world.get(&small), fresh] {
        assert_eq!(request.read_json().await["name"], "Top");
    }
    assert_eq!(shop.save(json!({})).ok().await, saved);

    let body = json!({"shared": {"slug": "top"}, "remove": [shop.ids[1]]});
    let moved = shop.save(body).ok().await;
    let skus = each(&moved["variants"], "/product/sku");
    assert_eq!(skus, json!(["TOP-S", "L"]));
    assert_eq!(shop.request(Method::GET, TEE).status().await, 301);
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
}

async fn a_failed_save_changes_nothing(shop: Shop) {
    shop.world.product(&shop.key, "LAMP", "active").await;
    let cap = json!({"shared": shared(), "variants": [size("CAP", &json!({}))]});
    let create = |path| shop.request(Method::PUT, path).json(&cap);
    create("/v1/groups/cap").fetch().created().await;
    shop.reserve("S").await;
    let before = shop.read().await;
    let elsewhere = json!({"on_hand": 1, "expected": 0, "location": "moon"});
    for (last, name) in [
        (size("LAMP", &json!({})), "sku-taken"),
        (size("S", &json!({"sku": "S2"})), "options-taken"),
        (
            json!({"id": shop.ids[0], "product": {"sku": "S2"}}),
            "stock-reserved",
        ),
        (
            json!({"id": shop.ids[0], "stock": elsewhere}),
            "unknown-location",
        ),
        (
            json!({"id": shop.ids[0], "copy_images": [shop.ids[0]]}),
            "validation",
        ),
        (
            json!({"id": shop.ids[0], "version": 9}),
            "precondition-failed",
        ),
    ] {
        let shared = merged(shared(), &json!({"name": "Top"}));
        let variants = json!([size("L", &json!({})), last]);
        let body = json!({"shared": shared, "variants": variants, "remove": [shop.ids[1]]});
        problem(shop.save(body).await, name).await;
        assert_eq!(shop.read().await, before, "{name}");
    }
    let merge = shop.save(json!({"shared": {"slug": "cap"}}));
    merge.invalid_at("/shared/slug").await;
    let emptied = shop.save(json!({"remove": shop.ids}));
    emptied.invalid_at("/variants").await;
    problem(create(TEE).fetch().await, "precondition-required").await;
    let stale = create(TEE).header("if-match", "\"old\"");
    problem(stale.fetch().await, "precondition-failed").await;
    let missing = create("/v1/groups/none").header("if-match", "*");
    problem(missing.fetch().await, "not-found").await;
    assert_eq!(shop.read().await, before);
}

async fn all_invalid_fields_are_named_at_their_place(shop: Shop) {
    let variants = json!([
        {"id": shop.ids[0], "product": {"barcode": "1", "regular_price": 1}},
        {"id": shop.ids[1], "product": {"regular_price": -1}},
    ]);
    let body = json!({"shared": {"currency": "EURO"}, "variants": variants});
    let told = problem(shop.save(body).await, "validation").await;
    let expected = [
        "/shared/currency",
        "/variants/0/product/barcode",
        "/variants/1/product/regular_price",
    ];
    assert_eq!(each(&told["errors"], "/pointer"), json!(expected));
}

async fn a_quantity_cannot_undo_a_sale(shop: Shop) {
    let count = |on_hand: i64, expected: i64| {
        let stock = json!({"on_hand": on_hand, "expected": expected});
        shop.save(
            json!({"shared": {"name": "Top"}, "variants": [{"id": shop.ids[0], "stock": stock}]}),
        )
    };
    let cart = shop.reserve("S").await;
    let fulfill = shop.request(Method::POST, &format!("{cart}/fulfill"));
    fulfill.header("idempotency-key", "1").fetch().ok().await;
    let told = count(8, 5).refused(409, "stock-changed").await;
    assert_eq!(told["stock"], json!([{"sku": "S", "on_hand": 3}]));
    assert_eq!(shop.read().await["name"], "Tee");
    let saved = count(6, 3).ok().await;
    let level = json!([{"location": "default", "on_hand": 6, "reserved": 0}]);
    assert_eq!(saved["variants"][0]["stock"], level);
    // A cart does not keep the merchant from reporting a loss.
    shop.reserve("S").await;
    let saved = count(1, 6).ok().await;
    assert_eq!(saved["variants"][0]["stock"][0]["on_hand"], 1);
}

async fn stock_and_private_fields_need_their_scopes(shop: Shop) {
    let world = &shop.world;
    let details = format!("{TEE}?details=true");
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let body = json!({"variants": [{"id": shop.ids[0], "stock": {"on_hand": 1, "expected": 5}}]});
    let count = world.request(Method::PUT, TEE).header("if-match", "*");
    let refused = count.bearer_auth(&writer).json(&body).fetch().await;
    assert_eq!(problem(refused, "forbidden").await["scope"], "stock:write");

    let group = world.get_as(&writer, &details).fetch().ok().await;
    let variant = &group["variants"][0];
    assert_eq!(variant["product"]["cost"], 7);
    assert_eq!(variant["product"]["private_attributes"]["supplier"], "Acme");
    assert_eq!(variant.get("stock"), None);
    let reader = world.key(&[Scope::CatalogRead, Scope::StockRead]).await;
    for request in [world.get(&details), world.get_as(&reader, &details)] {
        problem(request.fetch().await, "forbidden").await;
    }
    let plain = world.get_as(&shop.key, TEE).read_text().await;
    for private in ["cost", "supplier", "on_hand"] {
        assert!(!plain.contains(private), "{plain}");
    }
}

async fn only_one_of_several_clients_creates_a_group(shop: Shop) {
    let create = |name| {
        let body = json!({"shared": shared(), "variants": [size(name, &json!({}))]});
        let request = shop.request(Method::PUT, "/v1/groups/cap");
        request.json(&body).status()
    };
    let mut statuses = join_all(["A", "B", "C", "D"].map(create)).await;
    statuses.sort();
    assert_eq!(statuses, [201, 428, 428, 428]);
}

async fn a_product_without_a_slug_joins_with_its_version(shop: Shop) {
    let (lamp, _) = shop.world.product(&shop.key, "LAMP", "active").await;
    let join = |variant: Value| {
        let request = shop.request(Method::PUT, "/v1/groups/lamp");
        request.json(&json!({"variants": [variant]})).fetch()
    };
    for variant in [
        json!({"id": lamp["id"]}),
        json!({"id": shop.ids[0], "version": 1}),
    ] {
        join(variant).invalid_at("/variants/0/id").await;
    }
    let stale = join(json!({"id": lamp["id"], "version": 2}));
    stale.refused(412, "precondition-failed").await;
    let group = join(json!({"id": lamp["id"], "version": 1}));
    assert_eq!(
        group.created().await["variants"][0]["product"]["id"],
        lamp["id"]
    );
}

async fn a_bundle_follows_its_renamed_components(shop: Shop) {
    let parts = |skus: [&str; 2]| json!(skus.map(|sku| json!({"sku": sku, "quantity": 1})));
    let set = json!({"sku": "SET", "position": 0, "attributes": {"size": "both"}, "components": parts(["S", "M"])});
    let body = json!({"variants": [{"product": merged(shared(), &set)}]});
    let ids = each(&shop.save(body).ok().await["variants"], "/product/id");
    let rename = |at: usize, sku: &str| json!({"id": ids[at], "product": {"sku": sku}});
    let body = json!({"variants": [rename(0, "SET2"), rename(1, "S2"), rename(2, "M2")]});
    let saved = shop.save(body).ok().await;
    let components = &saved["variants"][0]["product"]["components"];
    assert_eq!(*components, parts(["S2", "M2"]));
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
    let delete = shop.request(Method::DELETE, TEE).header("if-match", "*");
    assert_eq!(delete.status().await, 204);
}

async fn a_copy_of_a_pending_image_gets_its_own_job(shop: Shop) {
    let photo = include_bytes!("../../../../docs/images/demo-product.jpg");
    let path = format!(
        "/v1/products/{}/images?alt=Front",
        shop.ids[0].as_str().unwrap()
    );
    let upload = shop
        .request(Method::POST, &path)
        .header("content-type", "image/jpeg");
    let image = upload.body(&photo[..]).read_json().await["image_id"].take();
    let copy = json!({"variants": [{"id": shop.ids[1], "copy_images": [image]}]});
    let saved = shop.save(copy.clone()).ok().await;
    let copied = &saved["variants"][1]["product"]["images"][0];
    assert_eq!(
        (&copied["alt"], &copied["state"]),
        (&json!("Front"), &json!("pending"))
    );
    let job = shop.request(Method::GET, &format!("/v1/jobs/{}", id_of(copied)));
    assert_eq!(job.fetch().ok().await["kind"], "image.render");
    let again = shop.save(copy).ok().await;
    let images = &again["variants"][1]["product"]["images"];
    assert_eq!(each(images, "/id"), json!([copied["id"]]));
}

async fn a_group_is_deleted_completely_or_not_at_all(shop: Shop) {
    let activate = json!({"shared": {"status": "active"}});
    shop.save(activate).ok().await;
    let cart = shop.reserve("M").await;
    let before = shop.read().await;
    let delete = || shop.request(Method::DELETE, TEE);
    let current = || delete().header("if-match", before["revision"].to_string());
    problem(delete().fetch().await, "precondition-required").await;
    assert_eq!(
        problem(current().fetch().await, "stock-reserved").await["sku"],
        "M"
    );
    assert_eq!(shop.read().await, before);

    shop.post(format!("{cart}/release")).await;
    assert_eq!(shop.world.get(TEE).status().await, 200);
    assert_eq!(current().status().await, 204);
    for path in [TEE, "/v1/stock/S", "/v1/stock/M"] {
        assert_eq!(shop.request(Method::GET, path).status().await, 404);
    }
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
}

async fn the_feed_announces_each_variant_of_a_save_and_of_a_deletion(shop: Shop) {
    let changes = async |after: &str| {
        let path = format!("/v1/changes?topic=product&wait_seconds=0&after={after}");
        shop.request(Method::GET, &path).fetch().ok().await
    };
    let start = changes("now").await;
    shop.save(json!({"shared": {"name": "Top"}})).ok().await;
    let delete = shop.request(Method::DELETE, TEE).header("if-match", "*");
    assert_eq!(delete.status().await, 204);
    let has_all = async || {
        let page = changes(start["next_cursor"].as_str().unwrap()).await;
        let items = page["items"].as_array().unwrap();
        let has = |id: &Value, kind: &str| {
            items
                .iter()
                .any(|change| change["key"] == *id && change["kind"] == kind)
        };
        let mut ids = shop.ids.as_array().unwrap().iter();
        ids.all(|id| has(id, "updated") && has(id, "deleted"))
    };
    eventually("both variants were updated and deleted", SOON, has_all).await;
}
