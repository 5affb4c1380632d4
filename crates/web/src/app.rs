use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use axum::http::HeaderValue;
use bytes::Bytes;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use crate::body::BodyLimits;
use crate::config::HttpConfig;
use crate::endpoints::changes::MAX_WAITING;
use crate::endpoints::readyz::DatabaseCheck;
use crate::runtime_metrics::RuntimeMetrics;
use crate::static_file::StaticFile;
use crate::surface::{Services, openapi};
use crate::worker_demand::WorkerDemand;

/// Largest number of requests that requeue dead letters at the same time.
const MAX_REQUEUES: usize = 4;

/// State of the handlers: the services, and values that are derived from the configuration. Cheap to clone.
#[derive(Clone)]
pub(crate) struct App {
    services: Arc<Services>,
    pub(crate) surface: Arc<SurfaceState>,
}

/// Values that are computed once when the server starts.
pub(crate) struct SurfaceState {
    pub(crate) body_limits: BodyLimits,
    /// Longest time that a request waits for jobs or changes.
    pub(crate) max_wait: Duration,
    /// One permit for each request that waits for changes.
    pub(crate) waiting_for_changes: Semaphore,
    /// One permit for each request that is requeuing dead letters.
    pub(crate) requeues: Arc<Semaphore>,
    pub(crate) idempotency_keep: Duration,
    /// `Cache-Control` of products that anyone may read.
    pub(crate) public_caching: HeaderValue,
    /// The OpenAPI document.
    pub(crate) document: StaticFile,
    pub(crate) runtime: RuntimeMetrics,
    pub(crate) worker_demand: WorkerDemand,
    pub(crate) database_check: DatabaseCheck,
}

impl App {
    pub(crate) fn new(services: Arc<Services>, config: &HttpConfig) -> Self {
        let max_age = config.product_max_age_seconds;
        let public_caching = format!("public, max-age={max_age}, must-revalidate");
        let public_caching = HeaderValue::from_str(&public_caching);
        let surface = SurfaceState {
            body_limits: BodyLimits::of(config),
            // Shorter than the request timeout, so that the response with the claimed jobs still arrives.
            max_wait: config.request_timeout() * 3 / 4,
            waiting_for_changes: Semaphore::new(MAX_WAITING),
            requeues: Arc::new(Semaphore::new(MAX_REQUEUES)),
            idempotency_keep: Duration::from_secs(config.idempotency_keep_seconds),
            public_caching: public_caching.unwrap_or(HeaderValue::from_static("no-cache")),
            document: StaticFile::plain(
                HeaderValue::from_static("application/json"),
                Bytes::from(openapi()),
            ),
            runtime: RuntimeMetrics::new(services.clock.clone()),
            worker_demand: WorkerDemand::new(
                services.jobs.job_store().clone(),
                services.clock.clone(),
            ),
            database_check: DatabaseCheck::default(),
        };
        Self {
            services,
            surface: Arc::new(surface),
        }
    }
}

impl Deref for App {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.services
    }
}

/// Flag for a server that is about to stop. Readiness then fails, so that load balancers stop sending requests.
#[derive(Clone, Debug, Default)]
pub struct Draining(CancellationToken);

impl Draining {
    /// Marks the server as stopping.
    pub fn begin(&self) {
        self.0.cancel();
    }

    /// Returns whether the server is stopping.
    #[must_use]
    pub fn has_begun(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Returns the token that [`Draining::begin`] cancels.
    #[must_use]
    pub fn token(&self) -> &CancellationToken {
        &self.0
    }
}
