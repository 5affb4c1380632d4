//! Calls that wait for a store, which handles several of them together.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_kernel::breaker::{Breaker, BreakerConfig, State};
use tokio::sync::{mpsc, oneshot};

use crate::LimiterError;
use crate::operation::{Operation, Response};

/// Reason of a call that was not sent.
pub(super) const QUEUE_FULL: &str = "too many calls are waiting for the store";
/// Reason of a call that has failed although the store works.
pub(super) const ROW_LOCKED: &str = "another client has locked the bucket";
/// Longest wait of a caller for the trial of an open circuit breaker.
const TRIAL_WAIT: Duration = Duration::from_millis(20);

/// Settings of the circuit breaker of a store. It opens after three failures, because every request
/// may wait for the store.
pub(super) fn breaker_config(reply_within: Duration) -> BreakerConfig {
    BreakerConfig {
        window: 6,
        ..BreakerConfig::for_timeout(reply_within)
    }
}

/// Result of an operation.
pub(super) type Reply = Result<Response, LimiterError>;

/// An operation whose caller waits for the result.
#[derive(Debug)]
pub(super) struct PendingCall {
    pub(super) operation: Operation,
    /// Moment at which the caller stops waiting.
    until: Duration,
    reply: oneshot::Sender<Reply>,
}

impl PendingCall {
    /// Whether the caller still waits. Otherwise, the call's tokens would be lost.
    pub(super) fn is_awaited(&self, now: Duration) -> bool {
        self.until > now && !self.reply.is_closed()
    }
}

/// Bounded queue of calls, as seen by the callers.
#[derive(Clone, Debug)]
pub(super) struct CallQueue {
    breaker: Arc<Breaker>,
    calls: mpsc::Sender<PendingCall>,
    reply_within: Duration,
    clock: Clock,
}

/// The same queue, as seen by the store.
#[derive(Debug)]
pub(super) struct WaitingCalls {
    calls: mpsc::Receiver<PendingCall>,
    clock: Clock,
}

impl CallQueue {
    /// A queue with room for a number of calls, each of which waits for at most `reply_within`.
    pub(super) fn new(
        room: usize,
        reply_within: Duration,
        breaker: Breaker,
        clock: &Clock,
    ) -> (Self, WaitingCalls) {
        let (sender, receiver) = mpsc::channel(room);
        let queue = Self {
            breaker: Arc::new(breaker),
            calls: sender,
            reply_within,
            clock: clock.clone(),
        };
        let waiting = WaitingCalls {
            calls: receiver,
            clock: clock.clone(),
        };
        (queue, waiting)
    }

    /// Waits for the result of an operation.
    ///
    /// # Errors
    /// Errors of the store, and [`LimiterError::Unavailable`] when the queue is full, the response
    /// is late, or the circuit breaker is open.
    pub(super) async fn call(&self, operation: Operation) -> Reply {
        self.try_again().await?;
        self.guarded(operation).await
    }

    /// Sends an empty call in the background if the circuit breaker is open, and waits briefly for
    /// it.
    ///
    /// If real calls were the trials, nearly all calls of a quiet server would wait for the
    /// timeout.
    pub(super) async fn try_again(&self) -> Result<(), LimiterError> {
        if self.breaker.state() == State::Closed {
            return Ok(());
        }
        let queue = self.clone();
        let trial = tokio::spawn(async move { queue.guarded(Operation::Check(Vec::new())).await });
        match tokio::time::timeout(TRIAL_WAIT, trial).await {
            Ok(Ok(reply)) => reply.map(drop),
            _ => Err(unavailable("the circuit breaker is open")),
        }
    }

    /// Performs an operation even if the circuit breaker is open, so that an error names the real
    /// cause.
    #[cfg(feature = "redis")]
    pub(super) async fn probe(&self, operation: Operation) -> Reply {
        // Without checks, an open circuit breaker would never close.
        let _only_a_trial = self.try_again().await;
        self.send(operation).await
    }

    async fn guarded(&self, operation: Operation) -> Reply {
        let permit = self.breaker.acquire();
        let permit = permit.map_err(|open| unavailable(&open.to_string()))?;
        let response = self.send(operation).await;
        match &response {
            // Neither a burst nor a locked row says anything about the store.
            Err(LimiterError::Unavailable(why)) if why == QUEUE_FULL || why == ROW_LOCKED => {}
            Err(LimiterError::Unavailable(_)) => permit.finish(false),
            _ => permit.finish(true),
        }
        response
    }

    async fn send(&self, operation: Operation) -> Reply {
        let until = self.clock.monotonic().saturating_add(self.reply_within);
        let (reply, answered) = oneshot::channel();
        let call = PendingCall {
            operation,
            until,
            reply,
        };
        let sent = self.calls.try_send(call);
        sent.map_err(|_| unavailable(QUEUE_FULL))?;
        match tokio::time::timeout(self.reply_within, answered).await {
            // The timer does not notice that the process was suspended. The quarantine of Redis
            // relies on this limit.
            Ok(Ok(reply)) if self.clock.monotonic() < until => reply,
            _ => Err(unavailable("the store did not respond in time")),
        }
    }
}

impl WaitingCalls {
    /// Waits for the next calls; `None` when the queue is closed. Calls whose callers no longer
    /// wait are removed.
    pub(super) async fn next(&mut self, max_batch_size: usize) -> Option<Vec<PendingCall>> {
        let mut calls = Vec::new();
        if self.calls.recv_many(&mut calls, max_batch_size).await == 0 {
            return None;
        }
        let now = self.clock.monotonic();
        calls.retain(|call| call.is_awaited(now));
        Some(calls)
    }

    /// Whether [`WaitingCalls::next`] would have to wait.
    #[cfg(feature = "store")]
    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }
}

/// Sends the results to the callers, or the same error to all of them.
pub(super) fn reply(calls: Vec<PendingCall>, replies: Result<Vec<Reply>, LimiterError>) {
    let replies = replies.unwrap_or_else(|error| vec![Err(error); calls.len()]);
    for (call, reply) in calls.into_iter().zip(replies) {
        let _caller_gone = call.reply.send(reply);
    }
}

pub(super) fn unavailable(reason: &str) -> LimiterError {
    LimiterError::Unavailable(reason.to_owned())
}
