use stanchion_kernel::Timestamp;

use super::{LONG, Subject};
use crate::backend::{MAX_SCHEDULES, MAX_SCHEDULES_PER_PRODUCER, ScheduleRow};
use crate::model::Enqueued;

fn row(name: &str, producer: Option<&str>, fired: Timestamp) -> ScheduleRow {
    ScheduleRow {
        name: name.to_owned(),
        definition: "daily".to_owned(),
        producer: producer.map(str::to_owned),
        fired,
    }
}

async fn put(subject: &Subject, row: ScheduleRow) -> Option<Timestamp> {
    let all = subject.other.schedules().await.expect("a list");
    let old = all.into_iter().find(|old| old.name == row.name);
    let put = subject
        .other
        .put_schedule(row, old.map(|old| old.definition));
    put.await.expect("a result")
}

pub(super) async fn a_tick_is_fired_once_by_two_servers(subject: Subject) {
    let begins = Timestamp::from_micros(60);
    assert_eq!(
        put(&subject, row("nightly", None, begins)).await,
        Some(begins)
    );
    // The schedule exists now, so another start has no effect.
    let later = Timestamp::from_micros(120_000_000);
    assert_eq!(
        put(&subject, row("nightly", None, later)).await,
        Some(begins)
    );
    for n in 1..=5 {
        let tick = Timestamp::from_micros(n * 60_000_000);
        let one = subject.work("tick");
        let two = subject.work("tick");
        let ids = [one.id, two.id];
        let (first, second) = tokio::join!(
            subject.backend.fire("nightly", tick, one),
            subject.other.fire("nightly", tick, two)
        );
        let fired = [first.expect("a result"), second.expect("a result")];
        let fired: Vec<Enqueued> = fired.into_iter().flatten().collect();
        assert_eq!(fired.len(), 1, "{fired:?}");
        assert!(ids.contains(&fired[0].id()));
        assert_eq!(put(&subject, row("nightly", None, later)).await, Some(tick));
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
    assert!(!fire("a", 200).await, "the schedule does not exist");
    for name in ["a", "b"] {
        put(&subject, row(name, None, Timestamp::from_micros(0))).await;
    }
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
    put(&subject, row("a", None, now)).await;
    assert!(fire(2 * LONG).await);
    assert_eq!(put(&subject, row("a", None, now)).await, Some(now));
    assert!(fire(LONG).await);
}

pub(super) async fn stored_schedules_are_bounded_and_belong_to_their_producer(subject: Subject) {
    let begin = Timestamp::from_micros(1);
    let later = Timestamp::from_micros(2);
    for n in 0..MAX_SCHEDULES {
        let producer = (n / MAX_SCHEDULES_PER_PRODUCER).to_string();
        let stored = put(&subject, row(&format!("s{n}"), Some(&producer), begin));
        assert_eq!(stored.await, Some(begin));
        if n == MAX_SCHEDULES_PER_PRODUCER {
            assert_eq!(put(&subject, row("more", Some("0"), begin)).await, None);
            assert_eq!(put(&subject, row("s0", Some("1"), begin)).await, None);
        }
    }
    assert_eq!(put(&subject, row("more", Some("new"), begin)).await, None);
    // Only a new definition starts a schedule again.
    let mut first = row("s0", Some("0"), later);
    assert_eq!(put(&subject, first.clone()).await, Some(begin));
    first.definition = "hourly".to_owned();
    assert_eq!(put(&subject, first.clone()).await, Some(later));
    assert_eq!(subject.backend.schedules().await.expect("a list")[0], first);
}

pub(super) async fn a_schedule_replaces_only_the_definition_that_was_read(subject: Subject) {
    for (replaces, is_stored) in [
        (Some("daily"), false),
        (None, true),
        (None, false),
        (Some("hourly"), false),
        (Some("daily"), true),
    ] {
        let row = row("report", Some("billing"), Timestamp::from_micros(0));
        let put = subject
            .backend
            .put_schedule(row, replaces.map(str::to_owned));
        assert_eq!(
            put.await.expect("a result").is_some(),
            is_stored,
            "{replaces:?}"
        );
    }
}
