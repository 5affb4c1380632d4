use std::sync::Arc;

use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::schedules::Schedules;
use crate::{JobProblem, JobsApi};

#[async_trait::async_trait]
impl Module for JobsApi {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn problems() -> &'static [ProblemKind] {
        JobProblem::ALL
    }

    fn host(&self) -> &Host {
        &self.host
    }

    async fn start(&self) -> anyhow::Result<()> {
        let background = &self.host.background;
        let schedules = self.schedules.clone();
        background.run("schedules", schedules, Schedules::run);
        Ok(())
    }
}
