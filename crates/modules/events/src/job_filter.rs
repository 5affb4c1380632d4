//! The jobs whose `job.completed` and `job.cancelled` events a webhook gets.
//!
//! Other event types depend only on a scope. These two are for those who may read the job, which
//! also depends on its producer and its queue. So a webhook stores which jobs its subscriber could
//! read, and from then on only callers who may read all of those jobs can manage it.

use serde::{Deserialize, Serialize};
use stanchion_jobs::{CANCELLED_TOPIC, COMPLETED_TOPIC};
use stanchion_store::feed::Change;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::{Problem, ProblemKind};

/// The change feed's entry for the end of a job with `notify`.
pub(crate) struct Notification<'a> {
    pub(crate) queue: &'a str,
    /// Empty if the job has no producer.
    producer: &'a str,
}

impl<'a> Notification<'a> {
    /// Returns `None` for other changes, and for a damaged entry.
    pub(crate) fn of(change: &'a Change) -> Option<Self> {
        if !matches!(&*change.topic, COMPLETED_TOPIC | CANCELLED_TOPIC) {
            return None;
        }
        let (queue, producer) = change.state.as_deref()?.split_once(' ')?;
        Some(Self { queue, producer })
    }
}

/// A set of jobs.
#[derive(Clone, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct JobFilter {
    /// `None` for all producers.
    producer: Option<String>,
    /// `None` for all queues.
    queues: Option<Vec<String>>,
}

impl JobFilter {
    pub(crate) const ALL: Self = Self {
        producer: None,
        queues: None,
    };

    /// Returns the jobs that `GET /v1/jobs/{id}` shows to a caller.
    pub(crate) fn readable_by(caller: &Caller) -> Result<Self, Problem> {
        let producer = if caller.scopes.allows(Scope::JobsAdmin) {
            None
        } else if caller.scopes.allows(Scope::JobsEnqueue) {
            Some(caller.key())
        } else {
            let detail = "job.completed and job.cancelled require the scope jobs:enqueue for your \
                own jobs, or jobs:admin for all";
            return Err(forbidden(Scope::JobsEnqueue).detail(detail));
        };
        let queues = caller.queues.names().map(<[String]>::to_vec);
        Ok(Self { producer, queues })
    }

    /// Checks that a caller may read all these jobs.
    pub(crate) fn authorize(&self, caller: &Caller) -> Result<(), Problem> {
        if Self::readable_by(caller)?.includes(self) {
            return Ok(());
        }
        let detail = "the webhook is for jobs that the credentials cannot read; use the credentials \
            that subscribed to them, or the scope jobs:admin for all their queues";
        Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail))
    }

    pub(crate) fn matches(&self, job: &Notification<'_>) -> bool {
        let producer = self.producer.as_deref();
        producer.is_none_or(|producer| producer == job.producer) && self.has_queue(job.queue)
    }

    fn includes(&self, other: &Self) -> bool {
        let has_producers = self.producer.is_none() || self.producer == other.producer;
        let has_queues = match &other.queues {
            Some(queues) => queues.iter().all(|queue| self.has_queue(queue)),
            None => self.queues.is_none(),
        };
        has_producers && has_queues
    }

    fn has_queue(&self, name: &str) -> bool {
        let queues = self.queues.as_deref();
        queues.is_none_or(|queues| queues.iter().any(|queue| queue == name))
    }
}
