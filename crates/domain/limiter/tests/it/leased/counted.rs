use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_limiter::backend::{Backend, LeaseRequest, LendResult, Lender, Memory, Settled};
use stanchion_limiter::{Check, Decision, Limit, LimiterError};
use tokio::sync::Barrier;

/// A store that counts its calls, responds asynchronously, and can lose responses.
#[derive(Debug)]
pub(super) struct Counted {
    inner: Memory,
    calls: AtomicU64,
    granted: AtomicU64,
    lose: AtomicU64,
    gather: OnceLock<Barrier>,
    is_silent: AtomicBool,
}

impl Counted {
    pub(super) fn new(inner: Memory) -> Self {
        Self {
            inner,
            calls: AtomicU64::new(0),
            granted: AtomicU64::new(0),
            lose: AtomicU64::new(0),
            gather: OnceLock::new(),
            is_silent: AtomicBool::new(false),
        }
    }

    /// Number of calls.
    pub(super) fn calls(&self) -> u64 {
        self.calls.load(Ordering::SeqCst)
    }

    /// Number of granted leases.
    pub(super) fn granted(&self) -> u64 {
        self.granted.load(Ordering::SeqCst)
    }

    /// Loses the next responses to lease requests and settlements.
    pub(super) fn lose(&self, responses: u64) {
        self.lose.store(responses, Ordering::SeqCst);
    }

    /// Responds to checks only together with others, until `calls` of them have arrived.
    pub(super) fn gather(&self, calls: usize) {
        self.gather.set(Barrier::new(calls)).expect("called once");
    }

    /// Lets requests for leases fail after a second without a response.
    pub(super) fn fall_silent(&self) {
        self.is_silent.store(true, Ordering::SeqCst);
    }

    /// Remaining tokens of a bucket.
    pub(super) async fn left(&self, limit: &Limit, key: &str) -> u64 {
        crate::calls::left(&self.inner, limit, key).await
    }

    async fn called(&self) {
        self.calls.fetch_add(1, Ordering::SeqCst);
        tokio::task::yield_now().await;
    }

    fn respond<T>(&self, response: Result<T, LimiterError>) -> Result<T, LimiterError> {
        let one_less = |lose: u64| lose.checked_sub(1);
        let lost = self
            .lose
            .fetch_update(Ordering::SeqCst, Ordering::SeqCst, one_less);
        match lost {
            Ok(_) => Err(LimiterError::Unavailable("lost".to_owned())),
            Err(_) => response,
        }
    }
}

#[async_trait]
impl Backend for Counted {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        self.called().await;
        if let Some(others) = self.gather.get() {
            others.wait().await;
        }
        self.inner.check(checks).await
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        self.called().await;
        self.inner.charge(check).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.called().await;
        self.inner.refund(check).await
    }
}

#[async_trait]
impl Lender for Counted {
    async fn lend(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        self.called().await;
        if self.is_silent.load(Ordering::SeqCst) {
            let response = std::future::pending();
            let response = tokio::time::timeout(Duration::from_secs(1), response).await;
            return response.map_err(|_| LimiterError::Unavailable("silent".to_owned()));
        }
        let lent = self.inner.lend(request).await;
        if matches!(lent, Ok(LendResult::Granted { .. })) {
            self.granted.fetch_add(1, Ordering::SeqCst);
        }
        self.respond(lent)
    }

    async fn settle(
        &self,
        limit: &Limit,
        key: &str,
        settled: &[Settled],
    ) -> Result<(), LimiterError> {
        self.called().await;
        let done = self.inner.settle(limit, key, settled).await;
        self.respond(done)
    }
}
