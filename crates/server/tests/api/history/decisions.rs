//! What an undo keeps, because it was decided after the action.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, on_both_databases};

use super::undoing;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    an_undo_keeps_a_later_decision_with_the_same_value
    a_wrong_category_is_undone_after_another_was_added
    an_undo_warns_of_a_sale_that_is_newer_than_the_price
    a_bundle_is_not_restored_with_another_product_as_its_component
    a_category_that_a_restored_product_has_created_does_not_block_its_restore
}

/// Edits the product `a`, and returns the action.
async fn edit_product(shop: &Shop, body: Value) -> Value {
    shop.patch("/v1/products/a", body).await;
    shop.last_action().await
}

/// Deletes something, and returns the action.
pub(super) async fn delete_as_action(shop: &Shop, path: &str) -> Value {
    assert_eq!(shop.overwrite(Method::DELETE, path).status().await, 204);
    shop.last_action().await
}

async fn an_undo_keeps_a_later_decision_with_the_same_value(shop: Shop) {
    shop.create("a", json!({})).await;
    let hiding = edit_product(&shop, json!({"status": "draft", "name": "Wrong"})).await;
    let publishing = edit_product(&shop, json!({"status": "active"})).await;
    let recall = edit_product(&shop, json!({"status": "draft"})).await;
    let undo = shop.undo(&hiding).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["status"]));
    let page = shop.get("/v1/products/a").await;
    assert_eq!(page["status"], "draft");
    assert_eq!(page["name"], "Lamp a");

    // A recall that was undone and then brought back is still a decision.
    let redo = shop.undo(&shop.undo(&recall).await).await;
    assert_eq!(shop.undo(&hiding).await["change_count"], 0);

    for action in [&redo, &publishing, &hiding] {
        assert_eq!(shop.undo(action).await["skips"], json!([]));
    }
    assert_eq!(shop.get("/v1/products/a").await["status"], "active");
}

async fn a_wrong_category_is_undone_after_another_was_added(shop: Shop) {
    let id = shop.create("a", json!({"categories": ["lamps"]})).await;
    let change = async |kind: &str, key: &str| {
        let operation = json!({"type": kind, "category": key});
        shop.run(json!({"operation": operation, "product_ids": [id]}))
            .await
    };
    let categories = async || shop.get("/v1/products/a").await["categories"].clone();
    let addition = change("add_category", "wrong").await;
    let replacement = change("set_main_category", "tents").await;
    change("add_category", "sale").await;
    for _ in 0..2 {
        assert_eq!(shop.undo(&addition).await["skips"], json!([]));
        assert_eq!(categories().await, json!(["tents", "sale"]));
    }
    shop.undo(&replacement).await;
    assert_eq!(categories().await, json!(["lamps", "sale"]));

    let addition = change("add_category", "new").await;
    let replacement = change("set_main_category", "tents").await;
    edit_product(&shop, json!({"categories": ["tarps"]})).await;
    change("add_category", "new").await;
    for action in [addition, replacement] {
        let undo = shop.undo(&action).await;
        assert_eq!(each(&undo["skips"], "/field"), json!(["categories"]));
    }
    assert_eq!(categories().await, json!(["tarps", "new"]));
}

async fn an_undo_warns_of_a_sale_that_is_newer_than_the_price(shop: Shop) {
    shop.create("a", json!({"regular_price": 6000, "sale": {"price": 4500}}))
        .await;
    for wrong_price in [5000, 60_000] {
        let mistake = edit_product(&shop, json!({"regular_price": wrong_price})).await;
        assert_eq!(
            shop.preview(&undoing(&mistake)).await["warnings"],
            json!([])
        );
        let sale = edit_product(&shop, json!({"sale": {"price": wrong_price / 5 * 4}})).await;
        let preview = shop.preview(&undoing(&mistake)).await;
        assert_eq!(each(&preview["warnings"], "/kind"), json!(["kept_sale"]));
        shop.undo(&sale).await;
        assert_eq!(
            shop.preview(&undoing(&mistake)).await["warnings"],
            json!([])
        );
        shop.undo(&mistake).await;
    }
}

async fn a_bundle_is_not_restored_with_another_product_as_its_component(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("other", json!({})).await;
    shop.create("kit", json!({"components": [{"sku": "a", "quantity": 2}]}))
        .await;
    let deletion = delete_as_action(&shop, "/v1/products/kit").await;
    edit_product(&shop, json!({"sku": "b"})).await;
    shop.patch("/v1/products/other", json!({"sku": "a"})).await;
    let restore = shop.undo(&deletion).await;
    assert_eq!(each(&restore["skips"], "/reason"), json!(["sku_taken"]));
    assert_eq!(shop.variants("/sku").await, json!(["a", "b"]));

    shop.patch("/v1/products/other", json!({"sku": "c"})).await;
    edit_product(&shop, json!({"sku": "a"})).await;
    assert_eq!(shop.undo(&deletion).await["skips"], json!([]));
    assert_eq!(shop.variants("/sku").await, json!(["a", "c", "kit"]));
}

async fn a_category_that_a_restored_product_has_created_does_not_block_its_restore(shop: Shop) {
    let path = "/v1/categories/tents";
    shop.create("a", json!({"categories": ["tents"]})).await;
    shop.patch(
        path,
        json!({"name": "Camping", "slug": "camping", "position": 3}),
    )
    .await;
    let product = delete_as_action(&shop, "/v1/products/a").await;
    let category = delete_as_action(&shop, path).await;
    shop.undo(&product).await;
    assert_eq!(shop.undo(&category).await["skips"], json!([]));
    let restored = shop.get(path).await;
    assert_eq!(restored["name"], "Camping");
    assert_eq!(restored["slug"], "camping");
    assert_eq!(restored["position"], 3);

    shop.patch(path, json!({"name": "Outdoors"})).await;
    let again = shop.undo(&category).await;
    assert_eq!(each(&again["skips"], "/reason"), json!(["changed"]));
}
