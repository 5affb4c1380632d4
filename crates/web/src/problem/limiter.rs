use stanchion_limiter::{LimiterError, Verdict};

use super::{Problem, ProblemKind};

impl Problem {
    /// Creates a problem for a refused request.
    pub fn from_verdict(verdict: &Verdict) -> Self {
        let seconds = verdict.retry_after_seconds().unwrap_or(1);
        let violated: Vec<String> = verdict.violated().map(ToString::to_string).collect();
        Self::new(ProblemKind::QUOTA_EXCEEDED)
            .detail(format!("retry in {seconds} seconds"))
            .with("violated-policies", violated)
            .retry_after(u32::try_from(seconds).unwrap_or(u32::MAX))
    }
}

impl From<LimiterError> for Problem {
    fn from(error: LimiterError) -> Self {
        match error {
            LimiterError::CostAboveBurst { cost, burst } => {
                Self::new(ProblemKind::COST_ABOVE_BURST)
                    .detail(error.to_string())
                    .with("cost", cost)
                    .with("burst", burst)
            }
            LimiterError::InvalidKey => Self::invalid("/key", &error),
            LimiterError::InvalidReceipt => {
                Self::new(ProblemKind::INVALID_RECEIPT).detail(error.to_string())
            }
            LimiterError::DuplicateBucket | LimiterError::TooManyChecks => {
                Self::invalid("/checks", &error)
            }
            LimiterError::IdsUnsupported => {
                Self::new(ProblemKind::BAD_REQUEST).detail(error.to_string())
            }
            LimiterError::TooManyBuckets => Self::new(ProblemKind::UNAVAILABLE).detail(
                "the limit has no room for another bucket key, receipt or `Idempotency-Key`: \
                    retry later, or raise `limiter.buckets`",
            ),
            error => {
                tracing::warn!(%error, "cannot check rate limits");
                Self::new(ProblemKind::UNAVAILABLE).detail("the rate limit backend is unavailable")
            }
        }
    }
}
