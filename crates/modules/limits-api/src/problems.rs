//! Errors of stored limits as problems.

use stanchion_limiter::registry::RegistryError;
use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

/// The problem types of stored limits.
#[derive(Debug)]
pub struct LimitProblem;

problem_kinds! {
    impl LimitProblem;
    /// The limit is set by the configuration file and cannot be changed over HTTP.
    LIMIT_IS_FIXED = "limit-is-fixed", CONFLICT, "Limit set by the configuration file";
    /// The maximum number of stored limits or overrides is reached.
    TOO_MANY_LIMITS = "too-many-limits", CONFLICT, "Too many limits";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of creating or updating a rate limit.
    LimitProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, LimitProblem::LIMIT_IS_FIXED, LimitProblem::TOO_MANY_LIMITS,
        ProblemKind::PRECONDITION_FAILED, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of reading or changing one key of a limit.
    KeyProblems = [ProblemKind::NOT_FOUND];
    /// Problems of a refund.
    RefundProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
    /// Problems of returning tokens with a receipt.
    ReturnProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ProblemKind::INVALID_RECEIPT,
    ];
    /// Problems of setting an override.
    OverrideProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, LimitProblem::TOO_MANY_LIMITS, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of checking rate limits.
    CheckProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION, ProblemKind::COST_ABOVE_BURST,
    ];
}

pub(crate) fn to_problem(error: RegistryError) -> Problem {
    match error {
        RegistryError::Fixed => Problem::new(LimitProblem::LIMIT_IS_FIXED),
        RegistryError::NotFound => Problem::new(ProblemKind::NOT_FOUND),
        RegistryError::Conflict { current } => {
            let problem = Problem::new(ProblemKind::PRECONDITION_FAILED);
            match current {
                Some(version) => problem.with("current_version", version),
                None => problem.detail("the limit does not exist"),
            }
        }
        RegistryError::Full
        | RegistryError::TooManyPlaced { .. }
        | RegistryError::TooManyOverrides => {
            Problem::new(LimitProblem::TOO_MANY_LIMITS).detail(error.to_string())
        }
        RegistryError::QuotaChanged => Problem::invalid("/quota", error),
        RegistryError::Store(error) => Problem::from_store(&error),
        other => {
            tracing::error!(error = %other, "unexpected rate limiter error");
            Problem::new(ProblemKind::INTERNAL)
        }
    }
}
