use std::time::Duration;

use super::subject::{Subject, check, slow};
use crate::backend::Backend;
use crate::{Check, Decision, Limit, MAX_FILL};

async fn charge(backend: &dyn Backend, limit: &Limit, cost: u64) -> Decision {
    let check = Check::postpaid(limit, "a", cost).expect("a check");
    backend.charge(check).await.expect("a result")
}

pub(super) async fn a_postpaid_cost_is_taken_below_zero(subject: Subject) {
    let limit = slow("postpaid", 10);
    for (cost, allowed) in [(0, true), (9, true), (21, true), (0, false), (10, false)] {
        let charged = charge(&*subject.backend, &limit, cost).await;
        assert_eq!(
            (charged.allowed, charged.is_violated()),
            (allowed, !allowed),
            "{cost}"
        );
    }
    subject.synchronize().await;
    let denied = charge(&*subject.other, &limit, 0).await;
    assert!(!denied.allowed && denied.bound >= 30, "{denied:?}");
    assert!(
        (1_740..=1_860).contains(&denied.retry_after.as_secs()),
        "{denied:?}"
    );
    assert!(!check(&*subject.other, &limit, "a", 1).await.allowed);
    assert!(
        check(&*subject.other, &limit, "a", 0).await.allowed,
        "a read"
    );
    let faster =
        Limit::new("postpaid", crate::Rate::new(1, Duration::from_secs(30)), 10).expect("a limit");
    let changed = charge(&*subject.other, &faster, 0).await;
    assert!(
        (870..=930).contains(&changed.retry_after.as_secs()),
        "{changed:?}"
    );
}

pub(super) async fn a_debt_is_bounded(subject: Subject) {
    let limit = slow("debts", 10);
    for allowed in [true, false] {
        let charged = charge(&*subject.backend, &limit, u64::MAX).await;
        assert_eq!(charged.allowed, allowed);
        assert!(
            charged.reset_after < MAX_FILL + Duration::from_hours(24),
            "{charged:?}"
        );
    }
}
