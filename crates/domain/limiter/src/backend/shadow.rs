use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::Backend;
use crate::observe;
use crate::{Check, Decision, LimiterError};

/// A wrapper for shadow mode, which lets you try out a limit: it is checked and counted, but never
/// denies a call.
///
/// Limits in shadow mode are checked one by one, after all other limits have allowed the call, so
/// they cannot affect those limits.
#[derive(Debug)]
pub struct Shadow {
    inner: Arc<dyn Backend>,
}

impl Shadow {
    /// Adds shadow mode to a backend.
    #[must_use]
    pub fn new(inner: Arc<dyn Backend>) -> Self {
        Self { inner }
    }

    async fn check_in_shadow(&self, check: &Check<'_>) -> Decision {
        match self.inner.check(std::slice::from_ref(check)).await {
            Ok(decisions) => decisions
                .first()
                .map_or_else(|| unknown(check), |decision| shown(check, *decision)),
            // A limit in shadow mode must not fail a call either.
            Err(error) => {
                tracing::debug!(limit = %check.limit().name(), %error, "a limit in shadow mode cannot be checked");
                unknown(check)
            }
        }
    }
}

/// Counts a denial and turns it into an allowed decision.
fn shown(check: &Check<'_>, decision: Decision) -> Decision {
    if !decision.allowed {
        observe::shadow_denial(check.limit().name());
    }
    Decision {
        allowed: true,
        retry_after: Duration::ZERO,
        is_shadow_denial: !decision.allowed,
        ..decision
    }
}

/// Applies the mode of a limit to the decision of the backend.
fn in_mode(
    check: &Check<'_>,
    response: Result<Decision, LimiterError>,
) -> Result<Decision, LimiterError> {
    match response {
        Ok(decision) if check.limit().is_shadow() => Ok(shown(check, decision)),
        Err(_) if check.limit().is_shadow() => Ok(unknown(check)),
        response => response,
    }
}

fn unknown(check: &Check<'_>) -> Decision {
    Decision {
        allowed: true,
        ..Decision::not_asked(check)
    }
}

#[async_trait]
impl Backend for Shadow {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        if !checks.iter().any(|check| check.limit().is_shadow()) {
            return self.inner.check(checks).await;
        }
        super::all_differ(checks)?;
        let strict = checks.iter().filter(|check| !check.limit().is_shadow());
        let strict: Vec<_> = strict.copied().collect();
        let decided = if strict.is_empty() {
            Vec::new()
        } else {
            self.inner.check(&strict).await?
        };
        let allowed = decided.iter().all(|decision| decision.allowed);
        let mut decided = decided.into_iter();
        let mut decisions = Vec::with_capacity(checks.len());
        for check in checks {
            let decision = if !check.limit().is_shadow() {
                decided.next().unwrap_or_else(|| unknown(check))
            } else if allowed {
                self.check_in_shadow(check).await
            } else {
                unknown(check)
            };
            decisions.push(Decision {
                allowed,
                ..decision
            });
        }
        Ok(decisions)
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        Some(in_mode(check, self.inner.check_now(check)?))
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        in_mode(&check, self.inner.charge(check).await)
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.inner.refund(check).await
    }
}
