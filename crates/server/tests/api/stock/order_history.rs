//! The movements of one reservation.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    an_order_lists_only_its_own_movements_also_under_a_previous_sku
    an_order_lists_the_movements_of_a_removed_line
}

/// Returns the kind, the quantity and the SKU of each movement of the reservation at `path`.
async fn steps(shop: &Shop, path: &str) -> Vec<String> {
    let found = shop.get(&format!("{path}/movements")).await;
    assert_eq!(found["complete"], true);
    let describe = |item: &Value| {
        let text = format!("{} {} {}", item["kind"], item["quantity"], item["sku"]);
        text.replace('"', "")
    };
    let items = found["items"].as_array().unwrap();
    items.iter().map(describe).collect()
}

async fn an_order_lists_only_its_own_movements_also_under_a_previous_sku(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 9).await;
    let order = shop.create_order("LAMP", 5).await;
    let other = shop.create_order("LAMP", 1).await;
    let step = async |action: &str, sku: &str, quantity: i64| {
        let body = json!({"lines": one_line(sku, quantity)});
        let path = format!("{order}/{action}");
        shop.post_once(&path, Some(action), body).ok().await;
    };
    step("fulfill", "LAMP", 3).await;
    let renamed = shop.edit_product("LAMP", json!({"sku": "LIGHT"}));
    renamed.ok().await;
    step("unfulfill", "LIGHT", 1).await;
    shop.settle(&order, "release").ok().await;
    let returned = json!({"lines": one_line("LIGHT", 2), "location": "default"});
    let path = format!("{order}/returns");
    shop.post_once(&path, Some("return"), returned).ok().await;

    assert_eq!(
        steps(&shop, &order).await,
        [
            "reserved 5 LIGHT",
            "confirmed 5 LIGHT",
            "fulfilled 3 LIGHT",
            "fulfilled -1 LIGHT",
            "released 3 LIGHT",
            "returned 2 LIGHT",
        ]
    );
    assert_eq!(
        steps(&shop, &other).await,
        ["reserved 1 LIGHT", "confirmed 1 LIGHT"]
    );
    let found = shop.get(&format!("{order}/movements")).await;
    assert!(found["items"][2]["author_name"].is_string(), "{found}");
    shop.request(
        Method::GET,
        "/v1/reservations/00000000-0000-7000-8000-000000000000/movements",
    )
    .fetch()
    .refused(404, "not-found")
    .await;
}

async fn an_order_lists_the_movements_of_a_removed_line(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 1).await;
    shop.receive("VASE", 2).await;
    let lines = json!([{"sku": "LAMP", "quantity": 1}, {"sku": "VASE", "quantity": 2}]);
    let cart = shop.reserve(None, lines).created().await;
    let order = format!("/v1/reservations/{}", id_of(&cart));
    shop.settle(&order, "confirm").ok().await;
    let only_lamp = json!({"lines": one_line("LAMP", 1)});
    shop.amend(&order, only_lamp).ok().await;
    let renamed = shop.edit_product("VASE", json!({"sku": "VESSEL"}));
    renamed.ok().await;

    assert_eq!(
        steps(&shop, &order).await,
        [
            "reserved 1 LAMP",
            "reserved 2 VESSEL",
            "confirmed 1 LAMP",
            "confirmed 2 VESSEL",
            "amended -2 VESSEL",
        ]
    );
}
