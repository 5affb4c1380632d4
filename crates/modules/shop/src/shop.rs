//! The services of the module.

use std::time::Duration;

use axum::http::HeaderValue;
use stanchion_jobs::{Handlers, QueueName};
use stanchion_jobs_api::image_import::IMPORT_QUEUE;
use stanchion_jobs_api::{JobsApi, Work};
use stanchion_store::objects::ObjectsError;
use stanchion_web::{Host, WaitSlots};

use crate::error::ShopError;
use crate::images::{ImageSettings, Images, QUEUE};
use crate::products::Products;
use crate::products::shop_files::ShopFileQueue;
use crate::sales::Sales;
use crate::search::Search;
use crate::settings::ShopSettings;
use crate::tasks;

/// Timeout for the check of the object store at the start.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// Largest number of requests that wait for changes.
const MAX_WAITING: usize = 256;

/// The shop of a server or a worker.
pub struct Shop {
    /// Products, with their cache and their stock.
    pub products: Products,
    /// Changes of stock and reservations.
    pub sales: Sales,
    /// The search index.
    pub search: Search,
    /// Images of products.
    pub images: Images,
    pub(crate) host: Host,
    pub(crate) settings: ShopSettings,
    /// `Cache-Control` of responses that anyone may read.
    pub(crate) public_caching: HeaderValue,
    /// One slot for each request that waits for changes.
    pub(crate) waiting_for_changes: WaitSlots,
    /// CSV files that wait for their import.
    pub(crate) shop_files: ShopFileQueue,
}

impl Shop {
    /// Opens the shop, and creates the directory for temporary files.
    ///
    /// # Errors
    /// If `[media]` or `[cache]` cannot be used.
    pub fn open(host: &Host, jobs: &JobsApi, settings: ShopSettings) -> anyhow::Result<Self> {
        let products = Products::new(host, &settings)?;
        let objects = settings.media.objects(&host.store)?;
        settings.media.create_directory()?;
        settings.media.check_directory()?;
        let mut images = ImageSettings::new(&settings.media, jobs.settings().memory_mb << 20)?;
        // Slow hosts leave half of the worker to rendering.
        let half = jobs.settings().concurrency.div_ceil(2);
        images.download_slots = images.download_slots.min(half);
        let max_age = host.http.product_max_age_seconds;
        let stale = settings.cache.stale_if_error_seconds;
        Ok(Self {
            images: Images::new(&products, jobs.jobs.clone(), objects, images),
            sales: Sales::new(products.clone()),
            search: Search::new(&products, &settings)?,
            products,
            host: host.clone(),
            settings,
            public_caching: format!("public, max-age={max_age}, stale-if-error={stale}")
                .try_into()?,
            waiting_for_changes: WaitSlots::new(MAX_WAITING),
            shop_files: ShopFileQueue::default(),
        })
    }

    /// Returns the job handlers of the shop with their queues.
    ///
    /// # Errors
    /// If the name of a kind or a queue is invalid.
    pub fn work(&self) -> anyhow::Result<Work> {
        Ok(Work {
            handlers: self.images.handlers(Handlers::new())?,
            queues: vec![QueueName::new(QUEUE)?, QueueName::new(IMPORT_QUEUE)?],
        })
    }

    /// Starts the background tasks of every process that uses the object store: servers and separate workers.
    ///
    /// # Errors
    /// If `media.store` is not the store of the other servers. An unavailable store is no error.
    pub async fn start_media(&self) -> anyhow::Result<()> {
        let claimed = tokio::time::timeout(CHECK_TIMEOUT, self.images.claim()).await;
        // Background tasks report other errors.
        if let Ok(Err(error @ ShopError::Objects(ObjectsError::OtherStore))) = claimed {
            return Err(error.into());
        }
        tasks::start_media(&self.host.background, &self.images);
        Ok(())
    }

    /// Starts the task that keeps the cache up to date, and loads popular products. Until then all reads use the database.
    ///
    /// # Errors
    /// If the cache would be larger than the memory of this machine.
    pub async fn start_cache(&self) -> anyhow::Result<()> {
        tasks::cache::start(&self.host, self.products.cache(), &self.settings.cache).await
    }
}
