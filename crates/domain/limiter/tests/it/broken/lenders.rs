use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Uuid;
use stanchion_limiter::backend::{
    Backend, Epoch, LeaseId, LeaseRequest, LendResult, Lender, Settled,
};
use stanchion_limiter::conformance::{LENDER_CASES, LenderSubject};
use stanchion_limiter::{Check, Decision, Limit, LimiterError};

use super::rejected;
use crate::memory;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wrong {
    FillsBesideLeases,
    GrantsPart,
    GrantsAgain,
    EndsByTheClockOfTheServer,
    CreditsEndedLeases,
    ReturnsTwice,
    AcceptsAnyNumber,
    IgnoresEpochs,
    SettlesAfterwards,
    NeverEndsLeases,
}

#[derive(Debug)]
struct Broken {
    inner: Arc<dyn Lender>,
    wrong: Wrong,
    /// Tokens of each lease, and whether it was settled.
    leases: Mutex<HashMap<LeaseId, (u64, bool)>>,
    epoch: Mutex<Option<Epoch>>,
}

#[async_trait]
impl Backend for Broken {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        self.inner.check(checks).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.inner.refund(check).await
    }
}

impl Broken {
    fn leases(&self) -> MutexGuard<'_, HashMap<LeaseId, (u64, bool)>> {
        self.leases.lock().expect("no panic")
    }

    /// Takes the tokens without a lease.
    async fn take(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        let check = Check::new(request.limit, request.key, request.tokens)?;
        let decision = self.inner.check(&[check]).await?[0];
        let epoch = Epoch("only".into());
        Ok(if decision.allowed {
            LendResult::Granted { epoch, decision }
        } else {
            LendResult::Refused { decision }
        })
    }

    /// Lends the remaining tokens if they are fewer than requested.
    async fn lend_part(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        match self.inner.lend(request).await? {
            LendResult::Refused { decision } if decision.remaining > 0 => {
                let tokens = decision.remaining;
                self.inner.lend(&LeaseRequest { tokens, ..*request }).await
            }
            lent => Ok(lent),
        }
    }

    async fn settle_one(
        &self,
        limit: &Limit,
        key: &str,
        settled: &Settled,
    ) -> Result<(), LimiterError> {
        let peek = Check::new(limit, key, 0)?;
        let before = self.inner.check(&[peek]).await?[0].remaining;
        let known = self.leases().get(&settled.id).copied();
        let mut one = settled.clone();
        if self.wrong == Wrong::IgnoresEpochs {
            let epoch = self.epoch.lock().expect("no panic").clone();
            one.epoch = epoch.expect("an epoch");
        }
        self.inner.settle(limit, key, &[one]).await?;
        let after = self.inner.check(&[peek]).await?[0].remaining;
        let (lent, is_settled) = known.unwrap_or_default();
        let again = match self.wrong {
            Wrong::FillsBesideLeases => settled.unspent,
            Wrong::CreditsEndedLeases if before == after && !is_settled => settled.unspent,
            Wrong::ReturnsTwice if is_settled => settled.unspent,
            Wrong::AcceptsAnyNumber => settled.unspent - lent.min(settled.unspent),
            _ => 0,
        };
        self.leases().insert(settled.id, (lent, true));
        let again = Check::new(limit, key, again.min(limit.burst()))?;
        self.inner.refund(again).await
    }
}

#[async_trait]
impl Lender for Broken {
    async fn lend(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        let mut asked = *request;
        let lent = match self.wrong {
            Wrong::FillsBesideLeases => return self.take(request).await,
            Wrong::GrantsPart => return self.lend_part(request).await,
            Wrong::GrantsAgain => {
                let known = self.leases().len();
                asked.id = LeaseId(Uuid::from_u128(1_000 + u128::try_from(known).expect("few")));
                self.leases().insert(asked.id, (0, false));
                self.inner.lend(&asked).await
            }
            Wrong::EndsByTheClockOfTheServer => {
                // The clock of the server is fast.
                asked.lifetime /= 2;
                self.inner.lend(&asked).await
            }
            Wrong::NeverEndsLeases => {
                asked.lifetime = Duration::from_secs(60);
                self.inner.lend(&asked).await
            }
            Wrong::SettlesAfterwards => {
                asked.settled = &[];
                let lent = self.inner.lend(&asked).await;
                self.settle(request.limit, request.key, request.settled)
                    .await?;
                lent
            }
            _ => {
                self.settle(request.limit, request.key, request.settled)
                    .await?;
                asked.settled = &[];
                self.inner.lend(&asked).await
            }
        }?;
        if let LendResult::Granted { epoch, .. } = &lent {
            *self.epoch.lock().expect("no panic") = Some(epoch.clone());
            self.leases().insert(request.id, (request.tokens, false));
        }
        Ok(lent)
    }

    async fn settle(
        &self,
        limit: &Limit,
        key: &str,
        settled: &[Settled],
    ) -> Result<(), LimiterError> {
        for settled in settled {
            self.settle_one(limit, key, settled).await?;
        }
        Ok(())
    }
}

fn subject(wrong: Wrong) -> LenderSubject {
    let sound = memory::lender();
    LenderSubject {
        lender: Arc::new(Broken {
            inner: sound.lender,
            wrong,
            leases: Mutex::default(),
            epoch: Mutex::default(),
        }),
        pass: sound.pass,
    }
}

rejected! {
    LENDER_CASES, subject:
    a_bucket_that_fills_beside_leases: FillsBesideLeases by a_bucket_does_not_fill_in_place_of_lent_tokens,
    a_refund_beside_leases: FillsBesideLeases by a_refund_does_not_replace_lent_tokens,
    a_grant_of_a_part: GrantsPart by a_lease_is_granted_completely_or_not_at_all,
    a_grant_for_each_retry: GrantsAgain by a_repeated_request_gets_the_same_lease,
    an_end_by_the_clock_of_the_server: EndsByTheClockOfTheServer by a_lease_is_active_for_its_whole_lifetime,
    a_lease_that_never_ends: NeverEndsLeases by a_lease_is_active_for_its_whole_lifetime,
    a_credit_for_an_expired_lease: CreditsEndedLeases by an_expired_lease_is_never_credited,
    a_credit_for_each_settlement: ReturnsTwice by a_settlement_counts_once,
    a_credit_above_the_lent_tokens: AcceptsAnyNumber by no_more_tokens_return_than_were_lent,
    a_credit_for_another_epoch: IgnoresEpochs by a_lease_of_another_epoch_is_not_credited,
    a_settlement_after_the_grant: SettlesAfterwards by a_request_settles_before_it_lends,
}
