//! Undoing an action's changes of the stock.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::Scope;

use super::{Shop, undoing};
use crate::world::{Fetch as _, Pending as _, each, id_of};

on_both_databases! {
    the_products_of_a_wrong_file_leave_the_shop
    an_undo_subtracts_the_difference_and_sold_units_stay_sold
    an_undo_moves_the_stock_once
    a_late_count_does_not_apply_an_undo_again
    an_undone_count_no_longer_hides_late_reports
    a_count_time_returns_with_its_units
    an_undo_that_stops_at_zero_remembers_the_rest
    an_undo_keeps_the_stock_that_it_cannot_be_sure_of
    a_restored_product_gets_its_stock_back_unless_another_has_had_it
    an_undo_restores_backorder_limits_but_opens_no_used_allotment
    an_added_variant_that_cannot_be_removed_is_disabled
    quantities_in_the_history_need_the_scopes_of_the_stock
}

fn with_stock(action: &Value) -> Value {
    let mut body = undoing(action);
    body["operation"]["stock"] = json!(true);
    body
}

impl Shop {
    /// Imports a file that may set quantities, and returns its action.
    async fn import_stock(&self, file: &str) -> Value {
        let path = "/v1/catalog/import?currency=EUR&set_stock=true";
        let request = self.request(Method::POST, path).body(file.to_owned());
        let report = request.read_text().await;
        assert!(report.contains(r#""failed":0"#), "{report}");
        self.last_action().await
    }

    async fn on_hand(&self, sku: &str) -> Value {
        self.get(&format!("/v1/stock/{sku}")).await["on_hand"].clone()
    }

    /// Reserves units, and returns the path of the cart.
    async fn hold(&self, sku: &str, quantity: i64) -> String {
        let lines = json!({"lines": [{"sku": sku, "quantity": quantity}]});
        let cart = self
            .post("/v1/reservations", &lines)
            .fetch()
            .created()
            .await;
        format!("/v1/reservations/{}", id_of(&cart))
    }

    /// Confirms, ships or releases a reservation.
    async fn step(&self, reservation: &str, step: &str) {
        let path = format!("{reservation}/{step}");
        let request = self
            .post(&path, &json!({}))
            .header("idempotency-key", &path);
        request.fetch().ok().await;
    }

    async fn ship(&self, sku: &str, quantity: i64) {
        let order = self.hold(sku, quantity).await;
        self.step(&order, "confirm").await;
        self.step(&order, "fulfill").await;
    }

    async fn count(&self, count: Value) {
        let request = self
            .request(Method::POST, "/v1/stock-counts")
            .header("content-type", "application/x-ndjson");
        let report = request.body(count.to_string()).read_text().await;
        assert!(report.starts_with(r#"{"summary""#), "{report}");
    }

    async fn adjust(&self, sku: &str, body: Value) {
        let path = format!("/v1/stock/{sku}/adjustments");
        self.post(&path, &body).fetch().ok().await;
    }

    async fn stock_time(&self) -> Timestamp {
        self.world.products.shop().stock().now().await.unwrap()
    }

    async fn assert_audited(&self) {
        let stock = self.world.products.shop().stock();
        assert_eq!(stock.audit(9).await.unwrap(), []);
    }
}

async fn the_products_of_a_wrong_file_leave_the_shop(shop: Shop) {
    let rows = ["carted", "ordered", "shipped", "untouched"]
        .map(|sku| format!("{sku},{sku},1.00,active,9"));
    let file = format!("sku,name,price,status,quantity\n{}", rows.join("\n"));
    let import = shop.import_stock(&file).await;
    assert_eq!(import["change_count"], 4);
    let cart = shop.hold("carted", 1).await;
    shop.step(&shop.hold("ordered", 1).await, "confirm").await;
    shop.ship("shipped", 1).await;

    let preview = shop.preview(&with_stock(&import)).await;
    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(undo["skips"], preview["skips"]);
    assert_eq!(each(&undo["skips"], "/name"), json!(["carted", "ordered"]));
    assert_eq!(shop.variants("/sku").await, json!(["carted", "ordered"]));
    for sku in ["carted", "ordered"] {
        assert_eq!(shop.on_hand(sku).await, 0);
        assert_eq!(
            shop.world
                .get(&format!("/v1/products/{sku}"))
                .status()
                .await,
            404
        );
    }
    let payment = shop.post(&format!("{cart}/confirm"), &json!({}));
    assert_eq!(payment.status().await, 409);

    shop.step(&cart, "release").await;
    shop.run(with_stock(&import)).await;
    assert_eq!(shop.variants("/sku").await, json!(["ordered"]));

    shop.run(with_stock(&undo)).await;
    assert_eq!(shop.on_hand("untouched").await, 9);
    assert_eq!(shop.on_hand("shipped").await, 8);
    shop.assert_audited().await;
}

async fn an_undo_subtracts_the_difference_and_sold_units_stay_sold(shop: Shop) {
    for sku in ["a", "b", "c"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let import = shop.import_stock("sku,quantity\na,100\nb,4\nc,100").await;
    assert_eq!(import["kind"], "import");
    assert_eq!(import["change_count"], 3);
    assert_eq!(import["changes_stock"], true);
    assert_eq!(import["example"]["name"], "Lamp a");
    for (sku, quantity) in [("a", 3), ("b", 3), ("c", 30)] {
        shop.ship(sku, quantity).await;
    }
    let without_stock = shop.undo(&import).await;
    assert_eq!(without_stock["progress"]["skipped"], 3);
    assert_eq!(shop.on_hand("a").await, 97);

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
        assert_eq!(shop.on_hand(sku).await, on_hand, "{sku}");
    }
    shop.assert_audited().await;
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
            shop.post("/v1/actions", &with_stock(&save)).status().await,
            202
        );
    }
    tokio::join!(shop.finish(), shop.finish());
    shop.finish().await;
    assert_eq!(shop.on_hand("a").await, 10);

    // Even a run that has lost its position finds the change undone.
    shop.execute("UPDATE stanchion_catalog.runs SET phase = 'first_pass'")
        .await;
    shop.finish().await;
    assert_eq!(shop.on_hand("a").await, 10);

    let actions = shop.get("/v1/actions").await;
    let mut actions = actions["items"].as_array().unwrap().iter();
    let undo = actions
        .find(|action| action["changes_stock"] == true)
        .unwrap();
    let redo = shop.run(with_stock(undo)).await;
    assert_eq!(shop.on_hand("a").await, 4);
    let again = shop.run(with_stock(&save)).await;
    assert_eq!(each(&again["skips"], "/field"), json!(["stock"]));
    shop.run(with_stock(&redo)).await;
    assert_eq!(shop.on_hand("a").await, 10);

    // A difference that found an empty shelf is used up too, and must not take a later delivery.
    let import = shop.import_stock("sku,quantity\na,15").await;
    shop.ship("a", 15).await;
    shop.run(with_stock(&import)).await;
    shop.adjust("a", json!({"delta": 8})).await;
    shop.run(with_stock(&import)).await;
    assert_eq!(shop.on_hand("a").await, 8);
}

async fn a_late_count_does_not_apply_an_undo_again(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 10}})).await;
    let import = shop.import_stock("sku,quantity\na,4").await;
    let counted_at = shop.stock_time().await;
    shop.run(with_stock(&import)).await;
    shop.ship("a", 1).await;
    shop.count(json!({"sku": "a", "on_hand": 12, "counted_at": counted_at}))
        .await;
    assert_eq!(shop.on_hand("a").await, 11);
}

async fn an_undone_count_no_longer_hides_late_reports(shop: Shop) {
    let before_first_count = shop.stock_time().await;
    for sku in ["counted", "shipped"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    shop.create("uncounted", json!({})).await;
    shop.adjust("uncounted", json!({"delta": 10})).await;
    let order = shop.hold("shipped", 3).await;
    shop.step(&order, "confirm").await;
    let before_import = shop.stock_time().await;
    let file = "sku,quantity\ncounted,100\nshipped,100\nuncounted,100";
    let import = shop.import_stock(file).await;
    shop.run(with_stock(&import)).await;

    let shipment = json!({"occurred_at": before_import});
    let request = shop.post(&format!("{order}/fulfill"), &shipment);
    let request = request.header("idempotency-key", "late");
    request.fetch().ok().await;
    assert_eq!(shop.on_hand("shipped").await, 7);

    shop.count(json!({"sku": "counted", "on_hand": 8, "counted_at": before_import}))
        .await;
    assert_eq!(shop.on_hand("counted").await, 8);

    // Only the first count, which is in force again, has seen this loss.
    for (sku, on_hand) in [("shipped", 7), ("uncounted", 9)] {
        shop.adjust(sku, json!({"delta": -1, "occurred_at": before_first_count}))
            .await;
        assert_eq!(shop.on_hand(sku).await, on_hand, "{sku}");
    }
    shop.assert_audited().await;
}

async fn a_count_time_returns_with_its_units(shop: Shop) {
    shop.create("redone", json!({"stock": {"on_hand": 10}}))
        .await;
    let delivery = json!({"delta": 5, "occurred_at": shop.stock_time().await});
    let import = shop.import_stock("sku,quantity\nredone,15").await;
    let undo = shop.run(with_stock(&import)).await;
    shop.run(with_stock(&undo)).await;

    shop.create("restored", json!({"stock": {"on_hand": 15}}))
        .await;
    let deletion = shop.delete("/v1/products/restored").await;
    shop.run(with_stock(&deletion)).await;

    for sku in ["redone", "restored"] {
        shop.adjust(sku, delivery.clone()).await;
        assert_eq!(shop.on_hand(sku).await, 15, "{sku}");
    }
}

async fn an_undo_that_stops_at_zero_remembers_the_rest(shop: Shop) {
    for sku in ["counted", "earlier", "later", "unshipped"] {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let before_import = shop.stock_time().await;
    let file = "sku,quantity\ncounted,15\nearlier,15\nlater,15\nunshipped,15";
    let import = shop.import_stock(file).await;
    let after_import = shop.stock_time().await;
    for sku in ["counted", "earlier", "later"] {
        shop.ship(sku, 15).await;
    }
    let order = shop.hold("unshipped", 15).await;
    shop.step(&order, "fulfill").await;
    shop.run(with_stock(&import)).await;

    // Five of the seven units in these deliveries have already shipped.
    for (sku, time) in [("earlier", before_import), ("later", after_import)] {
        shop.adjust(sku, json!({"delta": 7, "occurred_at": time}))
            .await;
        assert_eq!(shop.on_hand(sku).await, 2, "{sku}");
    }
    shop.step(&order, "unfulfill").await;
    assert_eq!(shop.on_hand("unshipped").await, 10);
    shop.count(json!({"sku": "counted", "on_hand": 18, "counted_at": after_import}))
        .await;
    assert_eq!(shop.on_hand("counted").await, 3);
    shop.assert_audited().await;
}

async fn an_undo_keeps_the_stock_that_it_cannot_be_sure_of(shop: Shop) {
    let skus = ["backdated", "counted", "moved", "renamed", "stopped"];
    for sku in skus {
        shop.create(sku, json!({"stock": {"on_hand": 10}})).await;
    }
    let earlier = shop.stock_time().await;
    let file = "sku,quantity\nbackdated,4\ncounted,4\nmoved,20\nrenamed,4\nstopped,4";
    let import = shop.import_stock(file).await;
    shop.adjust("backdated", json!({"delta": -6, "occurred_at": earlier}))
        .await;
    shop.count(json!({"sku": "counted", "on_hand": 4})).await;
    let location = shop.request(Method::PUT, "/v1/locations/berlin");
    location
        .json(&json!({"name": "Berlin"}))
        .fetch()
        .created()
        .await;
    let transfer = json!({"from": "default", "to": "berlin", "quantity": 15});
    shop.post("/v1/stock/moved/transfers", &transfer)
        .fetch()
        .ok()
        .await;
    shop.patch("/v1/products/renamed", json!({"sku": "other"}))
        .await;
    shop.create("new", json!({"sku": "renamed"})).await;
    shop.adjust("stopped", json!({"delta": -10})).await;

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
    shop.create("counted", json!({"stock": {"on_hand": 0}}))
        .await;
    shop.create("received", json!({})).await;
    shop.adjust("received", json!({"delta": 5})).await;
    shop.ship("received", 5).await;
    shop.delete("/v1/products/counted").await;
    shop.delete("/v1/products/received").await;

    let restore = shop.run(with_stock(&deletion)).await;
    assert_eq!(
        each(&restore["skips"], "/sku"),
        json!(["counted", "received"])
    );
    assert_eq!(
        shop.variants("/sku").await,
        json!(["a", "counted", "received"])
    );
    assert_eq!(shop.on_hand("counted").await, 0);
    assert_eq!(shop.on_hand("received").await, 0);
    let stock = shop.get("/v1/stock/a").await;
    assert_eq!(stock["on_hand"], 5);
    assert_eq!(stock["backorder_limit"], 7);
    assert_eq!(stock["preorder"], true);
    assert_eq!(stock["safety_stock"], 2);

    // The stock can also follow a restore that has left it out.
    shop.create("b", json!({"stock": {"on_hand": 3}})).await;
    let deletion = shop.delete("/v1/products/b").await;
    shop.undo(&deletion).await;
    for _ in 0..2 {
        shop.run(with_stock(&deletion)).await;
        assert_eq!(shop.on_hand("b").await, 3);
    }
    shop.assert_audited().await;
}

async fn an_undo_restores_backorder_limits_but_opens_no_used_allotment(shop: Shop) {
    let file = |policy: &str| {
        format!(
            "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker,Variant Inventory Policy\nmug,Mug,mug,9,shopify,{policy}"
        )
    };
    shop.import(&file("deny")).await;
    let import = shop.import_stock(&file("continue")).await;
    assert_ne!(shop.get("/v1/stock/mug").await["backorder_limit"], 0);
    assert_eq!(shop.run(with_stock(&import)).await["skips"], json!([]));
    assert_eq!(shop.get("/v1/stock/mug").await["backorder_limit"], 0);

    for sku in ["awaited", "delivered"] {
        shop.create(sku, json!({})).await;
        let allotment = json!({"backorder_limit": 20, "preorder": true});
        shop.patch(&format!("/v1/stock/{sku}"), allotment).await;
    }
    let import = shop
        .import_stock("sku,quantity\nawaited,50\ndelivered,50")
        .await;
    shop.adjust("delivered", json!({"delta": 20})).await;
    let undo = shop.run(with_stock(&import)).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["backorder_limit"]));
    for (sku, on_hand, limit) in [("awaited", 0, 20), ("delivered", 20, 0)] {
        let stock = shop.get(&format!("/v1/stock/{sku}")).await;
        assert_eq!(stock["on_hand"], on_hand, "{sku}");
        assert_eq!(stock["backorder_limit"], limit, "{sku}");
    }
    shop.assert_audited().await;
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
        let request = shop
            .world
            .post_as(&editor, path)
            .json(&with_stock(&creation));
        assert_eq!(request.status().await, 403, "{path}");
    }
    let path = format!("/v1/actions/{}/changes", id_of(&creation));
    assert_eq!(shop.get(&path).await["items"][0]["stock"][0]["after"], 5);
    let changes = shop.world.get_as(&editor, &path).fetch().ok().await;
    assert_eq!(changes["items"][0]["kind"], "created");
    assert_eq!(changes["items"][0].get("stock"), None);
}
