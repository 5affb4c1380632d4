//! Cases for lenders.

pub(super) mod ends;
pub(super) mod grants;
pub(super) mod returns;
pub(super) mod room;

use std::time::Duration;

use stanchion_kernel::Uuid;

use crate::backend::{Epoch, LeaseId, LeaseRequest, LendResult, Lender, Settled};
use crate::{Check, Limit, LimiterError};

/// Longer than any case.
const LONG: Duration = Duration::from_secs(60);

async fn request(
    lender: &dyn Lender,
    limit: &Limit,
    id: u128,
    tokens: u64,
    lifetime: Duration,
    settled: &[Settled],
) -> Result<LendResult, LimiterError> {
    let request = LeaseRequest {
        limit,
        key: "k",
        id: LeaseId(Uuid::from_u128(id)),
        tokens,
        lifetime,
        settled,
    };
    lender.lend(&request).await
}

/// Requests a lease, and returns its epoch if it was granted.
async fn lend(
    lender: &dyn Lender,
    limit: &Limit,
    id: u128,
    tokens: u64,
    lifetime: Duration,
) -> Option<Epoch> {
    match request(lender, limit, id, tokens, lifetime, &[]).await {
        Ok(LendResult::Granted { epoch, decision }) => {
            assert!(decision.allowed && !decision.is_violated(), "{decision:?}");
            Some(epoch)
        }
        Ok(LendResult::Refused { decision }) => {
            assert!(!decision.allowed && decision.is_violated(), "{decision:?}");
            None
        }
        Err(error) => panic!("no result: {error}"),
    }
}

fn settled(id: u128, epoch: &Epoch, unspent: u64) -> Settled {
    Settled {
        id: LeaseId(Uuid::from_u128(id)),
        epoch: epoch.clone(),
        unspent,
    }
}

async fn settle(lender: &dyn Lender, limit: &Limit, settled: Settled) {
    let response = lender.settle(limit, "k", &[settled]).await;
    response.expect("settled");
}

/// Tokens in the bucket.
async fn left(lender: &dyn Lender, limit: &Limit) -> u64 {
    super::subject::check(lender, limit, "k", 0).await.remaining
}

async fn refund(lender: &dyn Lender, limit: &Limit, tokens: u64) {
    let check = Check::new(limit, "k", tokens).expect("a check");
    lender.refund(check).await.expect("refunded");
}
