use std::time::Duration;

use proptest::prelude::*;
use stanchion_stock::batch_queue::{BatchQueue, Bounds, Next, Offer};

#[derive(Clone, Debug)]
enum Step {
    Offer { lines: usize, max_wait: u64 },
    Next,
    TakeLate,
    Pass(u64),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (1..9_usize, 0..20_u64).prop_map(|(lines, max_wait)| Step::Offer { lines, max_wait }),
        2 => Just(Step::Next),
        1 => Just(Step::TakeLate),
        1 => (0..10_u64).prop_map(Step::Pass),
    ]
}

const BOUNDS: Bounds = Bounds {
    queue: 12,
    batch_lines: 10,
};

/// A queue, and its expected state.
struct Model {
    queue: BatchQueue<(u64, usize, Duration)>,
    now: Duration,
    is_busy: bool,
    offered: u64,
    rejected: usize,
    late: usize,
    seen: Vec<u64>,
}

impl Model {
    fn offer(&mut self, lines: usize, max_wait: u64) {
        let until = self.now + Duration::from_millis(max_wait);
        let was_full = self.queue.depth() >= BOUNDS.queue;
        let response = self.queue.offer((self.offered, lines, until), lines, until);
        self.offered += 1;
        match response {
            Offer::Full(_) => {
                assert!(was_full);
                self.rejected += 1;
            }
            Offer::Start => assert!(!std::mem::replace(&mut self.is_busy, true) && !was_full),
            Offer::Wait => assert!(self.is_busy && !was_full),
        }
        assert!(self.queue.depth() <= BOUNDS.queue);
    }

    fn next(&mut self) {
        let depth = self.queue.depth();
        let Some(Next { batch, late }) = self.queue.next(self.now) else {
            assert_eq!(depth, 0);
            self.is_busy = false;
            return;
        };
        let lines: usize = batch.iter().map(|(_, lines, _)| lines).sum();
        assert!(lines <= BOUNDS.batch_lines || batch.len() == 1);
        assert!(batch.iter().all(|(_, _, until)| *until > self.now));
        assert!(late.iter().all(|(_, _, until)| *until <= self.now));
        assert!(batch.is_sorted() && late.is_sorted());
        assert!(!(batch.is_empty() && late.is_empty()));
        // Items leave in the order of arrival.
        let mut went: Vec<u64> = batch
            .iter()
            .chain(&late)
            .map(|(number, ..)| *number)
            .collect();
        went.sort_unstable();
        assert!(self.seen.last() < went.first() || self.seen.is_empty());
        self.seen.extend(went);
    }

    fn take_late(&mut self) {
        let depth = self.queue.depth();
        let late = self.queue.take_late(self.now);
        assert!(late.iter().all(|(_, _, until)| *until <= self.now));
        assert_eq!(self.queue.depth() + late.len(), depth);
        self.late += late.len();
    }
}

proptest! {
    #[test]
    fn every_item_leaves_once_in_order_or_is_rejected(steps in proptest::collection::vec(step(), 1..200)) {
        let mut model = Model {
            queue: BatchQueue::new(BOUNDS),
            now: Duration::ZERO,
            is_busy: false,
            offered: 0,
            rejected: 0,
            late: 0,
            seen: Vec::new(),
        };
        for step in steps {
            match step {
                Step::Offer { lines, max_wait } => model.offer(lines, max_wait),
                Step::Next if model.is_busy => model.next(),
                Step::Next => {}
                Step::TakeLate => model.take_late(),
                Step::Pass(ms) => model.now += Duration::from_millis(ms),
            }
        }
        while model.is_busy {
            model.next();
        }
        let went = model.seen.len() + model.rejected + model.late;
        prop_assert_eq!(u64::try_from(went).unwrap(), model.offered);
    }
}

#[test]
fn an_idle_queue_starts_a_batch_at_once() {
    let mut queue = BatchQueue::new(BOUNDS);
    assert_eq!(queue.offer('a', 1, Duration::MAX), Offer::Start);
    assert_eq!(queue.next(Duration::ZERO).unwrap().batch, ['a']);
    assert_eq!(queue.offer('b', 1, Duration::MAX), Offer::Wait);
    assert_eq!(queue.offer('c', 1, Duration::MAX), Offer::Wait);
    assert_eq!(queue.next(Duration::ZERO).unwrap().batch, ['b', 'c']);
    assert_eq!(queue.next(Duration::ZERO), None);
    assert_eq!(queue.offer('d', 1, Duration::MAX), Offer::Start);
    assert_eq!(queue.abandon(), ['d']);
    assert_eq!(queue.offer('e', 1, Duration::MAX), Offer::Start);
}
