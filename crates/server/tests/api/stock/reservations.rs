//! Creating, changing and settling reservations.

use futures_util::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::json;
use stanchion_stock::Adjust;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::world::{Options, SOON, Timeouts, World, migrated_postgres, open};

on_both_databases! {
    units_are_received_reserved_sold_and_released
    a_cart_changes_by_the_difference_or_not_at_all
}

async fn units_are_received_reserved_sold_and_released(world: World) {
    let shop = stock_shop(world).await;
    assert_eq!(
        shop.quantities("LAMP").await,
        (0, 0, 0),
        "a product without a receipt"
    );
    shop.receive("LAMP", 10).await;
    let sold = shop.create_reservation("LAMP", 4).await;
    assert_eq!(shop.quantities("LAMP").await, (10, 4, 6));
    let part = json!({"lines": [{"sku": "LAMP", "quantity": 3}]});
    let order = shop
        .send(Method::POST, &format!("{sold}/confirm"), part)
        .ok()
        .await;
    assert_eq!(order["state"], "confirmed");
    assert_eq!(
        order["lines"][0],
        json!({
            "sku": "LAMP", "quantity": 3, "counted": true, "backordered": 0, "fulfilled": 0, "returned": 0,
            "allocations": [{"location": "default", "quantity": 3, "fulfilled": 0}],
        })
    );
    assert_eq!(shop.quantities("LAMP").await, (10, 3, 7));
    assert_eq!(
        shop.settle(&sold, "fulfill").ok().await["state"],
        "fulfilled"
    );
    assert_eq!(shop.quantities("LAMP").await, (7, 0, 7));
    let returned = shop.create_reservation("LAMP", 7).await;
    shop.settle(&returned, "release").ok().await;
    assert_eq!(shop.quantities("LAMP").await, (7, 0, 7));
    let shown = shop.get(&returned).await;
    assert_eq!(shown["state"], "released");
    // A confirmation without a body sells all units, and can be repeated.
    let confirm = format!("{}/confirm", shop.create_reservation("LAMP", 2).await);
    for _ in 0..2 {
        shop.request(Method::POST, &confirm).fetch().ok().await;
    }
    assert_eq!(shop.quantities("LAMP").await, (7, 2, 5));
    assert!(shop.world.stock.audit(10).await.unwrap().is_empty());
}

async fn a_cart_changes_by_the_difference_or_not_at_all(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    let cart = json!({"lines": one_line("LAMP", 2), "reference": "cart-7"});
    let made = shop
        .send(Method::POST, "/v1/reservations", cart)
        .created()
        .await;
    let path = format!("/v1/reservations/{}", id_of(&made));
    let grow = || {
        shop.amend(
            &path,
            json!({"lines": one_line("LAMP", 3), "ttl_seconds": 9_000}),
        )
    };
    let grown = grow().ok().await;
    assert!(grown["expires_at"].as_str() > made["expires_at"].as_str());
    for lines in [
        one_line("LAMP", 4),
        json!([{"sku": "LAMP", "quantity": 4}, {"sku": "OLD", "quantity": 1}]),
    ] {
        let refused = shop.amend(&path, json!({"lines": lines}));
        let refused = refused.refused(409, "insufficient-stock").await;
        assert_eq!(refused["lines"][0]["available"], 3);
        assert_eq!(refused["lines"][1]["sku"], lines[1]["sku"]);
    }
    assert_eq!(shop.get(&path).await, grown);

    shop.edit_product("LAMP", json!({"status": "archived"}))
        .ok()
        .await;
    let lamps = |quantity| shop.amend(&path, json!({"lines": one_line("LAMP", quantity)}));
    let is_archived = async || {
        shop.reserve(None, one_line("LAMP", 9))
            .await
            .text()
            .await
            .unwrap()
            .contains("not_for_sale")
    };
    eventually("the cached status expires", SOON, is_archived).await;
    let reduced = lamps(1).ok().await;
    lamps(2).refused(409, "insufficient-stock").await;
    assert_eq!(grow().ok().await, reduced, "a retry changes nothing");
    assert_eq!(shop.quantities("LAMP").await, (3, 1, 2));
    for (query, found) in [("cart-7", 1), ("cart-7&sku=VASE", 0), ("cart-8", 0)] {
        let path = format!("/v1/reservations?reference={query}");
        assert_eq!(
            shop.list_field(&path, "id").await,
            json!(vec![&made["id"]; found])
        );
    }
    assert_eq!(
        shop.request(Method::GET, "/v1/reservations?reference=")
            .fetch()
            .await
            .status(),
        400
    );
    shop.settle(&path, "release").ok().await;
    lamps(2).refused(409, "reservation-settled").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn buyers_see_no_error_while_a_row_of_another_product_is_locked_on_postgres() {
    let database = migrated_postgres().await;
    let options = Options::with_timeouts(Timeouts::Default);
    let shop = stock_shop(World::over(database.url(), options).await).await;
    shop.receive("LAMP", 10).await;
    shop.receive("VASE", 100).await;
    // Another client changes the stock of the lamp and does not commit.
    let mut tx = open(database.url()).await.begin().await.unwrap();
    let change = Adjust {
        sku: "LAMP".to_owned(),
        delta: 1,
        ..Adjust::default()
    };
    let changed = shop.world.stock.adjust(change, Some(&mut tx)).await;
    changed.unwrap();
    let lamps = join_all((0..10).map(|_| shop.reserve(None, one_line("LAMP", 1))));
    let vases = async {
        for _ in 0..100 {
            shop.create_reservation("VASE", 1).await;
        }
    };
    let (lamps, ()) = tokio::join!(lamps, vases);
    for refused in lamps {
        assert_eq!(refused.status(), StatusCode::SERVICE_UNAVAILABLE);
        assert!(refused.headers().contains_key("retry-after"));
    }
    tx.rollback().await.unwrap();
    shop.create_reservation("LAMP", 1).await;
}
