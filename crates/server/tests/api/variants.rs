//! The variants of a product: on its page, on their own, and hidden from shoppers.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Pending as _, assert_contains, assert_lacks, eventually, id_of, on_both_databases,
};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{SOON, assert_problems, each, header, merged, product};

on_both_databases! {
    a_page_has_the_enabled_variants_in_order
    a_new_size_is_an_option_and_has_the_description_of_its_product
    a_flat_product_has_a_page_and_can_be_featured
    a_stock_level_outdates_pages_but_no_list
    products_and_variants_are_listed_in_pages
    a_variant_is_changed_and_deleted_on_its_own
    a_disabled_variant_does_not_exist_for_shoppers
    a_product_without_an_enabled_variant_is_hidden
    a_product_can_have_2048_variants
}

const TEE: &str = "/v1/products/футболка";
const PHOTO: &[u8] = include_bytes!("../../../../docs/images/demo-product.jpg");

fn size(size: &str) -> Value {
    json!({"sku": size, "options": {"Size": size, "Color": "Moss"}, "regular_price": 4999})
}

/// Creates a shirt in the sizes S, M and L, of which M is disabled, and a cap and a draft. Returns
/// the shirt.
async fn create_products(shop: &Shop) -> Value {
    let tee = json!({
        "name": "Tee", "slug": "футболка", "description": "Soft cotton.", "status": "active", "categories": ["lamps"],
        "currency": "EUR", "options": [{"name": "Size", "values": ["S", "M", "L"]}],
        "variants": [
            merged(size("L"), &json!({"position": 3})),
            merged(size("S"), &json!({"position": 1})),
            merged(size("M"), &json!({"position": 2, "enabled": false})),
        ],
    });
    let tee = shop.create_product(tee).await;
    for (sku, slug, status) in [("CAP", "cap", "active"), ("XS", "draft", "draft")] {
        let body = merged(product(sku, status), &json!({"slug": slug}));
        shop.create_product(body).await;
    }
    tee
}

/// Returns the path of one of a product's variants.
fn variant_path(product: &Value, at: usize) -> String {
    format!("/v1/variants/{}", id_of(&product["variants"][at]))
}

async fn receive(shop: &Shop, sku: &str) {
    shop.send(
        Method::POST,
        &format!("/v1/stock/{sku}/adjustments"),
        json!({"delta": 2}),
    )
    .ok()
    .await;
}

async fn a_page_has_the_enabled_variants_in_order(shop: Shop) {
    let tee = create_products(&shop).await;
    let world = &shop.world;
    let key = &shop.key;
    receive(&shop, "L").await;
    let low = world.request(Method::PATCH, "/v1/stock/L").bearer_auth(key);
    low.json(&json!({"low_stock": 2})).fetch().ok().await;
    let all = world.get_as(key, TEE).fetch().ok().await;
    assert_eq!(all["options"][0]["values"], json!(["S", "M", "L"]));
    let page = world.json(TEE).await;
    let options =
        json!([{"name": "Size", "values": ["S", "L"]}, {"name": "Color", "values": ["Moss"]}]);
    assert_eq!(page["options"], options);
    assert_eq!(page["availability"], "low");
    assert_eq!(
        each(&page["variants"], "/availability"),
        json!(["sold_out", "low"])
    );
    for slug in ["draft", "none", "a%00"] {
        let request = world.visit(&format!("/v1/products/{slug}"));
        request.fetch().refused(404, "not-found").await;
    }

    let offers = world.visit("/v1/availability?sku=S&sku=M&sku=NONE&sku=L");
    let offer = |at: usize, level: &str| {
        let variant = &tee["variants"][at];
        json!({
            "sku": variant["sku"], "variant_id": variant["id"], "options": variant["options"], "availability": level,
            "product": {"id": tee["id"], "slug": "футболка", "name": "Tee", "status": "active"},
            "price": {"amount": 4999, "decimal": "49.99", "currency": "EUR"},
        })
    };
    assert_eq!(
        offers.fetch().ok().await["items"],
        json!([offer(0, "sold_out"), offer(2, "low")])
    );
    let too_many = world.visit(&format!("/v1/availability?{}", "sku=S&".repeat(101)));
    too_many.fetch().refused(400, "bad-request").await;
}

async fn a_new_size_is_an_option_and_has_the_description_of_its_product(shop: Shop) {
    create_products(&shop).await;
    shop.json(TEE).await;
    let addition = json!({"variants": [size("XL")]});
    shop.patch(TEE, addition).await;
    let page = shop.json(TEE).await;
    assert_eq!(each(&page["variants"], "/sku"), json!(["S", "L", "XL"]));
    assert_eq!(page["options"][0]["values"], json!(["S", "L", "XL"]));
    assert_eq!(page["description"], "Soft cotton.");
    let found = shop.get("/v1/search?q=cotton&attribute=size:xl").await;
    assert_eq!(each(&found["items"], "/variant/sku"), json!(["XL"]));
}

async fn a_flat_product_has_a_page_and_can_be_featured(shop: Shop) {
    create_products(&shop).await;
    let lamp = json!({"name": "Desk lamp", "sku": "LAMP-1", "regular_price": 4900, "status": "active", "categories": ["lamps"]});
    let lamp = shop.create_product(lamp).await;
    let page = shop.json("/v1/products/desk-lamp").await;
    assert_eq!(page["id"], lamp["id"]);
    assert_eq!(each(&page["variants"], "/sku"), json!(["LAMP-1"]));
    assert_eq!(each(&page["breadcrumbs"], "/key"), json!(["lamps"]));

    shop.world.product(&shop.key, "NEWER", "active").await;
    let featured = json!({"featured": [lamp["id"]]});
    shop.patch("/v1/categories/lamps", featured).await;
    let search = shop.request(Method::GET, "/v1/search?category=lamps&sort=featured");
    assert_eq!(search.fetch().ok().await["items"][0]["id"], lamp["id"]);
}

async fn a_stock_level_outdates_pages_but_no_list(shop: Shop) {
    create_products(&shop).await;
    // The request reads the feed first.
    let get = |path| {
        shop.visit(path)
            .header("cache-control", "no-cache, stale-if-error=0")
    };
    let is_hit = async |path| header(&get(path).fetch().await, "cache-status") == "stanchion; hit";
    for path in [TEE, "/v1/products"] {
        eventually("it is cached", SOON, || is_hit(path)).await;
    }
    receive(&shop, "S").await;
    assert_eq!(get(TEE).read_json().await["availability"], "in_stock");
    assert!(is_hit("/v1/products").await);
}

async fn products_and_variants_are_listed_in_pages(shop: Shop) {
    create_products(&shop).await;
    let world = &shop.world;
    let key = &shop.key;
    let all = world.get_as(key, "/v1/products?details=true");
    let all = all.fetch().ok().await;
    assert_eq!(
        each(&all["items"], "/slug"),
        json!(["draft", "cap", "футболка"])
    );
    let sizes = each(&all["items"][2]["variants"], "/sku");
    assert_eq!(sizes, json!(["S", "M", "L"]));
    let public = Value::from(world.items("/v1/products?limit=1").await);
    assert_eq!(each(&public, "/slug"), json!(["cap", "футболка"]));
    assert_eq!(each(&public, "/variant_count"), json!([1, 2]));

    let all = world.get_as(key, "/v1/variants").fetch().ok().await;
    assert_eq!(
        each(&all["items"], "/sku"),
        json!(["CAP", "L", "M", "S", "XS"])
    );
    let public = Value::from(world.items("/v1/variants?limit=1").await);
    assert_eq!(each(&public, "/sku"), json!(["CAP", "L", "S"]));
    assert_eq!(
        each(&public, "/product/slug"),
        json!(["cap", "футболка", "футболка"])
    );
}

async fn a_variant_is_changed_and_deleted_on_its_own(shop: Shop) {
    let tee = create_products(&shop).await;
    let [small, medium, large] = [0, 1, 2].map(|at| variant_path(&tee, at));
    let barcode = json!({"barcode": "4006381333931"});
    let changed = shop.patch(&small, barcode).await;
    assert_eq!(changed["version"], 2);
    let found = shop.world.items("/v1/variants?barcode=4006381333931").await;
    assert_eq!(each(&found.into(), "/sku"), json!(["S"]));

    let patch = |body: Value| shop.overwrite(Method::PATCH, &small).json(&body);
    let unconditional = shop.request(Method::DELETE, &small);
    assert_problems(vec![
        (
            patch(json!({"options": {"Size": "L"}})),
            409,
            "options-taken",
        ),
        (patch(json!({"sku": "CAP"})), 409, "sku-taken"),
        (patch(json!({"name": "Top"})), 422, "validation"),
        (unconditional, 428, "precondition-required"),
    ])
    .await;

    for path in [&medium, &large] {
        assert_eq!(shop.overwrite(Method::DELETE, path).status().await, 204);
        assert_eq!(shop.request(Method::GET, path).status().await, 404);
    }
    let last = shop.overwrite(Method::DELETE, &small);
    last.fetch().invalid_at("/variants").await;
    let page = shop.json(TEE).await;
    assert_eq!(page["options"][0]["values"], json!(["S"]));
}

/// Turns the size M into a secret with units and a photo, and gives S a cost. Returns the texts
/// that would reveal any of this.
async fn add_secrets(shop: &Shop, tee: &Value) -> Vec<String> {
    let id = id_of(&tee["variants"][1]);
    let variants = json!([
        {"sku": "S", "cost": 2150},
        {"id": id, "sku": "PROTOTYPE", "options": {"Color": "Ultraviolet"}, "stock": {"on_hand": 5}},
    ]);
    shop.patch(TEE, json!({"variants": variants})).await;
    let upload = shop.request(Method::POST, &format!("{TEE}/images?variant={id}"));
    let upload = upload.header("content-type", "image/jpeg").body(PHOTO);
    let accepted = upload.read_json().await;
    let image = accepted["image_id"].as_str().unwrap();
    let hidden = shop.visit(&format!("/v1/images/{image}"));
    hidden.fetch().refused(404, "not-found").await;
    let secrets = ["prototype", "ultraviolet", "\"cost\"", id, image];
    secrets.map(str::to_owned).into()
}

async fn a_disabled_variant_does_not_exist_for_shoppers(shop: Shop) {
    let tee = create_products(&shop).await;
    let world = &shop.world;
    let reader = world.key(&[Scope::CatalogRead, Scope::ChangesRead]).await;
    let now = world.get_as(&reader, "/v1/changes?after=now").read_json();
    let cursor = now.await["next_cursor"].take();
    let secrets = add_secrets(&shop, &tee).await;
    let own = world.get_as(&shop.key, TEE).read_text().await;
    for secret in &secrets {
        assert_contains(&own.to_lowercase(), secret);
    }
    let id = id_of(&tee);
    for path in [
        TEE,
        &format!("/v1/products/{id}"),
        "/v1/products/cap/related",
        "/v1/products",
        "/v1/variants",
        &variant_path(&tee, 0),
        "/v1/search?facet=*",
        "/v1/availability?sku=S&sku=PROTOTYPE&details=true",
        "/v1/catalog/export?complete=true",
        &format!("/v1/changes?after={}", cursor.as_str().unwrap()),
    ] {
        // The editor reads first, so that a cache would have its response.
        world.get_as(&shop.key, path).read_text().await;
        let read = async || world.get_as(&reader, path).read_text().await;
        eventually(path, SOON, async || read().await.contains(id)).await;
        let text = read().await.to_lowercase();
        for secret in &secrets {
            assert_lacks(&text, secret);
        }
    }
    let export = world.get_as(&reader, "/v1/catalog/export").read_text();
    let export = export.await.to_lowercase();
    assert_contains(&export, "soft cotton");
    for secret in &secrets {
        assert_lacks(&export, secret);
    }
    check_that_filters_miss_the_secret(&shop, &tee).await;

    let seller = world.key(&[Scope::StockWrite]).await;
    let cart = json!({"lines": [{"sku": "PROTOTYPE", "quantity": 1}]});
    for (key, reason) in [(&shop.key, "not_for_sale"), (&seller, "unknown_sku")] {
        let reserve = world.post_as(key, "/v1/reservations").json(&cart);
        let refused = reserve.fetch().refused(409, "insufficient-stock").await;
        assert_eq!(refused["lines"][0]["reason"], reason);
    }
}

async fn check_that_filters_miss_the_secret(shop: &Shop, tee: &Value) {
    for path in [
        "/v1/products?sku=PROTOTYPE",
        "/v1/variants?sku=PROTOTYPE",
        "/v1/search?sku=PROTOTYPE",
        "/v1/search?q=ultraviolet",
        "/v1/search?attribute=color:ultraviolet",
    ] {
        let page = shop.json(path).await;
        assert_eq!(page["items"], json!([]), "{path}");
    }
    let alone = shop.visit(&variant_path(tee, 1));
    alone.fetch().refused(404, "not-found").await;
}

async fn a_product_without_an_enabled_variant_is_hidden(shop: Shop) {
    create_products(&shop).await;
    const CAP: &str = "/v1/products/cap";
    for (enabled, status) in [(false, 404), (true, 200)] {
        shop.patch(CAP, json!({"enabled": enabled})).await;
        assert_eq!(shop.visit(CAP).status().await, status);
        let list = shop.visit("/v1/products?slug=cap");
        let list = list.header("cache-control", "no-cache").read_json().await;
        assert_eq!(list["items"][0].is_object(), enabled);
    }
}

async fn a_product_can_have_2048_variants(shop: Shop) {
    create_products(&shop).await;
    const RUG: &str = "/v1/products/rug";
    let variants: Value = (0..2_048).map(|n| size(&format!("R{n}"))).collect();
    let rug = json!({"name": "Rug", "status": "active", "variants": variants});
    let rug = shop.create_product(rug).await;
    let one_more = shop.send(Method::PATCH, RUG, json!({"variants": [size("MORE")]}));
    one_more.refused(409, "too-many-variants").await;

    let last = format!("/v1/variants/{}", id_of(&rug["variants"][2_047]));
    shop.patch(&last, json!({"regular_price": 100})).await;
    let page = shop.json(RUG).await;
    let mut versions = vec![1; 2_047];
    versions.push(2);
    assert_eq!(each(&page["variants"], "/version"), json!(versions));
    for path in ["/v1/products?slug=rug", "/v1/search?slug=rug"] {
        let found = shop.get(path).await;
        assert_eq!(each(&found["items"], "/variant_count"), json!([2_048]));
    }
    let cheap = shop.get("/v1/search?price_max=100").await;
    assert_eq!(each(&cheap["items"], "/variant/sku"), json!(["R2047"]));

    // One request does not pass over all these hidden variants.
    shop.patch(RUG, json!({"status": "draft"})).await;
    let first = shop.json("/v1/variants").await;
    assert_eq!(each(&first["items"], "/sku"), json!(["CAP", "L"]));
    let public = Value::from(shop.world.items("/v1/variants?limit=50").await);
    assert_eq!(each(&public, "/sku"), json!(["CAP", "L", "S"]));
    assert_eq!(shop.overwrite(Method::DELETE, RUG).status().await, 204);
    assert_eq!(shop.visit(&last).status().await, 404);
}
