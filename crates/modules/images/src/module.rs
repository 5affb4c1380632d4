use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_jobs::{Handlers, QueueName};
use stanchion_jobs_api::image_import::IMPORT_QUEUE;
use stanchion_jobs_api::{JobsApi, Work};
use stanchion_shop::Shop;
use stanchion_storefront::CatalogCache;
use stanchion_web::{Host, Module, Route};

use crate::{ImageSettings, Images, QUEUE, tasks};

/// Timeout for the check of the object store at the start.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

impl Images {
    /// Opens the object store, and creates the directory for temporary files.
    ///
    /// # Errors
    /// If `[media]` cannot be used.
    pub async fn open(shop: &Shop, cache: &CatalogCache, jobs: &JobsApi) -> anyhow::Result<Self> {
        let media = &shop.settings().media;
        let objects = media.objects(&shop.host().store).await?;
        media.create_directory()?;
        media.check_directory()?;
        let mut settings = ImageSettings::new(media, jobs.settings().memory_mb << 20)?;
        // Slow hosts leave half of the worker to rendering.
        let half = jobs.settings().concurrency.div_ceil(2);
        settings.download_slots = settings.download_slots.min(half);
        Ok(Self::new(shop, cache, jobs.jobs.clone(), objects, settings))
    }

    /// Returns the job handlers with their queues.
    ///
    /// # Errors
    /// If the name of a kind or a queue is invalid.
    pub fn work(&self) -> anyhow::Result<Work> {
        Ok(Work {
            handlers: self.handlers(Handlers::new())?,
            queues: vec![QueueName::new(QUEUE)?, QueueName::new(IMPORT_QUEUE)?],
        })
    }

    /// Starts the background tasks of every process that uses the object store: servers and
    /// separate workers. The process also starts with an unavailable store, or the wrong one.
    pub async fn start_media(&self) {
        let _background_tasks_report_errors =
            tokio::time::timeout(CHECK_TIMEOUT, self.claim()).await;
        tasks::start_media(&self.shop.host().background, self);
    }
}

#[async_trait]
impl Module for Images {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn host(&self) -> &Host {
        self.shop.host()
    }

    async fn start(&self) -> anyhow::Result<()> {
        self.start_media().await;
        tasks::start_maintenance(&self.shop.host().background, self);
        Ok(())
    }
}
