//! Regular prices, sales, costs and the shop's currency.

use std::time::Duration;

use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::world::{World, header, merged, product};

on_both_databases! {
    a_rise_during_a_sale_outlasts_the_sale
    a_patch_merges_a_sale_and_a_put_replaces_it
    a_different_price_starts_a_new_sale_on_every_route
    the_price_can_be_sent_back_but_not_changed
    a_scheduled_sale_and_the_cost_reach_only_writers
    checkout_knows_a_sale_before_the_pages_do
    the_shop_has_one_currency
}

const PAGE: &str = "/v1/products/lamp";
/// Starts all sales just after their last write, as if the time had come.
const START_SALES: &str = "UPDATE stanchion_catalog.variants SET sale_starts_at = updated_at + $1";

/// A lamp with a regular price of 49.99, and a key that can change it.
struct Lamp<'a> {
    world: &'a World,
    key: String,
    /// Path of its variant.
    path: String,
}

impl<'a> Lamp<'a> {
    async fn new(world: &'a World, fields: Value) -> Self {
        let key = world.key(&[Scope::CatalogWrite]).await;
        let body = merged(product("LAMP", "active"), &json!({"slug": "lamp"}));
        let create = world.post_as(&key, "/v1/products");
        let made = create.json(&merged(body, &fields)).fetch().created().await;
        let path = format!("/v1/variants/{}", id_of(&made["variants"][0]));
        Self { world, key, path }
    }

    async fn read(&self) -> Value {
        self.world.get_as(&self.key, &self.path).fetch().ok().await
    }

    async fn write(&self, method: Method, body: Value) -> Response {
        let request = self.world.overwrite(method, &self.path);
        request.bearer_auth(&self.key).json(&body).fetch().await
    }
}

fn scheduled_sale() -> Value {
    json!({"price": 3737, "starts_at": "2100-01-01T00:00:00.000000Z", "ends_at": null})
}

async fn a_rise_during_a_sale_outlasts_the_sale(world: World) {
    let lamp = Lamp::new(&world, json!({"sale": {"price": 1900}})).await;
    let rise = lamp.write(Method::PATCH, json!({"regular_price": 5499}));
    let expected = json!({"amount": 1900, "decimal": "19.00", "currency": "EUR", "compare_at": {"amount": 5499, "decimal": "54.99"}});
    assert_eq!(rise.ok().await["price"], expected);
    let end = lamp.write(Method::PATCH, json!({"sale": null})).ok().await;
    let expected = json!({"amount": 5499, "decimal": "54.99", "currency": "EUR"});
    assert_eq!((&end["price"], end.get("sale")), (&expected, None));

    let path = format!("{}/prices", lamp.path);
    let history = world.get_as(&lamp.key, &path).fetch().ok().await;
    let page = world.json(PAGE).await;
    let expected = json!({"next_cursor": null, "items": [
        {"changed_at": page["updated_at"], "amount": 5499, "decimal": "54.99"},
        {"changed_at": page["created_at"], "amount": 1900, "decimal": "19.00"},
    ]});
    assert_eq!(history, expected);
    let forged = world.get_as(&lamp.key, &format!("{path}?cursor=1"));
    forged.fetch().refused(400, "invalid-cursor").await;
}

async fn a_patch_merges_a_sale_and_a_put_replaces_it(world: World) {
    let lamp = Lamp::new(&world, json!({"sale": scheduled_sale()})).await;
    for (method, amount) in [(Method::PATCH, 4999), (Method::PUT, 1900)] {
        let saved = lamp.write(method, json!({"sale": {"price": 1900}}));
        assert_eq!(saved.ok().await["price"]["amount"], amount);
    }
}

async fn a_different_price_starts_a_new_sale_on_every_route(world: World) {
    let lamp = Lamp::new(&world, json!({})).await;
    let sale = json!({"price": 1900, "starts_at": "2020-01-01T00:00:00Z", "ends_at": "2021-01-01T00:00:00Z"});
    let ended = json!({"sale": sale});
    let import = "/v1/catalog/import";
    let flat = r#"{"sku": "LAMP", "sale": {"price": PRICE}}"#;
    let nested = r#"{"variants": [{"sku": "LAMP", "sale": {"price": PRICE}}]}"#;
    // A `PUT` replaces the whole sale, so it removes the dates even if the price is the same.
    for (method, path, body, after_same_price) in [
        (Method::PATCH, lamp.path.as_str(), flat, 4999),
        (Method::PATCH, PAGE, flat, 4999),
        (Method::PATCH, PAGE, nested, 4999),
        (Method::POST, import, flat, 4999),
        (Method::POST, import, nested, 4999),
        (Method::PUT, lamp.path.as_str(), flat, 1900),
        (Method::PUT, PAGE, nested, 1900),
    ] {
        for (price, expected) in [("1900", after_same_price), ("1000", 1000)] {
            lamp.write(Method::PATCH, json!({"sale": null})).ok().await;
            lamp.write(Method::PATCH, ended.clone()).ok().await;
            let request = if method == Method::POST {
                world.post_as(&lamp.key, path)
            } else {
                let request = world.overwrite(method.clone(), path).bearer_auth(&lamp.key);
                request.header("content-type", "application/json")
            };
            let response = request.body(body.replace("PRICE", price)).read_text().await;
            let paid = &lamp.read().await["price"]["amount"];
            assert_eq!(*paid, expected, "{method} {path} {body}: {response}");
        }
    }
}

async fn the_price_can_be_sent_back_but_not_changed(world: World) {
    let lamp = Lamp::new(&world, json!({"sale": {"price": 1900}, "cost": 900})).await;
    let read = lamp.read().await;
    let saved = lamp.write(Method::PUT, read.clone()).ok().await;
    assert_eq!(merged(saved, &json!({"product": read["product"]})), read);
    let cheaper = json!({"price": {"amount": 1500, "currency": "EUR"}});
    let mut typed = read.clone();
    typed["price"]["decimal"] = json!("15.00");
    let mut foreign = merged(read.clone(), &json!({"currency": "EUR"}));
    foreign["price"]["currency"] = json!("USD");
    for (method, body) in [
        (Method::PUT, typed),
        (Method::PUT, foreign),
        (Method::PUT, merged(read.clone(), &cheaper)),
        (Method::PATCH, cheaper),
        (Method::PATCH, json!({"price": read["price"]})),
    ] {
        let problem = lamp.write(method, body).refused(422, "validation").await;
        let error = &problem["errors"][0];
        assert_eq!(error["pointer"], "/price");
        assert!(error["message"].as_str().unwrap().contains("regular_price"));
    }
    // The old `price` is still in the body.
    let without_sale = merged(read, &json!({"sale": null}));
    let saved = lamp.write(Method::PUT, without_sale.clone()).ok().await;
    assert_eq!(saved["price"]["amount"], 4999);
    let stale = world.request(Method::PUT, &lamp.path);
    let stale = stale.bearer_auth(&lamp.key).header("if-match", "\"old\"");
    let stale = stale.json(&without_sale).fetch();
    stale.refused(412, "precondition-failed").await;
}

async fn a_scheduled_sale_and_the_cost_reach_only_writers(world: World) {
    let lamp = Lamp::new(&world, json!({"sale": scheduled_sale(), "cost": 2150})).await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let read = lamp.read().await;
    assert_eq!(
        (&read["sale"], &read["cost"]),
        (&scheduled_sale(), &json!(2150))
    );
    assert_eq!(read["price"]["amount"], 4999);
    for (path, has_them) in [
        (lamp.path.as_str(), true),
        (PAGE, true),
        ("/v1/variants", true),
        ("/v1/catalog/export", true),
        ("/v1/catalog/export?complete=true", true),
        ("/v1/products", false),
        ("/v1/search", false),
        ("/v1/availability?sku=LAMP&details=true", false),
    ] {
        // The writer reads first, so that a cache would have its response.
        for (key, expected) in [(&lamp.key, has_them), (&reader, false)] {
            let text = world.get_as(key, path).read_text().await;
            assert!(text.contains("LAMP"), "{path}: {text}");
            for secret in [r#""sale""#, r#""cost""#, ":3737", ":2150,"] {
                let is_shown = text.replace('}', ",").contains(secret);
                assert_eq!(is_shown, expected, "{secret} in {path}: {text}");
            }
        }
    }
    let history = world.get_as(&reader, &format!("{}/prices", lamp.path));
    history.fetch().refused(403, "forbidden").await;
}

async fn checkout_knows_a_sale_before_the_pages_do(world: World) {
    let lamp = Lamp::new(&world, json!({"sale": scheduled_sale()})).await;
    let form = header(&world.get_as(&lamp.key, PAGE).fetch().await, "etag");
    let variant = lamp.read().await;
    let start = Query::new("start_sales", START_SALES).bind_duration(Duration::from_micros(1));
    start.execute(&world.store).await.unwrap();
    let offers = world.visit("/v1/availability?sku=LAMP&details=true");
    let offer = &offers.read_json().await["items"][0];
    assert_eq!(offer["price"]["amount"], 3737);

    assert_eq!(world.catalog.apply_sale_dates().await.unwrap(), 1);
    let found = world.get_as(&lamp.key, "/v1/search?price_max=3737");
    let found = found.read_json().await;
    assert_eq!(found["items"][0]["variant"]["price"], offer["price"]);
    // Each kind of precondition that was read before the start still holds.
    let variants = json!([{"id": variant["id"], "version": variant["version"], "cost": 900}]);
    let save = world.request(Method::PATCH, PAGE).bearer_auth(&lamp.key);
    let save = save.json(&json!({"name": "Light", "variants": variants}));
    let saved = save.header("if-match", form).fetch().ok().await;
    assert_eq!(saved["version"], 3);
    assert_eq!(saved["variants"][0]["price"], offer["price"]);
}

async fn the_shop_has_one_currency(world: World) {
    let key = world.key(&[Scope::CatalogWrite]).await;
    let set = |body: Value| {
        let request = world.request(Method::PUT, "/v1/shop");
        request.bearer_auth(&key).json(&body).fetch()
    };
    let create = |currency: Value| {
        let fields = json!({"regular_price": 500_000, "currency": currency});
        let body = merged(product("LAMP", "active"), &fields);
        world.post_as(&key, "/v1/products").json(&body).fetch()
    };
    let unset = json!({"currency": null, "decimals": null});
    assert_eq!(world.visit("/v1/shop").read_json().await, unset);
    create(Value::Null).invalid_at("/currency").await;
    set(json!({"currency": "XYZ"}))
        .invalid_at("/currency")
        .await;
    set(json!({"currency": "JPY"})).ok().await;
    let shop = json!({"currency": "PKR", "decimals": 2});
    assert_eq!(set(shop.clone()).ok().await, shop);
    create(json!("EUR")).invalid_at("/currency").await;
    let expected = json!({"amount": 500_000, "decimal": "5000.00", "currency": "PKR"});
    let lamp = create(Value::Null).created().await;
    assert_eq!(lamp["variants"][0]["price"], expected);
    let changed = set(json!({"currency": "EUR"}));
    assert_eq!(
        changed.refused(409, "currency-in-use").await["currency"],
        "PKR"
    );
    assert_eq!(world.visit("/v1/shop").read_json().await, shop);
}
