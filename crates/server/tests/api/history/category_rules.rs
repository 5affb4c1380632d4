//! Categories by rule, and the search filters that rules are made of.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases, problem};
use stanchion_web::auth::Scope;

use super::prior_prices::{END_SALES, START_SALES, move_sale_date};
use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    a_sale_category_follows_the_start_and_the_end_of_a_sale
    a_category_is_hidden_until_its_rule_matches_an_active_product
    a_sale_in_a_public_market_publishes_a_sale_category
    a_rule_publishes_its_category_and_nothing_else
    a_rule_is_kept_replaced_removed_and_undone
}

const SALE: &str = "/v1/categories/Sale";
const SALE_DETAILS: &str = "/v1/categories/Sale?details=true";

async fn create_category(shop: &Shop, key: &str, rule: Value) -> Value {
    shop.send(
        Method::PUT,
        &format!("/v1/categories/{key}"),
        json!({"rule": rule}),
    )
    .created()
    .await
}

/// Reads the newest state without an API key.
async fn public(shop: &Shop, path: &str) -> Value {
    let request = shop.visit(&format!("/v1/{path}"));
    request
        .header("cache-control", "no-cache, stale-if-error=0")
        .fetch()
        .ok()
        .await
}

async fn skus(shop: &Shop, path: &str) -> Value {
    each(&public(shop, path).await["items"], "/variant/sku")
}

async fn a_sale_category_follows_the_start_and_the_end_of_a_sale(shop: Shop) {
    let sale = json!({"price": 1000, "starts_at": "2100-01-01T00:00:00Z", "ends_at": "2150-01-01T00:00:00Z"});
    shop.create("reduced", json!({"sale": sale})).await;
    shop.create("regular", json!({})).await;
    shop.create("assigned", json!({"categories": ["Sale"]}))
        .await;
    shop.patch(SALE, json!({"rule": {"all": ["on_sale=true"]}}))
        .await;
    let listed = || skus(&shop, "search?category=sale");
    assert_eq!(listed().await, json!(["assigned"]));

    move_sale_date(&shop, START_SALES).await;
    assert_eq!(listed().await, json!(["assigned", "reduced"]));
    assert_eq!(skus(&shop, "search?on_sale=true").await, json!(["reduced"]));

    move_sale_date(&shop, END_SALES).await;
    assert_eq!(listed().await, json!(["assigned"]));
}

async fn public_keys(shop: &Shop) -> Value {
    each(&public(shop, "categories").await["items"], "/key")
}

async fn a_category_is_hidden_until_its_rule_matches_an_active_product(shop: Shop) {
    shop.create("lamp", json!({})).await;
    let draft = json!({"status": "draft", "attributes": {"tags": "aurora"}});
    shop.create("draft", draft).await;
    let paths = [
        "/v1/categories/spring",
        "/v1/categories/spring-aurora",
        "/v1/search?category=spring&facet=category",
        "/v1/search?category=spring-aurora&facet=category",
    ];
    let responses = async || {
        let mut responses = vec![public_keys(&shop).await];
        for path in paths {
            let response = shop.visit_latest(path).await;
            responses.push(if response.status().is_success() {
                response.json().await.unwrap()
            } else {
                json!(response.status().as_u16())
            });
        }
        responses
    };
    let without_category = responses().await;
    let rule = json!({"all": ["attribute=tags:aurora"]});
    create_category(&shop, "Spring%2FAurora", rule).await;
    assert_eq!(responses().await, without_category);

    shop.patch("/v1/products/draft", json!({"status": "active"}))
        .await;
    let launched = responses().await;
    assert_eq!(launched[0], json!(["Spring", "Spring/Aurora", "lamps"]));
    assert_eq!(launched[1]["name"], "Spring");
    assert_eq!(launched[2]["name"], "Aurora");
    assert_eq!(launched[3]["category"]["name"], "Spring");
    assert_eq!(launched[4]["category"]["name"], "Aurora");

    shop.patch("/v1/products/draft", json!({"status": "draft"}))
        .await;
    assert_eq!(responses().await, without_category);
}

async fn a_sale_in_a_public_market_publishes_a_sale_category(shop: Shop) {
    shop.create("regular", json!({})).await;
    let market =
        |status| json!({"currency": "SEK", "rate": "11", "follows_sales": false, "status": status});
    put_market(&shop, "se", market("draft")).await;
    let reduced = json!({"se": {"regular_price": 900, "sale": {"price": 500}}});
    shop.create("lamp", json!({"markets": reduced})).await;
    create_category(&shop, "Sale", json!({"all": ["on_sale=true"]})).await;
    assert_eq!(public_keys(&shop).await, json!(["lamps"]));

    put_market(&shop, "se", market("public")).await;
    assert_eq!(public_keys(&shop).await, json!(["Sale", "lamps"]));
}

async fn a_rule_publishes_its_category_and_nothing_else(shop: Shop) {
    let tags = json!({"tags": "secret"});
    let draft = json!({"status": "draft", "attributes": tags, "categories": ["Deals/secret"]});
    let draft = shop.create("draft", draft).await;
    shop.create("disabled", json!({"enabled": false, "attributes": tags}))
        .await;
    shop.create(
        "private",
        json!({"private_attributes": {"tags": "secret", "margin": 9}}),
    )
    .await;
    let keys = || public_keys(&shop);
    assert_eq!(keys().await, json!(["lamps"]));

    let rule = json!({"any": ["attribute=tags:secret", "attribute_min=margin:1", "category=Deals/secret", "attribute=season:new"]});
    create_category(&shop, "Deals%2FNew", rule.clone()).await;
    shop.patch("/v1/categories/Deals%2FNew", json!({"featured": [draft]}))
        .await;
    let detailed = shop.get("/v1/categories?details=true").await;
    assert_eq!(detailed["items"][1]["rule"], rule);
    assert_eq!(
        shop.get("/v1/categories").await["items"][1].get("rule"),
        None
    );
    assert_eq!(keys().await, json!(["lamps"]));
    shop.create("launched", json!({"attributes": {"season": "new"}}))
        .await;
    assert_eq!(keys().await, json!(["Deals", "Deals/New", "lamps"]));

    let mut responses = vec![
        public(&shop, "categories").await,
        public(&shop, "categories/deals-new").await,
    ];
    for (slug, total) in [("deals", 0), ("deals-new", 1)] {
        let search =
            format!("search?category={slug}&status=active&status=draft&facet=category&facet=*");
        let page = public(&shop, &search).await;
        assert_eq!(page["category"]["slug"], slug);
        assert_eq!(page["total"], total);
        assert_eq!(page["unmatched_filters"], json!([]));
        responses.push(page);
    }
    let text = json!(responses).to_string();
    for word in ["rule", "secret", "margin", draft.as_str().unwrap()] {
        assert!(!text.contains(word), "{word} in {text}");
    }
    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    for path in [
        "/v1/categories?details=true",
        "/v1/categories/deals-new?details=true",
        &format!("/v1/search?rule={rule}"),
    ] {
        assert_eq!(
            shop.get_as(&reader, path).status().await,
            StatusCode::FORBIDDEN
        );
    }

    shop.patch("/v1/categories/Deals%2FNew", json!({"rule": null}))
        .await;
    assert_eq!(keys().await, json!(["lamps"]));
    assert_eq!(
        public(&shop, "search?category=deals").await.get("category"),
        None
    );
}

async fn a_rule_is_kept_replaced_removed_and_undone(shop: Shop) {
    let first = json!({"all": ["on_sale=true"], "none": ["attribute=größe:a=b&c"]});
    let stored = async || shop.get(SALE_DETAILS).await["rule"].clone();
    let created = create_category(&shop, "Sale", first.clone()).await;
    assert_eq!(created.get("rule"), None);
    for response in [created, shop.get(SALE_DETAILS).await] {
        let sent_back = shop.overwrite(Method::PUT, SALE_DETAILS).json(&response);
        assert_eq!(sent_back.fetch().ok().await["rule"], first);
    }
    for next in [json!({"any": ["in_stock=true"]}), Value::Null] {
        shop.patch(SALE, json!({"rule": next})).await;
        assert_eq!(stored().await, next);
        shop.undo(&shop.last_action().await).await;
        assert_eq!(stored().await, first);
    }
    assert_eq!(
        shop.overwrite(Method::DELETE, SALE).status().await,
        StatusCode::NO_CONTENT
    );
    shop.undo(&shop.last_action().await).await;
    assert_eq!(stored().await, first);
}

#[tokio::test]
async fn only_a_search_for_the_category_evaluates_its_rule() {
    let shop = Shop::start().await;
    let matching = shop.create("matching", json!({})).await;
    shop.create("assigned", json!({"categories": ["Home/Light"]}))
        .await;
    let fields = json!({"rule": {"all": ["category=lamps"]}, "featured": [matching]});
    shop.patch("/v1/categories/Home%2FLight", fields).await;
    create_category(&shop, "Other", json!({"all": ["category=home-light"]})).await;
    for (path, expected) in [
        (
            "search?category=home-light",
            json!(["matching", "assigned"]),
        ),
        ("search?category=home", json!(["assigned"])),
        ("search?category=other", json!(["assigned"])),
        ("products?category=home-light", json!(["assigned"])),
        ("products/assigned/related", json!([])),
    ] {
        assert_eq!(skus(&shop, path).await, expected, "{path}");
    }
    let page = public(&shop, "search?facet=category").await;
    assert_eq!(
        each(&page["facets"][0]["values"], "/value"),
        json!(["Home", "lamps"])
    );
}

#[tokio::test]
async fn a_preview_names_the_values_that_no_product_has() {
    let shop = Shop::start().await;
    shop.create("both", json!({"attributes": {"tags": ["men", "linen"]}}))
        .await;
    shop.create("one", json!({"attributes": {"tags": ["men"]}}))
        .await;
    create_category(&shop, "Sale", json!({"all": ["price_min=0"]})).await;
    let rule = json!({
        "all": ["attribute=tags:men", "attribute=tags:linen"],
        "none": ["attribute=tags:Gone", "attribute_max=depth:5", "category=sale"],
    });
    let page = shop.get(&format!("/v1/search?rule={rule}")).await;
    assert_eq!(each(&page["items"], "/slug"), json!(["both"]));
    let expected = json!([
        {"name": "attribute", "value": "tags:Gone"},
        {"name": "attribute_max", "value": "depth:5"},
        {"name": "category", "value": "sale"},
    ]);
    assert_eq!(page["unmatched_filters"], expected);
}

#[tokio::test]
async fn every_invalid_condition_is_named() {
    let shop = Shop::start().await;
    let long = format!("category={}", "x".repeat(300));
    for (rule, pointers) in [
        (json!({}), json!(["/rule"])),
        (
            json!({"all": vec!["on_sale=true"; 16], "any": ["on_sale=true"]}),
            json!(["/rule"]),
        ),
        (json!({"every": ["on_sale=true"]}), json!(["/rule/every"])),
        (
            json!({"all": ["status=draft", "on_sale=true", "q=lamp"]}),
            json!(["/rule/all/0", "/rule/all/2"]),
        ),
        (
            json!({"any": ["price_max=19.99"], "none": ["attribute_min=width:1,5"]}),
            json!(["/rule/any/0", "/rule/none/0"]),
        ),
        (
            json!({"all": ["category=", "category=\0", long]}),
            json!(["/rule/all/0", "/rule/all/1", "/rule/all/2"]),
        ),
    ] {
        let save = shop
            .overwrite(Method::PUT, SALE)
            .json(&json!({"rule": rule}));
        let rejected = problem(save.fetch().await, "validation").await;
        assert_eq!(each(&rejected["errors"], "/pointer"), pointers);
        let preview = shop.request(Method::GET, &format!("/v1/search?rule={rule}"));
        problem(preview.fetch().await, "bad-request").await;
    }
}

#[tokio::test]
async fn a_damaged_rule_adds_nothing_until_it_is_replaced() {
    let shop = Shop::start().await;
    shop.create("a", json!({})).await;
    create_category(&shop, "Sale", json!({"all": ["price_min=0"]})).await;
    shop.execute(r#"UPDATE stanchion_catalog.categories SET rule = '{"all":["price_min=0","new=true"]}' WHERE key = 'Sale'"#).await;
    // The change of another category makes the search read them all again.
    create_category(&shop, "Other", json!({"all": ["price_min=0"]})).await;
    assert_eq!(skus(&shop, "search?category=other").await, json!(["a"]));
    assert_eq!(skus(&shop, "search?category=sale").await, json!([]));
    assert_eq!(shop.get(SALE_DETAILS).await["rule"]["all"][1], "new=true");

    let rename = shop.overwrite(Method::PATCH, SALE);
    let rename = rename.json(&json!({"name": "Offers"})).fetch();
    let refused = rename.refused(422, "validation").await;
    assert_eq!(refused["errors"][0]["pointer"], "/rule/all/1");
    shop.patch(SALE, json!({"rule": {"all": ["price_min=0"]}}))
        .await;
    assert_eq!(skus(&shop, "search?category=sale").await, json!(["a"]));
}

#[tokio::test]
async fn a_range_takes_numbers_and_numeric_texts() {
    let shop = Shop::start().await;
    for (sku, width) in [
        ("text", json!("80")),
        ("number", json!(120.5)),
        ("around", json!([60, 140])),
        ("unit", json!("90 cm")),
    ] {
        shop.create(
            sku,
            json!({"attributes": {"width": width, "color": "moss"}}),
        )
        .await;
    }
    let page = public(
        &shop,
        "search?attribute_min=Width:80&attribute_max=width:120.5&facet=width&facet=color",
    )
    .await;
    assert_eq!(each(&page["items"], "/slug"), json!(["number", "text"]));
    assert_eq!(each(&page["facets"], "/min"), json!([60.0, null]));
    assert_eq!(each(&page["facets"], "/max"), json!([140.0, null]));

    let page = public(
        &shop,
        "search?attribute_min=width:999&attribute_min=color:1",
    )
    .await;
    assert_eq!(
        page["unmatched_filters"],
        json!([{"name": "attribute_min", "value": "color:1"}])
    );
    for query in [
        "attribute_min=width",
        "attribute_max=width:NaN",
        "on_sale=yes",
        "on_sale=true&on_sale=false",
    ] {
        let response = shop.visit(&format!("/v1/search?{query}")).fetch().await;
        problem(response, "bad-request").await;
    }
}
