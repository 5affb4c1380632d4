use stanchion_limiter::registry::RegistryError;
use stanchion_limiter::{LimiterError, Verdict};

use super::{Problem, ProblemKind};

impl Problem {
    /// Creates a problem for a refused request.
    pub(crate) fn from_verdict(verdict: &Verdict) -> Self {
        let seconds = verdict.retry_after_seconds().unwrap_or(1);
        let violated: Vec<String> = verdict.violated().map(ToString::to_string).collect();
        Self::new(ProblemKind::QuotaExceeded)
            .detail(format!("retry in {seconds} seconds"))
            .with("violated-policies", violated)
            .retry_after(u32::try_from(seconds).unwrap_or(u32::MAX))
    }
}

impl From<LimiterError> for Problem {
    fn from(error: LimiterError) -> Self {
        match error {
            LimiterError::CostAboveBurst { cost, burst } => Self::new(ProblemKind::CostAboveBurst)
                .detail(error.to_string())
                .with("cost", cost)
                .with("burst", burst),
            LimiterError::InvalidKey => Self::invalid("/key", &error),
            LimiterError::DuplicateBucket | LimiterError::TooManyChecks => {
                Self::invalid("/checks", &error)
            }
            error => {
                tracing::warn!(%error, "cannot check rate limits");
                Self::new(ProblemKind::Unavailable)
                    .detail("the backend of the rate limits is unavailable")
            }
        }
    }
}

impl From<RegistryError> for Problem {
    fn from(error: RegistryError) -> Self {
        match error {
            RegistryError::Fixed => Self::new(ProblemKind::LimitIsFixed),
            RegistryError::NotFound => Self::new(ProblemKind::NotFound),
            RegistryError::Conflict { current } => {
                let problem = Self::new(ProblemKind::PreconditionFailed);
                match current {
                    Some(version) => problem.with("current_version", version),
                    None => problem.detail("the limit does not exist"),
                }
            }
            RegistryError::Full => Self::new(ProblemKind::TooManyLimits).detail(error.to_string()),
            RegistryError::Store(error) => Self::from_store(&error),
            other => {
                tracing::error!(error = %other, "unexpected error of the rate limits");
                Self::new(ProblemKind::Internal)
            }
        }
    }
}
