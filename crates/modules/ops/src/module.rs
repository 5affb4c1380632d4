use std::sync::Arc;

use async_trait::async_trait;
use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::{Ops, OpsProblem, collector, upkeep};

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
        upkeep::start_cleanup(host);
        upkeep::observe_process(host, &config.metrics, config.directories.clone());
        collector::start(self)
    }

    async fn stop(&self) {
        collector::save(&self.incidents).await;
    }
}
