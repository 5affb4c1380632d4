use std::sync::Arc;

use async_trait::async_trait;
use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::buckets::SharedBuckets;
use crate::{LimitProblem, LimitsApi};

#[async_trait]
impl Module for LimitsApi {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn problems() -> &'static [ProblemKind] {
        LimitProblem::ALL
    }

    fn host(&self) -> &Host {
        &self.host
    }

    async fn start(&self) -> anyhow::Result<()> {
        let background = &self.host.background;
        background.run("limits", self.registry.clone(), |limits| async move {
            let Err(error) = limits.follow().await;
            tracing::warn!(%error, "cannot open the change feed");
        });
        background.run(
            "shared-buckets",
            self.shared_buckets.clone(),
            SharedBuckets::maintain,
        );
        Ok(())
    }

    async fn stop(&self) {
        self.shared_buckets.end().await;
    }
}
