use async_trait::async_trait;
use stanchion_limiter::backend::{Backend, Leased};
use stanchion_limiter::{Check, Decision, Limit, LimiterError, Rate};

/// Multiplies all numbers of tokens, so that the limits of the cases are large enough for leases.
#[derive(Debug)]
pub(super) struct Scaled {
    inner: Leased,
    by: u64,
}

impl Scaled {
    pub(super) fn new(inner: Leased, by: u64) -> Self {
        Self { inner, by }
    }

    fn limit(&self, limit: &Limit) -> Limit {
        if self.by == 1 {
            return limit.clone();
        }
        let rate = Rate::new(limit.rate().tokens() * self.by, limit.rate().period());
        Limit::new(limit.name().as_str(), rate, limit.burst() * self.by)
            .expect("a limit")
            .with_initial(limit.initial())
    }

    fn decision(&self, decision: Decision) -> Decision {
        Decision {
            burst: decision.burst / self.by,
            remaining: decision.remaining / self.by,
            ..decision
        }
    }
}

#[async_trait]
impl Backend for Scaled {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let limits: Vec<_> = checks
            .iter()
            .map(|check| self.limit(check.limit()))
            .collect();
        let scaled: Result<Vec<_>, _> = checks
            .iter()
            .zip(&limits)
            .map(|(check, limit)| Check::new(limit, check.key(), check.cost() * self.by))
            .collect();
        let decisions = self.inner.check(&scaled?).await?;
        let decisions = decisions.into_iter();
        Ok(decisions.map(|decision| self.decision(decision)).collect())
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let limit = self.limit(check.limit());
        let scaled = Check::postpaid(&limit, check.key(), check.cost().saturating_mul(self.by))?;
        let scaled = scaled
            .with_id(check.id())
            .and_then(|scaled| scaled.with_former_id(check.former_id()))?;
        Ok(self.decision(self.inner.charge(scaled).await?))
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        let limit = self.limit(check.limit());
        let scaled = Check::postpaid(&limit, check.key(), check.cost().saturating_mul(self.by))?;
        self.inner
            .refund(
                scaled
                    .with_id(check.id())
                    .and_then(|scaled| scaled.with_former_id(check.former_id()))?,
            )
            .await
    }
}
