use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use stanchion_limiter::backend::Backend;
use stanchion_limiter::conformance::{CASES, Subject};
use stanchion_limiter::{Check, Decision, LimiterError};

use super::rejected;
use crate::memory;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wrong {
    CheckThenDebit,
    DebitsBeforeItDenies,
    PeekTakes,
    OneBucketForAllKeys,
    StartsFull,
    RefundsBeyondTheBurst,
    RetryAfterTooShort,
    AcceptsDuplicateBuckets,
}

#[derive(Debug)]
struct Broken {
    inner: Arc<dyn Backend>,
    wrong: Wrong,
    /// Returned tokens by key.
    refunded: Mutex<HashMap<String, u64>>,
}

impl Broken {
    async fn one_by_one(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let mut decisions = Vec::new();
        for check in checks {
            decisions.extend(self.inner.check(std::slice::from_ref(check)).await?);
        }
        let allowed = decisions.iter().all(|decision| decision.allowed);
        for decision in &mut decisions {
            decision.allowed = allowed;
        }
        Ok(decisions)
    }

    async fn check_then_debit(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let peeks: Result<Vec<_>, _> = checks
            .iter()
            .map(|check| Check::new(check.limit(), check.key(), 0))
            .collect();
        let mut seen = self.inner.check(&peeks?).await?;
        tokio::task::yield_now().await;
        let enough = |(check, seen): (&Check<'_>, &Decision)| seen.remaining >= check.cost();
        if !checks.iter().zip(&seen).all(enough) {
            return self.inner.check(checks).await;
        }
        self.inner.check(checks).await?;
        for (check, seen) in checks.iter().zip(&mut seen) {
            seen.remaining -= check.cost();
        }
        Ok(seen)
    }
}

#[async_trait]
impl Backend for Broken {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        match self.wrong {
            Wrong::CheckThenDebit => self.check_then_debit(checks).await,
            Wrong::DebitsBeforeItDenies => self.one_by_one(checks).await,
            Wrong::AcceptsDuplicateBuckets if checks.len() > 1 => {
                let mut decisions = self.inner.check(&checks[..1]).await?;
                decisions.extend(self.inner.check(&checks[1..]).await?);
                Ok(decisions)
            }
            Wrong::PeekTakes => self.inner.check(&changed(checks, None, 1)?).await,
            Wrong::OneBucketForAllKeys => self.inner.check(&changed(checks, Some("all"), 0)?).await,
            Wrong::RetryAfterTooShort => {
                let mut decisions = self.inner.check(checks).await?;
                for decision in &mut decisions {
                    decision.retry_after /= 2;
                }
                Ok(decisions)
            }
            Wrong::RefundsBeyondTheBurst => {
                let mut decisions = self.inner.check(checks).await?;
                let mut refunded = self.refunded.lock().expect("no panic");
                for (check, decision) in checks.iter().zip(&mut decisions) {
                    let refunded = refunded.entry(check.key().to_owned()).or_default();
                    if !decision.allowed && *refunded >= check.cost() {
                        *refunded -= check.cost();
                        decision.allowed = true;
                    }
                }
                Ok(decisions)
            }
            Wrong::StartsFull | Wrong::AcceptsDuplicateBuckets => self.inner.check(checks).await,
        }
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        {
            let mut refunded = self.refunded.lock().expect("no panic");
            *refunded.entry(check.key().to_owned()).or_default() += check.cost();
        }
        self.inner.refund(check).await
    }
}

/// The checks with another key, and with a cost of at least `least`.
fn changed<'a>(
    checks: &[Check<'a>],
    key: Option<&'a str>,
    least: u64,
) -> Result<Vec<Check<'a>>, LimiterError> {
    let change = |check: &Check<'a>| {
        let cost = check.cost().max(least);
        Check::new(check.limit(), key.unwrap_or(check.key()), cost)
    };
    checks.iter().map(change).collect()
}

fn subject(wrong: Wrong) -> Subject {
    let sound = memory::subject();
    let broken = |inner: &Arc<dyn Backend>| -> Arc<dyn Backend> {
        Arc::new(Broken {
            inner: Arc::clone(inner),
            wrong,
            refunded: Mutex::default(),
        })
    };
    let newborn = if wrong == Wrong::StartsFull {
        &memory::subject().backend
    } else {
        &sound.newborn
    };
    Subject {
        backend: broken(&sound.backend),
        other: broken(&sound.other),
        newborn: broken(newborn),
        pass: Arc::clone(&sound.pass),
        clock: sound.clock.clone(),
        sharing: sound.sharing.clone(),
    }
}

rejected! {
    CASES, subject:
    check_then_debit: CheckThenDebit by concurrent_calls_on_two_servers_get_no_more_than_the_burst,
    a_denial_that_debits: DebitsBeforeItDenies by several_limits_take_all_tokens_or_none,
    a_peek_that_takes: PeekTakes by a_cost_of_zero_takes_nothing,
    one_bucket_for_all_keys: OneBucketForAllKeys by keys_and_limits_have_buckets_of_their_own,
    a_start_with_full_buckets: StartsFull by a_restart_does_not_grant_the_burst_again,
    a_refund_beyond_the_burst: RefundsBeyondTheBurst by refunded_tokens_are_available_up_to_the_burst,
    a_too_short_time_to_wait: RetryAfterTooShort by a_call_after_retry_after_is_allowed,
    a_duplicate_bucket: AcceptsDuplicateBuckets by a_call_with_a_duplicate_bucket_is_rejected,
}
