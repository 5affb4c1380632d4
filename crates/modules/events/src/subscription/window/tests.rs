use proptest::prelude::*;

use super::*;

const STEP: Duration = Duration::from_millis(250);

/// A window with a destination whose behavior depends on the event and the time.
struct Run {
    window: Window<usize>,
    now: Duration,
    requests: usize,
    delivered: Vec<usize>,
    set_aside: Vec<usize>,
}

fn rejected() -> Result<(), BrokerError> {
    Err(BrokerError::Rejected("500".to_owned()))
}

fn unavailable() -> Result<(), BrokerError> {
    Err(BrokerError::Unavailable("timeout".to_owned()))
}

impl Run {
    /// The id and the cursor of an event are its position in `keys`.
    fn new(keys: impl IntoIterator<Item = usize>) -> Self {
        let mut run = Self {
            window: Window::new(),
            now: Duration::ZERO,
            requests: 0,
            delivered: Vec::new(),
            set_aside: Vec::new(),
        };
        keys.into_iter().for_each(|key| run.push(key));
        run
    }

    fn push(&mut self, key: usize) {
        let id = self.window.next_number as usize;
        let event = Event {
            id: id.to_string(),
            r#type: String::new(),
            key: key.to_string(),
            body: String::new(),
        };
        self.window.push(event, Timestamp::default(), &Arc::new(id));
    }

    fn run(&mut self, seconds: u64, mut respond: impl FnMut(usize) -> Result<(), BrokerError>) {
        let end = self.now + Duration::from_secs(seconds);
        let mut step = STEP;
        while self.now < end && self.window.len() > 0 {
            let (numbers, _) = self.window.batch(self.now, 8);
            if numbers.is_empty() {
                (self.now, step) = (self.now + step, (step * 5 / 4).min(STEP * 100));
                continue;
            }
            step = STEP;
            self.requests += numbers.len();
            let results: Vec<_> = numbers
                .iter()
                .map(|number| respond(*number as usize))
                .collect();
            let settled = self.window.settle(self.now, &numbers, &results);
            self.delivered
                .extend(settled.delivered.iter().map(|pending| *pending.cursor));
            self.set_aside
                .extend(settled.set_aside.iter().map(|pending| *pending.cursor));
        }
    }
}

#[test]
fn an_outage_backs_off_to_five_minutes_and_sets_nothing_aside() {
    for (failure, keys) in [
        (rejected(), 1),
        (rejected(), 500),
        (unavailable(), 1),
        (unavailable(), 500),
    ] {
        let mut run = Run::new((0..1_000).map(|id| id % keys));
        run.run(7_200, |_| failure.clone());
        assert!(run.requests < 400, "{} requests", run.requests);
        assert_eq!(run.window.cursor(), Some(&0));
        run.run(330, |_| Ok(()));
        assert_eq!((run.delivered.len(), run.set_aside.len()), (1_000, 0));
        assert!(
            run.delivered
                .iter()
                .filter(|id| *id % keys == 0)
                .is_sorted()
        );
    }
}

#[test]
fn bad_events_at_the_front_are_set_aside() {
    for (bad, keys) in [(1, 1), (2, 1), (1, 100), (20, 100)] {
        let mut run = Run::new((0..100).map(|id| id % keys));
        run.run(120, |id| if id < bad { rejected() } else { Ok(()) });
        run.set_aside.sort_unstable();
        assert_eq!(
            (run.set_aside, run.delivered.len()),
            (Vec::from_iter(0..bad), 100 - bad),
            "{bad} of {keys} keys"
        );
    }
}

#[test]
fn a_single_failing_event_does_not_delay_the_next_one() {
    for failure in [rejected(), unavailable()] {
        let respond = |id| if id == 0 { failure.clone() } else { Ok(()) };
        let mut run = Run::new([0]);
        run.run(3_600, respond);
        run.push(1);
        run.run(1, respond);
        assert_eq!((run.delivered, run.set_aside), (vec![1], vec![0]));
    }
}

#[test]
fn an_outage_that_begins_within_a_batch_sets_nothing_aside() {
    for failure in [rejected(), unavailable()] {
        let mut run = Run::new((0..100).map(|id| id % 10));
        run.run(7_200, |id| if id < 3 { Ok(()) } else { failure.clone() });
        assert_eq!((run.delivered.len(), run.set_aside.len()), (3, 0));
    }
}

#[test]
fn a_short_recovery_costs_the_order_of_one_batch_at_most() {
    let mut run = Run::new(0..100);
    run.run(7_200, |_| unavailable());
    let mut left = 8_u32;
    run.run(7_200, |_| {
        left.checked_sub(1).map_or_else(unavailable, |rest| {
            left = rest;
            Ok(())
        })
    });
    assert_eq!(run.delivered.len(), 8);
    assert!(run.set_aside.len() <= 8, "{:?}", run.set_aside);
}

proptest! {
    #[test]
    fn every_event_leaves_once_and_only_one_that_has_failed_is_overtaken(
        keys in prop::collection::vec(0..12_usize, 1..60),
        responses in prop::collection::vec(0..3_u8, 0..200),
    ) {
        let mut run = Run::new(keys.clone());
        let (mut responses, mut failures) = (responses.into_iter(), vec![0; keys.len()]);
        run.run(1_000_000, |id| {
            let result = [Ok(()), rejected(), unavailable()][usize::from(responses.next().unwrap_or(0))].clone();
            failures[id] += u32::from(result.is_err());
            result
        });
        let mut all = [run.delivered.clone(), run.set_aside].concat();
        all.sort_unstable();
        prop_assert_eq!(all, Vec::from_iter(0..keys.len()));
        for (at, id) in run.delivered.iter().enumerate() {
            let is_overtaken = run.delivered[..at].iter().any(|other| keys[*other] == keys[*id] && other > id);
            prop_assert!(!is_overtaken || failures[*id] > 0);
        }
    }
}
