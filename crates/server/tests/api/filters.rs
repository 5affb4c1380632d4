//! Parameters that select products.

use serde_json::json;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, World, problem, product};

on_both_databases! { products_are_selected_by_sku_attributes_and_any_text }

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
