use stanchion_kernel::Timestamp;

use super::{LONG, Subject};
use crate::model::Enqueued;

pub(super) async fn a_tick_is_fired_once_by_two_servers(subject: Subject) {
    let begins = Timestamp::from_micros(60);
    let last = subject.backend.last_fired("nightly", begins).await;
    assert_eq!(last.expect("a result"), begins);
    // The schedule exists now, so another start has no effect.
    let later = Timestamp::from_micros(120_000_000);
    let last = subject.other.last_fired("nightly", later).await;
    assert_eq!(last.expect("a result"), begins);
    for n in 1..=5 {
        let tick = Timestamp::from_micros(n * 60_000_000);
        let (one, two) = (subject.work("tick"), subject.work("tick"));
        let ids = [one.id, two.id];
        let (first, second) = tokio::join!(
            subject.backend.fire("nightly", tick, one),
            subject.other.fire("nightly", tick, two)
        );
        let fired = [first.expect("a result"), second.expect("a result")];
        let fired: Vec<Enqueued> = fired.into_iter().flatten().collect();
        assert_eq!(fired.len(), 1, "{fired:?}");
        assert!(ids.contains(&fired[0].id()));
        let last = subject.other.last_fired("nightly", later).await;
        assert_eq!(last.expect("a result"), tick);
    }
    assert_eq!(subject.claim(99, LONG).await.len(), 5);
}

pub(super) async fn a_tick_before_the_last_one_is_not_fired(subject: Subject) {
    let fire = async |schedule: &str, us: i64| {
        let tick = Timestamp::from_micros(us);
        let fired = subject
            .backend
            .fire(schedule, tick, subject.work("tick"))
            .await;
        fired.expect("a result").is_some()
    };
    assert!(fire("a", 200).await);
    assert!(!fire("a", 100).await);
    assert!(!fire("a", 200).await);
    // Each schedule has its own ticks.
    assert!(fire("b", 100).await);
    assert!(fire("a", 201).await);
    assert_eq!(subject.claim(99, LONG).await.len(), 3);
}

pub(super) async fn a_schedule_that_is_ahead_of_the_clock_starts_again(subject: Subject) {
    let now = subject.now().await;
    let fire = async |after| {
        let fired = subject
            .backend
            .fire("a", now.saturating_add(after), subject.work("tick"));
        fired.await.expect("a result").is_some()
    };
    assert!(fire(2 * LONG).await);
    assert_eq!(
        subject.other.last_fired("a", now).await.expect("a result"),
        now
    );
    assert!(fire(LONG).await);
}
