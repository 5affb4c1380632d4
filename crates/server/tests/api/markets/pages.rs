//! Product pages and availability in a market.

use std::cell::Cell;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_market;
use crate::shop::Shop;
use crate::world::{World, each, header};

on_both_databases! {
    a_page_and_a_cart_have_only_what_is_for_sale_in_their_market
    an_editor_gets_the_shoppers_view_of_a_market
    a_page_in_a_market_can_be_revalidated_but_not_saved
    a_cart_never_combines_a_price_with_the_rate_of_another_moment
}

pub(super) const SHIRT: &str = "/v1/products/shirt";
pub(super) const SWISS_SHIRT: &str = "/v1/products/shirt?market=ch";
const CART: &str = "/v1/availability?sku=S&sku=M&sku=L";

/// Sells a shirt in the base currency, S and M in Switzerland at a rate, and M in the US at its own
/// price. Only L is in stock.
pub(super) async fn shirt_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    let variants = ["S", "M", "L"].map(|size| {
            json!({"sku": size, "options": {"Size": size}, "regular_price": 2900, "cost": 900, "track_stock": size != "L"})
        });
    let shirt = json!({
        "name": "Shirt", "status": "active", "currency": "EUR", "categories": ["Men/Shirts"], "variants": variants,
        "description": "A \"linen\" shirt.", "attributes": {"width": 80.5, "tags": ["linen", 1, true]},
    });
    shop.create_product(shirt).await;
    let rounding = json!({"step": 100, "ending": 90});
    let swiss = json!({"currency": "CHF", "status": "public", "rate": "0.94", "rounding": rounding, "follows_sales": true});
    put_market(&shop, "ch", swiss).await;
    put_market(&shop, "us", json!({"currency": "USD", "status": "public"})).await;
    let scheduled = json!({"price": 100, "starts_at": "2100-01-01T00:00:00Z"});
    let variants = json!([
        {"sku": "M", "sale": {"price": 1900}, "markets": {"us": {"regular_price": 3500, "sale": scheduled}}},
        {"sku": "L", "markets": {"ch": {"enabled": false}}},
    ]);
    shop.patch(SHIRT, json!({"variants": variants})).await;
    shop
}

async fn a_page_and_a_cart_have_only_what_is_for_sale_in_their_market(world: World) {
    let shop = shirt_shop(world).await;
    let francs = json!([
        {"amount": 2790, "decimal": "27.90", "currency": "CHF"},
        {"amount": 1690, "decimal": "16.90", "currency": "CHF", "compare_at": {"amount": 2790, "decimal": "27.90"}},
    ]);
    let dollars = json!([{"amount": 3500, "decimal": "35.00", "currency": "USD"}]);
    for (market, sizes, prices, sales) in [
        ("ch", json!(["S", "M"]), francs, json!([null, 1690])),
        ("us", json!(["M"]), dollars, json!([null])),
    ] {
        let page = shop.json(&format!("{SHIRT}?market={market}")).await;
        assert_eq!(each(&page["variants"], "/price"), prices);
        assert_eq!(each(&page["variants"], "/sale/price"), sales);
        assert_eq!(page["variants"][0]["regular_price"], prices[0]["amount"]);
        assert_eq!(page["options"][0]["values"], sizes);
        assert_eq!(page["availability"], "sold_out");
        let cart = shop.json(&format!("{CART}&market={market}")).await;
        assert_eq!(each(&cart["items"], "/sku"), sizes);
        assert_eq!(each(&cart["items"], "/price"), prices);
    }

    let mut home = shop.json(SHIRT).await;
    assert_eq!(home["availability"], "in_stock");
    assert!(!home.to_string().contains("market"), "{home}");
    let in_austria = format!("{SHIRT}?market=at");
    put_market(&shop, "at", json!({"currency": "EUR", "status": "public"})).await;
    shop.visit(&in_austria)
        .fetch()
        .refused(404, "not-found")
        .await;
    put_market(&shop, "at", json!({"rate": "1", "follows_sales": true})).await;
    home["market"] = json!("at");
    for variant in home["variants"].as_array_mut().unwrap() {
        variant["market"] = json!("at");
    }
    assert_eq!(shop.json(&in_austria).await, home);

    let nothing = "/v1/availability?sku=UNKNOWN&market=ch";
    assert_eq!(shop.json(nothing).await, json!({"items": []}));
}

async fn an_editor_gets_the_shoppers_view_of_a_market(world: World) {
    let shop = shirt_shop(world).await;
    let as_editor = |path: &str| shop.request(Method::GET, path).fetch();
    let public = shop.json(SWISS_SHIRT).await;
    assert_eq!(as_editor(SWISS_SHIRT).ok().await, public);
    as_editor(&format!("{SWISS_SHIRT}&details=true"))
        .refused(400, "bad-request")
        .await;

    shop.patch(SHIRT, json!({"status": "draft"})).await;
    assert_eq!(
        as_editor(SWISS_SHIRT).ok().await["variants"],
        public["variants"]
    );
    shop.visit(SWISS_SHIRT)
        .fetch()
        .refused(404, "not-found")
        .await;
    let cart = format!("{CART}&market=ch");
    assert_eq!(
        each(&as_editor(&cart).ok().await["items"], "/sku"),
        json!(["S", "M"])
    );
    assert_eq!(shop.json(&cart).await["items"], json!([]));
}

async fn a_page_in_a_market_can_be_revalidated_but_not_saved(world: World) {
    let shop = shirt_shop(world).await;
    let response = shop.visit(SWISS_SHIRT).fetch().await;
    let tag = header(&response, "etag");
    let page: Value = response.json().await.unwrap();
    let variant = &page["variants"][0];
    let variant_path = format!("/v1/variants/{}", id_of(variant));
    for (path, view) in [(SHIRT, &page), (&variant_path, variant)] {
        let write = |method, tag: &str| shop.request(method, path).header("if-match", tag);
        let edit = write(Method::PATCH, &tag).json(&json!({"description": "New"}));
        edit.fetch().refused(412, "precondition-failed").await;
        write(Method::PUT, "*")
            .json(view)
            .fetch()
            .invalid_at("/market")
            .await;
    }

    let revalidate = || shop.visit(SWISS_SHIRT).header("if-none-match", &tag);
    assert_eq!(revalidate().status().await, 304);
    put_market(&shop, "ch", json!({"rate": "1"})).await;
    let page = revalidate().fetch().ok().await;
    assert_eq!(page["variants"][0]["price"]["amount"], 2990);

    shop.patch(SHIRT, json!({"slug": "top"})).await;
    assert_eq!(
        header(&shop.visit(SWISS_SHIRT).fetch().await, "location"),
        "top?market=ch"
    );
}

async fn a_cart_never_combines_a_price_with_the_rate_of_another_moment(world: World) {
    let shop = shirt_shop(world).await;
    const ROUNDS: i64 = 15;
    // The price rises first, so it is never behind the rate, and at most one step ahead.
    let raise = async |step: i64| {
        shop.patch(SHIRT, json!({"sku": "S", "regular_price": 1000 + step}))
            .await;
        put_market(
            &shop,
            "ch",
            json!({"rate": step.to_string(), "rounding": null}),
        )
        .await;
    };
    let has_existed = |amount: i64| {
        (1..=ROUNDS).any(|step| [(1000 + step) * step, (1001 + step) * step].contains(&amount))
    };
    raise(1).await;
    let is_done = Cell::new(false);
    let write = async {
        for step in 2..=ROUNDS {
            raise(step).await;
        }
        is_done.set(true);
    };
    let read = async || {
        while !is_done.get() {
            let cart = shop.json("/v1/availability?sku=S&market=ch").await;
            let amount = cart["items"][0]["price"]["amount"].as_i64().unwrap();
            assert!(has_existed(amount), "{amount}");
        }
    };
    tokio::join!(write, read(), read());
}

#[tokio::test]
async fn a_route_of_the_catalog_honors_a_market_or_rejects_it() {
    let world = World::start().await;
    let editor = world.key(&[Scope::CatalogWrite]).await;
    let mut honoring = Vec::new();
    for route in &world.routes {
        let is_catalog = matches!(
            route.access.scope(),
            Some(Scope::CatalogRead | Scope::CatalogWrite)
        );
        let mut parameters = route.query_parameters.iter().flatten();
        if parameters.any(|name| name == "market") {
            honoring.push(route.name());
        } else if is_catalog && route.path.starts_with("/v1/") {
            let path = format!("{}?m%61rket=ch", route.path);
            let request = world.request(route.method.parse().unwrap(), &path);
            let problem = request
                .bearer_auth(&editor)
                .fetch()
                .refused(400, "bad-request")
                .await;
            assert!(
                problem["detail"].to_string().contains("`market`"),
                "{problem}"
            );
        }
    }
    honoring.sort();
    let expected = [
        "GET /v1/availability",
        "GET /v1/products/{product}",
        "GET /v1/products/{product}/related",
        "GET /v1/search",
        "GET /v1/variants/{id}/prices",
    ];
    assert_eq!(honoring, expected);
}
