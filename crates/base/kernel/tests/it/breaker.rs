use std::collections::BTreeSet;
use std::time::Duration;

use proptest::prelude::*;
use stanchion_kernel::breaker::{Breaker, BreakerConfig, Reason, Rejected, State};
use stanchion_kernel::{Clock, Entropy, ManualClock, Timestamp};

const TIMEOUT: Duration = Duration::from_secs(4);

fn breaker(change: impl FnOnce(&mut BreakerConfig)) -> (Breaker, ManualClock) {
    let mut config = BreakerConfig::for_timeout(TIMEOUT);
    change(&mut config);
    let (clock, time) = Clock::manual(Timestamp::default());
    (
        Breaker::new(config, clock, Entropy::seeded(1), |_| {}),
        time,
    )
}

proptest! {
    /// The model is the list of all counted calls.
    #[test]
    fn a_breaker_opens_exactly_when_its_window_reaches_a_threshold(
        window in prop_oneof![1..=8_usize, Just(64)],
        percents in prop::array::uniform2(prop_oneof![1..=100_usize, Just(100)]),
        calls in prop::collection::vec(any::<(Option<bool>, bool)>(), 0..200),
    ) {
        let (breaker, time) = breaker(|config| {
            config.window = window as u32;
            [config.error_percent, config.slow_percent] = percents.map(|percent| percent as u32);
        });
        let mut counted = Vec::new();
        for (is_success, is_slow) in calls {
            let permit = breaker.acquire().unwrap();
            time.advance(TIMEOUT / if is_slow { 2 } else { 3 });
            match is_success {
                Some(is_success) => permit.finish(is_success),
                None => drop(permit),
            }
            if is_success.is_some() || is_slow {
                counted.push([is_success == Some(false), is_slow]);
            }
            let bad = |kind: usize| counted.iter().rev().take(window).filter(|call| call[kind]).count();
            let reached = (0..2).find(|kind| bad(*kind) * 100 >= window * percents[*kind]);
            let expected = reached.map(|kind| Rejected([Reason::Errors, Reason::SlowCalls][kind]));
            prop_assert_eq!(breaker.acquire().err(), expected);
            if expected.is_some() {
                time.advance(TIMEOUT);
                breaker.acquire().unwrap().finish(true);
                prop_assert_eq!(breaker.state(), State::Closed);
                counted.clear();
            }
        }
    }
}

#[test]
fn the_open_time_grows_with_jitter_up_to_its_limit() {
    let (breaker, time) = breaker(|config| config.window = 1);
    let mut longest = BTreeSet::new();
    for most_ms in [125, 250, 500, 1_000, 1_000, 1_000] {
        breaker.acquire().unwrap().finish(false);
        let mut open_ms = 0;
        while breaker.acquire().is_err() {
            time.advance(Duration::from_millis(1));
            open_ms += 1;
        }
        assert!((most_ms / 2..=most_ms).contains(&open_ms), "{open_ms}");
        longest.extend((most_ms == 1_000).then_some(open_ms));
    }
    assert!(longest.len() > 1);
}

#[test]
fn trials_without_a_result_end_at_their_deadline() {
    let (breaker, time) = breaker(|config| config.window = 1);
    breaker.acquire().unwrap().finish(false);
    time.advance(TIMEOUT);
    let hanging = [(); 3].map(|()| breaker.acquire().unwrap());
    assert_eq!(breaker.acquire().err(), Some(Rejected(Reason::Errors)));
    time.advance(TIMEOUT * 2);
    assert_eq!(
        breaker.acquire().err(),
        Some(Rejected(Reason::TrialDeadline))
    );
    time.advance(TIMEOUT);
    breaker.acquire().unwrap().finish(true);
    hanging.into_iter().for_each(|late| late.finish(false));
    assert_eq!(breaker.state(), State::Closed);
}
