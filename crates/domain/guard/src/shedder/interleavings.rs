//! All interleavings of requests that take a slot, wait, lose their place and are cancelled.

use std::panic::catch_unwind;
use std::sync::Arc;

use loom::thread;
use stanchion_kernel::Timestamp;

use super::*;

/// Runs a client with three requests and a client with one, on one slot and two places in the
/// queue.
fn check(end: fn(Slot)) {
    let model = move || {
        let config = ShedderConfig {
            max_in_flight: 3,
            max_lists: 1,
            ..ShedderConfig::default()
        };
        let (clock, _) = Clock::manual(Timestamp::default());
        let shedder = Arc::new(Shedder::new(&config, clock));
        let threads = [3, 1].map(|requests| {
            let shedder = Arc::clone(&shedder);
            let client = move || {
                let enter = |_| shedder.enter(Class::Lists, ClientId(requests, false)).ok();
                let slots: Vec<_> = (0..requests).filter_map(enter).collect();
                assert!(!slots.is_empty(), "each client has a place");
                let load = shedder.load(Class::Lists);
                assert!(load.running == 1 && load.waiting <= 2, "{load:?}");
                slots.into_iter().for_each(end);
            };
            spawn(client)
        });
        threads
            .into_iter()
            .for_each(|thread| thread.join().unwrap());
        let load = shedder.load(Class::Lists);
        assert_eq!((load.running, load.waiting), (0, 0), "a slot is lost");
    };
    loom::model(move || spawn(model).join().unwrap());
}

/// Starts a thread with a stack that has room for a shedder.
fn spawn(run: impl FnOnce() + Send + 'static) -> thread::JoinHandle<()> {
    thread::Builder::new()
        .stack_size(1 << 16)
        .spawn(run)
        .unwrap()
}

#[test]
fn no_interleaving_exceeds_the_limit_or_loses_a_slot() {
    check(drop);
}

#[test]
fn wrong_cancellations_are_detected() {
    let ignores_a_granted_slot = |mut slot: Slot| {
        if let Some(ticket) = &mut slot.ticket {
            let _lost = ticket.granted.try_recv();
        }
    };
    let closes_its_ticket_without_the_lock = |mut slot: Slot| {
        if let Some(ticket) = &mut slot.ticket {
            ticket.granted.close();
        }
    };
    for wrong in [ignores_a_granted_slot, closes_its_ticket_without_the_lock] {
        let panic = catch_unwind(|| check(wrong)).unwrap_err();
        assert!(
            panic
                .downcast_ref::<String>()
                .unwrap()
                .contains("a slot is lost")
        );
    }
}
