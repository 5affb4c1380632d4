//! The problem types of subscriptions.

use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

/// The problem types of subscriptions.
#[derive(Debug)]
pub struct EventProblem;

problem_kinds! {
    impl EventProblem;
    /// The subscription is configured or paused, or there are too many subscriptions or secrets.
    SUBSCRIPTION_CONFLICT = "subscription-conflict", CONFLICT, "Subscription does not allow this";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of finding a subscription.
    FindProblems = [ProblemKind::NOT_FOUND];
    /// Problems of deleting or testing a subscription.
    ActionProblems = [ProblemKind::NOT_FOUND, EventProblem::SUBSCRIPTION_CONFLICT];
    /// Problems of storing a subscription or rotating its secret.
    ChangeProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, EventProblem::SUBSCRIPTION_CONFLICT, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of a replay.
    ReplayProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
}

pub(crate) fn conflict(detail: impl Into<String>) -> Problem {
    Problem::new(EventProblem::SUBSCRIPTION_CONFLICT).detail(detail)
}
