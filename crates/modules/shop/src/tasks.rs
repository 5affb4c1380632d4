//! The background tasks of the shop.

pub(crate) mod cache;
mod popularity;
mod prices;
mod quantities;
mod stock;
mod unreadable;

use std::fmt::Display;
use std::time::Duration;

use stanchion_kernel::observe::Dependency;
use stanchion_web::Background;

use crate::images::Images;
use crate::products::Products;
use crate::settings::ShopSettings;

/// Interval at which the image store and the inbox are checked, and timeout for a check.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// Longest interval at which failed images are marked and unused objects are deleted. With a short grace period, the interval is a tenth
/// of that period, so that objects do not outlive it by much.
const MAX_IMAGE_SWEEP_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which each server removes the products that were deleted more than 30 days ago, and the expired history.
const PRUNE_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of products that one transaction removes.
const PRUNE_BATCH: u32 = 100;
/// Largest number of rows that one transaction removes from the history.
const HISTORY_BATCH: u32 = 500;

/// Starts the tasks that only servers run. They also run while the switch `read-only` is enabled, so that reservations still expire and
/// sales still end.
pub(crate) fn start_maintenance(products: &Products, images: &Images, settings: &ShopSettings) {
    let host = products.host();
    let stock = products.stock();
    let background = &host.background;
    let catalog = (host.store.clone(), products.catalog().clone());
    background.run("unreadable-products", catalog.clone(), unreadable::watch);
    background.run("popularity", catalog, popularity::maintain);
    background.run(
        "sale-dates",
        products.catalog().clone(),
        prices::follow_sales,
    );
    background.clean_up(
        "product-prune",
        PRUNE_INTERVAL,
        products.catalog().clone(),
        |catalog| async move { catalog.prune_deleted(PRUNE_BATCH).await },
    );
    background.clean_up(
        "image-prune",
        PRUNE_INTERVAL,
        products.catalog().clone(),
        |catalog| async move { catalog.orphan_expired_images(PRUNE_BATCH).await },
    );
    background.clean_up(
        "history-prune",
        PRUNE_INTERVAL,
        products.catalog().clone(),
        |catalog| async move { catalog.prune_history(HISTORY_BATCH).await },
    );
    background.run("actions", products.clone(), |products| async move {
        products.run_actions().await;
    });
    stock::start_cleanup(background, stock);
    background.clean_up(
        "quantity-changes",
        quantities::INTERVAL,
        host.store.clone(),
        quantities::announce,
    );
    background.run("stock-unshipped", stock.clone(), stock::measure_unshipped);
    background.run("stock-threshold", products.clone(), stock::apply_threshold);
    if let Some(days) = settings.stock.retention_days {
        let keep = Duration::from_hours(24 * days);
        background.run("stock-retention", products.clone(), move |products| {
            stock::retain(products, keep)
        });
    }
    let interval = (images.settings().grace / 10).min(MAX_IMAGE_SWEEP_INTERVAL);
    background.run("image-sweep", images.clone(), move |images| async move {
        images.sweep(interval).await;
    });
    background.run("unfinished-objects", images.clone(), |images| async move {
        images.remove_unfinished_objects().await;
    });
}

/// Starts the tasks that servers and separate workers have in common.
pub(crate) fn start_media(background: &Background, images: &Images) {
    background.run("leftovers", images.clone(), |images| async move {
        images.remove_leftovers().await;
    });
    background.run("heartbeat", images.clone(), |images| async move {
        images.heartbeat().await;
    });
    background.run("image-store-check", images.clone(), |images| async move {
        watch("image_store", || images.ping()).await;
    });
    if let Some(inbox) = &images.settings().inbox {
        background.run("image-inbox-check", inbox.clone(), |inbox| async move {
            watch("image_inbox", || inbox.probe()).await;
        });
    }
}

/// Checks a dependency periodically, forever.
async fn watch<E: Display, F: Future<Output = Result<(), E>>>(
    name: &'static str,
    check: impl Fn() -> F,
) {
    let dependency = Dependency::new(name);
    let mut ticks = tokio::time::interval(CHECK_INTERVAL);
    loop {
        ticks.tick().await;
        match tokio::time::timeout(CHECK_INTERVAL, check()).await {
            Ok(Ok(())) => dependency.record(Ok(())),
            Ok(Err(error)) => dependency.record(Err(&error)),
            Err(_) => dependency.record(Err(&"timeout")),
        }
    }
}
