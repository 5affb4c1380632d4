//! The reports of sales, of the stock's value and of what to reorder.

mod reorder;
mod simulated_shop;

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_stock::{Fulfill, Lines, MIN_RETENTION, Reserve, Retention, Return, SalesTotals};
use stanchion_store::Backend;
use stanchion_store::query::Query;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, Pending as _, id_of, on_both_databases,
    time_zone_at_noon,
};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{SOON, World, each, header, merged, product};

const SETTINGS: &str = "/v1/reports/settings";

on_both_databases! {
    sold_is_confirmed_less_canceled_and_a_return_has_its_own_day
    bundles_and_untracked_variants_count_and_a_rename_keeps_the_sales
    a_restored_variant_keeps_its_sales_and_was_not_on_sale_while_it_was_deleted
    servers_that_count_at_the_same_time_count_each_order_once
    the_totals_follow_the_time_zone_and_outlive_the_retention
    a_new_time_zone_keeps_the_rates_and_ends_although_carts_arrive
    unsold_lists_old_variants_without_a_recent_sale
    the_stock_has_a_value_and_a_part_without_cost
    the_quantity_to_reorder_follows_the_formula
    a_report_shows_only_what_the_caller_may_see
    wrong_parameters_are_refused
}

fn days(days: u64) -> Duration {
    Duration::from_hours(24 * days)
}

/// Does the work of the background tasks.
async fn catch_up(shop: &Shop) {
    let totals = SalesTotals::new(&shop.world.store);
    while totals.progress().await.unwrap().pending_orders() > 0 {
        totals.update().await.unwrap();
    }
    totals.trace_times_on_sale().await.unwrap();
}

pub(super) async fn read_report(shop: &Shop, path: &str) -> Value {
    catch_up(shop).await;
    shop.get(&format!("/v1/reports/{path}")).await
}

/// Returns the units sold and returned in the last year.
async fn sold_and_returned(shop: &Shop, filter: &str) -> (Value, Value) {
    let mut report = read_report(shop, &format!("sales?days=366{filter}")).await;
    (report["sold"].take(), report["returned"].take())
}

async fn set_time_zone(shop: &Shop, name: &str) {
    let body = json!({"time_zone": name});
    assert_eq!(
        shop.send(Method::PUT, SETTINGS, body.clone()).ok().await,
        body
    );
}

async fn create_product(shop: &Shop, sku: &str, fields: Value) -> String {
    let body = merged(product(sku, "active"), &fields);
    id_of(&shop.create_product(body).await).to_owned()
}

async fn take_back(shop: &Shop, order: &str, key: &str, lines: Value) {
    let body = json!({"lines": lines, "restock": false});
    let path = format!("{order}/returns");
    shop.post_once(&path, Some(key), body).ok().await;
}

/// Sells and ships units without a request, and returns the id of their order.
async fn ship(shop: &Shop, sku: &str, units: i64) -> Uuid {
    let stock = &shop.world.stock;
    let reserve = Reserve::new(Lines::one(sku, units).unwrap());
    let id = stock.reserve(reserve, None).await.unwrap().id;
    stock.fulfill(id, Fulfill::default(), None).await.unwrap();
    id
}

/// Ships units, of which some come back. Without a location, they are not restocked.
async fn ship_and_return(
    shop: &Shop,
    sku: &str,
    units: i64,
    returned: i64,
    location: Option<&str>,
) {
    let id = ship(shop, sku, units).await;
    let returned = Return {
        lines: Lines::one(sku, returned).unwrap(),
        location: location.map(str::to_owned),
        occurred_at: None,
        if_version: None,
        key: None,
    };
    shop.world
        .stock
        .take_return(id, returned, None)
        .await
        .unwrap();
}

/// Moves all that has happened within the last hour into the past, by at least an hour.
async fn backdate(shop: &Shop, by: Duration) {
    shop.execute(match shop.world.store.backend() {
        Backend::Postgres(_) => {
            "ALTER TABLE stanchion_stock.stock_movements DISABLE TRIGGER append_only"
        }
        Backend::Sqlite(_) => "DROP TRIGGER IF EXISTS stanchion_stock_no_update",
    })
    .await;
    for sql in [
        "UPDATE stanchion_stock.reservations SET created_at = created_at - $1, confirmed_at = confirmed_at - $1,
            settled_at = settled_at - $1 WHERE created_at + $2 > now()",
        "UPDATE stanchion_stock.stock_movements SET at = at - $1 WHERE at + $2 > now()",
        "UPDATE stanchion_catalog.variants SET created_at = created_at - $1 WHERE created_at + $2 > now()",
    ] {
        let query = Query::new("test", sql)
            .bind_duration(by)
            .bind_duration(Duration::from_hours(1));
        query.execute(&shop.world.store).await.unwrap();
    }
}

async fn sold_is_confirmed_less_canceled_and_a_return_has_its_own_day(world: World) {
    let shop = stock_shop(world).await;
    set_time_zone(&shop, &time_zone_at_noon()).await;
    shop.receive("LAMP", 100).await;
    shop.create_reservation("LAMP", 50).await;
    let [shipped, reduced, canceled, imported] = [
        shop.create_order("LAMP", 4).await,
        shop.create_order("LAMP", 5).await,
        shop.create_order("LAMP", 6).await,
        shop.create_order("LAMP", 7).await,
    ];
    let mark = Query::new(
        "test",
        "UPDATE stanchion_stock.reservations SET imported = true WHERE id = $1",
    );
    let imported: Uuid = imported.rsplit('/').next().unwrap().parse().unwrap();
    mark.bind(imported)
        .execute(&shop.world.store)
        .await
        .unwrap();
    backdate(&shop, days(2)).await;
    let behind = shop.get("/v1/reports/sales").await;
    assert_eq!(
        (&behind["sold"], &behind["pending_orders"]),
        (&json!(0), &json!(3))
    );
    let report = read_report(&shop, "sales?days=3").await;
    assert_eq!(each(&report["items"], "/sold"), json!([15, 0, 0]));

    shop.settle(&shipped, "fulfill").ok().await;
    take_back(&shop, &shipped, "first", one_line("LAMP", 1)).await;
    let fewer = json!({"lines": one_line("LAMP", 3)});
    shop.amend(&reduced, fewer).ok().await;
    let part = json!({"lines": one_line("LAMP", 2)});
    let path = format!("{canceled}/fulfill");
    shop.post_once(&path, Some("part"), part).ok().await;
    catch_up(&shop).await;
    shop.settle(&canceled, "release").ok().await;
    take_back(&shop, &shipped, "second", one_line("LAMP", 2)).await;

    let report = read_report(&shop, "sales?days=3").await;
    assert_eq!(each(&report["items"], "/sold"), json!([4 + 3 + 2, 0, 0]));
    assert_eq!(each(&report["items"], "/returned"), json!([0, 0, 3]));
    assert_eq!(report["pending_orders"], 0);
    let date = report["items"][0]["date"].as_str().unwrap();
    let path = format!("/v1/reports/sales?days=1&to={date}&format=csv");
    let file = shop.request(Method::GET, &path).fetch().await;
    assert_eq!(header(&file, "content-type"), "text/csv; charset=utf-8");
    let expected = format!("\u{FEFF}date,sold,returned\r\n{date},9,0\r\n");
    assert_eq!(file.bytes().await.unwrap(), expected.as_bytes());
}

async fn bundles_and_untracked_variants_count_and_a_rename_keeps_the_sales(world: World) {
    let shop = stock_shop(world).await;
    let pair = json!({"components": one_line("LAMP", 2)});
    let kit = create_product(&shop, "KIT", pair).await;
    create_product(&shop, "CARD", json!({"track_stock": false})).await;
    shop.receive("LAMP", 20).await;
    shop.create_order("CARD", 7).await;
    let bundle = shop.create_order("KIT", 3).await;
    shop.settle(&bundle, "fulfill").ok().await;
    let before = shop.create_order("LAMP", 2).await;
    catch_up(&shop).await;
    shop.create_order("LAMP", 1).await;

    // The first order is counted under the old SKU, and then changes. The second one is counted
    // only after two renames.
    shop.edit_product("LAMP", json!({"sku": "LAMP-2"}))
        .ok()
        .await;
    shop.amend(&before, json!({"lines": one_line("LAMP-2", 1)}))
        .ok()
        .await;
    shop.edit_product("LAMP-2", json!({"sku": "LAMP-3"}))
        .ok()
        .await;
    shop.create_order("LAMP-3", 2).await;
    take_back(&shop, &bundle, "kit", one_line("KIT", 1)).await;
    let heir = json!({"name": "Another lamp", "slug": "another"});
    let heir = create_product(&shop, "LAMP", heir).await;

    let report = read_report(&shop, "best-sellers").await;
    assert_eq!(report["total"], 3);
    assert_eq!(each(&report["items"], "/sold"), json!([7, 4, 3]));
    let names = shop
        .list_field("/v1/reports/best-sellers?days=2", "name")
        .await;
    assert_eq!(names, json!(["Lamp CARD", "Lamp LAMP", "Lamp KIT"]));
    assert_eq!(sold_and_returned(&shop, "").await, (json!(14), json!(1)));
    assert_eq!(
        sold_and_returned(&shop, &format!("&product={kit}")).await,
        (json!(3), json!(1))
    );
    assert_eq!(
        sold_and_returned(&shop, &format!("&product={heir}")).await,
        (json!(0), json!(0))
    );
    let reorder = read_report(&shop, "reorder").await;
    assert_eq!(each(&reorder["items"], "/sku"), json!(["LAMP-3"]));
    assert_eq!(reorder["items"][0]["sold"], 4 + 3 * 2);
}

async fn a_restored_variant_keeps_its_sales_and_was_not_on_sale_while_it_was_deleted(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 30).await;
    let order = shop.create_order("LAMP", 20).await;
    shop.settle(&order, "fulfill").ok().await;
    take_back(&shop, &order, "before", one_line("LAMP", 1)).await;
    backdate(&shop, days(10)).await;
    catch_up(&shop).await;
    let deletion = shop.delete_for_undo("LAMP").await;
    backdate(&shop, days(6)).await;
    catch_up(&shop).await;

    shop.restore(&deletion, true).await;
    take_back(&shop, &order, "after", one_line("LAMP", 2)).await;
    let best = read_report(&shop, "best-sellers").await["items"].take();
    assert_eq!(each(&best, "/sold"), json!([20]));
    assert_eq!(each(&best, "/returned"), json!([3]));
    let reorder = read_report(&shop, "reorder").await["items"].take();
    let days_on_sale = reorder[0]["days_on_sale"].as_f64();
    assert_eq!(days_on_sale.map(f64::round), Some(4.0));
}

async fn servers_that_count_at_the_same_time_count_each_order_once(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 1_000).await;
    let totals = SalesTotals::new(&shop.world.store);
    let count = async || {
        let (first, second, third) =
            tokio::join!(totals.update(), totals.update(), totals.update());
        first.unwrap() + second.unwrap() + third.unwrap()
    };
    for _ in 0..10 {
        let order = shop.create_order("LAMP", 3).await;
        assert_ne!(count().await, 0);
        shop.settle(&order, "fulfill").ok().await;
        tokio::join!(
            count(),
            take_back(&shop, &order, &order, one_line("LAMP", 1))
        );
    }
    assert_eq!(sold_and_returned(&shop, "").await, (json!(30), json!(10)));

    // A damaged order keeps what it has added, and holds up no other one.
    shop.execute("UPDATE stanchion_stock.reservations SET tally = '{', version = version + 1")
        .await;
    shop.create_order("LAMP", 1).await;
    assert_eq!(sold_and_returned(&shop, "").await, (json!(31), json!(10)));
}

async fn the_totals_follow_the_time_zone_and_outlive_the_retention(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let order = shop.create_order("LAMP", 3).await;
    shop.settle(&order, "fulfill").ok().await;
    take_back(&shop, &order, "back", one_line("LAMP", 1)).await;
    backdate(&shop, days(50)).await;
    let busy_days = async || {
        let report = read_report(&shop, "sales?days=60").await;
        let items = report["items"].as_array().unwrap().iter();
        let busy = items.filter(|day| day["sold"] != 0 || day["returned"] != 0);
        busy.cloned().collect::<Vec<_>>()
    };

    // These zones are exactly one day apart.
    set_time_zone(&shop, "Etc/GMT+10").await;
    let west = busy_days().await;
    set_time_zone(&shop, "Etc/GMT-14").await;
    let behind = shop.get("/v1/reports/sales").await;
    assert_ne!(behind["pending_orders"], 0);
    let east = busy_days().await;
    assert_eq!((west.len(), east.len()), (1, 1), "{west:?} {east:?}");
    assert!(west[0]["date"].as_str() < east[0]["date"].as_str());
    assert_eq!(
        (&east[0]["sold"], &east[0]["returned"]),
        (&json!(3), &json!(1))
    );
    set_time_zone(&shop, "Etc/GMT+10").await;
    assert_eq!(busy_days().await, west);

    shop.execute("DELETE FROM stanchion_stock.requests").await;
    let removed = Retention::new(&shop.world.store).apply(MIN_RETENTION).await;
    assert_eq!(removed.unwrap().reservations, 1);
    set_time_zone(&shop, "Etc/GMT-14").await;
    assert_eq!(busy_days().await, west);

    // Even without a ledger, a sale of today is spread over the weeks in which the lamp was on
    // sale.
    shop.execute("DELETE FROM stanchion_stock.times_on_sale")
        .await;
    shop.create_order("LAMP", 6).await;
    let lamp = &read_report(&shop, "reorder").await["items"][0];
    assert!(lamp["days_on_sale"].as_f64() >= Some(28.0), "{lamp}");
}

async fn a_new_time_zone_keeps_the_rates_and_ends_although_carts_arrive(world: World) {
    let shop = stock_shop(world).await;
    set_time_zone(&shop, "Etc/GMT-14").await;
    shop.receive("VASE", 10).await;
    shop.receive("LAMP", 20).await;
    shop.create_order("LAMP", 20).await;
    backdate(&shop, days(3)).await;
    let before = read_report(&shop, "reorder").await["items"].take();
    assert_eq!(each(&before, "/quantity"), json!([600]));

    set_time_zone(&shop, "Etc/GMT+10").await;
    shop.create_reservation("VASE", 1).await;
    SalesTotals::new(&shop.world.store).update().await.unwrap();
    shop.create_reservation("VASE", 1).await;
    let after = shop.get("/v1/reports/reorder").await;
    assert_eq!(
        (&after["pending_orders"], &after["items"]),
        (&json!(0), &before)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_totals_wait_for_no_locked_order() {
    let shop = stock_shop(World::on(DatabaseKind::Postgres).await).await;
    shop.receive("LAMP", 10).await;
    shop.create_order("LAMP", 1).await;
    catch_up(&shop).await;
    let mut other = shop.world.store.begin().await.unwrap();
    let lock = Query::new(
        "test",
        "SELECT 1 FROM stanchion_stock.reservations FOR UPDATE",
    );
    lock.run_in(&mut other, |_| Ok(())).await.unwrap();
    set_time_zone(&shop, "Asia/Tokyo").await;
    shop.create_order("LAMP", 2).await;

    let totals = SalesTotals::new(&shop.world.store);
    let update = tokio::time::timeout(SOON, totals.update()).await;
    update.expect("it does not wait").unwrap();
    let report = shop.get("/v1/reports/sales").await;
    assert_eq!(
        (&report["sold"], &report["pending_orders"]),
        (&json!(3), &json!(1))
    );
    other.rollback().await.unwrap();
    assert_eq!(sold_and_returned(&shop, "").await, (json!(3), json!(0)));
}

async fn unsold_lists_old_variants_without_a_recent_sale(world: World) {
    let shop = stock_shop(world).await;
    create_product(&shop, "CARD", json!({"track_stock": false})).await;
    for sku in ["PART", "EMPTY"] {
        create_product(&shop, sku, json!({})).await;
    }
    create_product(&shop, "KIT", json!({"components": one_line("PART", 1)})).await;
    for (sku, units) in [("LAMP", 9), ("VASE", 5), ("PART", 5)] {
        shop.receive(sku, units).await;
    }
    let order = shop.create_order("VASE", 1).await;
    shop.settle(&order, "fulfill").ok().await;
    backdate(&shop, days(100)).await;
    create_product(&shop, "NEW", json!({})).await;
    shop.receive("NEW", 50).await;
    shop.receive("EMPTY", 50).await;
    shop.create_order("KIT", 1).await;
    let canceled = shop.create_order("LAMP", 1).await;
    catch_up(&shop).await;
    shop.settle(&canceled, "release").ok().await;

    let report = read_report(&shop, "unsold").await;
    let items = &report["items"];
    assert_eq!(each(items, "/sku"), json!(["LAMP", "VASE", "CARD"]));
    assert_eq!(each(items, "/on_hand"), json!([9, 4, null]));
    assert!(items[0]["last_sold_on"].is_null() && items[1]["last_sold_on"].is_string());
    assert_eq!(read_report(&shop, "unsold?days=101").await["total"], 0);
}

async fn the_stock_has_a_value_and_a_part_without_cost(world: World) {
    let shop = stock_shop(world).await;
    let formula = json!({"cost": 250, "name": "=1+1;=2+2", "slug": "sum"});
    create_product(&shop, "SUM", formula).await;
    shop.edit_product("LAMP", json!({"cost": 1_000})).ok().await;
    shop.create_location("damaged", false).await;
    shop.adjust_at("LAMP", "damaged", 9).await;
    for (sku, units) in [("LAMP", 3), ("VASE", 7), ("SUM", 20)] {
        shop.adjust_at(sku, "default", units).await;
    }
    shop.create_order("LAMP", 1).await;

    let report = read_report(&shop, "stock-value").await;
    let totals = json!({"currency": "EUR", "value": 8_000, "units": 30, "units_without_cost": 7, "skus_without_cost": 1});
    assert_eq!(report, merged(report.clone(), &totals));
    let values = shop
        .list_field("/v1/reports/stock-value?without_cost=false", "value")
        .await;
    assert_eq!(values, json!([5_000, 3_000, null]));
    let lacking = read_report(&shop, "stock-value?without_cost=true").await;
    assert_eq!(each(&lacking["items"], "/sku"), json!(["VASE"]));
    let file = shop
        .request(Method::GET, "/v1/reports/stock-value?format=csv")
        .fetch()
        .await;
    let file = file.text().await.unwrap();
    let rows: Vec<_> = file.lines().skip(1).collect();
    assert_eq!(
        rows,
        [
            "SUM,\"'=1+1;'=2+2\",,20,2.50,50.00,EUR",
            "LAMP,Lamp LAMP,,3,10.00,30.00,EUR",
            "VASE,Lamp VASE,,7,,,EUR"
        ]
    );

    let largest = json!({"cost": 1_000_000_000_000_000_i64});
    shop.edit_product("VASE", largest).ok().await;
    shop.adjust_at("VASE", "default", 900_000_000_000).await;
    let report = read_report(&shop, "stock-value").await;
    assert_eq!(
        (&report["value"], &report["items"][0]["value"]),
        (&json!(i64::MAX), &json!(i64::MAX))
    );
}

async fn the_quantity_to_reorder_follows_the_formula(world: World) {
    let shop = stock_shop(world).await;
    set_time_zone(&shop, &time_zone_at_noon()).await;
    shop.receive("LAMP", 10).await;
    shop.patch("/v1/stock/LAMP", json!({"safety_stock": 2}))
        .await;
    let preorder = json!({"backorder_limit": 5, "preorder": true});
    shop.patch("/v1/stock/VASE", preorder).await;
    shop.create_order("LAMP", 4).await;
    shop.create_order("VASE", 3).await;
    // What sells without stock says nothing about the time on sale.
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let untracked = shop.create_order("LAMP", 100).await;
    shop.settle(&untracked, "fulfill").ok().await;
    shop.count(json!({"sku": "LAMP", "on_hand": 10})).await;
    shop.edit_product("LAMP", json!({"track_stock": true}))
        .ok()
        .await;

    // Both have been on sale for less than a day, which counts as one.
    let report = read_report(&shop, "reorder?days=10").await;
    let items = &report["items"];
    assert_eq!(each(items, "/sku"), json!(["VASE", "LAMP"]));
    assert_eq!(
        each(items, "/quantity"),
        json!([3 * 10 + 3 - 5, 4 * 10 + 2 - 6])
    );
    assert_eq!(each(items, "/days_left"), json!([0.0, 1.5]));
    let skus = shop.list_field("/v1/reports/reorder?days=1", "sku").await;
    assert_eq!(skus, json!(["VASE"]));

    let first = read_report(&shop, "reorder?days=10&limit=1").await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = read_report(&shop, &format!("reorder?days=10&cursor={cursor}")).await;
    assert_eq!(each(&second["items"], "/sku"), json!(["LAMP"]));
    for other in ["reorder?days=11", "unsold?days=10"] {
        let path = format!("/v1/reports/{other}&cursor={cursor}");
        shop.request(Method::GET, &path)
            .fetch()
            .refused(400, "invalid-cursor")
            .await;
    }
    let file = shop
        .request(Method::GET, "/v1/reports/reorder?days=1&format=csv")
        .fetch()
        .await;
    let file = file.text().await.unwrap();
    assert_eq!(
        file.lines().nth(1),
        Some("VASE,Lamp VASE,,1,0.00,3.00,3,1.00,-3,0,5,0,0,0.00")
    );

    shop.receive("LAMP", 36).await;
    shop.edit_product("VASE", json!({"status": "archived"}))
        .ok()
        .await;
    assert_eq!(
        read_report(&shop, "reorder?days=10").await["items"],
        json!([])
    );
}

async fn a_report_shows_only_what_the_caller_may_see(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 2).await;
    shop.create_order("LAMP", 1).await;
    backdate(&shop, days(3)).await;
    let draft = shop
        .edit_product("LAMP", json!({"status": "draft"}))
        .ok()
        .await;
    let warehouse = shop.world.key(&[Scope::StockRead]).await;
    let get = |path: &str| {
        shop.get_as(&warehouse, &format!("/v1/reports/{path}"))
            .fetch()
    };
    for path in ["best-sellers", "unsold?days=1", "reorder"] {
        assert_eq!(read_report(&shop, path).await["total"], 1, "{path}");
        assert_eq!(get(path).ok().await["total"], 0, "{path}");
    }
    get(&format!("sales?product={}", id_of(&draft)))
        .refused(404, "not-found")
        .await;
    for path in ["stock-value", "stock-value?format=csv"] {
        get(path).refused(403, "forbidden").await;
    }
}

async fn wrong_parameters_are_refused(world: World) {
    let shop = stock_shop(world).await;
    for path in [
        "sales?days=0",
        "reorder?days=367",
        "best-sellers?to=2027-02-30",
        "unsold?format=csv&limit=5",
        "unsold?format=xlsx",
    ] {
        let response = shop
            .request(Method::GET, &format!("/v1/reports/{path}"))
            .fetch()
            .await;
        assert_eq!(response.status(), 400, "{path}");
    }
    for zone in ["Berlin", "+01:00", "Etc/Unknown", ""] {
        let body = json!({"time_zone": zone});
        shop.send(Method::PUT, SETTINGS, body)
            .invalid_at("/time_zone")
            .await;
    }
    assert_eq!(shop.get(SETTINGS).await, json!({"time_zone": "UTC"}));
    for date in ["1970-01-01", "9999-12-31"] {
        let report = read_report(&shop, &format!("sales?days=2&to={date}")).await;
        assert_eq!(report["items"][1]["date"], date);
    }
}
