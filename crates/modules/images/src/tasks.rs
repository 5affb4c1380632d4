//! The background tasks of images.

use std::fmt::Display;
use std::time::Duration;

use stanchion_kernel::observe::Dependency;
use stanchion_web::Background;

use crate::Images;

/// Interval at which the image store and the inbox are checked, and timeout for a check.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// Longest interval at which failed images are marked and unused objects are deleted. With a short
/// grace period, the interval is a tenth of that period, so that objects do not outlive it by much.
const MAX_IMAGE_SWEEP_INTERVAL: Duration = Duration::from_secs(2);

/// Starts the tasks that only servers run.
pub(crate) fn start_maintenance(background: &Background, images: &Images) {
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
