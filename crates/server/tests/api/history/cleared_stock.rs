//! What previews and imports say when turning tracking on sets a quantity to 0.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::undoing;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    the_preview_of_an_undo_names_the_stock_that_it_clears
    an_import_and_its_dry_run_name_the_stock_that_it_clears
    a_sheet_turns_tracking_on_together_with_a_new_quantity
}

/// Creates `a` with three units and stops tracking it. Returns that action.
async fn stop_tracking(shop: &Shop) -> Value {
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.patch("/v1/products/a", json!({"track_stock": false}))
        .await;
    shop.last_action().await
}

async fn ship(shop: &Shop) {
    let cart = json!({"lines": [{"sku": "a", "quantity": 2}]});
    let order = shop.post("/v1/reservations", cart).await;
    for step in ["confirm", "fulfill"] {
        let path = format!("/v1/reservations/{}/{step}", id_of(&order));
        let request = shop.request(Method::POST, &path);
        assert_eq!(request.header("idempotency-key", step).status().await, 200);
    }
}

async fn on_hand(shop: &Shop) -> Value {
    shop.get("/v1/stock/a").await["on_hand"].clone()
}

/// Returns the report of an import without rejected rows.
async fn import(shop: &Shop, key: &str, query: &str, file: &str) -> Value {
    let request = shop.post_as(key, &format!("/v1/catalog/import?{query}"));
    let report = request.body(file.to_owned()).read_text().await;
    report.parse().expect(&report)
}

async fn the_preview_of_an_undo_names_the_stock_that_it_clears(shop: Shop) {
    let undo = undoing(&stop_tracking(&shop).await);
    assert_eq!(shop.preview(&undo).await["warnings"], json!([]));

    ship(&shop).await;
    let stock = shop.get("/v1/stock/a").await;
    let warnings = &shop.preview(&undo).await["warnings"];
    assert_eq!(each(warnings, "/kind"), json!(["cleared_stock"]));
    assert_eq!(warnings[0]["example"], "a");
    assert_eq!(shop.get("/v1/stock/a").await, stock);
    shop.run(undo).await;
    assert_eq!(on_hand(&shop).await, 0);
}

async fn an_import_and_its_dry_run_name_the_stock_that_it_clears(shop: Shop) {
    stop_tracking(&shop).await;
    ship(&shop).await;
    let editor = shop.world.key(&[Scope::CatalogWrite]).await;
    let switch = json!({"field": "track_stock", "old": false, "new": true});
    let quantity = json!({"field": "quantity", "old": 3, "new": 0});
    let sheet = "sku,track_stock\na,yes\n";
    for (file, line) in [(sheet, 2), (r#"{"sku": "a", "track_stock": true}"#, 1)] {
        for (key, fields) in [
            (&shop.key, json!([quantity, switch])),
            (&editor, json!([switch])),
        ] {
            let report = import(&shop, key, "dry_run=true", file).await;
            assert_eq!(each(&report["warnings"], "/kind"), json!(["cleared_stock"]));
            assert_eq!(report["warnings"][0]["line"], line);
            assert_eq!(report["changes"][0]["fields"], fields);
        }
    }
    assert_eq!(on_hand(&shop).await, 3);
    let report = import(&shop, &editor, "", sheet).await;
    assert_eq!(each(&report["warnings"], "/kind"), json!(["cleared_stock"]));
    assert_eq!(on_hand(&shop).await, 0);
}

async fn a_sheet_turns_tracking_on_together_with_a_new_quantity(shop: Shop) {
    stop_tracking(&shop).await;
    ship(&shop).await;
    let sheet = "sku,track_stock,quantity,exported_quantity\na,yes,1,3\n";
    for query in ["set_stock=true&dry_run=true", "set_stock=true"] {
        let report = import(&shop, &shop.key, query, sheet).await;
        assert_eq!(report["summary"]["stock"]["applied"], 1, "{report}");
        assert_eq!(report["warnings"], Value::Null);
    }
    assert_eq!(on_hand(&shop).await, 1);
}
