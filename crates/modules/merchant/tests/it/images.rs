use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use stanchion_catalog::{CatalogError, Image, ImageState, Product};
use stanchion_guard::{Action, Origin, Switch};
use stanchion_images::{ImageSettings, Images};
use stanchion_jobs::{JobId, State};
use stanchion_kernel::Uuid;
use stanchion_media::{MediaError, demo};
use stanchion_shop::ShopError;
use stanchion_store::objects::{Objects, ObjectsError, Wanted};
use stanchion_storefront::{Freshness, Source};
use stanchion_testkit::{TempDir, eventually};
use tokio_util::task::AbortOnDropHandle;

use crate::shop::{DEADLINE, Shop, image_settings};

/// Uploads an image in two parts.
async fn upload(shop: &Shop, product: Uuid, seed: u64) -> Result<Uuid, ShopError> {
    let bytes = demo::product_image(seed).unwrap();
    let (first, second) = bytes.split_at(bytes.len() / 2);
    let parts = [first, second].map(|part| Ok(Bytes::copy_from_slice(part)));
    let parts = stream::iter(parts).boxed();
    let upload = shop.images.receive::<ShopError>("", product, parts).await?;
    Ok(shop.images.add(product, &[upload], None).await?[0])
}

async fn images(shop: &Shop, product: &Product) -> Vec<Image> {
    let product = shop.catalog.product(product.id).await.unwrap();
    product.unwrap().images
}

/// Runs the periodic cleanup until the condition is true.
async fn sweep_until(shop: &Shop, name: &str, condition: impl AsyncFn() -> bool) {
    tokio::select! {
        () = shop.images.sweep(Duration::from_millis(5)) => {}
        () = eventually(name, DEADLINE, || condition()) => {}
    }
}

fn without_grace() -> ImageSettings {
    ImageSettings {
        grace: Duration::ZERO,
        ..image_settings()
    }
}

#[tokio::test]
async fn an_upload_stores_the_original_and_enqueues_one_job() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let id = upload(&shop, product.id, 1).await.unwrap();
    assert_eq!(upload(&shop, product.id, 1).await.unwrap(), id);
    let images = images(&shop, &product).await;
    assert_eq!(images.len(), 1);
    assert_eq!((images[0].id, images[0].state), (id, ImageState::Pending));
    assert_eq!((images[0].width, images[0].height), (800, 600));
    let all = stanchion_jobs::backend::Filter::default();
    let jobs = shop
        .jobs
        .job_store()
        .jobs(all, None, 10)
        .await
        .unwrap()
        .jobs;
    assert_eq!(jobs.len(), 1);
    assert_eq!((jobs[0].id, jobs[0].state), (JobId(id), State::Waiting));

    let files = shop.stored_files();
    assert!(
        matches!(&files[..], [name] if name.starts_with("o-")),
        "{files:?}"
    );
    assert!(shop.temporary_files().is_empty());
    let read = shop.images.rendition(&files[0], Wanted::All).await;
    assert!(
        matches!(read, Err(ShopError::Objects(ObjectsError::NotFound))),
        "an original is private"
    );
}

#[tokio::test]
async fn a_rejected_upload_leaves_no_file() {
    let mut settings = ImageSettings {
        max_per_product: 1,
        ..image_settings()
    };
    settings.pipeline.limits.bytes = 100_000;
    let shop = Shop::with(settings).await;
    let product = shop.product("A-1", "active").await;
    let unread = stream::poll_fn(|_| panic!("the upload is read")).boxed();
    let unknown = shop.images.receive::<ShopError>("", Uuid::nil(), unread);
    assert!(matches!(
        unknown.await,
        Err(ShopError::Catalog(CatalogError::NotFound))
    ));

    let endless = stream::repeat_with(|| Ok(Bytes::from_static(&[0xff; 10_000]))).boxed();
    let large = shop.images.receive::<ShopError>("", product.id, endless);
    assert!(matches!(
        large.await,
        Err(ShopError::Media(MediaError::TooManyBytes {
            max_bytes: 100_000
        }))
    ));
    assert!(shop.stored_files().is_empty());

    upload(&shop, product.id, 1).await.unwrap();
    let second = upload(&shop, product.id, 2).await;
    assert!(matches!(second, Err(ShopError::TooManyImages { max: 1 })));
    assert_eq!(images(&shop, &product).await.len(), 1);
    assert!(shop.temporary_files().is_empty());
}

#[tokio::test]
async fn an_image_fails_if_its_job_ends_without_a_result() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let id = upload(&shop, product.id, 1).await.unwrap();
    let other = upload(&shop, product.id, 2).await.unwrap();
    shop.jobs.job_store().cancel(JobId(id)).await.unwrap();
    sweep_until(&shop, "the image has failed", async || {
        images(&shop, &product).await[0].state == ImageState::Failed
    })
    .await;
    let images = images(&shop, &product).await;
    assert_eq!(
        (images[1].id, images[1].state),
        (other, ImageState::Pending)
    );
}

#[tokio::test]
async fn files_are_deleted_after_their_last_image() {
    let shop = Shop::with(without_grace()).await;
    let first = shop.product("A-1", "active").await;
    let second = shop.product("A-2", "active").await;
    let id = upload(&shop, first.id, 1).await.unwrap();
    upload(&shop, second.id, 1).await.unwrap();
    assert_eq!(shop.stored_files().len(), 1, "both images share a file");
    shop.images.delete(id).await.unwrap();
    assert!(images(&shop, &first).await.is_empty());
    let job = shop.jobs.get(JobId(id)).await.unwrap();
    assert_eq!(job.state, State::Cancelled);

    // This file is deleted by a sweep that keeps the shared one.
    let third = upload(&shop, first.id, 3).await.unwrap();
    shop.images.delete(third).await.unwrap();
    sweep_until(&shop, "the unused file is deleted", async || {
        shop.stored_files().len() == 1
    })
    .await;
    let mut tx = shop.store.begin().await.unwrap();
    let locked = shop.catalog.lock_product(&mut tx, second.id).await.unwrap();
    shop.catalog.delete(&mut tx, &locked).await.unwrap();
    tx.commit().await.unwrap();
    sweep_until(&shop, "no file is left", async || {
        shop.stored_files().is_empty()
    })
    .await;
}

#[tokio::test]
async fn a_server_detects_that_its_object_store_lacks_the_images_of_other_servers() {
    let shop = Shop::open().await;
    let directory = TempDir::new().unwrap();
    let url = format!("file:{}", directory.path().display());
    let objects = Objects::open(&shop.store, &url, &[]).unwrap();
    let other = Images::new(
        shop.products.shop(),
        shop.products.cache(),
        shop.jobs.clone(),
        objects,
        image_settings(),
    );
    // Both servers start before the first image.
    for images in [&shop.images, &other] {
        images.claim().await.unwrap();
        images.ping().await.unwrap();
    }
    let product = shop.product("A-1", "active").await;
    upload(&shop, product.id, 1).await.unwrap();
    shop.images.ping().await.unwrap();
    let found = other.ping().await;
    assert!(
        matches!(found, Err(ShopError::Objects(ObjectsError::OtherStore))),
        "{found:?}"
    );
}

#[tokio::test]
async fn the_same_bytes_replace_an_image_whose_job_was_cancelled() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let id = upload(&shop, product.id, 1).await.unwrap();
    shop.jobs.job_store().cancel(JobId(id)).await.unwrap();
    assert!(shop.images.failure(id).await.unwrap().contains("cancelled"));
    let new = upload(&shop, product.id, 1).await.unwrap();
    assert_eq!(
        shop.jobs.get(JobId(new)).await.unwrap().state,
        State::Waiting
    );
    let images = images(&shop, &product).await;
    assert_eq!((images.len(), images[0].id), (1, new));
}

#[tokio::test]
async fn an_upload_without_http_obeys_read_only_and_reaches_the_cache() {
    let shop = Shop::open().await;
    let product = shop.product("A-1", "active").await;
    let cache = shop.products.cache();
    let followed = shop.products.cache().clone();
    let _following = AbortOnDropHandle::new(tokio::spawn(async move { followed.follow().await }));
    let read = || async {
        cache
            .product(product.id, Freshness::Known, None)
            .await
            .unwrap()
    };
    let is_cached = || async { read().await.source == Source::Hit };
    eventually("the product is cached", DEADLINE, is_cached).await;
    for seed in 1..=5 {
        upload(&shop, product.id, seed).await.unwrap();
        let stored = shop.catalog.product(product.id).await.unwrap().unwrap();
        assert_eq!(read().await.value.unwrap().revision, stored.revision);
    }

    let origin = Origin {
        credential: "test".to_owned(),
        author: None,
        reason: None,
        ..Origin::default()
    };
    let read_only = Action::Set(Switch::ReadOnly, true);
    shop.host
        .guard
        .mitigations
        .apply(read_only, origin)
        .unwrap();
    let refused = upload(&shop, product.id, 6).await;
    assert!(
        matches!(refused, Err(ShopError::SwitchedOff(_))),
        "{refused:?}"
    );
    assert_eq!(images(&shop, &product).await.len(), 5);
}
