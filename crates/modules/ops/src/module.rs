use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::{Ops, OpsProblem, collector, upkeep};

/// Longest time for which a stopping server tries to write its counts of refused requests.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

#[async_trait]
impl Module for Ops {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn problems() -> &'static [ProblemKind] {
        OpsProblem::ALL
    }

    fn host(&self) -> &Host {
        &self.host
    }

    async fn start(&self) -> anyhow::Result<()> {
        let host = &self.host;
        let config = &self.config;
        self.auth.follow_in(&host.background);
        if let Some(provider) = config.provider.clone() {
            host.background
                .run("oidc", provider, |provider| async move {
                    provider.follow().await;
                });
        }
        host.audit_log.start(&host.background, &config.audit_log);
        upkeep::start_cleanup(host);
        upkeep::observe_process(host, &config.metrics, config.directories.clone());
        collector::start(self)
    }

    async fn stop(&self) {
        let flush = tokio::time::timeout(FLUSH_TIMEOUT, self.host.audit_log.flush_counts());
        let (_lost_without_the_database, ()) =
            tokio::join!(flush, collector::save(&self.incidents));
    }
}
