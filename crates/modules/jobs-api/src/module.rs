use std::sync::Arc;

use stanchion_web::{Host, Module, ProblemKind, Route};

use crate::{JobProblem, JobsApi};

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
}
