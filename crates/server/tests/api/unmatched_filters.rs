//! Whether a request for a list is valid never depends on the contents of the catalog.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{World, product};

on_both_databases! {
    a_listing_outlives_the_last_product_with_its_facet
    an_unmatched_filter_is_named_and_matches_nothing
    shoppers_cannot_tell_a_draft_from_nothing
    categories_slugs_and_skus_can_be_repeated
    a_cursor_outlives_its_category
}

/// A search without and with a text, and a list. Only a search filters by attributes.
const ROUTES: [&str; 3] = ["search?", "search?q=lamp&", "products?"];

fn is_supported(route: &str, query: &str) -> bool {
    route.starts_with("search") || !query.contains("attribute=")
}

/// Sells the lamps `a` and `b` in `Desk`, and `c` in `Floor`.
async fn lamp_shop(world: World) -> Shop {
    let shop = Shop::with_scopes(world, &[Scope::CatalogWrite]).await;
    for (sku, category) in [("a", "Desk"), ("b", "Desk"), ("c", "Floor")] {
        create(
            &shop,
            sku,
            "active",
            category,
            json!({"color": "moss", "watts": 40}),
        )
        .await;
    }
    shop
}

/// Creates a product whose slug is its SKU, and returns its path.
async fn create(shop: &Shop, sku: &str, status: &str, category: &str, attributes: Value) -> String {
    let mut new = product(sku, status);
    new["slug"] = sku.into();
    new["categories"] = json!([category]);
    new["attributes"] = attributes;
    let created = shop.create_product(new).await;
    format!("/v1/products/{}", id_of(&created))
}

/// Reads the newest state without a key.
async fn read_public(shop: &Shop, path: &str) -> Value {
    let request = shop.visit(&format!("/v1/{path}"));
    request
        .header("cache-control", "no-cache, stale-if-error=0")
        .fetch()
        .ok()
        .await
}

fn skus(page: &Value) -> Vec<&str> {
    let items = page["items"].as_array().unwrap();
    items
        .iter()
        .map(|item| item["variant"]["sku"].as_str().unwrap())
        .collect()
}

/// Writes the unmatched filters of a page as a query string.
fn unmatched(page: &Value) -> String {
    let filters = page["unmatched_filters"].as_array().unwrap();
    let parameter = |filter: &Value| {
        format!(
            "{}={}",
            filter["name"].as_str().unwrap(),
            filter["value"].as_str().unwrap()
        )
    };
    filters.iter().map(parameter).collect::<Vec<_>>().join("&")
}

async fn a_listing_outlives_the_last_product_with_its_facet(world: World) {
    let shop = lamp_shop(world).await;
    let path = create(&shop, "d", "active", "Garden", json!({"season": "summer"})).await;
    let listing = "search?category=desk&facet=season&facet=color";
    let before = read_public(&shop, listing).await;
    assert_eq!(skus(&before), ["b", "a"]);

    shop.patch(&path, json!({"status": "archived"})).await;
    assert_eq!(read_public(&shop, listing).await, before);
    let all = read_public(&shop, "search?facet=season").await;
    assert_eq!((skus(&all), &*unmatched(&all)), (vec!["c", "b", "a"], ""));
    assert_eq!(
        all["facets"],
        json!([{"name": "season", "values": [], "truncated": false}])
    );
}

async fn an_unmatched_filter_is_named_and_matches_nothing(world: World) {
    let shop = lamp_shop(world).await;
    let create = shop.request(Method::PUT, "/v1/categories/Empty");
    assert_eq!(create.json(&json!({})).status().await, 201);
    for route in ROUTES {
        for (query, expected) in [
            ("category=Wall", "category=Wall"),
            ("category=empty", "category=empty"),
            ("category=", "category="),
            ("attribute=Season:Summer", "attribute=Season:Summer"),
            ("attribute=color:teal&category=desk", "attribute=color:teal"),
            ("sku=z&category=desk", "sku=z"),
            ("sku=a&category=Wall", "category=Wall"),
            ("sku=z&category=Wall", "category=Wall&sku=z"),
            // Each of these filters matches a product, only not the same one.
            ("sku=c&category=desk", ""),
        ] {
            if !is_supported(route, query) {
                continue;
            }
            let page = read_public(&shop, &format!("{route}{query}")).await;
            assert_eq!(
                (skus(&page), &*unmatched(&page)),
                (vec![], expected),
                "{route}{query}"
            );
        }
    }
    let by_number = read_public(&shop, "search?attribute=watts:40").await;
    assert_eq!((skus(&by_number).len(), &*unmatched(&by_number)), (3, ""));
    for route in ROUTES {
        let drafts = read_public(&shop, &format!("{route}status=draft&category=desk")).await;
        assert_eq!(unmatched(&drafts), "category=desk", "{route}");
    }
}

async fn shoppers_cannot_tell_a_draft_from_nothing(world: World) {
    let shop = lamp_shop(world).await;
    let mut paths = vec![
        "search?slug=secret".to_owned(),
        "search?facet=launch&facet=*".to_owned(),
        "search?category=spring&facet=category".to_owned(),
        "search?category=Spring&category=spring&category=desk&facet=category".to_owned(),
    ];
    for route in ROUTES {
        for filter in [
            "category=Spring",
            "category=spring",
            "sku=secret",
            "attribute=launch:May",
            "attribute=color:gold",
        ] {
            if is_supported(route, filter) {
                paths.push(format!("{route}{filter}"));
                paths.push(format!("{route}{filter}&status=active&status=draft"));
            }
        }
    }
    let mut before = Vec::new();
    for path in &paths {
        before.push(read_public(&shop, path).await);
    }
    create(
        &shop,
        "secret",
        "draft",
        "Spring",
        json!({"launch": "May", "color": "gold"}),
    )
    .await;
    for (path, before) in paths.iter().zip(before) {
        // An editor reads first, so that a cache would have the editor's page.
        let own = shop.get(&format!("/v1/{path}")).await;
        if path.starts_with("products") || path.contains("status=draft") {
            assert_eq!(
                (skus(&own), &*unmatched(&own)),
                (vec!["secret"], ""),
                "{path}"
            );
        }
        assert_eq!(read_public(&shop, path).await, before, "{path}");
    }
}

async fn categories_slugs_and_skus_can_be_repeated(world: World) {
    let shop = lamp_shop(world).await;
    for (query, expected, named) in [
        ("category=Desk&category=floor", &["c", "b", "a"][..], ""),
        ("category=floor&category=wall", &["c"], "category=wall"),
        ("slug=a&slug=c&slug=z", &["c", "a"], "slug=z"),
        ("sku=a&sku=c&sku=z", &["c", "a"], "sku=z"),
        ("sku=a&sku=c&slug=a&slug=b", &["a"], ""),
        (
            "attribute=color:moss&attribute=color:teal",
            &["c", "b", "a"],
            "attribute=color:teal",
        ),
    ] {
        let page = read_public(&shop, &format!("search?{query}")).await;
        assert_eq!(skus(&page), expected, "{query}");
        assert_eq!(unmatched(&page), named, "{query}");
        assert_eq!(page.get("category"), None, "{query}");
    }
}

async fn a_cursor_outlives_its_category(world: World) {
    let shop = lamp_shop(world).await;
    let mut next_pages = Vec::new();
    for route in ROUTES {
        let path = format!("{route}category=desk&limit=1");
        let first = read_public(&shop, &path).await;
        let next = format!("{path}&cursor={}", first["next_cursor"].as_str().unwrap());
        assert_eq!(skus(&read_public(&shop, &next).await), ["a"], "{route}");
        next_pages.push(next);
    }
    let rename = shop.request(Method::PATCH, "/v1/categories/Desk");
    rename.json(&json!({"slug": "office"})).fetch().ok().await;
    for path in &next_pages {
        assert_eq!(skus(&read_public(&shop, path).await), ["a"], "{path}");
    }
    let take_slug = shop.request(Method::PUT, "/v1/categories/Empty");
    take_slug
        .json(&json!({"slug": "desk"}))
        .fetch()
        .created()
        .await;
    for path in next_pages {
        let page = read_public(&shop, &path).await;
        assert_eq!(
            (skus(&page), &*unmatched(&page)),
            (vec![], "category=desk"),
            "{path}"
        );
    }
}
