use std::sync::Arc;

use super::subject::{Boxed, Sharing, Subject, check, drain, slow};
use crate::{Check, Initial};

pub(super) async fn a_bucket_gives_its_burst_and_no_more(subject: Subject) {
    let limit = slow("burst", 5);
    for left in [3, 1] {
        let asked = check(&*subject.backend, &limit, "a", 2).await;
        assert!(asked.allowed && asked.remaining == left, "{asked:?}");
        assert!(asked.retry_after.is_zero() && !asked.reset_after.is_zero());
    }
    subject.synchronize().await;
    let refused = check(&*subject.other, &limit, "a", 2).await;
    assert!(!refused.allowed && refused.is_violated(), "{refused:?}");
    assert_eq!((refused.remaining, refused.burst), (1, 5));
    subject.synchronize().await;
    assert!(check(&*subject.backend, &limit, "a", 1).await.allowed);
}

pub(super) async fn keys_and_limits_have_buckets_of_their_own(subject: Subject) {
    let one = slow("one", 1);
    let other = slow("other", 1);
    for (limit, key) in [(&one, "a"), (&one, "b"), (&other, "a")] {
        let asked = check(&*subject.backend, limit, key, 1).await;
        assert!(asked.allowed, "{} of {key}", limit.name());
    }
    assert!(!check(&*subject.backend, &one, "b", 1).await.allowed);
}

pub(super) async fn concurrent_calls_on_two_servers_get_no_more_than_the_burst(subject: Subject) {
    let first = slow("first", 25);
    let second = slow("second", 1000);
    let call = |n: u32| -> Boxed<u64> {
        let backend = if n.is_multiple_of(2) {
            Arc::clone(&subject.backend)
        } else {
            Arc::clone(&subject.other)
        };
        let first = first.clone();
        let second = second.clone();
        Box::pin(async move {
            let mut admitted = 0;
            for _ in 0..20 {
                let checks = [Check::new(&first, "k", 1), Check::new(&second, "k", 1)];
                let checks = checks.map(|check| check.expect("a check"));
                let asked = backend.check(&checks).await.expect("a result");
                assert_eq!(asked[0].allowed, asked[1].allowed);
                admitted += u64::from(asked[0].allowed);
            }
            admitted
        })
    };
    let calls: Vec<_> = (0..16).map(|n| tokio::spawn(call(n))).collect();
    let mut admitted = 0;
    for call in calls {
        admitted += call.await.expect("a call");
    }
    match subject.sharing {
        Sharing::Exact => assert_eq!(admitted, 25),
        Sharing::Late { servers, .. } => assert!((25..=25 * servers).contains(&admitted)),
    }
    subject.synchronize().await;
    assert!(
        !check(&*subject.backend, &second, "k", 1001 - admitted)
            .await
            .allowed
    );
    let left = check(&*subject.backend, &second, "k", 0).await.remaining;
    assert_eq!(left, 1000 - admitted);
}

pub(super) async fn a_restart_does_not_grant_the_burst_again(subject: Subject) {
    let limit = slow("restarted", 1000);
    assert!(check(&*subject.backend, &limit, "a", 1000).await.allowed);
    let asked = check(&*subject.newborn, &limit, "a", 1000).await;
    assert!(!asked.allowed && asked.remaining < 1000, "{asked:?}");
}

pub(super) async fn refunded_tokens_are_available_up_to_the_burst(subject: Subject) {
    let limit = slow("refunds", 10);
    assert!(check(&*subject.backend, &limit, "a", 10).await.allowed);
    subject.synchronize().await;
    let four = Check::new(&limit, "a", 4).expect("a check");
    subject.other.refund(four).await.expect("refunded");
    subject.synchronize().await;
    let left = check(&*subject.backend, &limit, "a", 0).await.remaining;
    assert_eq!(left, 4);
    for _ in 0..3 {
        subject.backend.refund(four).await.expect("refunded");
    }
    let left = check(&*subject.backend, &limit, "a", 0).await.remaining;
    let given = drain(&*subject.backend, &limit, "a").await;
    assert_eq!((left, given), (10, 10));
    // A refund to an unused bucket has no effect.
    subject
        .backend
        .refund(Check::new(&limit, "b", 4).expect("a check"))
        .await
        .expect("refunded");
    assert!(check(&*subject.backend, &limit, "b", 10).await.allowed);
    assert!(!check(&*subject.backend, &limit, "b", 1).await.allowed);
}

pub(super) async fn a_limit_that_starts_full_admits_its_burst_at_once(subject: Subject) {
    // The bucket takes longer to fill than the subject has existed.
    let limit = slow("full", 10_000).with_initial(Initial::Full);
    assert!(check(&*subject.newborn, &limit, "a", 10_000).await.allowed);
    for backend in [&subject.backend, &subject.other] {
        assert!(check(&**backend, &limit, "b", 5_000).await.allowed);
        subject.synchronize().await;
    }
    assert!(!check(&*subject.backend, &limit, "b", 5_000).await.allowed);
}
