//! All interleavings of threads that call a breaker at the end of its open time.

use std::panic::catch_unwind;
use std::sync::Arc;

use loom::thread;
use stanchion_testkit::small_or_large;

use super::*;
use crate::Timestamp;

const TRIALS: u32 = 2;

/// Runs `call` in three threads. It returns whether its trial is still in progress. Afterwards the
/// rest of the trials must be free.
fn check(call: fn(&Breaker) -> bool) {
    let mut model = loom::model::Builder::new();
    // Most races need only one or two switches between threads, and each further one multiplies the
    // interleavings.
    model.preemption_bound = small_or_large(Some(3), None);
    model.check(move || {
        let (clock, time) = Clock::manual(Timestamp::default());
        let config = BreakerConfig {
            window: 1,
            trials: TRIALS,
            ..BreakerConfig::for_timeout(Duration::from_secs(60))
        };
        let breaker = Arc::new(Breaker::new(config, clock, Entropy::seeded(1), |_| {}));
        let early = breaker.acquire().unwrap();
        breaker.acquire().unwrap().finish(false);
        time.advance(Duration::from_secs(1));
        let threads = [(); 2].map(|()| {
            let breaker = Arc::clone(&breaker);
            thread::spawn(move || call(&breaker))
        });
        // The result of a call from the closed state must neither close the breaker nor free a
        // trial.
        early.finish(true);
        let mut trials = u32::from(call(&breaker));
        for thread in threads {
            trials += u32::from(thread.join().unwrap());
        }
        while trials <= TRIALS && keep(&breaker) {
            trials += 1;
        }
        assert_eq!(trials, TRIALS, "number of trials");
    });
}

fn keep(breaker: &Breaker) -> bool {
    breaker.acquire().map(std::mem::forget).is_ok()
}

#[test]
fn no_interleaving_permits_too_many_trials() {
    check(keep);
}

#[test]
fn no_interleaving_loses_a_cancelled_trial() {
    check(|breaker| {
        drop(breaker.acquire());
        false
    });
}

#[test]
fn wrong_breakers_are_detected() {
    let changes_state_in_two_steps = |breaker: &Breaker| {
        if breaker.state() == State::Open {
            breaker.enter(&mut breaker.lock(), State::HalfOpen);
        }
        keep(breaker)
    };
    let leaks_cancelled_permits = |breaker: &Breaker| {
        keep(breaker);
        false
    };
    for wrong in [changes_state_in_two_steps, leaks_cancelled_permits] {
        let panic = catch_unwind(|| check(wrong)).unwrap_err();
        assert!(
            panic
                .downcast_ref::<String>()
                .unwrap()
                .contains("number of trials")
        );
    }
}
