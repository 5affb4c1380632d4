use std::time::Duration;

use serde_json::json;
use stanchion_catalog::{Precondition, Status};
use stanchion_shop::ShopError;
use stanchion_stock::{
    Adjust, Count, Counted, Lines, Refusal, Reservation, Reserve, Short, StockError,
};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_testkit::{Postgres, eventually};

use crate::shop::{DEADLINE, Shop, image_settings, open_products};

fn key(route: &str) -> IdempotencyKey {
    IdempotencyKey {
        caller: "shop".to_owned(),
        route: route.to_owned(),
        key: "1".to_owned(),
        fingerprint: [0; 32],
    }
}

async fn reserve(shop: &Shop, sku: &str) -> Result<Reservation, ShopError> {
    let reserve = Reserve::new(Lines::one(sku, 2).unwrap());
    shop.sales.reserve(reserve).await
}

/// Returns the status of the product for which a reservation was refused.
fn unserved(result: Result<Reservation, ShopError>) -> Option<Status> {
    match result {
        Err(ShopError::Unserved(lines)) => lines[0].status,
        other => panic!("{other:?}"),
    }
}

fn count(sku: &str) -> Count {
    Count {
        sku: sku.to_owned(),
        on_hand: 3,
        ..Count::default()
    }
}

async fn add_stock(shop: &Shop, sku: &str, chunks: i64) -> Result<(), ShopError> {
    let adjust = Adjust {
        sku: sku.to_owned(),
        delta: chunks,
        ..Adjust::default()
    };
    shop.sales.adjust(adjust).await.map(|_| ())
}

#[tokio::test]
async fn only_active_products_can_be_reserved() {
    let shop = Shop::open().await;
    for status in ["draft", "active", "archived"] {
        shop.product(status, status).await;
        add_stock(&shop, status, 5).await.unwrap();
    }
    assert_eq!(reserve(&shop, "active").await.unwrap().lines.len(), 1);
    for status in ["draft", "archived"] {
        let rejected = reserve(&shop, status).await;
        assert_eq!(unserved(rejected), status.parse().ok());
    }
}

#[tokio::test]
async fn a_disabled_variant_can_have_stock_but_cannot_be_reserved() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let disabled = json!({"sku": "A-2", "regular_price": 100, "enabled": false});
    shop.patch(product.id, json!({"variants": [disabled]}))
        .await;
    for sku in ["A-1", "A-2"] {
        add_stock(&shop, sku, 5).await.unwrap();
    }
    reserve(&shop, "A-1").await.unwrap();
    assert_eq!(unserved(reserve(&shop, "A-2").await), Some(Status::Draft));
    let enable = json!({"sku": "A-2", "enabled": true});
    shop.patch(product.id, enable).await;
    reserve(&shop, "A-2").await.unwrap();
}

#[tokio::test]
async fn a_sku_without_a_variant_cannot_have_stock() {
    let shop = Shop::open().await;
    let rejected = add_stock(&shop, "A-1", 5).await;
    assert!(
        matches!(&rejected, Err(ShopError::UnknownSkus(skus)) if skus == &["A-1"]),
        "{rejected:?}"
    );
    assert_eq!(unserved(reserve(&shop, "A-1").await), None);
    assert_eq!(shop.catalog.statuses(&["A-1"]).await.unwrap(), [None]);
}

#[tokio::test]
async fn a_product_that_never_had_stock_is_out_of_stock() {
    let shop = Shop::open().await;
    shop.product("A-1", "active").await;
    let Err(ShopError::Stock(StockError::Refused(Refusal::Insufficient { lines }))) =
        reserve(&shop, "A-1").await
    else {
        panic!("the reservation has another result");
    };
    let expected = Short {
        sku: "A-1".to_owned(),
        requested: 2,
        available: 0,
        component: None,
    };
    assert_eq!(lines, [expected]);
}

#[tokio::test]
async fn a_retry_gets_the_first_outcome_after_the_product_was_deleted() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let adjust = Adjust {
        sku: "A-1".to_owned(),
        delta: 5,
        key: Some(key("adjust")),
        ..Adjust::default()
    };
    let reserve = |key| Reserve {
        key: Some(key),
        ..Reserve::new(Lines::one("A-1", 2).unwrap())
    };
    let adjusted = shop.sales.adjust(adjust.clone()).await.unwrap();
    let reserved = shop.sales.reserve(reserve(key("reserve"))).await.unwrap();

    let mut tx = shop.store.begin().await.unwrap();
    shop.delete_in(&mut tx, product.id).await;
    tx.commit().await.unwrap();
    shop.sales_clock.advance(Duration::from_millis(500));
    assert_eq!(shop.sales.adjust(adjust).await.unwrap(), adjusted);
    let retried = shop.sales.reserve(reserve(key("reserve"))).await;
    assert_eq!(retried.unwrap(), reserved);
    let new = shop.sales.reserve(reserve(key("another"))).await;
    assert_eq!(unserved(new), None);
}

#[tokio::test]
async fn an_archived_product_can_be_reserved_for_half_a_second() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    add_stock(&shop, "A-1", 10).await.unwrap();
    reserve(&shop, "A-1").await.unwrap();
    shop.patch(product.id, json!({"status": "archived"})).await;
    shop.sales_clock.advance(Duration::from_millis(499));
    reserve(&shop, "A-1").await.unwrap();
    shop.sales_clock.advance(Duration::from_millis(1));
    let rejected = reserve(&shop, "A-1").await;
    assert_eq!(unserved(rejected), Some(Status::Archived));
}

/// Another server has deleted the product, and this one has cached its status.
#[tokio::test]
async fn units_that_arrive_after_the_product_was_deleted_are_refused() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    add_stock(&shop, "A-1", 5).await.unwrap();
    let other = open_products(&shop.host);
    let deleted = other.delete(
        product.id,
        &Precondition::Any,
        stanchion_merchant::WriteOff::Allowed,
    );
    deleted.await.unwrap();
    let late = add_stock(&shop, "A-1", 3).await;
    assert!(matches!(late, Err(ShopError::UnknownSkus(_))), "{late:?}");
    assert_eq!(shop.sales.count(&[count("A-1")]).await.unwrap(), [None]);
    shop.product("A-1", "active").await;
    let row = shop.stock.row("A-1").await.unwrap().unwrap();
    assert_eq!((row.on_hand, row.version), (0, 2));
    assert_eq!(
        stanchion_inventory::audit(&shop.catalog, &shop.stock, 10)
            .await
            .unwrap(),
        []
    );
}

#[tokio::test]
async fn a_product_can_be_sold_as_soon_as_it_is_created_or_activated() {
    let shop = Shop::open().await;
    reserve(&shop, "A-1").await.unwrap_err();
    shop.product("A-1", "active").await;
    add_stock(&shop, "A-1", 5).await.unwrap();
    reserve(&shop, "A-1").await.unwrap();
    for status in ["draft", "archived"] {
        let product = shop.product(status, status).await;
        add_stock(&shop, status, 5).await.unwrap();
        reserve(&shop, status).await.unwrap_err();
        shop.patch(product.id, json!({"status": "active"})).await;
        reserve(&shop, status).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_locked_product_delays_or_fails_only_its_own_count() {
    let database = Postgres::shared().await.empty_database().await;
    let shop = Shop::at(Some(database.url()), image_settings()).await;
    let deleted = shop.product("DELETED", "active").await.id;
    for sku in ["FREE", "LATE", "STUCK"] {
        shop.product(sku, "active").await;
    }
    let lock = async |sku| {
        let mut tx = shop.store.begin().await.unwrap();
        shop.catalog.lock_skus(&mut tx, &[sku], true).await.unwrap();
        tx
    };
    let mut brief = lock("LATE").await;
    let _stuck = lock("STUCK").await;
    shop.delete_in(&mut brief, deleted).await;
    let has_row = async |sku| shop.stock.row(sku).await.unwrap().is_some();
    let others = async {
        eventually("the first count", DEADLINE, || has_row("FREE")).await;
        brief.commit().await.unwrap();
        eventually("the delayed count", DEADLINE, || has_row("LATE")).await;
        shop.sales_clock.advance(DEADLINE);
    };
    let counts = ["STUCK", "LATE", "DELETED", "FREE"].map(count);
    let (counted, ()) = tokio::join!(shop.sales.count(&counts), others);
    let late = shop.stock.row("LATE").await.unwrap().map(Counted::Changed);
    assert_eq!(counted.unwrap()[..3], [Some(Counted::Locked), late, None]);
    assert!(!has_row("DELETED").await && !has_row("STUCK").await);
}
