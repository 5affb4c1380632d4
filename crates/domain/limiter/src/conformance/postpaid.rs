use std::time::Duration;

use super::subject::{Sharing, Subject, check, slow};
use crate::backend::Backend;
use crate::{Check, Decision, Limit, LimiterError, MAX_DEBT};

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
        assert!(charged.reset_after < 2 * MAX_DEBT, "{charged:?}");
    }
}

pub(super) async fn a_refund_pays_a_debt_and_a_reset_fills_the_bucket(subject: Subject) {
    let limit = slow("forgiven", 10);
    charge(&*subject.backend, &limit, 40).await;
    let refund = Check::postpaid(&limit, "a", 33);
    let reset = Check::reset(&limit, "a");
    for (returned, remaining) in [(refund, 3), (reset, 10)] {
        subject.synchronize().await;
        let returned = subject.other.refund(returned.expect("a check"));
        returned.await.expect("a result");
        subject.synchronize().await;
        let found = charge(&*subject.backend, &limit, 0).await;
        assert_eq!((found.remaining, found.debt), (remaining, 0));
    }
    let reset = Check::reset(&limit, "a").expect("a check");
    subject.newborn.refund(reset).await.expect("a result");
    (subject.pass)(Duration::from_secs(1)).await;
    let found = charge(&*subject.newborn, &limit, 0).await;
    assert_eq!(found.remaining, 10, "after a loss");
}

pub(super) async fn a_cost_with_an_id_is_applied_once(subject: Subject) {
    let limit = slow("retried", 10);
    let costing = |cost, id| {
        let check = Check::postpaid(&limit, "a", cost).and_then(|check| check.with_id(Some(id)));
        check.expect("a check")
    };
    if let Sharing::Late { .. } = subject.sharing {
        let refused = subject.backend.charge(costing(3, "first")).await;
        return assert_eq!(refused, Err(LimiterError::IdsUnsupported));
    }
    for (id, remaining) in [("first", 7), ("second", 4), ("first", 4)] {
        let attempts =
            [&subject.backend, &subject.other].map(|backend| backend.charge(costing(3, id)));
        for charged in futures_util::future::join_all(attempts).await {
            assert_eq!(charged.expect("a result").remaining, remaining, "{id}");
        }
    }
    for backend in [&subject.backend, &subject.other] {
        backend.refund(costing(2, "third")).await.expect("a result");
        assert_eq!(charge(&**backend, &limit, 0).await.remaining, 6);
    }
    for (id, former_id, remaining) in [
        ("renamed", "first", 6),
        ("fourth", "unknown", 5),
        ("fourth", "unknown", 5),
        ("fifth", "unknown", 4),
    ] {
        let check = costing(1, id).with_former_id(Some(former_id));
        let charged = subject.backend.charge(check.expect("a check")).await;
        assert_eq!(charged.expect("a result").remaining, remaining, "{id}");
    }
}
