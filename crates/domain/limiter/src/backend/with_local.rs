use std::sync::Arc;

use async_trait::async_trait;

use super::{Backend, all_differ};
use crate::{Check, Decision, LimiterError};

/// Keeps the buckets of local limits in this server, and all others in a shared backend; see
/// [`Limit::is_local`](crate::Limit::is_local).
#[derive(Debug)]
pub struct WithLocal {
    local: Arc<dyn Backend>,
    shared: Arc<dyn Backend>,
}

impl WithLocal {
    /// Joins two backends.
    #[must_use]
    pub fn new(local: Arc<dyn Backend>, shared: Arc<dyn Backend>) -> Self {
        Self { local, shared }
    }

    fn backend_of(&self, check: &Check<'_>) -> &dyn Backend {
        if check.limit().is_local() {
            &*self.local
        } else {
            &*self.shared
        }
    }

    /// Takes the local tokens first, and returns them if the shared backend denies the rest.
    async fn check_both(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        let (here, there): (Vec<_>, Vec<_>) =
            checks.iter().partition(|check| check.limit().is_local());
        let mut local = self.local.check(&here).await?;
        let shared = if is_allowed(&local) {
            let shared = self.shared.check(&there).await;
            if !shared.as_ref().is_ok_and(|shared| is_allowed(shared)) {
                for (check, decision) in here.iter().zip(&mut local) {
                    self.local.refund(*check).await?;
                    decision.allowed = false;
                    decision.remaining += check.cost();
                }
            }
            shared?
        } else {
            there.iter().map(Decision::not_asked).collect()
        };
        let mut local = local.into_iter();
        let mut shared = shared.into_iter();
        let decide = |check: &Check<'_>| {
            let decision = if check.limit().is_local() {
                local.next()
            } else {
                shared.next()
            };
            decision.unwrap_or_else(|| Decision::not_asked(check))
        };
        Ok(checks.iter().map(decide).collect())
    }
}

fn is_allowed(decisions: &[Decision]) -> bool {
    decisions.iter().all(|decision| decision.allowed)
}

#[async_trait]
impl Backend for WithLocal {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let Some(first) = checks.first() else {
            return Ok(Vec::new());
        };
        let is_local = first.limit().is_local();
        if checks
            .iter()
            .all(|check| check.limit().is_local() == is_local)
        {
            return self.backend_of(first).check(checks).await;
        }
        self.check_both(checks).await
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        self.backend_of(&check).charge(check).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.backend_of(&check).refund(check).await
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        self.backend_of(check).check_now(check)
    }
}
