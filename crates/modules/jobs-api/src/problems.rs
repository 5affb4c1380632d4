//! Errors of jobs as problems.

use stanchion_jobs::{Invalid, JobsError, MAX_ARGS_BYTES};
use stanchion_web::{Problem, ProblemKind, problem_kinds, problem_sets};

use crate::intake::Refusal;

/// The problem types of jobs.
#[derive(Debug)]
pub struct JobProblem;

problem_kinds! {
    impl JobProblem;
    /// The lease has expired, or the job has ended.
    LEASE_LOST = "lease-lost", CONFLICT, "Lease expired";
    /// A finished job cannot be cancelled.
    JOB_ENDED = "job-ended", CONFLICT, "Job already finished";
    /// Only dead letters can be requeued or discarded.
    NOT_A_DEAD_LETTER = "not-a-dead-letter", CONFLICT, "Job is not a dead letter";
    /// Another job has the same unique key; `job` is its id.
    DUPLICATE_JOB = "duplicate-job", CONFLICT, "Duplicate job";
    /// The name of a schedule is taken, or there are too many schedules.
    SCHEDULE_CONFLICT = "schedule-conflict", CONFLICT, "Schedule cannot be changed";
}

problem_sets! {
    pub(crate) struct;
    /// Problems of enqueuing a job.
    EnqueueProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::IDEMPOTENCY_IN_PROGRESS, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION, ProblemKind::IDEMPOTENCY_KEY_REUSED, ProblemKind::ALREADY_APPLIED,
    ];
    /// Problems of claiming jobs.
    ClaimProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
    /// Problems of requests that require the lease of a job.
    HeldProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, JobProblem::LEASE_LOST, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of storing the rate of a queue.
    PutRateProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE,
        ProblemKind::VALIDATION,
    ];
    /// Problems of deleting the rate of a queue.
    DeleteRateProblems = [ProblemKind::NOT_FOUND];
    /// Problems of getting a job.
    JobProblems = [ProblemKind::NOT_FOUND];
    /// Problems of storing a schedule.
    PutScheduleProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, JobProblem::SCHEDULE_CONFLICT, ProblemKind::PAYLOAD_TOO_LARGE,
        ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
    /// Problems of deleting a schedule.
    DeleteScheduleProblems = [ProblemKind::NOT_FOUND, JobProblem::SCHEDULE_CONFLICT];
    /// Problems of cancelling a job.
    CancelProblems = [ProblemKind::NOT_FOUND, JobProblem::JOB_ENDED];
    /// Problems of discarding a dead letter.
    DiscardProblems = [ProblemKind::NOT_FOUND, JobProblem::NOT_A_DEAD_LETTER];
    /// Problems of requeuing a dead letter.
    RetryProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::NOT_FOUND, JobProblem::NOT_A_DEAD_LETTER, JobProblem::DUPLICATE_JOB,
        ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
}

/// Converts an error of the job queue.
pub fn to_problem(error: impl Into<JobsError>) -> Problem {
    let error = error.into();
    match error {
        JobsError::Invalid(invalid) => from_invalid(&invalid),
        JobsError::NoJob(_) => Problem::new(ProblemKind::NOT_FOUND),
        JobsError::Lost(_) => Problem::new(JobProblem::LEASE_LOST),
        JobsError::Store(error) => Problem::from_store(&error),
        other => {
            tracing::error!(error = %other, "unexpected job queue error");
            Problem::new(ProblemKind::INTERNAL)
        }
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Internal(_) | Refusal::Scope { .. } => {
                Self::new(ProblemKind::FORBIDDEN).detail(refusal.to_string())
            }
            Refusal::WrongQueue { .. } | Refusal::OwnQueue(_) => Self::invalid("/queue", refusal),
            Refusal::TwoStarts => {
                Self::invalid("/delay_seconds", "must not be combined with `run_at`")
            }
            Refusal::Invalid(invalid) => from_invalid(&invalid),
        }
    }
}

fn from_invalid(invalid: &Invalid) -> Problem {
    let pointer = match invalid {
        Invalid::ArgsTooLarge { .. } => {
            return Problem::new(ProblemKind::PAYLOAD_TOO_LARGE)
                .detail(invalid.to_string())
                .with("max_bytes", MAX_ARGS_BYTES as u64);
        }
        Invalid::Queue => "/queue",
        Invalid::Kind => "/kind",
        Invalid::Worker => "/worker",
        Invalid::Priority => "/priority",
        Invalid::Args(_) => "/args",
        Invalid::Result => "/result",
        Invalid::Cron(_) => "/cron",
        Invalid::TimeZone => "/time_zone",
        Invalid::Policy(_) => "/policy",
        Invalid::RunAt => "/run_at",
        Invalid::After => "/after",
        Invalid::ConcurrencyKey => "/concurrency/key",
        Invalid::ConcurrencyMax => "/concurrency/max",
        Invalid::RateTokens => "/rate/tokens",
        Invalid::RatePeriod => "/rate/period_seconds",
        Invalid::RateBurst => "/burst",
        _ => "",
    };
    Problem::invalid(pointer, invalid)
}
