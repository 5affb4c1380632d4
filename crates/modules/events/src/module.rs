use std::sync::Arc;

use async_trait::async_trait;
use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::{ALL_SWITCHES, EventProblem, Events};

#[async_trait]
impl Module for Events {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn problems() -> &'static [ProblemKind] {
        EventProblem::ALL
    }

    fn host(&self) -> &Host {
        &self.services.host
    }

    /// Starts the sources and webhooks, with a worker for their own jobs.
    async fn start(&self) -> anyhow::Result<()> {
        let host = self.host();
        if !self.is_empty() {
            for switch in self.switches().chain(ALL_SWITCHES) {
                if !host.guard.mitigations.switch(&switch).is_enabled {
                    tracing::warn!(%switch, "a source or webhook is paused; see `stanchion events resume --help`");
                }
            }
            self.start_worker()?;
        }
        host.background
            .finish(self.clone().run(host.stop.child_token()));
        Ok(())
    }
}
