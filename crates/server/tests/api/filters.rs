//! Parameters that select products.

use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::world::{World, header, product};

on_both_databases! {
    products_are_selected_by_sku_attributes_and_any_text
    details_add_the_private_fields_and_bypass_all_caches
}

async fn products_are_selected_by_sku_attributes_and_any_text(world: World) {
    let key = world.key(&[Scope::CatalogWrite]).await;
    world.product(&key, "DRAFT", "draft").await;
    world.product(&key, "A", "active").await;
    let mut screen = product("B/1", "active");
    screen["attributes"] = json!({"screen size": 27, "Tamaño": "XL", "比率 (w/h)": "16:9"});
    let create = || world.post_as(&key, "/v1/products").json(&screen);
    let created = create().read_json().await;
    assert_eq!(created["attributes"], screen["attributes"]);
    assert_eq!(
        problem(create().fetch().await, "sku-taken").await["id"],
        created["id"]
    );
    for (query, expected) in [
        ("sku=A", &["A"][..]),
        ("sku=B%2F1", &["B/1"]),
        ("sku=DRAFT", &[]),
        (
            "attribute=screen size:27&attribute=比率 (w/h):16:9",
            &["B/1"],
        ),
        ("attribute=screen size:27&attribute=Tamaño:S", &[]),
        ("q=", &["B/1", "A"]),
        ("q=+&sort=relevance", &["B/1", "A"]),
        ("q=moss%00%FF", &["A"]),
        (&format!("q={}", "moss+".repeat(500)), &["A"]),
    ] {
        let request = world.visit(&format!("/v1/search?{query}"));
        let request = request.header("cache-control", "stale-if-error=0");
        let page = request.read_json().await;
        let items = page["items"].as_array().expect(query);
        let skus: Vec<&str> = items
            .iter()
            .map(|item| item["variant"]["sku"].as_str().unwrap())
            .collect();
        assert_eq!(skus, expected, "{query}");
        let list = world.visit(&format!("/v1/products?{query}"));
        if query.starts_with("sku=") {
            let listed = list.header("cache-control", "no-cache").read_json().await;
            let ids = |items: &[Value]| -> Vec<Value> {
                items.iter().map(|item| item["id"].clone()).collect()
            };
            assert_eq!(
                ids(listed["items"].as_array().unwrap()),
                ids(items),
                "{query}"
            );
        } else {
            problem(list.fetch().await, "bad-request").await;
        }
    }
}

async fn details_add_the_private_fields_and_bypass_all_caches(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let mut lamp = product("A", "active");
    lamp["cost"] = 700.into();
    lamp["sale"] = json!({"price": 1000, "starts_at": "2100-01-01T00:00:00Z"});
    lamp["private_attributes"] = json!({"supplier": "Acme"});
    let created = world
        .post_as(&writer, "/v1/products")
        .json(&lamp)
        .read_json()
        .await;
    let mut variant = created["variants"][0].clone();
    assert_eq!(variant["cost"], 700);
    variant["availability"] = "sold_out".into();
    let path = "/v1/products?status=active";
    let detailed = format!("{path}&details=true");
    for _ in 0..2 {
        let response = world.get_as(&writer, &detailed).fetch().await;
        assert_eq!(header(&response, "cache-control"), "private, no-store");
        assert_eq!(header(&response, "cache-status"), "stanchion; fwd=bypass");
        assert_eq!(header(&response, "content-type"), "application/json");
        let page: Value = response.json().await.unwrap();
        assert_eq!(page["items"][0]["variants"], json!([variant]));
        for key in [&writer, &reader] {
            for path in [path, "/v1/search?status=active&q=lamp"] {
                let page = world.get_as(key, path).read_json().await;
                assert_eq!(page["items"][0]["variant"]["sku"], "A");
                let text = page.to_string();
                for field in ["cost", "sale", "private_attributes", "variants"] {
                    assert!(!text.contains(field), "{text}");
                }
            }
        }
    }
    for request in [world.get_as(&reader, &detailed), world.visit(&detailed)] {
        problem(request.fetch().await, "forbidden").await;
    }
}
