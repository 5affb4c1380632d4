use std::sync::Arc;

use async_trait::async_trait;
use stanchion_jobs::QueueName;
use stanchion_jobs_api::{Duty, Work};
use stanchion_web::{Host, Module, Route};

use crate::handlers::EVENTS_QUEUE;
use crate::{ALL_SWITCHES, Events};

#[async_trait]
impl Module for Events {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn host(&self) -> &Host {
        &self.services.host
    }

    /// Starts the sources and subscriptions, with a worker for their own jobs.
    async fn start(&self) -> anyhow::Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        let host = self.host();
        for switch in self.switches().chain(ALL_SWITCHES) {
            if !host.guard.mitigations.switch(&switch).is_enabled {
                tracing::warn!(%switch, "a source or subscription is paused; see `stanchion events resume --help`");
            }
        }
        let work = Work {
            handlers: self.handlers()?,
            queues: vec![QueueName::new(EVENTS_QUEUE)?],
        };
        self.services
            .jobs_api
            .start_in_background("events", Duty::Calls, work)?;
        host.background
            .finish(self.clone().run(host.stop.child_token()));
        Ok(())
    }
}
