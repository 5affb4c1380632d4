use std::fmt;

use async_trait::async_trait;

use super::{Backend, LeaseRequest, LendResult, Lender, Settled, all_differ};
use crate::operation::{Operation, Response, bucket_of, bucket_with_marker, check_of};
use crate::{Check, Decision, Limit, LimiterError};

/// Shared storage for buckets that performs each [`Operation`] atomically. Implementing this trait
/// also provides [`Backend`] and [`Lender`].
#[async_trait]
pub trait BucketStore: Send + Sync + fmt::Debug {
    /// Performs an operation.
    ///
    /// # Errors
    /// [`LimiterError::Unavailable`] when the store cannot be reached. Any tokens that the
    /// operation may have taken count as spent.
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError>;
}

#[async_trait]
impl<S: BucketStore> Backend for S {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        let response = self.perform(check_of(checks)).await?;
        let limits: Vec<_> = checks.iter().map(Check::limit).collect();
        let mut decisions = response.decisions(&limits, |_| 0)?;
        for (check, decision) in checks.iter().zip(&mut decisions) {
            decision.has_receipt =
                decision.allowed && check.cost() > 0 && check.receipt().is_some();
        }
        Ok(decisions)
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let bucket = bucket_with_marker(&check);
        let response = self
            .perform(Operation::Charge(bucket, check.cost()))
            .await?;
        Ok(response.decisions(&[check.limit()], |_| 0)?[0])
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        let bucket = bucket_with_marker(&check);
        let refund = Operation::Refund(bucket, check.cost());
        if self.perform(refund).await?.granted {
            Ok(())
        } else {
            Err(LimiterError::InvalidReceipt)
        }
    }
}

#[async_trait]
impl<S: BucketStore> Lender for S {
    async fn lend(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        let bucket = bucket_of(request.limit, request.key);
        let lend = Operation::lend(bucket, request, self.drift())?;
        self.perform(lend).await?.lent(request.limit, 0)
    }

    async fn settle(
        &self,
        limit: &Limit,
        key: &str,
        settled: &[Settled],
    ) -> Result<(), LimiterError> {
        let settle = Operation::settle(bucket_of(limit, key), settled)?;
        self.perform(settle).await.map(drop)
    }
}
