use std::time::Duration;

use super::subject::{Subject, check};
use crate::{Check, Limit, LimitHistory, Rate};

pub(super) async fn tokens_come_back_at_the_rate(subject: Subject) {
    let limit = Limit::new("rate", Rate::new(5, Duration::from_secs(1)), 10).expect("a limit");
    assert!(check(&*subject.backend, &limit, "a", 10).await.allowed);
    subject.synchronize().await;
    (subject.pass)(Duration::from_millis(450)).await;
    let asked = check(&*subject.other, &limit, "a", 2).await;
    assert!(asked.allowed, "two came back: {asked:?}");
    // The clock of a server may have advanced further, but not by more than a second.
    assert!(!check(&*subject.backend, &limit, "a", 8).await.allowed);
}

pub(super) async fn a_call_after_retry_after_is_allowed(subject: Subject) {
    let limit = Limit::new("waits", Rate::new(7, Duration::from_secs(1)), 3).expect("a limit");
    assert!(check(&*subject.backend, &limit, "a", 3).await.allowed);
    for cost in [1, 2, 3] {
        let refused = check(&*subject.backend, &limit, "a", cost).await;
        if refused.allowed {
            continue;
        }
        (subject.pass)(refused.retry_after).await;
        let asked = check(&*subject.backend, &limit, "a", cost).await;
        assert!(asked.allowed, "{cost} after {:?}", refused.retry_after);
    }
}

fn hourly(name: &str, tokens: u64, burst: u64) -> Limit {
    Limit::new(name, Rate::new(tokens, Duration::from_hours(1)), burst).expect("a limit")
}

pub(super) async fn retry_after_holds_for_a_changed_limit_a_debt_and_a_higher_cost(
    subject: Subject,
) {
    let backend = &*subject.backend;
    assert!(check(backend, &hourly("live", 1, 5), "a", 5).await.allowed);
    assert!(!check(backend, &hourly("live", 1, 5), "a", 1).await.allowed);
    for (rate, debt) in [(60, 0), (6, 0), (6, 2)] {
        let limit = hourly("live", rate, 5);
        if debt > 0 {
            let postpaid = Check::postpaid(&limit, "a", debt).expect("a check");
            backend.charge(postpaid).await.expect("a result");
        }
        // A backend may cache this denial.
        assert!(!check(backend, &limit, "a", 1).await.allowed);
        let wait = check(backend, &limit, "a", 3).await.retry_after;
        assert!(wait <= limit.shape().time_for(3 + debt, 0), "{wait:?}");
        (subject.pass)(wait).await;
        let asked = check(backend, &limit, "a", 3).await;
        assert!(asked.allowed, "{rate} an hour, after {wait:?}: {asked:?}");
    }
}

pub(super) async fn a_change_applies_from_its_moment(subject: Subject) {
    let before = Duration::from_mins(25);
    let after = Duration::from_secs(25 * 60 + 45);
    // The raised limit gives 2.5 + 25.75 tokens, and the lowered one 25 + 2.575.
    for (name, from, to, tokens) in [("raised", 6, 60, 28), ("lowered", 60, 6, 27)] {
        let old = hourly(name, from, 1000);
        let new = hourly(name, to, 1000);
        let history = LimitHistory::new(subject.clock.now(), old.shape());
        let old = old.with_history(Some(history));
        assert!(check(&*subject.backend, &old, "a", 1000).await.allowed);
        subject.synchronize().await;
        for server in [&subject.backend, &subject.other] {
            assert!(!check(&**server, &old, "a", 1000).await.allowed);
        }
        (subject.pass)(before + after).await;
        // Moments are relative to the current time, because `pass` may move the buckets into the
        // past instead of advancing the clock.
        let now = subject.clock.now();
        let history = LimitHistory::new(now.saturating_sub(before + after), old.shape());
        let history = history.changed(now.saturating_sub(after), new.shape());
        let new = new.with_history(history);
        assert!(
            check(&*subject.backend, &new, "a", 20).await.allowed,
            "{name}"
        );
        subject.synchronize().await;
        let left = check(&*subject.other, &new, "a", 0).await.remaining;
        assert_eq!(20 + left, tokens, "{name}");
    }
}
