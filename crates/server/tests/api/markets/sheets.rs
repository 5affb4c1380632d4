//! The columns of markets in our CSV.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::bulk::{entries, open_markets};
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    an_export_has_only_own_prices_and_can_be_imported_again
    a_file_changes_only_the_columns_that_it_has
    wrong_cells_and_unknown_markets_change_nothing
    a_dry_run_shows_each_amount_in_its_own_currency
}

const EXPORT: &str = "/v1/catalog/export?format=csv";

/// Returns the lines of the response.
pub(super) async fn try_import(shop: &Shop, query: &str, file: &str) -> Vec<Value> {
    let request = shop.request(Method::POST, &format!("/v1/catalog/import{query}"));
    let text = request.body(file.to_owned()).read_text().await;
    text.lines().map(|line| line.parse().unwrap()).collect()
}

async fn an_export_has_only_own_prices_and_can_be_imported_again(shop: Shop) {
    open_markets(&shop).await;
    shop.import("sku,Regular_Price:KW,sale_price:kw,sale_starts_at:kw,enabled:us\nb,7.125,6.5,2090-01-01T00:00:00Z,no\n").await;
    assert_eq!(entries(&shop, "/kw/sale/price").await, json!([null, 6500]));

    let file = shop.request(Method::GET, EXPORT).read_text().await;
    for end in [
        ",yes,4000,3900,,,JPY,yes,,,,,KWD,yes,35.00,,,,USD",
        ",yes,,,,,JPY,yes,'7.125,'6.500,'2090-01-01T00:00:00Z,,KWD,no,,,,,USD",
    ] {
        assert!(file.contains(end), "{file}");
    }
    let report = try_import(&shop, "", &file).await;
    assert_eq!(report[0]["summary"]["unchanged"], 2, "{report:?}");
    shop.import(&file.replace(",35.00,", ",36.5,")).await;
    assert_eq!(
        entries(&shop, "/us/regular_price").await,
        json!([3650, null])
    );
    let outdated = try_import(&shop, "", &file).await;
    assert_eq!(outdated[0]["reason"]["invalid"][0]["pointer"], "/version");

    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    let public = shop.get_as(&reader, EXPORT).read_text().await;
    assert!(
        public.contains("20.00") && !public.contains(":kw"),
        "{public}"
    );
}

async fn a_file_changes_only_the_columns_that_it_has(shop: Shop) {
    open_markets(&shop).await;
    shop.import("sku,sale_ends_at:jp\na,2090-01-01T00:00:00Z\n")
        .await;
    let original = entries(&shop, "").await;
    for (file, shop_price) in [
        ("sku,regular_price\na,21\n", 2100),
        (
            "Handle,Title,Variant SKU,Variant Price\na,Lamp,a,22\n",
            2200,
        ),
        ("Type,SKU,Name,Regular price\nsimple,a,Lamp,23\n", 2300),
        // A price list cannot cancel a sale that has dates.
        ("sku,sale_price:jp,enabled:jp\na,,\n", 2300),
    ] {
        shop.import(file).await;
        assert_eq!(shop.variants("/regular_price").await[0], shop_price);
        assert_eq!(entries(&shop, "").await, original, "{file}");
    }

    shop.import("sku,name,regular_price,regular_price:jp,sale_ends_at:jp\na,,,,\nc,New,5,900,\n")
        .await;
    assert_eq!(
        entries(&shop, "/jp/regular_price").await,
        json!([null, null, 900])
    );
    assert_eq!(
        entries(&shop, "/jp/sale").await,
        json!([{"price": 3900, "starts_at": null, "ends_at": null}, null, null])
    );
    assert_eq!(entries(&shop, "/us").await[0], original[0]["us"]);
}

async fn wrong_cells_and_unknown_markets_change_nothing(shop: Shop) {
    open_markets(&shop).await;
    let last_action = shop.last_action().await;
    for (column, cell) in [
        ("regular_price:jp", "19.90"),
        ("enabled:jp", "maybe"),
        ("currency:us", "CAD"),
    ] {
        let file = format!("sku,regular_price:us,{column}\na,40,{cell}\n");
        let report = try_import(&shop, "", &file).await;
        assert_eq!(
            each(&report[0]["reason"]["invalid"], "/pointer"),
            json!([format!("/{column}")])
        );
    }
    let report = try_import(&shop, "", "sku,regular_price,regular_price:uk\na,30,\n").await;
    assert!(
        report[0]
            .to_string()
            .contains("the market `uk`, which does not exist"),
        "{report:?}"
    );
    let in_yen = "sku,regular_price,Market\na,4742,jp\n";
    let report = try_import(&shop, "", in_yen).await;
    assert!(
        report[0].to_string().contains("cannot choose the market"),
        "{report:?}"
    );
    assert_eq!(shop.last_action().await, last_action);
    let report = try_import(&shop, "?map=Market=ignore", in_yen).await;
    assert_eq!(report[0]["summary"]["updated"], 1, "{report:?}");
}

async fn a_dry_run_shows_each_amount_in_its_own_currency(shop: Shop) {
    open_markets(&shop).await;
    let file = "sku,regular_price:jp,regular_price:us\na,4000,\nb,32,\n";
    let report = try_import(&shop, "?dry_run=true", file).await.remove(0);
    let dollars = json!({"amount": 3500, "decimal": "35.00", "currency": "USD"});
    let yen = json!({"amount": 32, "decimal": "32", "currency": "JPY"});
    assert_eq!(
        each(&report["changes"], "/fields"),
        json!([
            [{"field": "markets/us/regular_price", "old": dollars, "new": null}],
            [{"field": "markets/jp/regular_price", "old": null, "new": yen}],
        ])
    );
    assert_eq!(
        each(&report["warnings"], "/example"),
        json!(["b in jp: 3200 to 32", "a in us"])
    );
}
