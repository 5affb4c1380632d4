//! Errors of mitigations as problems.

use stanchion_guard::GuardError;
use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

/// The problem types of mitigations.
#[derive(Debug)]
pub struct OpsProblem;

problem_kinds! {
    impl OpsProblem;
    /// The mitigation contradicts another one, or there are too many.
    MITIGATION_CONFLICT = "mitigation-conflict", CONFLICT, "Conflicting mitigations";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of starting a mitigation or setting a switch.
    MitigationProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, OpsProblem::MITIGATION_CONFLICT, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
}

pub(crate) fn to_problem(error: GuardError) -> Problem {
    let conflict = Problem::new(OpsProblem::MITIGATION_CONFLICT).detail(error.to_string());
    match error {
        GuardError::Invalid { field, why } => Problem::invalid(format!("/{field}"), why),
        GuardError::NotFound => Problem::new(ProblemKind::NOT_FOUND).detail(error.to_string()),
        GuardError::Contradiction(other) => conflict.with("mitigation", other.to_string()),
        _ => conflict,
    }
}
