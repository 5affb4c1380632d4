use std::sync::Arc;

use async_trait::async_trait;

use super::{Backend, all_differ};
use crate::{Check, Decision, Limit, LimiterError};

/// A backend that routes each limit to one of two others, for example by [`Limit::is_local`].
///
/// If a call has limits in both, the second backend is asked only after the first has allowed it,
/// so put the cheaper one first.
#[derive(Debug)]
pub struct Split {
    is_in_first: fn(&Limit) -> bool,
    first: Arc<dyn Backend>,
    second: Arc<dyn Backend>,
}

impl Split {
    /// Routes the limits for which `is_in_first` returns `true` to `first`, and all others to
    /// `second`.
    #[must_use]
    pub fn new(
        is_in_first: fn(&Limit) -> bool,
        first: Arc<dyn Backend>,
        second: Arc<dyn Backend>,
    ) -> Self {
        Self {
            is_in_first,
            first,
            second,
        }
    }

    fn uses_first(&self, check: &Check<'_>) -> bool {
        (self.is_in_first)(check.limit())
    }

    fn backend_of(&self, check: &Check<'_>) -> &dyn Backend {
        if self.uses_first(check) {
            &*self.first
        } else {
            &*self.second
        }
    }

    /// Takes the first backend's tokens, and returns them if the second one denies the rest. If
    /// that fails, they count as spent.
    async fn check_both(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        let (here, there): (Vec<_>, Vec<_>) =
            checks.iter().partition(|check| self.uses_first(check));
        let mut first = self.first.check(&here).await?;
        let second = if is_allowed(&first) {
            let second = self.second.check(&there).await;
            if !second.as_ref().is_ok_and(|second| is_allowed(second)) {
                for (check, decision) in here.iter().zip(&mut first) {
                    decision.allowed = false;
                    if self.first.refund(*check).await.is_ok() {
                        decision.remaining += check.cost();
                    }
                }
            }
            second?
        } else {
            there.iter().map(Decision::not_asked).collect()
        };
        let mut first = first.into_iter();
        let mut second = second.into_iter();
        let decide = |check: &Check<'_>| {
            let decision = if self.uses_first(check) {
                first.next()
            } else {
                second.next()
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
impl Backend for Split {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let Some(first) = checks.first() else {
            return Ok(Vec::new());
        };
        let uses_first = self.uses_first(first);
        if checks
            .iter()
            .all(|check| self.uses_first(check) == uses_first)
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
