//! Imports into a catalog that has products already: newer exports, parts of an export, and files
//! with a few columns.

mod generated;

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_stock::Adjust;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::BULK_TIMEOUT;

on_both_databases! {
    a_later_file_changes_only_what_it_states
    no_order_of_files_doubles_a_quantity_or_undoes_a_sale
    a_sheet_changes_only_the_cells_that_differ
    only_a_file_with_dates_changes_a_sale_with_dates
    columns_are_read_as_stated_and_no_amount_is_dropped
    only_complete_files_withdraw_what_they_lack
    shopifys_market_columns_reach_the_markets_that_they_are_mapped_to
    a_form_is_imported_whole_or_not_at_all
    every_export_preserves_sales_and_costs
    a_copy_in_another_batch_leaves_the_sku_to_the_original
    an_export_with_bundles_can_be_imported
    an_inventory_export_needs_the_right_to_change_stock
    a_product_file_needs_that_right_to_change_existing_stock
    an_edited_export_sets_only_the_edited_quantities
    the_same_sheet_never_applies_twice
    an_export_has_the_quantity_again_when_the_other_location_is_deleted
    the_rows_of_a_sku_apply_in_every_batch
    a_dry_run_lists_the_orders_that_it_would_replace
    a_failed_rename_writes_off_nothing
}

const FORM: &str = "multipart/form-data; boundary=border";
const FORM_END: &str = "--border--\r\n";

fn part(name: &str, content: &str) -> String {
    format!("--border\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{content}\r\n")
}

/// Returns the lines of the response. The last one is the report, or a problem. A line `---`
/// separates several files.
async fn import(shop: &Shop, query: &str, file: &str) -> Vec<Value> {
    let path = format!("/v1/catalog/import?{query}");
    let request = shop.request(Method::POST, &path);
    let request = if file.contains("\n---\n") {
        let parts: String = file
            .split("\n---\n")
            .map(|file| part("file", file))
            .collect();
        request.header("content-type", FORM).body(parts + FORM_END)
    } else {
        request.body(file.to_owned())
    };
    let request = request.timeout(BULK_TIMEOUT);
    let text = request.read_text().await;
    let lines = text.lines().map(|line| serde_json::from_str(line).unwrap());
    lines.collect()
}

async fn exported(shop: &Shop, query: &str) -> Vec<Value> {
    let path = format!("/v1/catalog/export?{query}");
    let text = shop.request(Method::GET, &path).read_text().await;
    text.lines().map(|line| line.parse().unwrap()).collect()
}

/// Returns the variants by SKU, each with its `price`, its `units`, those `at` each location, the
/// `available`, `confirmed` and `unsellable` ones, its `backorder_limit`, and its `product`. That
/// has the images that imports have `listed`.
async fn read_variants(shop: &Shop) -> BTreeMap<String, Value> {
    let complete = exported(shop, "complete=true").await;
    let ids: Vec<Uuid> = complete
        .iter()
        .map(|product| id_of(product).parse().unwrap())
        .collect();
    let lists = shop.world.catalog.image_lists(None, &ids).await.unwrap();
    let mut variants = BTreeMap::new();
    for ((mut product, complete), id) in exported(shop, "")
        .await
        .into_iter()
        .zip(&complete)
        .zip(&ids)
    {
        let own = product["variants"].take();
        let listed = lists
            .iter()
            .filter(|list| list.product == *id)
            .flat_map(|list| &list.listed);
        let listed: Vec<_> = listed.collect();
        product["listed"] = listed
            .iter()
            .map(|image| json!([image.source, image.alt]))
            .collect();
        for (at, variant) in own.as_array().unwrap().iter().enumerate() {
            let complete = &complete["variants"][at];
            let id: Uuid = id_of(complete).parse().unwrap();
            let shown = (0..listed.len()).filter(|at| listed[*at].variants.contains(&id));
            let mut variant = variant.clone();
            variant["shown_by"] = shown.collect();
            variant["price"] = complete["price"].clone();
            variant["product"] = product.clone();
            variants.insert(variant["sku"].as_str().unwrap().to_owned(), variant);
        }
    }
    let skus: Vec<_> = variants.keys().cloned().collect();
    for row in shop.world.stock.rows(skus).await.unwrap() {
        let variant = variants.get_mut(&row.sku).unwrap();
        for (location, units) in row.locations() {
            variant["units"] = row.on_hand.into();
            variant["at"][location] = units.on_hand.into();
        }
        if row.has_units() {
            variant["available"] = row.available().into();
            variant["confirmed"] = row.confirmed.into();
            variant["unsellable"] = json!(row.unsellable);
        }
        if row.has_backorder_limit {
            variant["backorder_limit"] = row.backorder_limit.into();
        }
    }
    variants
}

async fn clear(shop: &Shop) {
    let mut stored = exported(shop, "complete=true").await;
    // Neither a component nor a product with unshipped orders can be deleted.
    for order in list_orders(shop, "").await {
        shop.post(&format!("{order}/release"), json!({})).await;
    }
    let is_bundle = |variant: &Value| !variant["components"][0].is_null();
    stored.sort_by_key(|product| {
        !product["variants"]
            .as_array()
            .unwrap()
            .iter()
            .any(is_bundle)
    });
    for product in stored {
        shop.delete(&format!("/v1/products/{}", id_of(&product)))
            .await;
    }
    assert!(read_variants(shop).await.is_empty());
    for location in list_locations(shop).await.as_array().unwrap() {
        let path = format!("/v1/locations/{}", location["code"].as_str().unwrap());
        if location["code"] == "default" {
            let request = shop.request(Method::PUT, &path);
            request.json(&json!({"name": "Default"})).fetch().ok().await;
        } else {
            shop.delete(&path).await;
        }
    }
}

async fn list_locations(shop: &Shop) -> Value {
    let list = shop.request(Method::GET, "/v1/locations");
    list.read_json().await["items"].take()
}

/// Returns the paths of the confirmed reservations that match a filter.
async fn list_orders(shop: &Shop, filter: &str) -> Vec<String> {
    let path = format!("/v1/reservations?state=confirmed{filter}");
    let page = shop.request(Method::GET, &path).read_json().await;
    let orders = page["items"].as_array().unwrap().iter();
    orders
        .map(|order| format!("/v1/reservations/{}", id_of(order)))
        .collect()
}

async fn fulfill(shop: &Shop, order: &str) {
    let request = shop.request(Method::POST, &format!("{order}/fulfill"));
    let request = request.header("idempotency-key", order).json(&json!({}));
    request.fetch().ok().await;
}

/// Sells and ships the units of a line such as `2 MUG`. With `unshipped` after the SKU, it only
/// confirms them.
async fn sell(shop: &Shop, line: &str) {
    let words: Vec<_> = line.split(' ').collect();
    let quantity: i64 = words[0].parse().unwrap();
    let cart = json!({"lines": [{"sku": words[1], "quantity": quantity}]});
    let cart = shop.post("/v1/reservations", cart).await;
    let path = format!("/v1/reservations/{}", id_of(&cart));
    match words[2..] {
        [] => fulfill(shop, &path).await,
        ["unshipped"] => drop(shop.post(&format!("{path}/confirm"), json!({})).await),
        _ => panic!("{line}"),
    }
}

/// Sends a request such as `PUT /v1/locations/rome {"name": "Rome"}`.
async fn send_line(shop: &Shop, line: &str) {
    let mut parts = line.splitn(3, ' ');
    let method = parts.next().unwrap().parse().unwrap();
    let mut request = shop.request(method, parts.next().unwrap());
    if line.starts_with("POST /v1/stock-counts") {
        request = request.header("content-type", "application/x-ndjson");
    }
    if let Some(body) = parts.next() {
        request = request.json(&body.parse::<Value>().unwrap());
    }
    let response = request.fetch().await;
    let status = response.status();
    let text = response.text().await.unwrap();
    assert!(status.is_success(), "{line}: {status} {text}");
}

/// Runs one import of `cases.txt`, first as a dry run. Returns the expectations that it misses.
async fn run_step(shop: &Shop, step: &str) -> Vec<String> {
    let (query, rest) = step.split_once('\n').unwrap();
    let lines = rest.lines().filter(|line| !line.starts_with('#'));
    let (expected, rows): (Vec<_>, Vec<_>) =
        lines.partition(|line| line.starts_with(['=', '!', '$']));
    let query = query.trim();
    let file = rows.join("\n");
    let state = async || (read_variants(shop).await, list_locations(shop).await);
    let before = state().await;
    let mut foreseen = import(shop, &format!("{query}&dry_run=true"), &file).await;
    // Only a dry run lists its changes.
    let end = foreseen.last_mut().and_then(Value::as_object_mut);
    end.unwrap().remove("changes");
    assert_eq!(state().await, before, "{step}");
    let report = import(shop, query, &file).await;
    let text = json!(report).to_string();
    let variants = read_variants(shop).await;
    let mut missed = Vec::new();
    // A problem has the id of its request.
    if foreseen != report && report[0]["instance"].is_null() {
        missed.push(format!("the dry run reports {}", json!(foreseen)));
    }
    let summary = &report.last().unwrap()["summary"];
    let counts = ["created", "updated", "unchanged", "failed"].map(|name| &summary[name]);
    for line in expected {
        let is_met = match line.split_once(' ').unwrap() {
            ("=", expected) => counts.map(Value::to_string).join("/") == expected,
            ("$", "imported") => {
                for order in list_orders(shop, "&imported=true").await {
                    fulfill(shop, &order).await;
                }
                continue;
            }
            ("$", sale) => {
                sell(shop, sale).await;
                continue;
            }
            ("$$", request) => {
                send_line(shop, request).await;
                continue;
            }
            ("!", part) => text.contains(part),
            ("!!", part) => !text.contains(part),
            (sku, fields) => variants.get(&sku[1..]).is_some_and(|variant| {
                fields.split("; ").all(|field| {
                    let (path, value) = field.split_once(' ').unwrap();
                    let found = variant.pointer(&format!("/{path}")).unwrap_or(&Value::Null);
                    found.as_str().map_or(found.to_string(), str::to_owned)
                        == value.replace('↵', "\n")
                })
            }),
        };
        if !is_met {
            missed.push(format!("{line}\n  {text}\n  {}", json!(variants)));
        }
    }
    missed
}

async fn a_later_file_changes_only_what_it_states(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/cases.txt")).await;
}

async fn no_order_of_files_doubles_a_quantity_or_undoes_a_sale(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/stock.txt")).await;
}

async fn a_sheet_changes_only_the_cells_that_differ(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/sheets.txt")).await;
}

async fn only_a_file_with_dates_changes_a_sale_with_dates(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/prices.txt")).await;
}

async fn columns_are_read_as_stated_and_no_amount_is_dropped(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/columns.txt")).await;
}

async fn only_complete_files_withdraw_what_they_lack(shop: Shop) {
    run_cases(&shop, include_str!("later_imports/complete.txt")).await;
}

async fn shopifys_market_columns_reach_the_markets_that_they_are_mapped_to(shop: Shop) {
    import(&shop, "currency=EUR", "sku,name,price\nA,Lamp,9").await;
    for (key, currency, rate) in [
        ("se", "SEK", "11"),
        ("jp", "JPY", "160"),
        ("kw", "KWD", "0.3"),
    ] {
        let fields = json!({"currency": currency, "rate": rate, "follows_sales": true});
        put_market(&shop, key, fields).await;
    }
    run_cases(&shop, include_str!("later_imports/markets.txt")).await;
}

async fn a_form_is_imported_whole_or_not_at_all(shop: Shop) {
    let file = part("file", "sku,name,price\nA,Lamp,9");
    let cut_off = file.repeat(2);
    let too_many = file.repeat(51) + FORM_END;
    let misnamed = file + &part("file2", "sku,name,price\nB,Bowl,9") + FORM_END;
    for body in [cut_off, too_many, misnamed] {
        let request = shop.request(Method::POST, "/v1/catalog/import?currency=EUR");
        request
            .header("content-type", FORM)
            .body(body)
            .fetch()
            .refused(400, "bad-request")
            .await;
        assert!(read_variants(&shop).await.is_empty());
    }
}

async fn every_export_preserves_sales_and_costs(shop: Shop) {
    let sales = [
        json!(null),
        json!({"price": 500}),
        json!({"price": 5_000}),
        json!({"price": 501, "starts_at": "2001-01-01T00:00:00.000001Z", "ends_at": "2150-01-01T12:00:00.5+02:00"}),
        json!({"price": 502, "ends_at": "2001-01-01T00:00:00Z"}),
        json!({"price": 503, "starts_at": "2150-01-01T00:00:00Z"}),
    ];
    let line = |(at, sale): (usize, &Value)| {
        let product = json!({"sku": format!("S{at}"), "name": "Lamp", "categories": ["lamps"], "status": "active",
            "regular_price": 900, "sale": sale, "cost": 321});
        format!("{product}\n")
    };
    let file: String = sales.iter().enumerate().map(line).collect();
    import(&shop, "currency=EUR", &file).await;
    let expected = read_variants(&shop).await;
    assert_eq!(expected.len(), sales.len());
    let export = async |key: &str, query: &str| {
        let path = format!("/v1/catalog/export?{query}");
        shop.get_as(key, &path).read_text().await
    };
    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    for query in ["format=ndjson", "complete=true", "format=csv"] {
        let public = export(&reader, query).await;
        for private in ["cost", "\"price\":503", ",5.03,"] {
            assert!(!public.contains(private), "{public}");
        }
        let report = import(&shop, "", &public).await;
        assert_eq!(report[0]["summary"]["failed"], 0, "{report:?}");
        let variants = read_variants(&shop).await;
        for sku in ["S0", "S1", "S2", "S3", "S4", "S5"] {
            assert_eq!(variants[sku], expected[sku], "{query}");
        }
        import(&shop, "", &file).await;

        let mut exported = export(&shop.key, query).await;
        let report = import(&shop, "", &exported).await;
        assert_eq!(report[0]["summary"]["unchanged"], sales.len(), "{report:?}");
        clear(&shop).await;
        if query == "format=csv" {
            // A row with an id and a version cannot create a product.
            let without_ids = |row: &str| format!("{}\n", row.splitn(3, ',').last().unwrap());
            exported = exported.lines().map(without_ids).collect();
        }
        import(&shop, "", &exported).await;
        assert_eq!(read_variants(&shop).await, expected, "{query}");
    }
}

async fn run_cases(shop: &Shop, cases: &str) {
    let mut failures = Vec::new();
    for case in cases.split("\n\n").skip(1) {
        let mut steps = case.split("\n>");
        let title = steps.next().unwrap();
        for step in steps {
            let missed = run_step(shop, step).await;
            failures.extend(missed.first().map(|miss| format!("{title}\n  {miss}")));
        }
        clear(shop).await;
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

async fn a_copy_in_another_batch_leaves_the_sku_to_the_original(shop: Shop) {
    let header = "Handle,Title,SKU,Price";
    let original = "mug,Mug,100,9";
    import(&shop, "currency=EUR", &format!("{header}\n{original}")).await;
    let between = (0..1_000)
        .map(|n| format!("p{n},P,P{n},1"))
        .collect::<Vec<_>>()
        .join("\n");
    let file = format!("{header}\nmug-copy,Mug,100,5\n{between}\n{original}");
    let report = import(&shop, "currency=EUR", &file).await;
    assert_eq!(report[0]["summary"]["unchanged"], 1, "{report:?}");
    let variants = read_variants(&shop).await;
    assert_eq!(variants["100"]["product"]["slug"], "mug");
    assert_eq!(variants["mug-copy"]["price"]["amount"], 500);
}

async fn an_export_with_bundles_can_be_imported(shop: Shop) {
    let mut kit = crate::world::product("A-KIT", "active");
    kit["components"] = json!([{"sku": "Z-PART", "quantity": 2}]);
    let between = (0..1_000).map(|n| crate::world::product(&format!("P{n}"), "active"));
    let part = crate::world::product("Z-PART", "draft");
    let lines = [kit].into_iter().chain(between).chain([part]);
    let file: String = lines.map(|line| format!("{line}\n")).collect();
    assert_eq!(
        import(&shop, "", &file).await[0]["summary"]["created"],
        1_002
    );
    let export = shop.request(Method::GET, "/v1/catalog/export");
    let report = import(&shop, "replace=true", &export.read_text().await).await;
    assert_eq!(report[0]["summary"]["unchanged"], 1_002, "{report:?}");
    shop.post("/v1/stock/Z-PART/adjustments", json!({"delta": 5}))
        .await;
    sell(&shop, "2 A-KIT").await;
    assert_eq!(read_variants(&shop).await["Z-PART"]["units"], 1);
}

async fn an_inventory_export_needs_the_right_to_change_stock(shop: Shop) {
    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let file = "Handle,Title,Option1 Name,Option1 Value,SKU,Location,On hand\nmug,Mug,,,,Shop,3";
    let request = shop.post_as(&key, "/v1/catalog/import").body(file);
    request.fetch().refused(403, "forbidden").await;
    assert_eq!(list_locations(&shop).await.as_array().unwrap().len(), 1);
}

async fn a_product_file_needs_that_right_to_change_existing_stock(shop: Shop) {
    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let header =
        "Handle,Title,Option1 Name,Option1 Value,SKU,Price,Inventory quantity,Inventory policy";
    let import = async |row: &str| {
        let request = shop.post_as(&key, "/v1/catalog/import?currency=EUR");
        request.body(format!("{header}\n{row}")).read_text().await
    };
    import("mug,Mug,Title,Default Title,,5,7,deny").await;
    let before = read_variants(&shop).await;
    assert_eq!(before["mug"]["units"], 7);
    for row in [
        "mug,Mug,Title,Default Title,,5,7,continue",
        "mug,Mug,Color,Red,,5,1,deny",
    ] {
        let report = import(row).await;
        assert!(report.contains("stock:write"), "{report}");
        assert_eq!(read_variants(&shop).await, before, "{row}");
    }
}

async fn an_edited_export_sets_only_the_edited_quantities(shop: Shop) {
    let file = "sku,name,price,status,quantity\nA,Lamp,9,active,5\nB,Bowl,9,active,3";
    import(&shop, "currency=EUR", file).await;
    let export = shop.request(Method::GET, "/v1/catalog/export?format=csv");
    let edited = export.read_text().await.replace(",EUR,3,,", ",EUR,3,8,");
    sell(&shop, "5 A").await;
    let report = import(&shop, "set_stock=true", &edited).await;
    assert_eq!(report[0]["summary"]["failed"], 0, "{report:?}");
    let variants = read_variants(&shop).await;
    assert_eq!(variants["A"]["units"], Value::Null);
    assert_eq!(variants["B"]["units"], 8);
}

async fn the_same_sheet_never_applies_twice(shop: Shop) {
    let file = "sku,name,price,status\nA,Lamp,9,active\nB,Bowl,9,active";
    import(&shop, "currency=EUR", file).await;
    let export_and_enter_8 = async || {
        let export = shop.request(Method::GET, "/v1/catalog/export?format=csv");
        export.read_text().await.replace(",EUR,0,,'", ",EUR,0,8,'")
    };
    let import = async |sheet: &str, expected: &str| {
        let missed = run_step(&shop, &format!("set_stock=true\n{sheet}{expected}")).await;
        assert_eq!(missed, [""; 0]);
    };
    let sheet = export_and_enter_8().await;
    // The bowls reach their new quantity without the sheet.
    shop.post("/v1/stock/B/adjustments", json!({"delta": 8}))
        .await;
    import(&sheet, "= 0/1/1/0\n=A units 8").await;
    import(&sheet, "= 0/0/2/0").await;
    sell(&shop, "8 A").await;
    sell(&shop, "8 B").await;
    import(
        &sheet,
        "= 0/0/0/2\n! counted or imported since\n=A units null\n=B units null",
    )
    .await;
    import(&export_and_enter_8().await, "= 0/2/0/0\n=A units 8").await;
}

async fn an_export_has_the_quantity_again_when_the_other_location_is_deleted(shop: Shop) {
    let export = async || {
        let path = "/v1/catalog/export?format=csv";
        shop.request(Method::GET, path).read_text().await
    };
    import(&shop, "currency=EUR", "sku,name,price,quantity\nA,Lamp,9,5").await;
    send_line(&shop, r#"PUT /v1/locations/depot {"name": "Depot"}"#).await;
    let transfer = |from, to| json!({"from": from, "to": to, "quantity": 2});
    for body in [transfer("default", "depot"), transfer("depot", "default")] {
        shop.post("/v1/stock/A/transfers", body).await;
        assert!(export().await.contains(",EUR,,,"));
    }
    send_line(&shop, "DELETE /v1/locations/depot").await;
    assert!(export().await.contains(",EUR,5,,"));
}

async fn the_rows_of_a_sku_apply_in_every_batch(shop: Shop) {
    import(
        &shop,
        "currency=EUR",
        "Handle,Title,SKU,Price\nmug,Mug,MUG,9",
    )
    .await;
    let between = "gone,Gone,Title,Default Title,,Store,0,0,0,0\n".repeat(600);
    let step = format!(
        "\nHandle,Title,Option1 Name,Option1 Value,SKU,Location,Unavailable,Committed,Available,On hand\n\
         mug,Mug,Title,Default Title,,Store,0,2,5,7\n\
         {between}\
         mug,Mug,Title,Default Title,,Depot,1,3,4,8\n\
         = 0/2/0/600\n\
         =MUG units 14; confirmed 5; unsellable/depot-unavailable 1"
    );
    assert_eq!(run_step(&shop, &step).await, [""; 0]);
}

async fn a_dry_run_lists_the_orders_that_it_would_replace(shop: Shop) {
    let file = |units| format!("Handle,Title,SKU,Price,Inventory quantity\nmug,Mug,MUG,9,{units}");
    import(&shop, "currency=EUR", &file(-5)).await;
    let query = "currency=EUR&set_stock=true&dry_run=true";
    let report = import(&shop, query, &file(0)).await;
    assert_eq!(report[0]["summary"]["updated"], 1);
    assert_eq!(
        report[0]["changes"][0]["fields"],
        json!([{"field": "confirmed", "old": 5, "new": 0}])
    );
}

async fn a_failed_rename_writes_off_nothing(shop: Shop) {
    let import = async |row: &str| {
        let header = "Handle,Title,Option1 Name,Option1 Value,SKU,Price,Inventory quantity";
        import(&shop, "currency=EUR", &format!("{header}\n{row}")).await
    };
    import("mug,Mug,Title,Default Title,,5,7").await;
    // An import may not write off the units that the new SKU has without a product.
    let orphans = shop.world.stock.adjust(Adjust::new("mug_Red", 2), None);
    orphans.await.unwrap();
    let report = import("mug,Mug,Color,Red,,5,1").await;
    assert_eq!(report[1]["summary"]["failed"], 1, "{report:?}");
    assert_eq!(read_variants(&shop).await["mug"]["units"], 7);
}
