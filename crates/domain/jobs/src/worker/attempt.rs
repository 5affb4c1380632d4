//! One attempt of a job, from its start to its outcome.

use std::any::Any;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::Duration;

use futures_util::FutureExt as _;
use tracing::Instrument as _;

use super::settler::Ended;
use super::shared::{Shared, Slot};
use crate::context::Context;
use crate::ending::{AttemptEnd, Decision};
use crate::handler::HandlerFuture;
use crate::leases::HeldLease;
use crate::model::{Claimed, Fence, Outcome};

/// A job that this worker holds.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) claimed: Claimed,
    pub(super) lease: Arc<HeldLease>,
    /// Monotonic time of the claim.
    pub(super) claimed_at: Duration,
    /// Whether the database has stored the start of the attempt.
    pub(super) started: bool,
}

impl Held {
    /// Ends the job without an attempt.
    pub(super) async fn end(self, shared: &Shared, end: AttemptEnd) {
        let ended = Ended {
            outcome: self.outcome(shared, end),
            held: self,
            ran: None,
            may_be_completed: false,
        };
        shared.settle(ended).await;
    }

    /// Runs the job in its slot.
    pub(super) async fn run(self, shared: Arc<Shared>, slot: Slot) {
        let _guard = PanicGuard {
            shared: Arc::clone(&shared),
            fence: self.claimed.fence,
        };
        let span = tracing::info_span!(
            "job",
            otel.name = self.claimed.kind.as_str(),
            otel.kind = "consumer",
            job = %self.claimed.fence.job,
            attempt = self.claimed.fence.attempt,
            queue = self.claimed.queue.as_str(),
            priority = self.claimed.priority.level(),
            outcome = tracing::field::Empty,
        );
        if let (Some(link), Some(parent)) = (shared.config().link_trace, &self.claimed.traceparent)
        {
            link(&span, parent);
        }
        let slot = Arc::new(slot);
        let attempt = self.attempt(&shared, Arc::downgrade(&slot));
        attempt.instrument(span).await;
        drop(slot);
    }

    async fn attempt(self, shared: &Arc<Shared>, slot: Weak<Slot>) {
        let job_store = Arc::clone(shared.job_store());
        let lease = Arc::clone(&self.lease);
        let context = Context::new(self.claimed.clone(), job_store, lease, slot);
        let began = shared.now();
        let timeout = began.saturating_add(self.claimed.policy.timeout);
        self.lease.renew_until(Some(timeout));
        let end = match self.start(shared, context.clone()) {
            Ok(attempt) => self.run_handler(shared, attempt, &context).await,
            Err(end) => end,
        };
        let ran = shared.now().saturating_sub(began);
        let outcome = self.outcome(shared, end);
        tracing::Span::current().record("outcome", outcome.event().as_str());
        tracing::debug!(
            ran_ms = ran.as_secs_f64() * 1e3,
            stop_reason = ?self.lease.stop_reason(),
            "an attempt has ended"
        );
        let ended = Ended {
            held: self,
            outcome,
            ran: Some(ran),
            may_be_completed: context.may_be_completed(),
        };
        shared.settle(ended).await;
    }

    /// Parses the arguments and starts the handler. Both are code of the application, which may
    /// panic.
    fn start(&self, shared: &Shared, context: Context) -> Result<HandlerFuture, AttemptEnd> {
        let claimed = &self.claimed;
        let handlers = &shared.runner.handlers;
        let start = || handlers.start(&claimed.kind, &claimed.args, context);
        match panic::catch_unwind(AssertUnwindSafe(start)) {
            Ok(Some(Ok(attempt))) => Ok(attempt),
            Ok(Some(Err(error))) => Err(AttemptEnd::Arguments(error.to_string())),
            Ok(None) => Err(AttemptEnd::UnknownKind),
            Err(panicked) => Err(AttemptEnd::Panicked(message(&*panicked))),
        }
    }

    /// Waits for the handler, for its timeout, or for the grace period after a stop request.
    async fn run_handler(
        &self,
        shared: &Shared,
        mut attempt: HandlerFuture,
        context: &Context,
    ) -> AttemptEnd {
        let stopped = async {
            self.lease.stopped().await;
            tokio::time::sleep(shared.config().cancel_grace).await;
        };
        let end = tokio::select! {
            biased;
            result = AssertUnwindSafe(attempt.as_mut()).catch_unwind() => match result {
                Ok(result) => AttemptEnd::Returned(result.map(|()| context.result())),
                Err(panicked) => AttemptEnd::Panicked(message(&*panicked)),
            },
            () = tokio::time::sleep(self.claimed.policy.timeout) => AttemptEnd::TimedOut,
            () = stopped => AttemptEnd::Dropped,
        };
        // Destructors of the handler may panic too. This does not change the end of the attempt.
        let dropped = panic::catch_unwind(AssertUnwindSafe(|| drop(attempt)));
        if let Err(panicked) = dropped {
            let error = message(&*panicked);
            tracing::warn!(%error, "a handler panicked while it was dropped");
        }
        end
    }

    /// Decides the outcome. The message of an error comes from code of the application, which may
    /// panic.
    fn outcome(&self, shared: &Shared, end: AttemptEnd) -> Outcome {
        let decision = Decision {
            policy: &self.claimed.policy,
            attempt: self.claimed.fence.attempt,
            failures: self.claimed.failures,
            crashes: self.claimed.crashes,
            rules: shared.config().rules,
            random: shared.random(),
        };
        let decide = |end| decision.outcome(&end, self.lease.stop_reason());
        let decided = panic::catch_unwind(AssertUnwindSafe(|| decide(end)));
        decided.unwrap_or_else(|panicked| decide(AttemptEnd::Panicked(message(&*panicked))))
    }
}

/// Gives up the lease if the task of a job panics outside of the handler, because no result will be
/// stored.
struct PanicGuard {
    shared: Arc<Shared>,
    fence: Fence,
}

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if thread::panicking() {
            tracing::error!(job = %self.fence.job, "a job's task panicked; the job is retried when its lease expires");
            self.shared.leases.remove(&self.fence);
            self.shared.settled.notify_one();
        }
    }
}

/// Returns the message of a panic.
fn message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
    text.unwrap_or_else(|| "unknown panic".to_owned())
}
