use std::time::Duration;

use super::subject::{Subject, check, drain, slow};
use crate::{Check, Limit, LimiterError, Rate};

pub(super) async fn a_cost_of_zero_takes_nothing(subject: Subject) {
    let limit = slow("peeks", 3);
    for _ in 0..5 {
        let asked = check(&*subject.backend, &limit, "a", 0).await;
        assert!(asked.allowed && asked.remaining == 3, "{asked:?}");
    }
    assert!(check(&*subject.backend, &limit, "a", 3).await.allowed);
    let asked = check(&*subject.backend, &limit, "a", 0).await;
    assert!(asked.allowed && asked.remaining == 0, "{asked:?}");
}

pub(super) async fn several_limits_take_all_tokens_or_none(subject: Subject) {
    let wide = slow("wide", 10);
    let narrow = slow("narrow", 2);
    let checks = |cost| {
        let checks = [Check::new(&wide, "a", cost), Check::new(&narrow, "a", 1)];
        checks.map(|check| check.expect("a check"))
    };
    for left in [(8, 1), (6, 0)] {
        let asked = subject.backend.check(&checks(2)).await.expect("a result");
        assert_eq!((asked[0].remaining, asked[1].remaining), left);
        assert!(asked.iter().all(|decision| decision.allowed));
    }
    subject.synchronize().await;
    let refused = subject.other.check(&checks(2)).await.expect("a result");
    assert!(refused.iter().all(|decision| !decision.allowed));
    assert!(!refused[0].is_violated() && refused[1].is_violated());
    assert_eq!(check(&*subject.backend, &wide, "a", 0).await.remaining, 6);
}

pub(super) async fn a_call_with_a_duplicate_bucket_is_rejected(subject: Subject) {
    let limit = slow("twice", 10);
    let checks =
        [("a", 6), ("a", 6)].map(|(key, cost)| Check::new(&limit, key, cost).expect("a check"));
    let refused = subject.backend.check(&checks).await;
    assert_eq!(refused, Err(LimiterError::DuplicateBucket));
    assert_eq!(check(&*subject.backend, &limit, "a", 0).await.remaining, 10);
}

pub(super) async fn a_changed_limit_keeps_the_tokens_that_fit(subject: Subject) {
    let before = slow("changing", 10);
    assert!(check(&*subject.backend, &before, "a", 3).await.allowed);
    let faster = Rate::new(3, Duration::from_hours(1));
    let larger = Limit::new("changing", faster, 20).expect("a limit");
    assert_eq!(check(&*subject.backend, &larger, "a", 0).await.remaining, 7);
    let smaller = Limit::new("changing", faster, 5).expect("a limit");
    let given = drain(&*subject.backend, &smaller, "a").await;
    assert_eq!(given, 5);
}
