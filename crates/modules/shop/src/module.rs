use std::sync::Arc;

use async_trait::async_trait;
use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::{Shop, ShopProblem, tasks};

#[async_trait]
impl Module for Shop {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn problems() -> &'static [ProblemKind] {
        ShopProblem::ALL
    }

    fn host(&self) -> &Host {
        &self.host
    }

    async fn start(&self) -> anyhow::Result<()> {
        self.start_media().await?;
        tokio::join!(self.start_cache(), self.search.start()).0?;
        tasks::start_maintenance(&self.products, &self.images, &self.settings);
        Ok(())
    }
}
