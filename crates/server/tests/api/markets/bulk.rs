//! Bulk changes in a market, and the markets that a sale misses.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Pending as _, on_both_databases};

use super::put_market;
use super::sheets::try_import;
use crate::history::undoing;
use crate::shop::Shop;
use crate::world::{each, merged};

on_both_databases! {
    each_operation_changes_only_its_market_and_is_undone
    a_preview_counts_the_variants_that_a_sale_misses
    a_preview_warns_in_the_currency_of_the_market
    a_preview_names_the_prices_that_a_sale_raises_at_once
    an_import_warns_if_a_new_sale_raises_a_price_at_once
    invalid_changes_leave_the_markets_as_they_are
}

/// Creates the products `a` and `b` for 20.00 EUR, and returns their ids. Only `a` has its own
/// prices. `b` costs 3,200 yen, and has no price in the US.
pub(super) async fn open_markets(shop: &Shop) -> Value {
    let own = shop.create("a", json!({"regular_price": 2000})).await;
    let converted = shop.create("b", json!({"regular_price": 2000})).await;
    for (key, fields) in [
        (
            "jp",
            json!({"currency": "JPY", "status": "public", "rate": "160", "follows_sales": true}),
        ),
        (
            "kw",
            json!({"currency": "KWD", "status": "private", "rate": "0.3", "follows_sales": false}),
        ),
        ("us", json!({"currency": "USD", "status": "public"})),
    ] {
        put_market(shop, key, fields).await;
    }
    let markets = json!({"jp": {"regular_price": 4000, "sale": {"price": 3900}}, "us": {"regular_price": 3500}});
    shop.patch(
        "/v1/products/a",
        json!({"variants": [{"sku": "a", "markets": markets}]}),
    )
    .await;
    json!([own, converted])
}

/// Lists a value below the `markets` of each variant, by SKU; `null` where there is none.
pub(super) async fn entries(shop: &Shop, pointer: &str) -> Value {
    let page = shop.get("/v1/variants?details=true").await;
    each(&page["items"], &format!("/markets{pointer}"))
}

async fn each_operation_changes_only_its_market_and_is_undone(shop: Shop) {
    let ids = open_markets(&shop).await;
    let original = entries(&shop, "").await;
    let in_dollars = entries(&shop, "/us").await;
    let regular = "/jp/regular_price";
    let sale = "/jp/sale/price";
    for (mut operation, pointer, expected, skipped) in [
        (
            json!({"type": "set_price", "amount": 5000}),
            regular,
            json!([5000, 5000]),
            0,
        ),
        (
            json!({"type": "add_to_price", "amount": 7}),
            regular,
            json!([4007, null]),
            1,
        ),
        (
            json!({"type": "scale_price", "basis_points": 500}),
            regular,
            json!([4200, null]),
            1,
        ),
        (
            json!({"type": "start_sale", "basis_points": 2500}),
            sale,
            json!([3000, 2400]),
            0,
        ),
        (
            json!({"type": "start_sale", "basis_points": 2500}),
            regular,
            json!([4000, null]),
            0,
        ),
        (json!({"type": "end_sale"}), sale, json!([null, null]), 0),
        (
            json!({"type": "set_enabled", "enabled": false}),
            "/jp/enabled",
            json!([false, false]),
            0,
        ),
    ] {
        operation["market"] = json!("jp");
        let action = shop
            .run(json!({"operation": operation, "product_ids": ids}))
            .await;
        assert_eq!(action["operation"], operation);
        assert_eq!(entries(&shop, pointer).await, expected, "{operation}");
        assert_eq!(
            each(&action["skips"], "/reason"),
            json!(vec!["no_own_price"; skipped])
        );
        assert_eq!(entries(&shop, "/us").await, in_dollars);
        assert_eq!(shop.variants("/price/amount").await, json!([2000, 2000]));
        assert_eq!(shop.variants("/enabled").await, json!([true, true]));
        shop.undo(&action).await;
        assert_eq!(entries(&shop, "").await, original, "{operation}");
    }

    let enable = json!({"type": "set_enabled", "enabled": true, "market": "jp"});
    let action = shop
        .run(json!({"operation": enable, "product_ids": ids}))
        .await;
    assert_eq!(action["change_count"], 0);
    let disable = json!({"type": "set_enabled", "enabled": false});
    shop.run(json!({"operation": disable, "product_ids": ids}))
        .await;
    assert_eq!(shop.variants("/enabled").await, json!([false, false]));
    assert_eq!(entries(&shop, "").await, original);
}

async fn a_preview_counts_the_variants_that_a_sale_misses(shop: Shop) {
    let ids = open_markets(&shop).await;
    let start =
        json!({"type": "start_sale", "basis_points": 2000, "starts_at": "2090-01-01T00:00:00Z"});
    let start = json!({"operation": start, "product_ids": ids});
    assert_eq!(
        shop.preview(&start).await["missed_by_market"],
        json!({"jp": 1, "kw": 2, "us": 1})
    );
    shop.run(start).await;

    let end = json!({"type": "end_sale"});
    let end_in_japan = json!({"type": "end_sale", "market": "jp"});
    let start_in_japan = json!({"type": "start_sale", "basis_points": 2000, "market": "jp"});
    // In Japan, the first product has its own sale, and the second one gets the shop's.
    for (operation, product, expected) in [
        (&end, 0, json!({"jp": 1})),
        (&end, 1, Value::Null),
        (&end_in_japan, 0, Value::Null),
        (&end_in_japan, 1, json!({"jp": 1})),
        (&start_in_japan, 1, Value::Null),
    ] {
        let body = json!({"operation": operation, "product_ids": [ids[product]]});
        assert_eq!(
            shop.preview(&body).await["missed_by_market"],
            expected,
            "{body}"
        );
    }
}

async fn a_preview_warns_in_the_currency_of_the_market(shop: Shop) {
    let ids = open_markets(&shop).await;
    let change = |operation: Value| json!({"operation": operation, "product_ids": [ids[1]]});
    let free = change(json!({"type": "set_price", "amount": 0, "market": "us"}));
    let preview = shop.preview(&free).await;
    assert_eq!(each(&preview["warnings"], "/kind"), json!(["zero_price"]));
    let mistake = change(json!({"type": "set_price", "amount": 600, "market": "kw"}));
    let preview = shop.preview(&mistake).await;
    assert_eq!(
        each(&preview["warnings"], "/example"),
        json!(["b in kw: 6.000 to 0.600"])
    );

    let mistake = shop.run(mistake).await;
    shop.run(change(
        json!({"type": "start_sale", "basis_points": 1000, "market": "kw"}),
    ))
    .await;
    let preview = shop.preview(&undoing(&mistake)).await;
    assert_eq!(each(&preview["warnings"], "/kind"), json!(["kept_sale"]));
}

async fn a_preview_names_the_prices_that_a_sale_raises_at_once(shop: Shop) {
    let ids = open_markets(&shop).await;
    let sale = |fields: Value| {
        let operation = merged(json!({"type": "start_sale"}), &fields);
        json!({"operation": operation, "product_ids": ids})
    };
    // Both products now cost 10.00 EUR. In Japan, `a` has its own sale at 3,900 yen, and `b` costs
    // 1,600.
    shop.run(sale(json!({"basis_points": 5000}))).await;
    let later = "2090-01-01T00:00:00Z";
    for (fields, expected, example) in [
        (
            json!({"basis_points": 7000, "starts_at": later, "force": true}),
            json!([2000, 2000]),
            json!(["a: 10.00 to 20.00"]),
        ),
        (
            json!({"basis_points": 4000}),
            json!([1200, 1200]),
            json!(["a: 10.00 to 12.00"]),
        ),
        (
            json!({"basis_points": 1000, "market": "jp"}),
            json!([null, 2880]),
            json!(["b in jp: 1600 to 2880"]),
        ),
        // Until its own sale starts, `b` keeps the shop's.
        (
            json!({"basis_points": 6000, "market": "jp", "starts_at": later, "force": true}),
            json!([4000, null]),
            json!(["a in jp: 3900 to 4000"]),
        ),
        (
            json!({"basis_points": 6000}),
            json!([null, null]),
            json!([]),
        ),
        // This discount is lost in the rounding.
        (json!({"basis_points": 1}), json!([null, null]), json!([])),
    ] {
        let preview = shop.preview(&sale(fields.clone())).await;
        let raised = each(&preview["products"], "/raised_price/after/amount");
        assert_eq!(raised, expected, "{fields}");
        let raised_ids: Vec<_> = (0..2)
            .filter(|&at| !raised[at].is_null())
            .map(|at| &ids[at])
            .collect();
        let listed = preview.get("raised_product_ids").cloned();
        assert_eq!(listed.unwrap_or(json!([])), json!(raised_ids), "{fields}");
        let examples: Vec<_> = preview["warnings"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|warning| warning["kind"] == "raised_price")
            .map(|warning| &warning["example"])
            .collect();
        assert_eq!(json!(examples), example, "{fields}");
    }
    shop.run(sale(json!({"basis_points": 1}))).await;
    assert_eq!(shop.variants("/price/amount").await, json!([1000, 1000]));
}

async fn an_import_warns_if_a_new_sale_raises_a_price_at_once(shop: Shop) {
    open_markets(&shop).await;
    shop.import("sku,sale_price\nb,10\n").await;
    for (file, example) in [
        (
            "sku,sale_price,sale_starts_at\nb,7,2090-01-01T00:00:00Z\n",
            Some("b: 10.00 to 20.00"),
        ),
        ("sku,sale_price:jp\nb,2900\n", Some("b in jp: 1600 to 2900")),
        (
            r#"{"sku": "b", "sale": {"price": 1500}}"#,
            Some("b: 10.00 to 15.00"),
        ),
        ("sku,sale_price\nb,9\n", None),
        ("sku,sale_price\nb,\n", None),
        (
            "sku,regular_price,sale_price\na,30,25\n",
            Some("a: 20.00 to 25.00"),
        ),
        (
            "sku,regular_price,sale_price,sale_starts_at\na,30,9,2090-01-01T00:00:00Z\n",
            None,
        ),
    ] {
        let report = try_import(&shop, "?dry_run=true&force=true", file).await;
        let summary = &report.last().unwrap()["summary"];
        assert_eq!(summary["updated"], 1, "{report:?}");
        let text = json!(report).to_string();
        assert_eq!(text.contains("raised_price"), example.is_some(), "{text}");
        assert!(text.contains(example.unwrap_or_default()), "{text}");
    }
}

async fn invalid_changes_leave_the_markets_as_they_are(shop: Shop) {
    let ids = open_markets(&shop).await;
    for operation in [
        json!({"type": "set_price", "amount": 1, "market": "uk"}),
        json!({"type": "set_status", "status": "draft", "market": "us"}),
        json!({"type": "delete", "market": "us"}),
    ] {
        shop.send(
            Method::POST,
            "/v1/actions",
            json!({"operation": operation, "product_ids": ids}),
        )
        .invalid_at("/operation/market")
        .await;
    }
    let negative = json!({"type": "add_to_price", "amount": -3501, "market": "us"});
    let too_high_in_yen = json!({"type": "set_price", "amount": 10_i64.pow(15)});
    for (operation, id) in [(negative, &ids[0]), (too_high_in_yen, &ids[1])] {
        let action = shop
            .run(json!({"operation": operation, "product_ids": [id]}))
            .await;
        assert_eq!(action["change_count"], 0);
        assert_eq!(
            action["skips"][0]["detail"],
            "Its price would be negative or too high."
        );
    }
}
