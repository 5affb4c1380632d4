//! Undoing an action's changes of the stock.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases, problem};
use stanchion_web::auth::Scope;

use super::decisions::delete_as_action;
use super::undoing;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    the_products_of_a_wrong_file_leave_the_shop
    an_undo_subtracts_the_difference_and_sold_units_stay_sold
    an_undo_moves_the_stock_once
    an_undo_must_say_what_becomes_of_the_stock
    a_late_count_does_not_apply_an_undo_again
    an_undone_count_no_longer_hides_late_reports
    a_count_time_returns_with_its_units
    an_undo_that_stops_at_zero_remembers_the_rest
    an_unchanged_quantity_of_a_save_or_an_import_is_no_count
    a_product_without_units_gets_a_delivery_from_before_its_creation
    an_undo_ignores_a_report_that_is_dated_after_it
    saves_are_undone_newest_first
    an_undo_ignores_a_count_at_another_location
    an_undone_save_hides_no_delivery_of_a_preorder
    an_undo_keeps_the_stock_that_it_cannot_be_sure_of
    a_restored_product_gets_its_stock_back_unless_another_has_had_it
    an_undo_reports_the_stock_of_a_sku_that_its_action_has_reused
    an_undo_restores_backorder_limits_but_opens_no_used_allotment
    an_added_variant_that_cannot_be_removed_is_disabled
    quantities_in_the_history_need_the_scopes_of_the_stock
}

fn with_stock(action: &Value) -> Value {
    let mut body = undoing(action);
    body["operation"]["stock"] = json!(true);
    body
}

/// Imports a file that may set quantities, and returns its action.
async fn import_stock(shop: &Shop, file: &str) -> Value {
    let path = "/v1/catalog/import?currency=EUR&set_stock=true";
    let request = shop.request(Method::POST, path).body(file.to_owned());
    let report = request.read_text().await;
    assert!(report.contains(r#""failed":0"#), "{report}");
    shop.last_action().await
}

async fn units_on_hand(shop: &Shop, sku: &str) -> Value {
    shop.get(&format!("/v1/stock/{sku}")).await["on_hand"].clone()
}

/// Reserves units, and returns the path of the cart.
async fn reserve(shop: &Shop, sku: &str, quantity: i64) -> String {
    let lines = json!({"lines": [{"sku": sku, "quantity": quantity}]});
    let cart = shop
        .request(Method::POST, "/v1/reservations")
        .json(&lines)
        .fetch()
        .created()
        .await;
    format!("/v1/reservations/{}", id_of(&cart))
}

/// Confirms, ships or releases a reservation.
async fn settle(shop: &Shop, reservation: &str, step: &str) {
    let path = format!("{reservation}/{step}");
    let request = shop
        .request(Method::POST, &path)
        .json(&json!({}))
        .header("idempotency-key", &path);
    request.fetch().ok().await;
}

async fn ship(shop: &Shop, sku: &str, quantity: i64) {
    let order = reserve(shop, sku, quantity).await;
    settle(shop, &order, "confirm").await;
    settle(shop, &order, "fulfill").await;
}

async fn send_count(shop: &Shop, count: Value) {
    let request = shop
        .request(Method::POST, "/v1/stock-counts")
        .header("content-type", "application/x-ndjson");
    let report = request.body(count.to_string()).read_text().await;
    assert!(report.starts_with(r#"{"summary""#), "{report}");
}

async fn adjust(shop: &Shop, sku: &str, body: Value) {
    let path = format!("/v1/stock/{sku}/adjustments");
    shop.request(Method::POST, &path)
        .json(&body)
        .fetch()
        .ok()
        .await;
}

/// Saves a quantity with its product, and returns the action.
async fn save_quantity(shop: &Shop, sku: &str, expected: i64, on_hand: i64) -> Value {
    let stock = json!({"on_hand": on_hand, "expected": expected, "location": "default"});
    shop.patch(&format!("/v1/products/{sku}"), json!({"stock": stock}))
        .await;
    shop.last_action().await
}

/// Reports the parcel of an order, which has left at this time.
async fn report_parcel(shop: &Shop, order: &str, left_at: Timestamp) {
    let request = shop
        .request(Method::POST, &format!("{order}/fulfill"))
        .json(&json!({"occurred_at": left_at}));
    request.header("idempotency-key", order).fetch().ok().await;
}

async fn add_berlin(shop: &Shop) {
    let location = json!({"name": "Berlin"});
    shop.send(Method::PUT, "/v1/locations/berlin", location)
        .created()
        .await;
}

async fn stock_time(shop: &Shop) -> Timestamp {
    shop.world.products.shop().stock().now().await.unwrap()
}

async fn assert_audited(shop: &Shop) {
    let stock = shop.world.products.shop().stock();
    assert_eq!(stock.audit(9).await.unwrap(), []);
}

async fn the_products_of_a_wrong_file_leave_the_shop(shop: Shop) {
    let rows = ["carted", "ordered", "shipped", "untouched"]
        .map(|sku| format!("{sku},{sku},1.00,active,9"));
    let file = format!("sku,name,price,status,quantity\n{}", rows.join("\n"));
    let import = import_stock(&shop, &file).await;
    assert_eq!(import["change_count"], 4);
    let cart = reserve(&shop, "carted", 1).await;
    settle(&shop, &reserve(&shop, "ordered", 1).await, "confirm").await;
    ship(&shop, "shipped", 1).await;

    let preview = shop.preview(&with_stock(&import)).await;
    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(undo["skips"], preview["skips"]);
    assert_eq!(each(&undo["skips"], "/name"), json!(["carted", "ordered"]));
    assert_eq!(shop.variants("/sku").await, json!(["carted", "ordered"]));
    for sku in ["carted", "ordered"] {
        assert_eq!(units_on_hand(&shop, sku).await, 0);
        assert_eq!(
            shop.visit(&format!("/v1/products/{sku}")).status().await,
            404
        );
    }
    let payment = shop
        .request(Method::POST, &format!("{cart}/confirm"))
        .json(&json!({}));
    assert_eq!(payment.status().await, 409);

    settle(&shop, &cart, "release").await;
    shop.run(with_stock(&import)).await;
    assert_eq!(shop.variants("/sku").await, json!(["ordered"]));

    shop.run(with_stock(&undo)).await;
    assert_eq!(units_on_hand(&shop, "untouched").await, 9);
    assert_eq!(units_on_hand(&shop, "shipped").await, 8);
    assert_audited(&shop).await;
}

async fn an_undo_subtracts_the_difference_and_sold_units_stay_sold(shop: Shop) {
    for sku in ["a", "b", "c"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let import = import_stock(&shop, "sku,quantity\na,100\nb,4\nc,100").await;
    assert_eq!(import["kind"], "import");
    assert_eq!(import["change_count"], 3);
    assert_eq!(import["changes_stock"], true);
    assert_eq!(import["example"]["name"], "Lamp a");
    for (sku, quantity) in [("a", 3), ("b", 3), ("c", 30)] {
        ship(&shop, sku, quantity).await;
    }
    let without_stock = shop.undo(&import).await;
    assert_eq!(without_stock["progress"]["skipped"], 3);
    assert_eq!(units_on_hand(&shop, "a").await, 97);

    let preview = shop.preview(&with_stock(&import)).await;
    assert_eq!(preview["changed"], 3);
    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(undo["skips"], json!([]));
    let changes = shop
        .get(&format!("/v1/actions/{}/changes", id_of(&undo)))
        .await;
    assert_eq!(
        each(&changes["items"], "/stock"),
        each(&preview["changes"], "/stock")
    );
    assert_eq!(
        changes["items"][0]["stock"],
        json!([{"field": "on_hand.default", "sku": "a", "before": 97, "after": 7}])
    );
    for (sku, on_hand) in [("a", 7), ("b", 7), ("c", 0)] {
        assert_eq!(units_on_hand(&shop, sku).await, on_hand, "{sku}");
    }
    assert_audited(&shop).await;
}

async fn an_undo_moves_the_stock_once(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    shop.patch(
        "/v1/products/a",
        json!({"stock": {"on_hand": 4, "expected": 10}}),
    )
    .await;
    let save = shop.last_action().await;
    // Two people undo it, and two servers work on both of their actions.
    for _ in 0..2 {
        assert_eq!(
            shop.request(Method::POST, "/v1/actions")
                .json(&with_stock(&save))
                .status()
                .await,
            202
        );
    }
    tokio::join!(shop.finish(), shop.finish());
    shop.finish().await;
    assert_eq!(units_on_hand(&shop, "a").await, 10);

    // Even a run that has lost its position finds the change undone.
    shop.execute("UPDATE stanchion_catalog.runs SET phase = 'first_pass'")
        .await;
    shop.finish().await;
    assert_eq!(units_on_hand(&shop, "a").await, 10);

    let actions = shop.get("/v1/actions").await;
    let mut actions = actions["items"].as_array().unwrap().iter();
    let undo = actions
        .find(|action| action["changes_stock"] == true)
        .unwrap();
    let redo = shop.run(with_stock(undo)).await;
    assert_eq!(units_on_hand(&shop, "a").await, 4);
    let again = shop.run(with_stock(&save)).await;
    assert_eq!(each(&again["skips"], "/field"), json!(["stock"]));
    shop.run(with_stock(&redo)).await;
    assert_eq!(units_on_hand(&shop, "a").await, 10);

    // A difference that found an empty shelf is used up too, and must not take a later delivery.
    let import = import_stock(&shop, "sku,quantity\na,15").await;
    ship(&shop, "a", 15).await;
    shop.run(with_stock(&import)).await;
    adjust(&shop, "a", json!({"delta": 8})).await;
    shop.run(with_stock(&import)).await;
    assert_eq!(units_on_hand(&shop, "a").await, 8);
}

async fn a_late_count_does_not_apply_an_undo_again(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let import = import_stock(&shop, "sku,quantity\na,4").await;
    let counted_at = stock_time(&shop).await;
    shop.run(with_stock(&import)).await;
    ship(&shop, "a", 1).await;
    send_count(
        &shop,
        json!({"sku": "a", "on_hand": 12, "counted_at": counted_at}),
    )
    .await;
    assert_eq!(units_on_hand(&shop, "a").await, 11);
}

async fn an_undone_count_no_longer_hides_late_reports(shop: Shop) {
    let before_first_count = stock_time(&shop).await;
    for sku in ["counted", "shipped"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    shop.create("uncounted", json!({})).await;
    adjust(&shop, "uncounted", json!({"delta": 10})).await;
    let order = reserve(&shop, "shipped", 3).await;
    settle(&shop, &order, "confirm").await;
    let before_import = stock_time(&shop).await;
    let file = "sku,quantity\ncounted,100\nshipped,100\nuncounted,100";
    let import = import_stock(&shop, file).await;
    shop.run(with_stock(&import)).await;

    report_parcel(&shop, &order, before_import).await;
    assert_eq!(units_on_hand(&shop, "shipped").await, 7);

    send_count(
        &shop,
        json!({"sku": "counted", "on_hand": 8, "counted_at": before_import}),
    )
    .await;
    assert_eq!(units_on_hand(&shop, "counted").await, 8);

    // Only the first count, which is in force again, has seen this loss.
    for (sku, on_hand) in [("shipped", 7), ("uncounted", 9)] {
        adjust(
            &shop,
            sku,
            json!({"delta": -1, "occurred_at": before_first_count}),
        )
        .await;
        assert_eq!(units_on_hand(&shop, sku).await, on_hand, "{sku}");
    }
    assert_audited(&shop).await;
}

async fn a_count_time_returns_with_its_units(shop: Shop) {
    shop.create("redone", json!({"stock": {"on_hand": 10}}))
        .await;
    let delivery = json!({"delta": 5, "occurred_at": stock_time(&shop).await});
    let import = import_stock(&shop, "sku,quantity\nredone,15").await;
    let undo = shop.run(with_stock(&import)).await;
    shop.run(with_stock(&undo)).await;

    shop.create("restored", json!({"stock": {"on_hand": 15}}))
        .await;
    let deletion = delete_as_action(&shop, "/v1/products/restored").await;
    shop.run(with_stock(&deletion)).await;

    for sku in ["redone", "restored"] {
        adjust(&shop, sku, delivery.clone()).await;
        assert_eq!(units_on_hand(&shop, sku).await, 15, "{sku}");
    }
}

async fn an_undo_that_stops_at_zero_remembers_the_rest(shop: Shop) {
    for sku in ["counted", "earlier", "later", "unshipped"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let before_import = stock_time(&shop).await;
    let file = "sku,quantity\ncounted,15\nearlier,15\nlater,15\nunshipped,15";
    let import = import_stock(&shop, file).await;
    let after_import = stock_time(&shop).await;
    for sku in ["counted", "earlier", "later"] {
        ship(&shop, sku, 15).await;
    }
    let order = reserve(&shop, "unshipped", 15).await;
    settle(&shop, &order, "fulfill").await;
    shop.run(with_stock(&import)).await;

    // Five of the seven units in these deliveries have already shipped.
    for (sku, time) in [("earlier", before_import), ("later", after_import)] {
        adjust(&shop, sku, json!({"delta": 7, "occurred_at": time})).await;
        assert_eq!(units_on_hand(&shop, sku).await, 2, "{sku}");
    }
    settle(&shop, &order, "unfulfill").await;
    assert_eq!(units_on_hand(&shop, "unshipped").await, 10);
    send_count(
        &shop,
        json!({"sku": "counted", "on_hand": 18, "counted_at": after_import}),
    )
    .await;
    assert_eq!(units_on_hand(&shop, "counted").await, 3);
    assert_audited(&shop).await;
}

async fn an_unchanged_quantity_of_a_save_or_an_import_is_no_count(shop: Shop) {
    let results = [
        ("saved", 6),
        ("sheet", 6),
        ("products", 6),
        ("inventory", 6),
        ("changed", 11),
        ("counted", 10),
    ];
    let mut orders = Vec::new();
    for (sku, _) in results {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
        let order = reserve(&shop, sku, 4).await;
        settle(&shop, &order, "confirm").await;
        orders.push(order);
    }
    let left_at = stock_time(&shop).await;
    save_quantity(&shop, "saved", 10, 10).await;
    save_quantity(&shop, "changed", 10, 11).await;
    send_count(&shop, json!({"sku": "counted", "on_hand": 10})).await;
    for file in [
        "sku,quantity\nsheet,10",
        "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker,Variant Inventory Qty\nproducts,Lamp,products,9,shopify,6",
        "Handle,SKU,Location,On hand\ninventory,inventory,default,10",
    ] {
        import_stock(&shop, file).await;
    }
    for (order, (sku, on_hand)) in orders.iter().zip(results) {
        report_parcel(&shop, order, left_at).await;
        assert_eq!(units_on_hand(&shop, sku).await, on_hand, "{sku}");
    }
    assert_audited(&shop).await;
}

async fn a_product_without_units_gets_a_delivery_from_before_its_creation(shop: Shop) {
    let delivery = json!({"delta": 50, "occurred_at": stock_time(&shop).await});
    for (sku, on_hand) in [("empty", 0), ("stocked", 50)] {
        shop.create(sku, json!({"stock": {"on_hand": on_hand}}))
            .await;
    }
    shop.import("sku,name,price,quantity\nimported,Lamp,9,0")
        .await;
    for sku in ["empty", "stocked", "imported"] {
        adjust(&shop, sku, delivery.clone()).await;
        assert_eq!(units_on_hand(&shop, sku).await, 50, "{sku}");
    }
}

async fn an_undo_ignores_a_report_that_is_dated_after_it(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let mistake = save_quantity(&shop, "a", 10, 100).await;
    let order = reserve(&shop, "a", 3).await;
    report_parcel(&shop, &order, stock_time(&shop).await).await;
    assert_eq!(shop.run(with_stock(&mistake)).await["skips"], json!([]));
    assert_eq!(units_on_hand(&shop, "a").await, 7);
    assert_audited(&shop).await;
}

async fn saves_are_undone_newest_first(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let first = save_quantity(&shop, "a", 10, 100).await;
    let second = save_quantity(&shop, "a", 100, 50).await;
    let mut undos = Vec::new();
    for (action, on_hand) in [(&first, 50), (&second, 100), (&first, 10)] {
        undos.push(shop.run(with_stock(action)).await);
        assert_eq!(units_on_hand(&shop, "a").await, on_hand);
    }
    // The second save's difference does not fit the quantity until the first one is back.
    for (undo, on_hand) in [(1, 10), (2, 100), (1, 50)] {
        shop.run(with_stock(&undos[undo])).await;
        assert_eq!(units_on_hand(&shop, "a").await, on_hand);
    }
    assert_audited(&shop).await;
}

async fn an_undo_ignores_a_count_at_another_location(shop: Shop) {
    add_berlin(&shop).await;
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let mistake = save_quantity(&shop, "a", 10, 100).await;
    let seen = json!({"delta": 5, "location": "berlin", "occurred_at": stock_time(&shop).await});
    let count = json!({"sku": "a", "location": "berlin", "on_hand": 5});
    send_count(&shop, count).await;
    assert_eq!(shop.run(with_stock(&mistake)).await["skips"], json!([]));
    // That count is still in force.
    adjust(&shop, "a", seen).await;
    assert_eq!(units_on_hand(&shop, "a").await, 15);
    assert_audited(&shop).await;
}

async fn an_undone_save_hides_no_delivery_of_a_preorder(shop: Shop) {
    shop.create("a", json!({})).await;
    let allotment = json!({"backorder_limit": 20, "preorder": true});
    shop.patch("/v1/stock/a", allotment).await;
    let mistake = save_quantity(&shop, "a", 0, 90).await;
    shop.run(with_stock(&mistake)).await;

    // Ten units arrive, and four of them break before the count. Both are reported after it.
    let occurred_at = stock_time(&shop).await;
    send_count(&shop, json!({"sku": "a", "on_hand": 6})).await;
    for delta in [10, -4] {
        let report = json!({"delta": delta, "occurred_at": occurred_at});
        adjust(&shop, "a", report).await;
    }
    assert_eq!(shop.get("/v1/stock/a").await["backorder_limit"], 10);

    let mistake = save_quantity(&shop, "a", 6, 8).await;
    adjust(&shop, "a", json!({"delta": 1})).await;
    let undo = shop.run(with_stock(&mistake)).await;
    assert_eq!(
        undo["skips"][0]["detail"],
        "It may have changed since, so it stays. If it is a preorder's allotment, it needs correcting."
    );

    let mistake = save_quantity(&shop, "a", 7, 90).await;
    send_count(&shop, json!({"sku": "a", "on_hand": 6})).await;
    let undo = shop.run(with_stock(&mistake)).await;
    assert_eq!(
        undo["skips"][0]["detail"],
        "It has been counted since, and that count is kept. Its preorder allotment needs correcting too."
    );
}

async fn an_undo_keeps_the_stock_that_it_cannot_be_sure_of(shop: Shop) {
    let skus = [
        "backdated",
        "counted",
        "elsewhere",
        "moved",
        "renamed",
        "stopped",
        "twice",
    ];
    for sku in skus {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let earlier = stock_time(&shop).await;
    let file = "sku,quantity\nbackdated,4\ncounted,4\nelsewhere,4\nmoved,20\nrenamed,4\nstopped,4\ntwice,4";
    let import = import_stock(&shop, file).await;
    adjust(
        &shop,
        "backdated",
        json!({"delta": -6, "occurred_at": earlier}),
    )
    .await;
    send_count(&shop, json!({"sku": "counted", "on_hand": 4})).await;
    add_berlin(&shop).await;
    let elsewhere = json!({"delta": 1, "location": "berlin", "occurred_at": earlier});
    adjust(&shop, "elsewhere", elsewhere).await;
    for on_hand in [9, 4] {
        send_count(&shop, json!({"sku": "twice", "on_hand": on_hand})).await;
    }
    let transfer = json!({"from": "default", "to": "berlin", "quantity": 15});
    shop.request(Method::POST, "/v1/stock/moved/transfers")
        .json(&transfer)
        .fetch()
        .ok()
        .await;
    shop.patch("/v1/products/renamed", json!({"sku": "other"}))
        .await;
    shop.create("new", json!({"sku": "renamed"})).await;
    adjust(&shop, "stopped", json!({"delta": -10})).await;

    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(each(&undo["skips"], "/sku"), json!(skus));
    assert_eq!(undo["changes_stock"], false);
}

async fn a_restored_product_gets_its_stock_back_unless_another_has_had_it(shop: Shop) {
    let mut ids = Vec::new();
    for sku in ["a", "counted", "received"] {
        ids.push(shop.create(sku, json!({"stock": {"on_hand": 5}})).await);
    }
    shop.patch(
        "/v1/stock/a",
        json!({"backorder_limit": 7, "preorder": true, "safety_stock": 2}),
    )
    .await;
    let deletion = shop
        .run(json!({"operation": {"type": "delete"}, "product_ids": ids}))
        .await;
    shop.create("counted", json!({})).await;
    send_count(&shop, json!({"sku": "counted", "on_hand": 0})).await;
    shop.create("received", json!({})).await;
    adjust(&shop, "received", json!({"delta": 5})).await;
    ship(&shop, "received", 5).await;
    delete_as_action(&shop, "/v1/products/counted").await;
    delete_as_action(&shop, "/v1/products/received").await;

    let restore = shop.run(with_stock(&deletion)).await;
    assert_eq!(
        each(&restore["skips"], "/sku"),
        json!(["counted", "received"])
    );
    assert_eq!(
        shop.variants("/sku").await,
        json!(["a", "counted", "received"])
    );
    assert_eq!(units_on_hand(&shop, "counted").await, 0);
    assert_eq!(units_on_hand(&shop, "received").await, 0);
    let stock = shop.get("/v1/stock/a").await;
    assert_eq!(stock["on_hand"], 5);
    assert_eq!(stock["backorder_limit"], 7);
    assert_eq!(stock["preorder"], true);
    assert_eq!(stock["safety_stock"], 2);

    // The stock can also follow a restore that has left it out.
    shop.create("b", json!({"stock": {"on_hand": 3}})).await;
    let deletion = delete_as_action(&shop, "/v1/products/b").await;
    shop.undo(&deletion).await;
    for _ in 0..2 {
        shop.run(with_stock(&deletion)).await;
        assert_eq!(units_on_hand(&shop, "b").await, 3);
    }
    assert_audited(&shop).await;
}

async fn an_undo_reports_the_stock_of_a_sku_that_its_action_has_reused(shop: Shop) {
    let with_units = |units: i64| {
        let variant = json!({"sku": "b", "regular_price": 1, "stock": {"on_hand": units}});
        json!({"variants": [variant]})
    };
    let save = async |patch: Value| {
        let request = shop.overwrite(Method::PATCH, "/v1/products/a");
        let request = request.header("action-key", "save-1").json(&patch);
        request.fetch().ok().await;
    };
    shop.create("a", json!({})).await;
    shop.patch("/v1/products/a", with_units(4)).await;
    let ids = shop.variants("/id").await;

    save(json!({"remove_variants": [ids[1]]})).await;
    save(with_units(11)).await;
    let new_ids = shop.variants("/id").await;
    save(json!({"remove_variants": [new_ids[1]]})).await;

    let undo = shop.run(with_stock(&shop.last_action().await)).await;
    assert_eq!(shop.variants("/id").await, ids);
    assert_eq!(each(&undo["skips"], "/sku"), json!(["b"]));
    assert_eq!(units_on_hand(&shop, "b").await, 0);
    assert_audited(&shop).await;
}

async fn an_undo_restores_backorder_limits_but_opens_no_used_allotment(shop: Shop) {
    let file = |policy: &str| {
        format!(
            "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker,Variant Inventory Policy\nmug,Mug,mug,9,shopify,{policy}"
        )
    };
    shop.import(&file("deny")).await;
    let import = import_stock(&shop, &file("continue")).await;
    assert_ne!(shop.get("/v1/stock/mug").await["backorder_limit"], 0);
    assert_eq!(shop.run(with_stock(&import)).await["skips"], json!([]));
    assert_eq!(shop.get("/v1/stock/mug").await["backorder_limit"], 0);

    for sku in ["awaited", "delivered"] {
        shop.create(sku, json!({})).await;
        let allotment = json!({"backorder_limit": 20, "preorder": true});
        shop.patch(&format!("/v1/stock/{sku}"), allotment).await;
    }
    let import = import_stock(&shop, "sku,quantity\nawaited,50\ndelivered,50").await;
    adjust(&shop, "delivered", json!({"delta": 20})).await;
    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["backorder_limit"]));
    for (sku, on_hand, limit) in [("awaited", 0, 20), ("delivered", 20, 0)] {
        let stock = shop.get(&format!("/v1/stock/{sku}")).await;
        assert_eq!(stock["on_hand"], on_hand, "{sku}");
        assert_eq!(stock["backorder_limit"], limit, "{sku}");
    }
    assert_audited(&shop).await;
}

async fn an_added_variant_that_cannot_be_removed_is_disabled(shop: Shop) {
    shop.create("a", json!({})).await;
    let variant = json!({"sku": "b", "regular_price": 1, "stock": {"on_hand": 5}});
    shop.patch("/v1/products/a", json!({"variants": [variant]}))
        .await;
    let addition = shop.last_action().await;
    let undo = shop.undo(&addition).await;
    assert_eq!(each(&undo["skips"], "/reason"), json!(["has_stock"]));
    assert_eq!(shop.variants("/enabled").await, json!([true, false]));
    assert_eq!(shop.run(with_stock(&addition)).await["skips"], json!([]));
    assert_eq!(shop.variants("/sku").await, json!(["a"]));
}

async fn quantities_in_the_history_need_the_scopes_of_the_stock(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 5}})).await;
    let creation = shop.last_action().await;
    let editor = shop.world.key(&[Scope::CatalogWrite]).await;
    for path in ["/v1/actions", "/v1/actions/preview"] {
        let request = shop.post_as(&editor, path).json(&with_stock(&creation));
        assert_eq!(request.status().await, 403, "{path}");
    }
    let path = format!("/v1/actions/{}/changes", id_of(&creation));
    assert_eq!(shop.get(&path).await["items"][0]["stock"][0]["after"], 5);
    let changes = shop.get_as(&editor, &path).fetch().ok().await;
    assert_eq!(changes["items"][0]["kind"], "created");
    assert_eq!(changes["items"][0].get("stock"), None);
}

async fn an_undo_must_say_what_becomes_of_the_stock(shop: Shop) {
    let stocked = shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let repriced = shop.create("b", json!({})).await;
    shop.create("c", json!({"stock": {"on_hand": 40}})).await;
    let import = import_stock(&shop, "sku,price,quantity\na,1.00,100\nb,1.00,\n").await;
    let deletion = delete_as_action(&shop, "/v1/products/c").await;
    let undecided = |action: &Value, products: Value| {
        let operation = json!({"type": "undo", "action_id": action["id"]});
        json!({"operation": operation, "product_ids": products})
    };
    for body in [
        undecided(&import, Value::Null),
        undecided(&import, json!([stocked, repriced])),
        undecided(&deletion, Value::Null),
    ] {
        let response = shop.send(Method::POST, "/v1/actions", body).await;
        assert_eq!(response.status(), 409);
        problem(response, "stock-choice-required").await;
    }
    assert_eq!(shop.last_action().await, deletion);

    shop.run(undecided(&import, json!([repriced]))).await;
    assert_eq!(shop.variants("/regular_price").await, json!([100, 4999]));
    shop.undo(&import).await;
    assert_eq!(units_on_hand(&shop, "a").await, 100);
    shop.run(with_stock(&import)).await;
    assert_eq!(units_on_hand(&shop, "a").await, 10);
}
