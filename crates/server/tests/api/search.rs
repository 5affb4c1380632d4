//! `GET /v1/search`.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Pending as _, assert_contains, eventually, on_both_databases, problem,
};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{Options, SOON, World, product};

on_both_databases! {
    a_page_has_products_facets_and_corrections
    only_editors_find_disabled_variants_and_only_if_they_ask
    items_follow_changes_of_variants_stock_and_categories
    a_category_is_found_by_its_current_name_and_those_of_its_ancestors
    prices_have_the_currency_of_the_shop_and_nothing_private
    only_a_back_office_counts_matches_in_descriptions
    a_back_office_can_keep_strong_and_weak_matches_apart
    a_rule_matches_weakly_where_shoppers_see_nothing
    an_editor_sorts_by_the_units_of_all_variants
    attribute_filters_and_facets_ignore_case
}

/// Creates two hoodies with two variants each. `B-2` is disabled.
async fn hoodie_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite, Scope::StockWrite]).await;
    let variant = |sku: &str, color: &str, size: &str, amount: i64| {
        let options = json!({"color": color, "size": size});
        json!({"sku": sku, "options": options, "regular_price": amount, "enabled": sku != "B-2"})
    };
    let alpine = [
        variant("A-1", "red", "S", 3000),
        variant("A-2", "blue", "M", 3500),
    ];
    let beach = [
        variant("B-1", "red", "M", 5000),
        variant("B-2", "green", "M", 100),
    ];
    for (slug, variants) in [("alpine", alpine), ("beach", beach)] {
        let hoodie = json!({
            "slug": slug, "name": format!("{slug} hoodie"), "categories": ["Men/Tops"], "status": "active",
            "attributes": {"fabric": "wool"}, "private_attributes": {"supplier": "Hushworks"}, "currency": "EUR",
            "variants": variants,
        });
        shop.create_product(hoodie).await;
    }
    shop
}

/// Searches as a writer, who sees all changes.
async fn search(shop: &Shop, query: &str) -> Value {
    shop.get(&format!("/v1/search?{query}")).await
}

async fn find_skus(shop: &Shop, query: &str) -> Vec<Value> {
    let page = search(shop, query).await;
    page["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| item["variant"]["sku"].clone())
        .collect()
}

async fn a_page_has_products_facets_and_corrections(world: World) {
    let shop = hoodie_shop(world).await;
    let page = search(
        &shop,
        "q=hodie+for+skiing&facet=color&facet=category&sort=price",
    )
    .await;
    let listed = shop.request(Method::GET, "/v1/products?slug=alpine");
    let mut first = listed.fetch().ok().await["items"][0].take();
    first["availability"] = "sold_out".into();
    assert_eq!(
        (&first["variant"]["sku"], &first["variant_count"]),
        (&json!("A-1"), &json!(2))
    );
    assert_eq!(
        first["price_range"],
        json!({"min": 3000, "max": 3500, "min_decimal": "30.00", "max_decimal": "35.00", "currency": "EUR"})
    );
    let colors = json!([{"value": "red", "count": 2}, {"value": "blue", "count": 1}]);
    assert_eq!((&page["items"][0], &page["total"]), (&first, &json!(2)));
    assert_eq!(
        page["facets"][0],
        json!({"name": "color", "values": colors, "truncated": false})
    );
    assert_eq!(
        page["facets"][1]["values"][1],
        json!({"value": "Men/Tops", "name": "Tops", "slug": "men-tops", "in_menu": true, "count": 2})
    );
    assert_eq!(
        page["price_range"],
        json!({"min": 3000, "max": 5000, "min_decimal": "30.00", "max_decimal": "50.00", "currency": "EUR"})
    );
    assert_eq!(
        page["corrected_words"],
        json!([{"from": "hodie", "to": "hoodie"}])
    );
    assert_eq!(page["dropped_words"], json!(["skiing"]));
    assert_eq!(
        find_skus(&shop, "attribute=color:red&attribute=size:M").await,
        ["B-1"]
    );
    assert_eq!(
        find_skus(&shop, "category=Men&price_min=3001&price_max=4999").await,
        ["A-2"]
    );
    let blue = search(&shop, "q=wool+blue&attribute=fabric:wool").await;
    let item = &blue["items"][0];
    assert_eq!(
        json!([
            item["slug"],
            item["variant"]["sku"],
            item["variant_count"],
            item["price_range"]["min"]
        ]),
        json!(["alpine", "A-2", 2, 3500])
    );
    for hidden in [
        "q=hushworks",
        "attribute=supplier:Hushworks",
        "q=green",
        "in_stock=true",
    ] {
        assert_eq!(search(&shop, hidden).await["total"], 0, "{hidden}");
    }
}

async fn only_editors_find_disabled_variants_and_only_if_they_ask(world: World) {
    let shop = hoodie_shop(world).await;
    let public = async |query: &str| {
        let request = shop.visit(&format!("/v1/search?{query}"));
        let request = request.header("cache-control", "stale-if-error=0");
        request.fetch().ok().await
    };
    for query in ["facet=*", "q=grean", "q=beach+green", "status=active"] {
        let text = public(query).await["items"].to_string();
        assert!(!text.contains("green") && !text.contains("B-2"), "{text}");
    }
    let all = public("facet=color&sort=newest").await;
    assert_eq!(all["facets"][0]["values"].as_array().unwrap().len(), 2);
    assert_eq!(all["price_range"]["min"], 3000);
    assert_eq!(all["items"][0]["variant_count"], 1);
    assert_eq!(public("q=grean").await["corrected_words"], json!([]));
    for (name, value) in [("sku", "B-2"), ("attribute", "color:green")] {
        let page = public(&format!("{name}={value}&status=active")).await;
        let unmatched = json!([{"name": name, "value": value}]);
        assert_eq!(page["unmatched_filters"], unmatched);
    }
    assert_eq!(find_skus(&shop, "sku=B-2").await, ["B-2"]);
    assert_eq!(find_skus(&shop, "q=green&status=active").await, ["B-2"]);

    let disable = json!({"variants": [{"sku": "B-1", "enabled": false}]});
    shop.ok(Method::PATCH, "/v1/products/beach", disable).await;
    let withdraw = json!({"status": "draft"});
    shop.ok(Method::PATCH, "/v1/products/alpine", withdraw)
        .await;
    for query in ["", "status=active", "status=draft", "sku=A-1&sku=B-1"] {
        assert_eq!(public(query).await["total"], 0, "{query}");
    }
    assert_eq!(search(&shop, "").await["total"], 0);
    assert_eq!(find_skus(&shop, "status=active").await, ["B-1"]);
    assert_eq!(find_skus(&shop, "status=draft").await, ["A-1"]);
}

async fn only_a_back_office_counts_matches_in_descriptions(world: World) {
    let shop = hoodie_shop(world).await;
    let edit = json!({"description": "Too warm for the beach"});
    shop.ok(Method::PATCH, "/v1/products/alpine", edit).await;
    assert_eq!(
        find_skus(&shop, "q=beach&status=active").await,
        ["B-1", "A-1"]
    );
    let public = shop.visit("/v1/search?q=beach&status=active");
    for page in [search(&shop, "q=beach").await, public.fetch().ok().await] {
        assert_eq!(page["total"], 1);
        assert_eq!(page["similar"][0]["slug"], "alpine");
    }
}

async fn a_back_office_can_keep_strong_and_weak_matches_apart(world: World) {
    let shop = hoodie_shop(world).await;
    let edit = json!({"description": "Too warm for the beach"});
    shop.ok(Method::PATCH, "/v1/products/alpine", edit).await;
    let edit = json!({"status": "draft"});
    shop.ok(Method::PATCH, "/v1/products/beach", edit).await;
    let search = "q=beach&status=active&status=draft";
    assert_eq!(
        find_skus(&shop, &format!("{search}&match=strong")).await,
        ["B-1"]
    );
    assert_eq!(
        find_skus(&shop, &format!("{search}&match=weak")).await,
        ["A-1"]
    );
    assert_eq!(
        find_skus(&shop, &format!("{search}&match=all")).await,
        ["B-1", "A-1"]
    );
    for query in ["match=best", "match=weak&facet=color"] {
        let request = shop.request(Method::GET, &format!("/v1/search?{query}"));
        request.fetch().refused(400, "bad-request").await;
    }
    let public = shop.visit("/v1/search?q=beach&match=weak");
    assert_eq!(public.status().await, 403);
}

async fn a_rule_matches_weakly_where_shoppers_see_nothing(world: World) {
    let shop = hoodie_shop(world).await;
    let rule = json!({"rule": {"all": ["price_max=4999"]}});
    shop.ok(Method::PUT, "/v1/categories/Cheap", rule).await;
    for (sku, categories) in [("ASSIGNED", json!(["Cheap"])), ("DRAFT", json!([]))] {
        let mut draft = product(sku, "draft");
        draft["categories"] = categories;
        shop.ok(Method::POST, "/v1/products", draft).await;
    }
    let query = "category=Cheap&status=active&status=draft&sort=price";
    assert_eq!(
        find_skus(&shop, &format!("{query}&match=strong")).await,
        ["A-1", "ASSIGNED"]
    );
    assert_eq!(
        find_skus(&shop, &format!("{query}&match=weak")).await,
        ["B-2", "DRAFT"]
    );
    assert_eq!(search(&shop, query).await["total"], 4);
}

async fn an_editor_sorts_by_the_units_of_all_variants(world: World) {
    let mut shop = hoodie_shop(world).await;
    let mut untracked = product("GIFT", "active");
    untracked["track_stock"] = json!(false);
    let mut bundle = product("KIT", "active");
    bundle["components"] = json!([{"sku": "A-1", "quantity": 1}]);
    for body in [untracked, bundle, product("NONE", "active")] {
        shop.ok(Method::POST, "/v1/products", body).await;
    }
    for (sku, delta) in [("A-1", 4), ("A-2", 4), ("B-1", 5)] {
        let path = format!("/v1/stock/{sku}/adjustments");
        shop.ok(Method::POST, &path, json!({"delta": delta})).await;
    }
    for scope in [Scope::CatalogWrite, Scope::StockRead] {
        let key = shop.world.key(&[Scope::CatalogRead, scope]).await;
        let request = shop.get_as(&key, "/v1/search?sort=stock");
        assert_eq!(request.status().await, 403);
    }

    shop.client.key = shop
        .world
        .key(&[Scope::CatalogWrite, Scope::StockRead])
        .await;
    assert_eq!(
        find_skus(&shop, "sort=stock").await,
        ["NONE", "B-1", "A-1", "GIFT", "KIT"]
    );
    assert_eq!(
        find_skus(&shop, "sort=stock&attribute=color:red").await,
        ["B-1", "A-1"]
    );
    let first = search(&shop, "sort=-stock&limit=1").await;
    assert_eq!(first["items"][0]["slug"], "alpine");
    let cursor = first["next_cursor"].as_str().unwrap();
    assert_eq!(
        find_skus(&shop, &format!("sort=-stock&cursor={cursor}")).await,
        ["B-1", "NONE", "KIT", "GIFT"]
    );
}

async fn items_follow_changes_of_variants_stock_and_categories(world: World) {
    let shop = hoodie_shop(world).await;
    let adjust = shop.request(Method::POST, "/v1/stock/A-2/adjustments");
    assert!(
        adjust
            .json(&json!({"delta": 50}))
            .status()
            .await
            .is_success()
    );
    assert_eq!(find_skus(&shop, "in_stock=true").await, ["A-2"]);
    assert_eq!(
        search(&shop, "q=alpine").await["items"][0]["availability"],
        "in_stock"
    );

    let path = "/v1/products/beach";
    let edit =
        json!({"categories": ["Men/Tops", "Sale"], "variants": [{"sku": "B-2", "enabled": true}]});
    shop.ok(Method::PATCH, path, edit).await;
    assert_eq!(find_skus(&shop, "sort=price").await, ["B-2", "A-1"]);
    assert_eq!(
        search(&shop, "sort=price").await["items"][0]["price_range"]["max"],
        5000
    );
    assert_eq!(search(&shop, "category=Sale").await["total"], 1);
    shop.ok(
        Method::PATCH,
        "/v1/categories/Men%2FTops",
        json!({"parent": "Sale"}),
    )
    .await;
    assert_eq!(search(&shop, "category=Sale").await["total"], 2);
    assert_eq!(search(&shop, "category=Men").await["total"], 0);
    let page = search(&shop, "q=beach+hoodie&sort=price").await;
    assert_eq!(
        (&page["total"], &page["similar"][0]["variant"]["sku"]),
        (&json!(1), &json!("A-1"))
    );

    let delete = shop.request(Method::DELETE, path);
    assert_eq!(delete.header("if-match", "*").status().await, 204);
    let is_gone = async || {
        shop.visit("/v1/search?sort=price").read_json().await["items"][0]["variant"]["sku"] == "A-1"
    };
    eventually("shoppers see the deletion", SOON, is_gone).await;
}

async fn attribute_filters_and_facets_ignore_case(world: World) {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    for (sku, attributes) in [
        ("A", json!({"Size": "M", "Färbung": "Grün"})),
        ("B", json!({"size": "m"})),
        ("C", json!({"Size": "XL"})),
    ] {
        let mut lamp = product(sku, "active");
        lamp["attributes"] = attributes;
        shop.ok(Method::POST, "/v1/products", lamp).await;
    }
    for (filter, expected) in [
        ("size:m", &["B", "A"][..]),
        ("SIZE:M", &["B", "A"]),
        ("size:xl", &["C"]),
        ("FÄRBUNG:GRÜN", &["A"]),
        // Both spellings name one attribute, so its values are alternatives.
        ("size:m&attribute=Size:XL", &["C", "B", "A"]),
    ] {
        let query = format!("attribute={filter}&sort=newest");
        assert_eq!(find_skus(&shop, &query).await, expected, "{filter}");
        let page = search(&shop, &query).await;
        assert_eq!(page["unmatched_filters"], json!([]), "{filter}");
    }
    for query in ["facet=size", "facet=SIZE"] {
        let page = search(&shop, query).await;
        let values = &page["facets"][0]["values"];
        let medium = values[0]["value"].as_str().unwrap();
        assert!(["M", "m"].contains(&medium), "{page}");
        let expected = json!([{"value": medium, "count": 2}, {"value": "XL", "count": 1}]);
        assert_eq!(values, &expected, "{query}");
    }
    let filtered = search(&shop, "facet=size&attribute=Size:xl").await;
    let values = &filtered["facets"][0]["values"];
    assert_eq!(values[0]["count"], 2);
    assert_eq!(
        values[1],
        json!({"value": "XL", "selected": true, "count": 1})
    );
}

async fn a_category_is_found_by_its_current_name_and_those_of_its_ancestors(world: World) {
    let shop = hoodie_shop(world).await;
    shop.ok(Method::PUT, "/v1/categories/c7", json!({"name": "Outlet"}))
        .await;
    for (key, edit, old, new) in [
        (
            "Men%2FTops",
            json!({"name": "Knitwear"}),
            "tops",
            "knitwear",
        ),
        ("Men", json!({"name": "Gents"}), "men", "gents"),
        ("Men%2FTops", json!({"parent": "c7"}), "gents", "outlet"),
    ] {
        assert_eq!(
            search(&shop, &format!("q={old}")).await["total"],
            2,
            "{old}"
        );
        shop.ok(Method::PATCH, &format!("/v1/categories/{key}"), edit)
            .await;
        assert_eq!(
            search(&shop, &format!("q={new}")).await["total"],
            2,
            "{new}"
        );
        assert_eq!(
            search(&shop, &format!("q={old}")).await["total"],
            0,
            "{old}"
        );
    }
}

async fn prices_have_the_currency_of_the_shop_and_nothing_private(world: World) {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    assert_eq!(
        search(&shop, "price_max=5000").await["price_range"],
        Value::Null
    );
    for currency in ["EUR", "JPY"] {
        let request = shop.request(Method::PUT, "/v1/shop");
        request
            .json(&json!({"currency": currency}))
            .fetch()
            .ok()
            .await;
    }
    for (sku, sale) in [
        ("RUNNING", json!({"price": 1900})),
        (
            "SCHEDULED",
            json!({"price": 1000, "starts_at": "2100-01-01T00:00:00Z"}),
        ),
    ] {
        let mut lamp = product(sku, "active");
        lamp["currency"] = "JPY".into();
        lamp["regular_price"] = 2900.into();
        lamp["cost"] = 700.into();
        lamp["sale"] = sale;
        shop.create_product(lamp).await;
    }
    let page = search(&shop, "sort=price").await;
    assert_eq!(
        page["price_range"],
        json!({"min": 1900, "max": 2900, "min_decimal": "1900", "max_decimal": "2900", "currency": "JPY"})
    );
    assert_eq!(
        page["items"][0]["variant"]["price"],
        json!({"amount": 1900, "decimal": "1900", "currency": "JPY", "compare_at": {"amount": 2900, "decimal": "2900"}})
    );
    assert_eq!(
        page["items"][1]["variant"]["price"],
        json!({"amount": 2900, "decimal": "2900", "currency": "JPY"})
    );
    assert_eq!(page["items"][1]["variant"].get("sale"), None);
    let text = page.to_string();
    assert!(
        !text.contains("cost") && !text.contains("2100-01"),
        "{text}"
    );
    assert_eq!(search(&shop, "price_max=1899").await["total"], 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_continues_on_another_server_and_popularity_reaches_it() {
    let shop = hoodie_shop(World::start().await).await;
    let first = search(&shop, "q=hodie&limit=1").await;
    let other = World::over(&shop.world.store.config().url, Options::default()).await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = other
        .json(&format!("/v1/search?q=hodie&facet=size&cursor={cursor}"))
        .await;
    assert_eq!(
        [
            &first["items"][0]["variant"]["sku"],
            &second["items"][0]["variant"]["sku"]
        ],
        ["B-1", "A-1"]
    );
    assert_eq!(second["next_cursor"], Value::Null);
    for path in [
        "search?q=hoodie",
        "search?q=hodie&sort=price",
        "products?sort=name",
    ] {
        problem(
            other
                .visit(&format!("/v1/{path}&cursor={cursor}"))
                .fetch()
                .await,
            "invalid-cursor",
        )
        .await;
    }

    let views = format!(
        "/v1/products/{}/views",
        second["items"][0]["id"].as_str().unwrap()
    );
    assert_eq!(other.request(Method::POST, &views).status().await, 204);
    other.catalog.update_popularity().await.unwrap();
    stanchion_storefront::CatalogCache::purge_lists(&other.store)
        .await
        .unwrap();
    assert_eq!(find_skus(&shop, "sort=popular").await, ["A-1", "B-1"]);
    assert_eq!(find_skus(&shop, "sort=popular&offset=1").await, ["B-1"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_parameters_are_explained() {
    let shop = hoodie_shop(World::start().await).await;
    let repeated = |text: &str, times| {
        (0..times)
            .map(|n: u32| text.replace('#', &n.to_string()))
            .collect::<String>()
    };
    for (query, detail) in [
        ("facet=", "must have a name"),
        ("price_min=49.99", "minor units"),
        ("currency=EUR", "currency"),
        ("category=a&category=b&sort=featured", "exactly one"),
        ("in_stock=yes", "`true` or `false`"),
        ("has_image=no", "`true` or `false`"),
        ("offset=1001", "at most 1000"),
        ("attribute=:Men", "must have a name"),
        ("status=sold", "`status` must be one of"),
        (&repeated("facet=f#&", 17), "at most 16 facets"),
        (&repeated("attribute=a#:1&", 9), "at most 8"),
        (&repeated("attribute=a:#&", 101), "at most 100"),
        (&repeated("category=c#&", 21), "at most 20"),
        (&repeated("slug=s#&", 101), "at most 100"),
        (&repeated("sku=S#&", 101), "at most 100"),
    ] {
        let response = shop.visit(&format!("/v1/search?{query}")).fetch().await;
        assert_contains(
            problem(response, "bad-request").await["detail"]
                .as_str()
                .unwrap(),
            detail,
        );
    }
}
