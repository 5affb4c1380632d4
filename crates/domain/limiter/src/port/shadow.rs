use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::Backend;
use crate::observe;
use crate::{Ask, Decision, LimiterError};

/// Implements shadow mode: limits in this mode are checked and counted, but never deny a call.
///
/// Limits in shadow mode are checked one by one after all other limits have allowed the call. They therefore do not affect the
/// other limits.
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

    async fn check_in_shadow(&self, ask: &Ask<'_>) -> Decision {
        match self.inner.check(std::slice::from_ref(ask)).await {
            Ok(decisions) => decisions
                .first()
                .map_or_else(|| unknown(ask), |decision| shown(ask, *decision)),
            // A limit in shadow mode must not fail a call either.
            Err(error) => {
                tracing::debug!(limit = %ask.limit().name(), %error, "a limit in shadow mode cannot be checked");
                unknown(ask)
            }
        }
    }
}

/// Counts a denial and turns it into an allowed decision.
fn shown(ask: &Ask<'_>, decision: Decision) -> Decision {
    if !decision.allowed {
        observe::shadow_denial(ask.limit().name());
    }
    Decision {
        allowed: true,
        retry_after: Duration::ZERO,
        ..decision
    }
}

/// Applies the mode of a limit to the answer of the backend.
fn in_mode(
    ask: &Ask<'_>,
    answer: Result<Decision, LimiterError>,
) -> Result<Decision, LimiterError> {
    match answer {
        Ok(decision) if ask.limit().is_shadow() => Ok(shown(ask, decision)),
        Err(_) if ask.limit().is_shadow() => Ok(unknown(ask)),
        answer => answer,
    }
}

fn unknown(ask: &Ask<'_>) -> Decision {
    Decision {
        allowed: true,
        ..Decision::not_asked(ask)
    }
}

#[async_trait]
impl Backend for Shadow {
    async fn check(&self, asks: &[Ask<'_>]) -> Result<Vec<Decision>, LimiterError> {
        if !asks.iter().any(|ask| ask.limit().is_shadow()) {
            return self.inner.check(asks).await;
        }
        super::all_differ(asks)?;
        let strict = asks.iter().filter(|ask| !ask.limit().is_shadow());
        let strict: Vec<_> = strict.copied().collect();
        let decided = if strict.is_empty() {
            Vec::new()
        } else {
            self.inner.check(&strict).await?
        };
        let allowed = decided.iter().all(|decision| decision.allowed);
        let mut decided = decided.into_iter();
        let mut decisions = Vec::with_capacity(asks.len());
        for ask in asks {
            let decision = match ask.limit().is_shadow() {
                false => decided.next().unwrap_or_else(|| unknown(ask)),
                true if allowed => self.check_in_shadow(ask).await,
                true => unknown(ask),
            };
            decisions.push(Decision {
                allowed,
                ..decision
            });
        }
        Ok(decisions)
    }

    fn check_now(&self, ask: &Ask<'_>) -> Option<Result<Decision, LimiterError>> {
        Some(in_mode(ask, self.inner.check_now(ask)?))
    }

    async fn charge(&self, ask: Ask<'_>) -> Result<Decision, LimiterError> {
        in_mode(&ask, self.inner.charge(ask).await)
    }

    async fn refund(&self, ask: Ask<'_>) -> Result<(), LimiterError> {
        self.inner.refund(ask).await
    }
}
