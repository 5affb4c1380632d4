//! Jobs that come from outside, over HTTP or from a broker, and the kinds and queues that belong to
//! the server itself.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_guard::Switch;
use stanchion_jobs::{
    Args, Backoff, Invalid, Jitter, Job, JobId, Kind, NewJob, Policy, QueueName, RunAt,
};
use stanchion_kernel::Timestamp;
use stanchion_web::auth::{Scope, ScopeSet};
use utoipa::ToSchema;

/// A kind of job that the binary runs itself. Only its workers claim from the queue of this kind.
#[derive(Clone, Debug)]
pub struct OwnKind {
    name: &'static str,
    queue: &'static str,
    /// `None` if only the server enqueues the kind.
    public: Option<PublicKind>,
    stopped_by: Option<Switch>,
}

#[derive(Clone, Debug)]
struct PublicKind {
    scope: Scope,
    policy: Policy,
    check_args: fn(&Args) -> Result<(), String>,
}

impl OwnKind {
    /// Declares a kind that only the server enqueues. A caller could otherwise have any event
    /// signed, for example.
    pub fn internal<J: Job>() -> Self {
        Self {
            name: J::KIND,
            queue: J::queue(),
            public: None,
            stopped_by: None,
        }
    }

    /// Declares a kind that sources may enqueue, and callers that have this scope in addition to
    /// `jobs:enqueue`.
    pub fn public<J: Job>(scope: Scope) -> Self {
        let public = PublicKind {
            scope,
            policy: J::policy(),
            check_args: |args| {
                args.read::<J::Args>()
                    .map(drop)
                    .map_err(|why| why.to_string())
            },
        };
        Self {
            public: Some(public),
            ..Self::internal::<J>()
        }
    }

    /// Pauses the queue while a switch such as `read-only` is enabled, so that its jobs do not use
    /// up their attempts.
    #[must_use]
    pub fn stopped_by(mut self, switch: Switch) -> Self {
        self.stopped_by = Some(switch);
        self
    }
}

/// The own kinds of all modules. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct OwnKinds(Arc<[OwnKind]>);

impl FromIterator<OwnKind> for OwnKinds {
    fn from_iter<I: IntoIterator<Item = OwnKind>>(kinds: I) -> Self {
        Self(kinds.into_iter().collect())
    }
}

impl OwnKinds {
    /// Checks that callers and sources may enqueue this kind into this queue.
    ///
    /// # Errors
    /// [`Refusal::Internal`], [`Refusal::WrongQueue`], [`Refusal::OwnQueue`].
    pub fn check_kind(&self, kind: &Kind, queue: &QueueName) -> Result<(), Refusal> {
        match self.find(kind) {
            Some(OwnKind { public: None, .. }) => Err(Refusal::Internal(kind.clone())),
            Some(own) if own.queue != queue.as_str() => Err(Refusal::WrongQueue {
                kind: own.name,
                queue: own.queue,
            }),
            None if self.has_queue(queue) => Err(Refusal::OwnQueue(queue.clone())),
            _ => Ok(()),
        }
    }

    /// Checks that a caller may choose the arguments of a job: by enqueuing it, or by editing its
    /// dead letter.
    pub(crate) fn check_author(&self, scopes: &ScopeSet, kind: &Kind) -> Result<(), Refusal> {
        let Some(own) = self.find(kind) else {
            return Ok(());
        };
        match own.public {
            None => Err(Refusal::Internal(kind.clone())),
            Some(PublicKind { scope, .. }) if scopes.allows(scope) => Ok(()),
            Some(PublicKind { scope, .. }) => Err(Refusal::Scope {
                kind: own.name,
                scope,
            }),
        }
    }

    /// Returns the name and the queue of each kind.
    pub fn names(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.0.iter().map(|own| (own.name, own.queue))
    }

    /// Whether only the workers of this binary claim from this queue.
    pub(crate) fn has_queue(&self, queue: &QueueName) -> bool {
        self.0.iter().any(|own| own.queue == queue.as_str())
    }

    /// Returns the switches that pause this queue while they are enabled.
    pub(crate) fn stopping_switches(&self, queue: &QueueName) -> impl Iterator<Item = &Switch> {
        let kinds = self.0.iter().filter(|own| own.queue == queue.as_str());
        kinds.filter_map(|own| own.stopped_by.as_ref())
    }

    fn find(&self, kind: &Kind) -> Option<&OwnKind> {
        self.0.iter().find(|own| own.name == kind.as_str())
    }
}

/// Reason why a job from outside is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// See [`OwnKind::internal`].
    #[error("`{0}` is an internal kind, which only the server enqueues")]
    Internal(Kind),
    /// See [`OwnKind::public`].
    #[error("`{kind}` also needs the scope {scope}")]
    Scope {
        /// Kind of the job.
        kind: &'static str,
        /// The missing scope.
        scope: Scope,
    },
    /// The workers of the binary look for this kind in another queue.
    #[error("`{kind}` needs the queue `{queue}`")]
    WrongQueue {
        /// Kind of the job.
        kind: &'static str,
        /// Its queue.
        queue: &'static str,
    },
    /// The workers of this queue do not know the kind.
    #[error("the queue `{0}` is reserved for the server; choose another queue for this kind")]
    OwnQueue(QueueName),
    /// The job has two start times.
    #[error("`delay_seconds` must not be combined with `run_at`")]
    TwoStarts,
    /// A field is out of bounds.
    #[error(transparent)]
    Invalid(#[from] Invalid),
}

/// The fields that `POST /v1/jobs` and a message have in common.
#[derive(Debug)]
pub struct JobRequest<'a> {
    /// Kind of the job.
    pub kind: Kind,
    /// Queue of the job.
    pub queue: QueueName,
    /// Arguments for the worker.
    pub args: &'a RawValue,
    /// Earliest start.
    pub run_at: Option<Timestamp>,
    /// Delay of the start.
    pub delay_seconds: Option<u64>,
    /// Limits and retries.
    pub policy: PolicyInput,
}

impl<'a> JobRequest<'a> {
    /// Creates a request for a job that starts now, with the default policy of its kind.
    pub fn new(kind: Kind, queue: QueueName, args: &'a RawValue) -> Self {
        Self {
            kind,
            queue,
            args,
            run_at: None,
            delay_seconds: None,
            policy: PolicyInput::default(),
        }
    }

    /// Checks the request and creates its job.
    pub fn into_job(self, id: JobId, own_kinds: &OwnKinds) -> Result<NewJob, Refusal> {
        own_kinds.check_kind(&self.kind, &self.queue)?;
        let mut job = NewJob::new(id, self.kind, self.queue, Args::compact(self.args)?);
        if let Some(own) = own_kinds
            .find(&job.kind)
            .and_then(|own| own.public.as_ref())
        {
            (own.check_args)(&job.args).map_err(Invalid::Args)?;
            job.policy = own.policy.clone();
        }
        job.policy = self.policy.policy(&job.policy);
        job.run_at = match (self.run_at, self.delay_seconds) {
            (None, None) => RunAt::Now,
            (Some(at), None) => RunAt::At(at),
            (None, Some(seconds)) => RunAt::After(Duration::from_secs(seconds)),
            (Some(_), Some(_)) => return Err(Refusal::TwoStarts),
        };
        job.check()?;
        Ok(job)
    }
}

/// Limits and retries of a job. Missing fields have the default of the kind.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyInput {
    /// Maximum number of failed attempts. The last one makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_attempts: Option<u16>,
    /// Maximum number of consecutive leases that may expire while the worker holds no other lease.
    /// One more makes the job a dead letter.
    #[schema(minimum = 1, maximum = 1000)]
    max_lost_leases: Option<u16>,
    /// Timeout of an attempt.
    #[schema(minimum = 1, maximum = 86_400)]
    timeout_seconds: Option<u64>,
    /// Maximum delay after the first failure. It doubles with each failure.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_base_ms: Option<u64>,
    /// Maximum delay after any failure, at least `backoff_base_ms`.
    #[schema(minimum = 0, maximum = 2_592_000_000_i64)]
    backoff_cap_ms: Option<u64>,
    /// Random part of the delays.
    jitter: Option<JitterName>,
}

/// Random part of a delay.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = Jitter)]
pub(crate) enum JitterName {
    /// From 0 to the maximum delay.
    Full,
    /// From half of the maximum delay to the maximum.
    Equal,
    /// No random part.
    None,
}

impl PolicyInput {
    fn policy(&self, default: &Policy) -> Policy {
        let ms = |given: Option<u64>, default| given.map_or(default, Duration::from_millis);
        let jitter = match self.jitter {
            None => default.backoff.jitter,
            Some(JitterName::Full) => Jitter::Full,
            Some(JitterName::Equal) => Jitter::Equal,
            Some(JitterName::None) => Jitter::None,
        };
        let cap = ms(self.backoff_cap_ms, default.backoff.cap);
        Policy {
            max_attempts: self.max_attempts.unwrap_or(default.max_attempts),
            max_lost_leases: self.max_lost_leases.unwrap_or(default.max_lost_leases),
            timeout: self
                .timeout_seconds
                .map_or(default.timeout, Duration::from_secs),
            backoff: Backoff {
                base: ms(self.backoff_base_ms, default.backoff.base.min(cap)),
                cap,
                jitter,
            },
        }
    }
}
