//! Searches and related products in a market.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_market;
use crate::shop::Shop;
use crate::world::{World, each, header, merged, product_of_page};

on_both_databases! {
    order_filters_and_facets_follow_the_market
    an_item_has_the_options_and_prices_of_its_page
    a_new_rate_reaches_searches_and_related_products
    a_cursor_does_not_open_another_market_or_a_closed_one
}

/// Sells in euros, converts its prices for Japan, and has its own for the US.
async fn clothes_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    create(
        &shop,
        "mug",
        json!({"sku": "MUG", "regular_price": 900, "categories": ["Kitchen"]}),
    )
    .await;
    let japan =
        json!({"currency": "JPY", "status": "public", "rate": "163.5", "follows_sales": true});
    put_market(&shop, "jp", japan).await;
    put_market(&shop, "us", json!({"currency": "USD", "status": "public"})).await;
    let variants = json!([
        {"sku": "OFF", "options": {"Color": "Pink"}, "regular_price": 1, "enabled": false, "markets": {"us": {"regular_price": 1}}},
        {"sku": "RED", "options": {"Color": "Red"}, "regular_price": 2900, "sale": {"price": 1900}},
        {"sku": "BLUE", "options": {"Color": "Blue"}, "regular_price": 3000, "markets": {
            "us": {"regular_price": 3500, "sale": {"price": 1, "starts_at": "2100-01-01T00:00:00Z"}}, "jp": {"enabled": false},
        }},
    ]);
    create(&shop, "shirt", json!({"variants": variants})).await;
    let on_sale = json!({"us": {"regular_price": 4000, "sale": {"price": 2000, "ends_at": "2100-01-01T00:00:00Z"}}});
    create(
        &shop,
        "coat",
        json!({"sku": "COAT", "regular_price": 8000, "markets": on_sale}),
    )
    .await;
    create(
        &shop,
        "hat",
        json!({"sku": "HAT", "regular_price": 1000, "status": "draft"}),
    )
    .await;
    shop
}

async fn create(shop: &Shop, name: &str, fields: Value) {
    let common =
        json!({"name": name, "status": "active", "currency": "EUR", "categories": ["Clothes"]});
    shop.create_product(merged(common, &fields)).await;
}

fn amounts(page: &Value) -> Value {
    each(&page["items"], "/variant/price/amount")
}

async fn order_filters_and_facets_follow_the_market(world: World) {
    let shop = clothes_shop(world).await;
    for (query, expected) in [
        ("sort=price", json!([900, 1900, 8000])),
        ("market=jp&sort=price", json!([1472, 3107, 13080])),
        ("market=us&sort=price", json!([2000, 3500])),
        ("market=jp&on_sale=true", json!([3107])),
        ("market=us&on_sale=true", json!([2000])),
        ("market=us&on_sale=false", json!([3500])),
        ("market=jp&price_min=3107&price_max=9000", json!([3107])),
        ("market=us&q=mug", json!([])),
    ] {
        assert_eq!(
            amounts(&shop.search_latest(query).await),
            expected,
            "{query}"
        );
    }
    let page = shop.search_latest("market=jp&facet=Color").await;
    assert_eq!(
        page["facets"][0]["values"],
        json!([{"value": "Red", "count": 1}])
    );
    assert_eq!(
        page["price_range"],
        json!({"min": 1472, "max": 13080, "min_decimal": "1472", "max_decimal": "13080", "currency": "JPY"})
    );

    let kitchen = shop
        .search_latest("market=us&category=kitchen&sku=MUG")
        .await;
    assert_eq!(kitchen["category"]["name"], "Kitchen");
    assert_eq!(
        kitchen["unmatched_filters"],
        json!([{"name": "sku", "value": "MUG"}])
    );

    let hidden = "/v1/search?market=jp&sku=HAT&sku=OFF&sku=BLUE";
    let for_editor = shop.get(hidden).await;
    assert_eq!(amounts(&for_editor), json!([1635]));
}

async fn an_item_has_the_options_and_prices_of_its_page(world: World) {
    let shop = clothes_shop(world).await;
    for market in ["jp", "us"] {
        for slug in ["shirt", "coat"] {
            let path = format!("/v1/products/{slug}?market={market}");
            let page = product_of_page(shop.visit_latest(&path).ok().await);
            let found = shop
                .search_latest(&format!("market={market}&slug={slug}"))
                .await;
            let item = &found["items"][0];
            assert_eq!(item["market"], market);
            assert_eq!(item["variant_count"], 1, "{path}");
            assert_eq!(item["options"], page["options"], "{path}");
            assert_eq!(item["variant"], page["variants"][0], "{path}");
        }
    }
    let edit = json!({"sku": "RED", "markets": {"us": {"regular_price": 3300}}});
    shop.overwrite(Method::PATCH, "/v1/products/shirt")
        .json(&edit)
        .fetch()
        .ok()
        .await;
    let item = shop.search_latest("market=us&slug=shirt").await["items"][0].take();
    assert_eq!(item["options"][0]["values"], json!(["Red", "Blue"]));
    assert_eq!(
        item["price_range"],
        json!({"min": 3300, "max": 3500, "min_decimal": "33.00", "max_decimal": "35.00", "currency": "USD"})
    );
}

async fn a_new_rate_reaches_searches_and_related_products(world: World) {
    let shop = clothes_shop(world).await;
    let of_mug = "/v1/products/mug/related?market=us";
    let of_coat = "/v1/products/coat/related?market=us";
    assert_eq!(shop.search_latest("market=us").await["total"], 2);
    assert_eq!(
        amounts(&shop.visit_latest(of_coat).ok().await),
        json!([3500])
    );
    shop.visit_latest(of_mug).refused(404, "not-found").await;

    put_market(&shop, "us", json!({"rate": "1.1", "follows_sales": false})).await;
    assert_eq!(
        amounts(&shop.visit_latest(of_coat).ok().await),
        json!([3190])
    );
    let page = shop.search_latest("market=us&sort=price").await;
    assert_eq!(amounts(&page), json!([990, 2000, 3190]));
    shop.visit_latest(of_mug).ok().await;
}

async fn a_cursor_does_not_open_another_market_or_a_closed_one(world: World) {
    let shop = clothes_shop(world).await;
    let first = shop.search_latest("market=us&limit=1").await;
    let cursor = first["next_cursor"].as_str().unwrap();
    for other in ["", "&market=jp"] {
        let path = format!("/v1/search?cursor={cursor}{other}");
        shop.visit_latest(&path)
            .refused(400, "invalid-cursor")
            .await;
    }
    put_market(&shop, "us", json!({"status": "private"})).await;
    let dealer = shop
        .world
        .key(&[Scope::CatalogRead, Scope::MarketsRead])
        .await;
    let next = format!("/v1/search?cursor={cursor}&market=us");
    for path in [&next, "/v1/products/coat/related?market=us"] {
        shop.visit_latest(path).refused(400, "unknown-market").await;
        let response = shop.get_as(&dealer, path).fetch().await;
        assert_eq!(header(&response, "cache-control"), "private, no-cache");
        assert_eq!(amounts(&response.json().await.unwrap()), json!([3500]));
    }
}
