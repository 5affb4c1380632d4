//! The problem types of webhooks.

use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

/// The problem types of webhooks.
#[derive(Debug)]
pub struct EventProblem;

problem_kinds! {
    impl EventProblem;
    /// The webhook is configured or paused, or there are too many webhooks or secrets.
    WEBHOOK_CONFLICT = "webhook-conflict", CONFLICT, "Webhook does not allow this";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of finding a webhook.
    FindProblems = [ProblemKind::NOT_FOUND];
    /// Problems of deleting or testing a webhook.
    ActionProblems = [ProblemKind::NOT_FOUND, EventProblem::WEBHOOK_CONFLICT];
    /// Problems of storing a webhook or rotating its secret.
    ChangeProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, EventProblem::WEBHOOK_CONFLICT, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of a replay.
    ReplayProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
}

pub(crate) fn conflict(detail: impl Into<String>) -> Problem {
    Problem::new(EventProblem::WEBHOOK_CONFLICT).detail(detail)
}
