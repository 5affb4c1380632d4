//! A variant's own prices in writes, imports, exports and the history.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_web::auth::Scope;

use super::put_market;
use crate::world::{
    Fetch as _, FromWorld, Pending as _, World, each, header, id_of, merged, product,
};

on_both_databases! {
    a_write_changes_only_the_markets_that_it_names
    invalid_entries_are_all_named_and_change_nothing
    an_export_restores_the_entries_and_states_their_currencies
    an_undo_reverts_each_field_of_an_entry_on_its_own
    damaged_entries_are_cleared_only_on_request
}

const PAGE: &str = "/v1/products/lamp-a";
const DETAILS: &str = "/v1/products/lamp-a?details=true";

/// A euro shop whose lamp has the [`entries`].
struct Shop {
    world: World,
    key: String,
    variant: String,
}

fn entries() -> Value {
    json!({"ch": {"enabled": false}, "us": {"regular_price": 3500, "enabled": true}})
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        let currency = world.request(Method::PUT, "/v1/shop").bearer_auth(&key);
        currency
            .json(&json!({"currency": "EUR"}))
            .fetch()
            .ok()
            .await;
        put_market(&world, &key, "ch", json!({"currency": "CHF"})).await;
        put_market(&world, &key, "us", json!({"currency": "USD"})).await;
        let lamp = merged(product("A", "active"), &json!({"markets": entries()}));
        let lamp = world
            .post_as(&key, "/v1/products")
            .json(&lamp)
            .fetch()
            .created()
            .await;
        let variant = format!("/v1/variants/{}", id_of(&lamp["variants"][0]));
        Self {
            world,
            key,
            variant,
        }
    }
}

impl Shop {
    async fn start() -> Self {
        Self::from_world(World::start().await).await
    }

    async fn get(&self, path: &str) -> Value {
        self.world.get_as(&self.key, path).fetch().ok().await
    }

    async fn send(&self, method: Method, path: &str, body: Value) -> Response {
        let request = self.world.overwrite(method, path).bearer_auth(&self.key);
        request.json(&body).fetch().await
    }

    async fn patch(&self, markets: Value) -> Response {
        self.send(Method::PATCH, PAGE, json!({"markets": markets}))
            .await
    }

    async fn stored(&self) -> Value {
        self.get(DETAILS).await["variants"][0]["markets"].take()
    }

    /// Imports one line with `replace`, and returns the pointer of its first error or `null`.
    async fn import(&self, line: &Value) -> Value {
        let request = self
            .world
            .post_as(&self.key, "/v1/catalog/import?replace=true");
        let request = request.header("content-type", "application/x-ndjson");
        let report = request.body(line.to_string()).read_text().await;
        let first: Value = serde_json::from_str(report.lines().next().unwrap()).unwrap();
        let pointer = first["reason"]["invalid"][0]["pointer"].clone();
        assert_eq!(
            report.contains(r#""failed":0"#),
            pointer.is_null(),
            "{report}"
        );
        pointer
    }

    async fn last_action(&self) -> Value {
        self.get("/v1/actions").await["items"][0].take()
    }

    async fn undo(&self, action: &Value) {
        let undo = json!({"operation": {"type": "undo", "action_id": action["id"]}});
        self.send(Method::POST, "/v1/actions", undo)
            .expect_json(StatusCode::ACCEPTED)
            .await;
        while self.world.products.continue_actions().await.unwrap() {}
    }
}

async fn a_write_changes_only_the_markets_that_it_names(shop: Shop) {
    let mut expected = entries();
    for read in [PAGE, DETAILS] {
        let saved = shop
            .send(Method::PUT, PAGE, shop.get(read).await)
            .ok()
            .await;
        assert_eq!(saved["version"], 1);
    }
    assert!(shop.import(&product("A", "active")).await.is_null());
    assert_eq!(shop.stored().await, expected);

    shop.patch(json!({"ch": {"regular_price": 100}})).ok().await;
    expected["ch"] = json!({"regular_price": 100, "enabled": false});
    assert_eq!(shop.stored().await, expected);

    let swiss = |price: i64| json!({"markets": {"ch": {"regular_price": price}}});
    for (path, price) in [(PAGE, 200), (shop.variant.as_str(), 300)] {
        shop.send(Method::PUT, path, swiss(price)).ok().await;
        expected["ch"] = json!({"regular_price": price, "enabled": true});
        assert_eq!(shop.stored().await, expected);
    }
    shop.import(&merged(product("A", "active"), &swiss(400)))
        .await;
    expected["ch"]["regular_price"] = json!(400);
    assert_eq!(shop.stored().await, expected);

    shop.patch(Value::Null).invalid_at("/markets").await;
    shop.patch(json!({"ch": null})).ok().await;
    assert_eq!(shop.stored().await, json!({"us": expected["us"]}));
    shop.patch(json!({"us": {"regular_price": null}}))
        .ok()
        .await;
    assert_eq!(shop.stored().await, Value::Null);
}

async fn invalid_entries_are_all_named_and_change_nothing(shop: Shop) {
    let invalid = json!({
        "ch": {"currency": "EUR", "regular_price": 27.9},
        "uk": {"regular_price": 1},
        "us": {"price": 1, "sale": {"price": -1}},
    });
    let problem = shop.patch(invalid).refused(422, "validation").await;
    let expected = [
        "ch/currency",
        "ch/regular_price",
        "uk",
        "us/price",
        "us/sale/price",
    ]
    .map(|path| format!("/markets/{path}"));
    assert_eq!(each(&problem["errors"], "/pointer"), json!(expected));
    shop.patch(json!({"us": 3500}))
        .invalid_at("/markets/us")
        .await;
    shop.patch(json!({"uk": null}))
        .invalid_at("/markets/uk")
        .await;
    for path in [PAGE, shop.variant.as_str()] {
        let view = json!({"market": "us", "regular_price": 1});
        shop.send(Method::PATCH, path, view)
            .invalid_at("/market")
            .await;
    }

    let yen = json!({"currency": "JPY", "rate": "163.5", "follows_sales": true});
    put_market(&shop.world, &shop.key, "jp", yen).await;
    let huge = json!({"regular_price": 1_000_000_000_000_000_i64});
    let new = merged(product("B", "active"), &huge);
    shop.send(Method::PATCH, PAGE, huge.clone())
        .invalid_at("/regular_price")
        .await;
    assert_eq!(shop.import(&new).await, "/regular_price");
    shop.send(Method::POST, "/v1/products", new)
        .invalid_at("/regular_price")
        .await;
    assert_eq!(shop.get(DETAILS).await["version"], 1);

    let own_price = merged(huge, &json!({"markets": {"jp": {"regular_price": 1}}}));
    shop.send(Method::PATCH, PAGE, own_price).ok().await;
    shop.patch(json!({"jp": null}))
        .invalid_at("/regular_price")
        .await;
}

async fn an_export_restores_the_entries_and_states_their_currencies(shop: Shop) {
    for path in ["/v1/catalog/export", "/v1/catalog/export?complete=true"] {
        let export = shop.world.get_as(&shop.key, path).read_text().await;
        let mut line: Value = serde_json::from_str(&export).unwrap();
        shop.patch(json!({"ch": null, "us": {"sale": {"price": 1}}}))
            .ok()
            .await;
        shop.import(&line).await;
        assert_eq!(shop.stored().await, entries());

        let pointer = "/variants/0/markets/us/currency";
        let currency = line.pointer_mut(pointer).unwrap();
        assert_eq!(*currency, "USD");
        *currency = json!("CAD");
        assert_eq!(shop.import(&line).await, pointer);
    }
}

async fn an_undo_reverts_each_field_of_an_entry_on_its_own(shop: Shop) {
    let creation = shop.last_action().await;
    shop.patch(json!({"ch": null, "us": {"sale": {"price": 2900}}}))
        .ok()
        .await;
    let sale = shop.last_action().await;
    let changes = shop
        .get(&format!("/v1/actions/{}/changes", id_of(&sale)))
        .await;
    assert_eq!(
        each(&changes["items"][0]["fields"], "/field"),
        json!(["markets.ch.enabled", "markets.us.sale"])
    );
    shop.patch(json!({"us": {"regular_price": 3900}}))
        .ok()
        .await;
    shop.undo(&sale).await;
    let mut expected = entries();
    expected["us"]["regular_price"] = json!(3900);
    assert_eq!(shop.stored().await, expected);

    // The new price is a later decision, so the product stays.
    shop.undo(&creation).await;
    let delete = shop
        .world
        .overwrite(Method::DELETE, PAGE)
        .bearer_auth(&shop.key);
    assert_eq!(delete.fetch().await.status(), StatusCode::NO_CONTENT);
    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.stored().await, expected);
}

async fn damaged_entries_are_cleared_only_on_request(shop: Shop) {
    for damage in [
        r#"UPDATE stanchion_catalog.variants SET markets = '{"us": 35}', markets_change_at = created_at"#,
        r#"UPDATE stanchion_catalog.variants SET markets = '{"us": {"regular_price": -1}}', markets_change_at = created_at"#,
    ] {
        Query::new("damage", damage)
            .execute(&shop.world.store)
            .await
            .unwrap();
        let catalog = shop.world.products.shop().catalog();
        catalog.apply_sale_dates().await.unwrap();
        assert_eq!(catalog.apply_sale_dates().await.unwrap(), 0);

        let swiss = json!({"markets": {"ch": {"regular_price": 1}}});
        shop.send(Method::PUT, PAGE, swiss)
            .refused(409, "product-unreadable")
            .await;
        shop.patch(Value::Null).ok().await;
        assert_eq!(shop.stored().await, Value::Null);
    }
}

#[tokio::test]
async fn only_editors_who_ask_for_details_get_the_entries() {
    let shop = Shop::start().await;
    let reader = shop
        .world
        .key(&[Scope::CatalogRead, Scope::MarketsRead])
        .await;
    // With a cost, an editor's page comes from the database even without `details`.
    let saved = shop
        .send(Method::PATCH, PAGE, json!({"cost": 1}))
        .ok()
        .await;
    assert_eq!(saved["variants"][0].get("markets"), None);
    for (path, pointer) in [
        (PAGE, "/variants/0/markets"),
        ("/v1/products", "/items/0/variants/0/markets"),
        (shop.variant.as_str(), "/markets"),
        ("/v1/variants", "/items/0/markets"),
    ] {
        assert!(
            !shop.get(path).await.to_string().contains("markets"),
            "{path}"
        );
        let path = format!("{path}?details=true");
        assert_eq!(
            shop.get(&path).await.pointer(pointer),
            Some(&entries()),
            "{path}"
        );
        let refused = shop.world.get_as(&reader, &path).fetch().await;
        assert_eq!(refused.status(), StatusCode::FORBIDDEN, "{path}");
    }
    for (details, expected) in [(false, Value::Null), (true, entries())] {
        let path = format!("{}?details={details}", shop.variant);
        let saved = shop.send(Method::PATCH, &path, json!({})).ok().await;
        assert_eq!(saved["markets"], expected);
    }
}

#[tokio::test]
async fn a_different_price_starts_a_new_sale_in_a_market() {
    let shop = Shop::start().await;
    let ended = json!({"us": {"sale": {"price": 2900, "ends_at": "2001-01-01T00:00:00Z"}}});
    shop.patch(ended).ok().await;
    for (price, is_new) in [(2900, false), (2500, true)] {
        shop.patch(json!({"us": {"sale": {"price": price}}}))
            .ok()
            .await;
        assert_eq!(
            shop.stored().await["us"]["sale"]["ends_at"].is_null(),
            is_new
        );
    }
}

#[tokio::test]
async fn an_entry_that_is_sent_back_can_have_unknown_fields() {
    let shop = Shop::start().await;
    // As a key, the name of a view's marker is ordinary data.
    put_market(&shop.world, &shop.key, "market", json!({"currency": "EUR"})).await;
    let mut page = shop.get(DETAILS).await;
    page["variants"][0]["markets"]["market"] = json!({"regular_price": 7, "badge": "New"});
    let saved = shop.send(Method::PUT, PAGE, page).await;
    assert_eq!(
        header(&saved, "ignored-fields"),
        "/variants/*/markets/*/badge"
    );
    assert_eq!(shop.stored().await["market"]["regular_price"], 7);
}

#[tokio::test]
async fn the_variant_routes_still_ignore_unknown_parameters() {
    let shop = Shop::start().await;
    let path = format!("{}?cache_buster=1", shop.variant);
    let variant = shop.get(&path).await;
    shop.send(Method::PUT, &path, variant).ok().await;
    shop.send(Method::PATCH, &path, json!({"cost": 1}))
        .ok()
        .await;
}
