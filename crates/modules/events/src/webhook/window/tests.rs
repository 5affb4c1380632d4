use proptest::prelude::*;

use super::Outcome::{Passed, Rejected, Throttled, Unavailable};
use super::*;

const STEP: Duration = Duration::from_millis(250);

/// A window with a destination whose behavior depends on the event and the time.
struct Run {
    window: Window<usize>,
    now: Duration,
    /// The id of each request.
    requests: Vec<usize>,
    in_flight: VecDeque<u64>,
    delivered: Vec<usize>,
    set_aside: Vec<usize>,
}

impl Run {
    /// The id and the cursor of an event are its position in `keys`.
    fn new(keys: impl IntoIterator<Item = usize>) -> Self {
        let mut run = Self {
            window: Window::new(),
            now: Duration::ZERO,
            requests: Vec::new(),
            in_flight: VecDeque::new(),
            delivered: Vec::new(),
            set_aside: Vec::new(),
        };
        keys.into_iter().for_each(|key| run.push(key));
        run
    }

    /// Starts with `feed.gap`, followed by 20 events with different subjects.
    fn after_gap() -> Self {
        let mut run = Self::new([]);
        run.push_as("feed.gap", 0);
        run.window.events.get_mut(&0).unwrap().item.seq = 0;
        (1..=20).for_each(|key| run.push(key));
        run
    }

    fn push(&mut self, key: usize) {
        self.push_as("product", key);
    }

    fn push_as(&mut self, r#type: &str, key: usize) {
        let id = self.window.next_number as usize;
        let event = Event {
            id: id.to_string(),
            r#type: r#type.to_owned(),
            key: key.to_string(),
            body: String::new(),
        };
        let item = Item {
            event,
            seq: id as i64 + 1,
            committed_at: Timestamp::default(),
            is_probe: false,
        };
        self.window.push(item, &Arc::new(id));
    }

    fn start(&mut self) -> Vec<u64> {
        let started = self.window.take(self.now, 8).into_iter();
        started.map(|(number, _)| number).collect()
    }

    fn run(&mut self, seconds: u64, mut respond: impl FnMut(usize) -> Outcome) {
        let end = self.now + Duration::from_secs(seconds);
        let mut step = STEP;
        while self.now < end && self.window.len() > 0 {
            let started = self.start();
            self.in_flight.extend(started);
            let Some(number) = self.in_flight.pop_front() else {
                self.now += step;
                step = (step * 5 / 4).min(STEP * 100);
                continue;
            };
            step = STEP;
            let id = number as usize;
            self.requests.push(id);
            let outcome = respond(id);
            match self.window.settle(self.now, number, outcome) {
                Some(_) if outcome == Passed => self.delivered.push(id),
                Some(_) => self.set_aside.push(id),
                None => {}
            }
        }
    }
}

#[test]
fn an_outage_backs_off_to_five_minutes_and_sets_nothing_aside() {
    for failure in [Rejected, Unavailable, Throttled] {
        for keys in [1, 500] {
            let mut run = Run::new((0..1_000).map(|id| id % keys));
            run.run(7_200, |_| failure);
            // A rejection does not delay the first attempt of another subject.
            let first_attempts = if failure == Rejected { keys } else { 0 };
            let requests = run.requests.len();
            assert!(requests < first_attempts + 400, "{requests} requests");
            assert_eq!(run.window.cursor(), Some(&0));
            run.run(330, |_| Passed);
            assert_eq!((run.delivered.len(), run.set_aside.len()), (1_000, 0));
            let first_subject = run.delivered.iter().filter(|id| *id % keys == 0);
            assert!(first_subject.is_sorted());
        }
    }
}

#[test]
fn rejected_events_do_not_delay_the_one_behind_them() {
    for rejected in [1, 200, 2_000] {
        let respond = |id| if id < rejected { Rejected } else { Passed };
        let mut run = Run::new(0..rejected);
        run.run(3_600, respond);
        assert!(run.set_aside.is_empty() && run.window.is_held_up());
        run.push(rejected);
        run.requests.clear();
        run.run(2, respond);
        assert_eq!((run.requests[0], run.delivered), (rejected, vec![rejected]));
        assert_eq!(run.set_aside.len(), rejected);
    }
}

#[test]
fn a_failing_type_delays_no_other() {
    for failure in [Rejected, Unavailable] {
        let respond = |id| if id < 200 { failure } else { Passed };
        let mut run = Run::new(0..200);
        run.push_as("stock", 200);
        run.run(2, respond);
        assert!(run.requests.iter().take(20).any(|id| *id == 200));
        run.run(3_600, respond);
        run.push_as("stock", 200);
        run.run(1, respond);
        assert_eq!(run.delivered, [200, 201]);
    }
}

#[test]
fn a_request_for_a_lower_rate_pauses_all_types() {
    let mut run = Run::new(0..200);
    run.run(600, |_| Throttled);
    run.push_as("stock", 200);
    assert!(run.start().is_empty());
}

#[test]
fn a_subject_waits_until_its_rejected_event_has_had_three_attempts_while_others_pass() {
    let respond = |id| if id == 0 { Rejected } else { Passed };
    let mut run = Run::new([0, 0]);
    run.run(3_600, respond);
    assert!(run.requests.iter().all(|id| *id == 0));

    let mut run = Run::new([0, 0, 1]);
    run.run(2, respond);
    assert_eq!(run.requests, [0, 2, 0, 0, 1]);
    assert_eq!((run.delivered, run.set_aside), (vec![2, 1], vec![0]));
}

#[test]
fn a_slow_response_holds_up_only_its_subject() {
    let mut run = Run::new((0..100).chain([0]));
    assert_eq!(run.start(), (0..8).collect::<Vec<_>>());
    run.in_flight.extend(1..8);
    run.run(1, |_| Passed);
    assert_eq!(run.delivered, (1..100).collect::<Vec<_>>());
    assert_eq!(run.window.cursor(), Some(&0));
    run.window.settle(run.now, 0, Passed);
    assert_eq!(run.start(), [100]);
}

#[test]
fn a_single_event_that_times_out_does_not_delay_the_next_one() {
    let respond = |id| if id == 0 { Unavailable } else { Passed };
    let mut run = Run::new([0]);
    run.run(3_600, respond);
    // The next event arrives between two retries.
    run.run(1, respond);
    run.push(1);
    run.run(2, respond);
    assert_eq!((run.delivered, run.set_aside), (vec![1], vec![0]));
}

#[test]
fn a_rate_limit_shrinks_the_window_and_sets_nothing_aside() {
    let mut run = Run::new(0..1_000);
    run.run(60, |_| Throttled);
    run.now += BACKOFF.cap;
    let started = run.start();
    assert_eq!(started.len(), 1);
    run.in_flight.extend(started);
    run.run(3_600, |id| if id == 0 { Throttled } else { Passed });
    assert_eq!((run.delivered.len(), run.set_aside.len()), (999, 0));
}

#[test]
fn an_outage_that_begins_within_a_batch_sets_nothing_aside() {
    for failure in [Rejected, Unavailable] {
        let mut run = Run::new((0..100).map(|id| id % 10));
        run.run(7_200, |id| if id < 3 { Passed } else { failure });
        assert_eq!((run.delivered.len(), run.set_aside.len()), (3, 0));
    }
}

#[test]
fn a_wrong_secret_sets_aside_only_the_events_that_were_overtaken() {
    let mut run = Run::new(0..1_000);
    run.run(7_200, |id| if id == 7 { Passed } else { Rejected });
    run.set_aside.sort_unstable();
    assert_eq!(run.set_aside, (0..7).collect::<Vec<_>>());
    assert_eq!(run.window.cursor(), Some(&8));
}

#[test]
fn a_short_recovery_costs_the_order_of_one_batch_at_most() {
    let mut run = Run::new(0..100);
    run.run(7_200, |_| Unavailable);
    let mut responses = [Passed; 8].into_iter();
    run.run(7_200, |_| responses.next().unwrap_or(Unavailable));
    assert_eq!(run.delivered.len(), 8);
    assert!(run.set_aside.len() <= 8, "{:?}", run.set_aside);
}

#[test]
fn events_wait_until_the_gap_has_passed() {
    assert_eq!(Run::after_gap().start(), [0]);
    for (failure, seconds) in [(Rejected, 60), (Unavailable, 7_200), (Throttled, 7_200)] {
        let mut run = Run::after_gap();
        run.run(seconds, |id| if id == 0 { failure } else { Passed });
        assert!(run.requests.iter().all(|id| *id == 0));
        run.run(600, |_| Passed);
        assert_eq!(run.delivered, (0..=20).collect::<Vec<_>>());
    }
}

#[test]
fn a_gap_that_is_always_rejected_is_set_aside() {
    let mut run = Run::after_gap();
    run.run(300, |id| if id == 0 { Rejected } else { Passed });
    assert_eq!(run.requests.iter().position(|id| *id != 0), Some(10));
    assert_eq!((run.delivered.len(), run.set_aside), (20, vec![0]));
}

proptest! {
    #[test]
    fn every_event_leaves_once_and_each_subject_keeps_its_order(
        keys in prop::collection::vec(0..12_usize, 1..60),
        responses in prop::collection::vec(0..4_usize, 0..200),
    ) {
        let mut run = Run::new([]);
        for (id, key) in keys.iter().enumerate() {
            run.push_as(["a", "b", "c"][id % 3], *key);
        }
        let mut responses = responses.into_iter();
        run.run(1_000_000, |_| [Passed, Rejected, Unavailable, Throttled][responses.next().unwrap_or(0)]);
        let mut all = [run.delivered.clone(), run.set_aside.clone()].concat();
        all.sort_unstable();
        prop_assert_eq!(all, (0..keys.len()).collect::<Vec<_>>());
        for key in 0..12 {
            prop_assert!(run.requests.iter().filter(|id| keys[**id] == key).is_sorted());
        }
        for id in &run.set_aside {
            prop_assert!(run.requests.iter().filter(|requested| *requested == id).count() >= 3);
        }
    }
}

#[test]
fn only_the_newest_waiting_quantity_of_a_sku_is_sent() {
    let mut window = Window::new();
    let quantity = QUANTITY_CHANGED;
    let types = [
        quantity,
        quantity,
        quantity,
        "stock.low",
        "stock.low",
        quantity,
        quantity,
    ];
    for (seq, r#type) in (1..).zip(types) {
        let item = Item {
            event: Event {
                id: format!("{seq}"),
                r#type: r#type.to_owned(),
                key: "LAMP".to_owned(),
                body: String::new(),
            },
            seq,
            committed_at: Timestamp::default(),
            is_probe: false,
        };
        window.push(item, &Arc::new(()));
    }
    let mut sent = Vec::new();
    while let Some((number, event)) = window.take(Duration::ZERO, 8).pop() {
        sent.push(event.id);
        window.settle(Duration::ZERO, number, Passed);
    }
    assert_eq!(sent, ["1", "3", "4", "5", "7"]);
}
