//! Bulk changes, from their preview to their end.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_store::StoreError;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::undoing;
use crate::guard;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    a_bulk_change_reaches_each_product_once
    a_bulk_change_skips_what_its_preview_did_not_show
    a_preview_has_one_entry_with_old_and_new_prices_for_each_product
    an_undo_can_leave_out_products_of_its_preview
    each_operation_is_applied_and_undone
    a_preview_warns_of_a_price_jump_but_not_of_its_undo
    invalid_actions_are_rejected
    a_canceled_change_ends_where_it_is_and_can_be_undone
}

/// Creates 150 products for 10.00, and returns a request that raises their prices by a cent.
pub(crate) async fn two_batches(shop: &Shop) -> Value {
    let rows: Vec<_> = (0..150)
        .map(|n| format!("S-{n},Lamp {n},10.00\n"))
        .collect();
    shop.import(&format!("sku,name,price\n{}", rows.concat()))
        .await;
    let ids = shop.variants("/product_id").await;
    json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": ids})
}

async fn a_bulk_change_reaches_each_product_once(shop: Shop) {
    let body = two_batches(&shop).await;
    let start = || {
        shop.request(Method::POST, "/v1/actions")
            .json(&body)
            .header("idempotency-key", "1")
            .fetch()
            .expect_json(StatusCode::ACCEPTED)
    };
    let action = start().await;
    assert!(shop.world.products.continue_actions().await.unwrap());
    assert_eq!(
        shop.last_action().await["progress"],
        json!({"total": 150, "done": 100, "skipped": 0, "finished": false})
    );
    shop.send(Method::POST, "/v1/actions", undoing(&action))
        .refused(409, "action-running")
        .await;
    assert_eq!(start().await, action);

    tokio::join!(shop.finish(), shop.finish());
    assert_eq!(
        shop.variants("/regular_price").await,
        json!(vec![1001; 150])
    );
    assert_eq!(shop.undo(&action).await["change_count"], 150);
    assert_eq!(
        shop.variants("/regular_price").await,
        json!(vec![1000; 150])
    );
}

async fn a_bulk_change_skips_what_its_preview_did_not_show(shop: Shop) {
    let mut ids = Vec::new();
    for (sku, price) in [("a", 66_000), ("b", 66_000), ("c", 5)] {
        ids.push(shop.create(sku, json!({"regular_price": price})).await);
    }
    let mut body =
        json!({"operation": {"type": "add_to_price", "amount": -65_000}, "product_ids": ids});
    let preview = shop.preview(&body).await;
    assert_eq!(preview["changed"], 2);
    assert_eq!(preview["warnings"][0]["count"], 2);
    assert_eq!(preview["warnings"][0]["example"], "a: 660.00 to 10.00");
    shop.patch("/v1/products/a", json!({"name": "Unrelated"}))
        .await;
    shop.patch("/v1/products/b", json!({"regular_price": 70_000}))
        .await;

    body["unchanged_since"] = preview["previewed_at"].clone();
    let action = shop.run(body).await;
    assert_eq!(
        each(&action["skips"], "/reason"),
        json!(["changed", "refused"])
    );
    assert_eq!(
        action["skips"][1]["detail"],
        "Its price would be negative or too high."
    );
    assert_eq!(action["progress"]["skipped"], 2);
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([1000, 70_000, 5])
    );
}

async fn a_preview_has_one_entry_with_old_and_new_prices_for_each_product(shop: Shop) {
    let variants: Vec<_> = (0..120)
        .map(|n| json!({"sku": format!("TEE-{n}"), "options": {"Size": n.to_string()}, "regular_price": 1000 + n}))
        .collect();
    let tee = json!({"name": "Tee", "status": "active", "currency": "EUR", "variants": variants});
    let tee = shop.create_product(tee).await;
    let fields = json!({"regular_price": 5000, "sale": {"price": 4500}});
    let ids = json!([tee["id"], shop.create("cap", fields).await]);
    let preview = async |operation: Value| {
        let body = json!({"operation": operation, "product_ids": ids});
        shop.preview(&body).await["products"].take()
    };

    let sale = json!({"type": "start_sale", "basis_points": 5000, "starts_at": "2090-01-01T00:00:00Z", "force": true});
    let products = preview(sale).await;
    assert_eq!(each(&products, "/id"), ids);
    for (pointer, expected) in [
        ("/before/price/min", [1000, 4500]),
        ("/before/price/max", [1119, 4500]),
        ("/after/price/min", [500, 2500]),
        ("/after/price/max", [560, 2500]),
        ("/after/regular_price/min", [1000, 5000]),
        ("/fields/0/count", [120, 1]),
    ] {
        assert_eq!(each(&products, pointer), json!(expected), "{pointer}");
    }

    let products = preview(json!({"type": "delete"})).await;
    assert_eq!(each(&products, "/kind"), json!(["deleted", "deleted"]));
    assert_eq!(each(&products, "/before/price/min"), json!([1000, 4500]));
    assert_eq!(products[0].get("after"), None);

    let products = preview(json!({"type": "end_sale"})).await;
    assert_eq!(products[0].get("kind"), None);
    assert_eq!(products[1]["after"]["price"]["min"], 5000);
}

async fn an_undo_can_leave_out_products_of_its_preview(shop: Shop) {
    let action = shop.run(two_batches(&shop).await).await;
    let mut body = undoing(&action);
    let preview = shop.preview(&body).await;
    assert_eq!(preview["products"].as_array().unwrap().len(), 50);
    let ids = preview["product_ids"].as_array().unwrap();
    body["product_ids"] = json!(ids[1..]);
    assert_eq!(shop.run(body).await["change_count"], 149);
    let kept = format!("/v1/products/{}", ids[0].as_str().unwrap());
    assert_eq!(shop.get(&kept).await["variants"][0]["regular_price"], 1001);
}

async fn each_operation_is_applied_and_undone(shop: Shop) {
    let id = shop.create("a", json!({"sale": {"price": 4000}})).await;
    let original = shop.get("/v1/products/a").await;
    let regular = "/variants/0/regular_price";
    let paid = "/variants/0/price/amount";
    for (operation, pointer, expected) in [
        (json!({"type": "set_price", "amount": 7}), regular, json!(7)),
        (
            json!({"type": "scale_price", "basis_points": -5000}),
            regular,
            json!(2500),
        ),
        (
            json!({"type": "start_sale", "basis_points": 2000}),
            paid,
            json!(3999),
        ),
        (json!({"type": "end_sale"}), paid, json!(4999)),
        (
            json!({"type": "set_status", "status": "draft"}),
            "/status",
            json!("draft"),
        ),
        (
            json!({"type": "add_category", "category": "new"}),
            "/categories",
            json!(["lamps", "new"]),
        ),
        (
            json!({"type": "set_main_category", "category": "new"}),
            "/categories",
            json!(["new"]),
        ),
    ] {
        let action = shop
            .run(json!({"operation": operation, "product_ids": [id]}))
            .await;
        let changed = shop.get("/v1/products/a").await;
        assert_eq!(changed.pointer(pointer), Some(&expected), "{operation}");
        shop.undo(&action).await;
        let reverted = shop.get("/v1/products/a").await;
        assert_eq!(
            reverted.pointer(pointer),
            original.pointer(pointer),
            "{operation}"
        );
    }
}

async fn a_preview_warns_of_a_price_jump_but_not_of_its_undo(shop: Shop) {
    let id = shop.create("a", json!({"regular_price": 6000})).await;
    let set_price = |amount: i64| json!({"operation": {"type": "set_price", "amount": amount}, "product_ids": [id]});
    for (amount, expected) in [
        (0, json!(["zero_price"])),
        (1000, json!(["price_jump"])),
        (3000, json!([])),
        (12_001, json!(["price_jump"])),
    ] {
        let preview = shop.preview(&set_price(amount)).await;
        assert_eq!(each(&preview["warnings"], "/kind"), expected, "{amount}");
    }
    let mistake = shop.run(set_price(100)).await;
    let preview = shop.preview(&undoing(&mistake)).await;
    assert_eq!(preview["changed"], 1);
    assert_eq!(preview["warnings"], json!([]));
    shop.patch("/v1/products/a", json!({"sale": {"price": 80}}))
        .await;
    let preview = shop.preview(&undoing(&mistake)).await;
    assert_eq!(each(&preview["warnings"], "/kind"), json!(["kept_sale"]));
}

async fn invalid_actions_are_rejected(shop: Shop) {
    let id = shop.create("a", json!({})).await;
    for (operation, pointer) in [
        (json!({"type": "set_price"}), "/operation/amount"),
        (
            json!({"type": "set_price", "amount": -1}),
            "/operation/amount",
        ),
        (
            json!({"type": "delete", "status": "draft"}),
            "/operation/status",
        ),
        (
            json!({"type": "start_sale", "basis_points": 0}),
            "/operation/basis_points",
        ),
        (
            json!({"type": "undo", "action_id": id}),
            "/operation/action_id",
        ),
        (
            json!({"type": "start_sale", "basis_points": 1, "ends_at": "2020-01-01T00:00:00Z"}),
            "/operation/ends_at",
        ),
        (json!({"type": "delete"}), "/product_ids"),
    ] {
        shop.send(Method::POST, "/v1/actions", json!({"operation": operation}))
            .invalid_at(pointer)
            .await;
    }
    let body = json!({"operation": {"type": "end_sale"}, "product_ids": [id]});
    for _ in 0..10 {
        assert_eq!(
            shop.request(Method::POST, "/v1/actions")
                .json(&body)
                .status()
                .await,
            202
        );
    }
    shop.request(Method::POST, "/v1/actions")
        .json(&body)
        .fetch()
        .refused(409, "action-running")
        .await;
    shop.finish().await;
    shop.run(body).await;
}

async fn a_canceled_change_ends_where_it_is_and_can_be_undone(shop: Shop) {
    let body = two_batches(&shop).await;
    let cancel = |action: &Value| {
        shop.request(
            Method::POST,
            &format!("/v1/actions/{}/cancel", id_of(action)),
        )
    };
    let import = shop.last_action().await;
    assert_eq!(cancel(&import).status().await, 404);
    assert_eq!(
        shop.request(Method::POST, "/v1/actions")
            .json(&body)
            .status()
            .await,
        202
    );
    assert!(shop.world.products.continue_actions().await.unwrap());
    let catalog = shop.world.products.shop().catalog();
    let on_another_server = catalog.unfinished_runs().await.unwrap().remove(0);

    let pause = json!({"switch": "read-only", "enabled": true});
    assert_eq!(
        guard::start(&shop.world, &shop.key, "pause", pause)
            .await
            .status(),
        200
    );
    let action = cancel(&shop.last_action().await).fetch().ok().await;
    assert_eq!(
        action["progress"],
        json!({"total": 150, "done": 100, "skipped": 0, "finished": true, "canceled_by": action["author_name"]})
    );
    let resume = shop.overwrite(Method::DELETE, "/v1/mitigations/pause");
    assert_eq!(resume.status().await, 200);

    let mut tx = shop.world.store.begin().await.unwrap();
    let late = catalog.advance_run(&mut tx, &on_another_server, &[]).await;
    assert!(matches!(late, Err(StoreError::Conflict(_))), "{late:?}");
    tx.rollback().await.unwrap();
    shop.finish().await;
    assert_eq!(cancel(&action).fetch().ok().await, action);

    let undo = shop.undo(&action).await;
    assert_eq!(undo["change_count"], 100);
    assert_eq!(
        shop.variants("/regular_price").await,
        json!(vec![1000; 150])
    );
    let too_late = cancel(&undo).fetch().ok().await;
    assert_eq!(too_late["progress"], undo["progress"]);
}
