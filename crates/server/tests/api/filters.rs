//! Parameters that select products.

use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, World, header, problem, product};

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
        ("attr.Tamaño=XL", &["B/1"]),
        ("q=", &["B/1", "A"]),
        ("q=+&sort=relevance", &["B/1", "A"]),
        ("q=moss%00%FF", &["A"]),
        (&format!("q={}", "moss+".repeat(500)), &["A"]),
    ] {
        let page = world
            .get(&format!("/v1/products?{query}"))
            .read_json()
            .await;
        let items = page["items"].as_array().expect(query);
        let skus: Vec<&str> = items
            .iter()
            .map(|item| item["sku"].as_str().unwrap())
            .collect();
        assert_eq!(skus, expected, "{query}");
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
    assert_eq!(created["cost"], 700);
    // The database selects the first page, and the search index the second.
    for path in [
        "/v1/products?status=active",
        "/v1/products?status=active&q=lamp",
    ] {
        let detailed = format!("{path}&details=true");
        for _ in 0..2 {
            let response = world.get_as(&writer, &detailed).fetch().await;
            assert_eq!(header(&response, "cache-control"), "private, no-store");
            assert_eq!(header(&response, "cache-status"), "stanchion; fwd=bypass");
            assert_eq!(header(&response, "content-type"), "application/json");
            assert_eq!(
                response.json::<Value>().await.unwrap(),
                json!({"items": [created], "next_cursor": null, "unmatched_filters": []})
            );
            for key in [&writer, &reader] {
                let page = world.get_as(key, path).read_json().await;
                assert_eq!(page["items"][0]["sku"], "A");
                for field in ["cost", "sale", "private_attributes"] {
                    assert_eq!(page["items"][0].get(field), None, "{path}");
                }
            }
        }
        for request in [world.get_as(&reader, &detailed), world.get(&detailed)] {
            problem(request.fetch().await, "forbidden").await;
        }
    }
}
