use stanchion_shop::ShopError;
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_web::idempotency::{KeyedResponse, OnceError, run_once};

use crate::shop::{self, Shop, new_product};

fn key(fingerprint: u8) -> IdempotencyKey {
    IdempotencyKey {
        caller: "till".to_owned(),
        route: "POST /v1/products".to_owned(),
        key: "order-1".to_owned(),
        fingerprint: [fingerprint; 32],
    }
}

fn respond(body: &str) -> StoredResponse {
    StoredResponse {
        status: 201,
        headers: "{}".to_owned(),
        body: body.into(),
    }
}

/// Creates a product with this SKU and responds with the SKU. Fails afterwards if `fails` is set.
async fn create(
    shop: &Shop,
    fingerprint: u8,
    sku: &str,
    fails: bool,
) -> Result<KeyedResponse, ShopError> {
    run_once(&shop.host, &key(fingerprint), async |tx| {
        let created = shop::create(&shop.catalog, Some(tx), new_product(sku, "active"));
        created.await?;
        if fails {
            return Err(ShopError::TooManyImages { max: 0 });
        }
        Ok(respond(sku))
    })
    .await
}

async fn exists(shop: &Shop, sku: &str) -> bool {
    shop.catalog.statuses(&[sku]).await.unwrap() != [None]
}

#[tokio::test]
async fn a_retry_gets_the_stored_response_and_changes_nothing() {
    let shop = Shop::open().await;
    let first = create(&shop, 1, "A-1", false).await.unwrap();
    assert_eq!(first, KeyedResponse::First(respond("A-1")));
    let retry = create(&shop, 1, "A-2", false).await.unwrap();
    assert_eq!(retry, KeyedResponse::Repeated(respond("A-1")));
    assert!(exists(&shop, "A-1").await && !exists(&shop, "A-2").await);
}

#[tokio::test]
async fn a_key_cannot_be_used_for_another_request() {
    let shop = Shop::open().await;
    create(&shop, 1, "A-1", false).await.unwrap();
    let reused = create(&shop, 2, "A-2", false).await;
    assert!(
        matches!(reused, Err(ShopError::Once(OnceError::KeyReused))),
        "{reused:?}"
    );
    assert!(!exists(&shop, "A-2").await);
}

#[tokio::test]
async fn a_failed_write_is_rolled_back_and_can_be_retried() {
    let shop = Shop::open().await;
    assert!(create(&shop, 1, "A-1", true).await.is_err());
    assert!(!exists(&shop, "A-1").await);
    let retry = create(&shop, 1, "A-1", false).await.unwrap();
    assert_eq!(retry, KeyedResponse::First(respond("A-1")));
    assert!(exists(&shop, "A-1").await);
}
