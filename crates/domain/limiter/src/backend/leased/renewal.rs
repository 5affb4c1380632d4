use std::sync::Arc;

use super::keys::LeasedKey;
use super::{Inner, Obtained, only, wait};
use crate::backend::{LeaseId, LeaseRequest, LendResult, Settled};
use crate::lease::{Order, Step, TakeResult, micros};
use crate::{Check, Decision, LimiterError, observe};

/// Attempts to cover a cost by leases before the store checks it. Other calls may use up a new
/// lease first.
const ATTEMPTS: usize = 4;

/// Requests to the store.
impl Inner {
    pub(super) fn now_us(&self) -> u64 {
        micros(self.clock.boot())
    }

    /// Starts the next lease when the current one cannot cover a cost; `false` when there is none.
    pub(super) fn start_next(&self, key: &LeasedKey, check: &Check<'_>) -> bool {
        let now_us = self.now_us();
        key.manage(|manager, leased| {
            // Another call may have started it already.
            leased.left() >= check.cost() || manager.start_next(leased, &self.terms, now_us)
        })
    }

    /// A denial that needs no request.
    pub(super) fn known_denial(&self, key: &LeasedKey, check: &Check<'_>) -> Option<Decision> {
        let now_us = self.now_us();
        let shape = check.limit().shape();
        let step =
            key.manage(|manager, leased| manager.known_denial(leased, shape, check.cost(), now_us));
        match step? {
            Step::Denied {
                remaining,
                retry_after,
            } => Some(key.denial(check, remaining, retry_after)),
            _ => None,
        }
    }

    /// Takes tokens from a lease, and renews it if necessary. The caller holds the key's `turn`.
    pub(super) async fn obtain(
        &self,
        key: &LeasedKey,
        check: &Check<'_>,
    ) -> Result<Obtained, LimiterError> {
        for _ in 0..ATTEMPTS {
            let taken = key.leased.take(check.cost(), || self.now_us());
            if let TakeResult::Taken { ticket, left, .. } = taken {
                return Ok(Obtained::Taken { ticket, left });
            }
            let now_us = self.now_us();
            let id = LeaseId(self.ids.next());
            let step = key.manage(|manager, leased| {
                manager.step(leased, &self.terms, check.limit(), check.cost(), now_us, id)
            });
            match step {
                Step::Take => {}
                Step::Central => break,
                Step::Lend(order) => {
                    // After an error, the leases that this request would settle expire.
                    let _permit = wait(self.renewals.acquire()).await?;
                    self.request(key, order, check.cost()).await?;
                }
                Step::Denied {
                    remaining,
                    retry_after,
                } => return Ok(Obtained::Denied(key.denial(check, remaining, retry_after))),
            }
        }
        Ok(Obtained::Unleased)
    }

    /// Requests a lease.
    pub(super) async fn request(
        &self,
        key: &LeasedKey,
        order: Order,
        cost: u64,
    ) -> Result<(), LimiterError> {
        let asked = self
            .lender
            .lend(&LeaseRequest {
                limit: &key.limit,
                key: &key.key,
                id: order.id,
                tokens: order.tokens,
                lifetime: self.terms.lifetime,
                settled: &order.settled,
            })
            .await;
        let now_us = self.now_us();
        if asked.is_ok() {
            count_settled(&order.settled);
        }
        match asked {
            Ok(LendResult::Granted { epoch, decision }) => {
                observe::lend("granted");
                key.answered(&decision);
                let drift = self.lender.drift();
                key.manage(|manager, leased| {
                    manager.granted(leased, &self.terms, drift, &order, epoch, now_us);
                });
            }
            Ok(LendResult::Refused { decision }) => {
                observe::lend("refused");
                key.answered(&decision);
                key.manage(|manager, _| {
                    manager.refused(
                        &self.terms,
                        &key.limit,
                        cost,
                        order.tokens,
                        &decision,
                        now_us,
                    );
                });
            }
            Err(error) => {
                observe::lend("failed");
                key.manage(|manager, _| manager.retry_settling(&self.terms, order.settled, now_us));
                return Err(error);
            }
        }
        Ok(())
    }

    /// Like [`Inner::withdraw`], but a key that is still in use gets a new lease in the same call,
    /// so that its next check need not wait for the store. A negligible lease is left to expire.
    pub(super) async fn replace(&self, key: &LeasedKey) -> Result<(), LimiterError> {
        let now_us = self.now_us();
        let id = LeaseId(self.ids.next());
        let order = key.manage(|manager, leased| {
            manager.order_replacement(leased, &self.terms, &key.limit, now_us, id)
        });
        match order {
            Some(order) => self.request(key, order, 0).await,
            None if key.manage(|manager, _| manager.can_abandon(&self.terms, &key.limit)) => Ok(()),
            None => self.withdraw(key).await,
        }
    }

    /// Returns all leases of a key. The caller holds the key's `turn`.
    pub(super) async fn withdraw(&self, key: &LeasedKey) -> Result<(), LimiterError> {
        let now_us = self.now_us();
        let settled = key.manage(|manager, leased| manager.withdraw(leased, &self.terms, now_us));
        if settled.is_empty() {
            return Ok(());
        }
        let asked = self.lender.settle(&key.limit, &key.key, &settled).await;
        match &asked {
            Ok(()) => count_settled(&settled),
            Err(_) => {
                key.manage(|manager, _| manager.retry_settling(&self.terms, settled, now_us));
            }
        }
        asked
    }

    /// Lets the store decide a check.
    pub(super) async fn check_in_store(
        &self,
        key: Option<&LeasedKey>,
        check: &Check<'_>,
    ) -> Result<Decision, LimiterError> {
        observe::checks("store", 1);
        let asked = match self.lender.check_now(check) {
            Some(response) => response?,
            None => only(self.lender.check(std::slice::from_ref(check)).await?)?,
        };
        if let Some(key) = key {
            self.decided(key, check, &asked);
        }
        Ok(asked)
    }

    /// Handles the store's decision on a check.
    pub(super) fn decided(&self, key: &LeasedKey, check: &Check<'_>, said: &Decision) {
        let now_us = self.now_us();
        key.answered(said);
        key.manage(|manager, _| {
            if said.allowed {
                manager.admitted(&self.terms, check.cost(), now_us);
            } else if said.is_violated() {
                manager.refused(
                    &self.terms,
                    check.limit(),
                    check.cost(),
                    check.cost(),
                    said,
                    now_us,
                );
            }
        });
    }

    /// Remaining tokens, including the unspent leases of this server. Leases of other servers count
    /// as spent.
    pub(super) async fn peek(&self, check: &Check<'_>) -> Result<Decision, LimiterError> {
        let Some(key) = self.keys.find(check, Arc::clone) else {
            return self.check_in_store(None, check).await;
        };
        let _turn = wait(key.turn.lock()).await?;
        let mut said = self.check_in_store(None, check).await?;
        key.answered(&said);
        let now_us = self.now_us();
        let unspent = key.manage(|manager, leased| manager.unspent(leased, now_us));
        said.remaining = said.remaining.saturating_add(unspent).min(said.burst);
        Ok(said)
    }
}

fn count_settled(settled: &[Settled]) {
    if !settled.is_empty() {
        let unspent = settled.iter().map(|settled| settled.unspent).sum();
        observe::settled(settled.len(), unspent);
    }
}
