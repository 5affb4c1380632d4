//! A variant's own prices in writes, imports, exports and the history.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_market;
use crate::shop::Shop;
use crate::world::{each, merged, product};

on_both_databases! {
    a_write_changes_only_the_markets_that_it_names
    invalid_entries_are_all_named_and_change_nothing
    an_export_restores_the_entries_and_states_their_currencies
    an_undo_reverts_each_field_of_an_entry_on_its_own
    damaged_entries_are_cleared_only_on_request
    a_new_variant_stays_out_of_a_market_that_sells_none_of_the_others
}

const PAGE: &str = "/v1/products/lamp-a";
const DETAILS: &str = "/v1/products/lamp-a?details=true";

fn entries() -> Value {
    json!({"ch": {"enabled": false}, "us": {"regular_price": 3500, "enabled": true}})
}

/// Sets up a euro shop whose lamp has the [`entries`], and returns the path of its variant.
async fn create_lamp(shop: &Shop) -> String {
    shop.send(Method::PUT, "/v1/shop", json!({"currency": "EUR"}))
        .ok()
        .await;
    put_market(shop, "ch", json!({"currency": "CHF"})).await;
    put_market(shop, "us", json!({"currency": "USD"})).await;
    let lamp = merged(product("A", "active"), &json!({"markets": entries()}));
    let lamp = shop.create_product(lamp).await;
    format!("/v1/variants/{}", id_of(&lamp["variants"][0]))
}

async fn patch_entries(shop: &Shop, markets: Value) -> Response {
    shop.send(Method::PATCH, PAGE, json!({"markets": markets}))
        .await
}

async fn stored_entries(shop: &Shop) -> Value {
    shop.get(DETAILS).await["variants"][0]["markets"].take()
}

/// Imports one line with `replace`, and returns the pointer of its first error or `null`.
async fn import_line(shop: &Shop, line: &Value) -> Value {
    let request = shop.request(Method::POST, "/v1/catalog/import?replace=true");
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

async fn a_write_changes_only_the_markets_that_it_names(shop: Shop) {
    let variant_path = create_lamp(&shop).await;
    let mut expected = entries();
    for read in [PAGE, DETAILS] {
        let saved = shop
            .send(Method::PUT, PAGE, shop.get(read).await)
            .ok()
            .await;
        assert_eq!(saved["version"], 1);
    }
    assert!(import_line(&shop, &product("A", "active")).await.is_null());
    assert_eq!(stored_entries(&shop).await, expected);

    patch_entries(&shop, json!({"ch": {"regular_price": 100}}))
        .ok()
        .await;
    expected["ch"] = json!({"regular_price": 100, "enabled": false});
    assert_eq!(stored_entries(&shop).await, expected);

    let swiss = |price: i64| json!({"markets": {"ch": {"regular_price": price}}});
    for (path, price) in [(PAGE, 200), (variant_path.as_str(), 300)] {
        shop.send(Method::PUT, path, swiss(price)).ok().await;
        expected["ch"] = json!({"regular_price": price, "enabled": true});
        assert_eq!(stored_entries(&shop).await, expected);
    }
    import_line(&shop, &merged(product("A", "active"), &swiss(400))).await;
    expected["ch"]["regular_price"] = json!(400);
    assert_eq!(stored_entries(&shop).await, expected);

    patch_entries(&shop, Value::Null)
        .invalid_at("/markets")
        .await;
    patch_entries(&shop, json!({"ch": null})).ok().await;
    assert_eq!(stored_entries(&shop).await, json!({"us": expected["us"]}));
    patch_entries(&shop, json!({"us": {"regular_price": null}}))
        .ok()
        .await;
    assert_eq!(stored_entries(&shop).await, Value::Null);
}

async fn invalid_entries_are_all_named_and_change_nothing(shop: Shop) {
    let variant_path = create_lamp(&shop).await;
    let invalid = json!({
        "ch": {"currency": "EUR", "regular_price": 27.9},
        "uk": {"regular_price": 1},
        "us": {"price": 1, "sale": {"price": -1}},
    });
    let problem = patch_entries(&shop, invalid)
        .refused(422, "validation")
        .await;
    let expected = [
        "ch/currency",
        "ch/regular_price",
        "uk",
        "us/price",
        "us/sale/price",
    ]
    .map(|path| format!("/markets/{path}"));
    assert_eq!(each(&problem["errors"], "/pointer"), json!(expected));
    patch_entries(&shop, json!({"us": 3500}))
        .invalid_at("/markets/us")
        .await;
    patch_entries(&shop, json!({"uk": null}))
        .invalid_at("/markets/uk")
        .await;
    for path in [PAGE, variant_path.as_str()] {
        let view = json!({"market": "us", "regular_price": 1});
        shop.send(Method::PATCH, path, view)
            .invalid_at("/market")
            .await;
    }

    let yen = json!({"currency": "JPY", "rate": "163.5", "follows_sales": true});
    put_market(&shop, "jp", yen).await;
    let huge = json!({"regular_price": 1_000_000_000_000_000_i64});
    let new = merged(product("B", "active"), &huge);
    shop.send(Method::PATCH, PAGE, huge.clone())
        .invalid_at("/regular_price")
        .await;
    assert_eq!(import_line(&shop, &new).await, "/regular_price");
    shop.send(Method::POST, "/v1/products", new)
        .invalid_at("/regular_price")
        .await;
    assert_eq!(shop.get(DETAILS).await["version"], 1);

    let own_price = merged(huge, &json!({"markets": {"jp": {"regular_price": 1}}}));
    shop.patch(PAGE, own_price).await;
    patch_entries(&shop, json!({"jp": null}))
        .invalid_at("/regular_price")
        .await;
}

async fn an_export_restores_the_entries_and_states_their_currencies(shop: Shop) {
    create_lamp(&shop).await;
    for path in ["/v1/catalog/export", "/v1/catalog/export?complete=true"] {
        let export = shop.request(Method::GET, path).read_text().await;
        let mut line: Value = serde_json::from_str(&export).unwrap();
        patch_entries(&shop, json!({"ch": null, "us": {"sale": {"price": 1}}}))
            .ok()
            .await;
        import_line(&shop, &line).await;
        assert_eq!(stored_entries(&shop).await, entries());

        let pointer = "/variants/0/markets/us/currency";
        let currency = line.pointer_mut(pointer).unwrap();
        assert_eq!(*currency, "USD");
        *currency = json!("CAD");
        assert_eq!(import_line(&shop, &line).await, pointer);
    }
}

async fn an_undo_reverts_each_field_of_an_entry_on_its_own(shop: Shop) {
    create_lamp(&shop).await;
    let creation = shop.last_action().await;
    patch_entries(&shop, json!({"ch": null, "us": {"sale": {"price": 2900}}}))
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
    patch_entries(&shop, json!({"us": {"regular_price": 3900}}))
        .ok()
        .await;
    shop.undo(&sale).await;
    let mut expected = entries();
    expected["us"]["regular_price"] = json!(3900);
    assert_eq!(stored_entries(&shop).await, expected);

    // The new price is a later decision, so the product stays.
    shop.undo(&creation).await;
    let delete = shop.overwrite(Method::DELETE, PAGE);
    assert_eq!(delete.fetch().await.status(), StatusCode::NO_CONTENT);
    shop.undo(&shop.last_action().await).await;
    assert_eq!(stored_entries(&shop).await, expected);
}

async fn damaged_entries_are_cleared_only_on_request(shop: Shop) {
    create_lamp(&shop).await;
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
        patch_entries(&shop, Value::Null).ok().await;
        assert_eq!(stored_entries(&shop).await, Value::Null);
    }
}

#[tokio::test]
async fn only_editors_who_ask_for_details_get_the_entries() {
    let shop = Shop::start().await;
    let variant_path = create_lamp(&shop).await;
    let reader = shop
        .world
        .key(&[Scope::CatalogRead, Scope::MarketsRead])
        .await;
    // With a cost, an editor's page comes from the database even without `details`.
    let saved = shop.patch(PAGE, json!({"cost": 1})).await;
    assert_eq!(saved["variants"][0].get("markets"), None);
    for (path, pointer) in [
        (PAGE, "/variants/0/markets"),
        ("/v1/products", "/items/0/variants/0/markets"),
        (variant_path.as_str(), "/markets"),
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
        let refused = shop.get_as(&reader, &path).fetch().await;
        assert_eq!(refused.status(), StatusCode::FORBIDDEN, "{path}");
    }
    for (details, expected) in [(false, Value::Null), (true, entries())] {
        let path = format!("{variant_path}?details={details}");
        let saved = shop.patch(&path, json!({})).await;
        assert_eq!(saved["markets"], expected);
    }
}

#[tokio::test]
async fn a_different_price_starts_a_new_sale_in_a_market() {
    let shop = Shop::start().await;
    create_lamp(&shop).await;
    let ended = json!({"us": {"sale": {"price": 2900, "ends_at": "2001-01-01T00:00:00Z"}}});
    patch_entries(&shop, ended).ok().await;
    for (price, is_new) in [(2900, false), (2500, true)] {
        patch_entries(&shop, json!({"us": {"sale": {"price": price}}}))
            .ok()
            .await;
        assert_eq!(
            stored_entries(&shop).await["us"]["sale"]["ends_at"].is_null(),
            is_new
        );
    }
}

#[tokio::test]
async fn a_market_can_have_the_key_market() {
    let shop = Shop::start().await;
    create_lamp(&shop).await;
    // As a key, the name of a view's marker is ordinary data.
    put_market(&shop, "market", json!({"currency": "EUR"})).await;
    let mut page = shop.get(DETAILS).await;
    page["variants"][0]["markets"]["market"] = json!({"regular_price": 7});
    shop.send(Method::PUT, PAGE, page).ok().await;
    assert_eq!(stored_entries(&shop).await["market"]["regular_price"], 7);
}

async fn a_new_variant_stays_out_of_a_market_that_sells_none_of_the_others(shop: Shop) {
    create_lamp(&shop).await;
    let size = |sku: &str, more: Value| {
        let variant = json!({"sku": sku, "options": {"Size": sku}, "regular_price": 100});
        merged(variant, &more)
    };
    let out = json!({"ch": {"enabled": false}});
    let with = |markets: Value| json!({"markets": markets});
    let priced = with(json!({"ch": {"regular_price": 90}}));
    let enabled = with(json!({"ch": {"enabled": true}}));
    let sheet = "sku,slug,option:Size,regular_price,enabled:ch";
    let shopify = "Handle,Title,Option1 name,Option1 value,SKU,Price";
    let added = async || {
        let page = shop.get("/v1/variants?sku=NEW&details=true").await;
        let variant = &page["items"][0];
        let remove = json!({"remove_variants": [variant["id"]]});
        shop.patch(PAGE, remove).await;
        variant["markets"].clone()
    };
    shop.patch(PAGE, json!({"variants": [size("A", json!({}))]}))
        .await;

    // Only the exclusion is inherited, and not the price in the US.
    for (more, expected) in [
        (json!({}), &out),
        (with(Value::Null), &out),
        (
            priced.clone(),
            &json!({"ch": {"enabled": false, "regular_price": 90}}),
        ),
        (enabled.clone(), &Value::Null),
        (with(json!({"ch": null})), &Value::Null),
    ] {
        let body = json!({"variants": [size("NEW", more)]});
        shop.patch(PAGE, body.clone()).await;
        assert_eq!(&added().await, expected, "{body}");
    }
    let line = json!({"slug": "lamp-a", "variants": [size("NEW", json!({}))]});
    let exported = size("NEW", json!({"id": "01900000-0000-7000-8000-000000000000"}));
    let restored = json!({"slug": "lamp-a", "variants": [exported]});
    for (file, expected) in [
        (line.to_string(), &out),
        (restored.to_string(), &Value::Null),
        (format!("{sheet}\nNEW,lamp-a,NEW,1,\n"), &out),
        (format!("{sheet}\nNEW,lamp-a,NEW,1,yes\n"), &Value::Null),
        (format!("{shopify}\nlamp-a,Lamp,Size,NEW,NEW,1\n"), &out),
    ] {
        shop.import(&file).await;
        assert_eq!(&added().await, expected, "{file}");
    }

    // A repeated `PUT` has the same result.
    for (more, expected) in [(json!({}), json!(false)), (priced, json!(true))] {
        for _ in 0..2 {
            let put = shop.request(Method::PUT, PAGE).header("if-match", "*");
            let body = json!({"variants": [size("NEW", more.clone())]});
            assert!(put.json(&body).fetch().await.status().is_success());
            let product = shop.get(DETAILS).await;
            assert_eq!(product["variants"][1]["markets"]["ch"]["enabled"], expected);
        }
        added().await;
    }

    // A variant that is for sale there comes back as it was, and then nothing is inherited.
    shop.patch(PAGE, json!({"variants": [size("NEW", enabled)]}))
        .await;
    added().await;
    shop.undo(&shop.last_action().await).await;
    shop.patch(PAGE, json!({"variants": [size("NEXT", json!({}))]}))
        .await;
    let product = shop.get(DETAILS).await;
    assert_eq!(
        each(&product["variants"], "/markets/ch/enabled"),
        json!([false, null, null])
    );
}
