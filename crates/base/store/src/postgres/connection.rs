//! A connection that is lent to one caller. It adds timeouts, metrics and the rules of a pooler to
//! its [`Wire`](super::wire::Wire).

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use stanchion_kernel::calls::{self, CallKind};

use super::error::Cause;
use super::manager::Lease;
use super::request::{Kind, Request, Response};
use super::{Executor, PgError, Pipeline, Pool, Responses};
use crate::{delay, observe};

/// A connection without a transaction. Each statement commits on its own, so a pipeline on it must
/// either only read, or consist of a single statement.
///
/// Behind a pooler such as PgBouncer, each pipeline is wrapped in a transaction. That keeps its
/// statements on one server connection, and lets us set our timeouts for them.
pub struct Connection {
    pub(super) wire: Lease,
    pub(super) pool: Pool,
    /// The longest wait for a response.
    pub(super) timeout: Duration,
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connection").finish_non_exhaustive()
    }
}

impl Connection {
    /// Whether the server has sent a warning during the last pipeline.
    pub(crate) fn has_warned(&self) -> bool {
        self.wire.has_warned()
    }

    /// Waits for the rest of a pipeline that has failed, or whose future was dropped.
    pub(super) async fn drain(&mut self) -> Result<(), PgError> {
        tokio::time::timeout(self.timeout, self.wire.drain())
            .await
            .map_err(|_| self.wire.close(PgError::timed_out()).unsent())
    }

    /// Sends requests on a drained connection, and reads their responses up to the first error.
    /// They are queued by the first poll.
    pub(super) async fn exchange(
        &mut self,
        requests: &[Arc<Request>],
    ) -> Result<Vec<Response>, PgError> {
        let clock = self.pool.clock().clone();
        let mut responses = Vec::with_capacity(requests.len());
        let mut started = clock.monotonic();
        let begins = requests
            .first()
            .is_some_and(|first| first.kind == Kind::Begin);
        if begins && self.pool.is_pooled() {
            let begun = self.reach_server(requests).await?;
            if begun.is_read_only {
                self.pool.manager().count_read_only_use();
            }
            responses.push(begun);
            observe::pool_wait("postgres", clock.monotonic().saturating_sub(started));
            started = clock.monotonic();
        } else {
            self.wire.enqueue(requests)?;
        }
        // An unnamed statement, such as `BEGIN`, counts toward the next named one.
        for group in requests[responses.len()..].split_inclusive(|request| request.name.is_some()) {
            let Some(name) = group.last().and_then(|request| request.name) else {
                self.receive(group, &mut responses).await?;
                continue;
            };
            let _call = calls::begin(CallKind::Statement, name);
            delay::wait(name).await;
            let received = self.receive(group, &mut responses).await;
            let now = clock.monotonic();
            observe::statement(name, now.saturating_sub(started), received.is_ok());
            started = now;
            received?;
        }
        Ok(responses)
    }

    async fn receive(
        &mut self,
        requests: &[Arc<Request>],
        responses: &mut Vec<Response>,
    ) -> Result<(), PgError> {
        for request in requests {
            let is_commit = request.kind == Kind::Commit && self.pool.is_for_writes;
            let _call = is_commit.then(|| calls::begin(CallKind::Statement, "commit"));
            match tokio::time::timeout(self.timeout, self.wire.receive()).await {
                Ok(response) => responses.push(response?),
                Err(_) => return Err(self.wire.close(PgError::timed_out())),
            }
        }
        Ok(())
    }

    /// Sends requests through a pooler, and waits for their `BEGIN`. A pooler accepts clients
    /// without having a server for them, so this is the real wait for a connection.
    async fn reach_server(&mut self, requests: &[Arc<Request>]) -> Result<Response, PgError> {
        let mut cause = Cause::Other;
        let begin = async {
            self.wire.enqueue(requests)?;
            cause = Cause::Lost;
            let response = tokio::time::timeout(self.timeout, self.wire.receive()).await;
            response.map_err(|_| PgError::timed_out())?
        };
        let begun = self.pool.wait(Box::pin(begin), true).await;
        begun.map_err(|failure| self.wire.close(PgError { cause, ..failure }))
    }

    /// Sends `BEGIN` alone.
    pub(super) async fn begin(&mut self) -> Result<(), PgError> {
        let begin = [self.pool.begin_request()];
        self.exchange(&begin).await.map_err(PgError::unsent)?;
        Ok(())
    }

    async fn send_once(&mut self, pipeline: &Pipeline) -> Result<Vec<Response>, PgError> {
        self.drain().await?;
        if pipeline.is_empty() || !self.pool.is_pooled() {
            return self.exchange(&pipeline.0).await;
        }
        let mut requests = Vec::new();
        if self.pool.is_for_writes {
            self.begin().await?;
        } else {
            requests.push(self.pool.begin_request());
        }
        let own = requests.len()..requests.len() + pipeline.0.len();
        requests.extend_from_slice(&pipeline.0);
        requests.extend_from_slice(self.pool.commit_requests());
        Ok(self.exchange(&requests).await?.drain(own).collect())
    }
}

impl Executor for Connection {
    fn send(&mut self, pipeline: Pipeline) -> BoxFuture<'_, Result<Responses, PgError>> {
        Box::pin(async move {
            let responses = match self.send_once(&pipeline).await {
                // The statement has not run, and the connection no longer uses its prepared ones.
                Err(failure) if failure.cause == Cause::OutdatedStatement => {
                    self.send_once(&pipeline).await
                }
                responses => responses,
            };
            responses.map(Responses)
        })
    }
}
