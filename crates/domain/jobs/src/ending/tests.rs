use proptest::prelude::*;

use super::*;
use crate::model::{Claimed, Policy};

#[expect(clippy::needless_pass_by_value, reason = "callers create the end")]
fn outcome(claimed: &Claimed, end: AttemptEnd, stop: Option<StopReason>, random: u64) -> Outcome {
    let decision = Decision {
        policy: &claimed.policy,
        attempt: claimed.fence.attempt,
        failures: claimed.failures,
        crashes: claimed.crashes,
        rules: RescueRules::default(),
        random,
    };
    decision.outcome(&end, stop)
}

/// A job with at most three attempts.
fn claimed(failures: u32, crashes: u32) -> Claimed {
    Claimed {
        policy: Policy {
            max_attempts: 3,
            ..Policy::default()
        },
        failures,
        crashes,
        ..Claimed::example()
    }
}

fn ends(failures: u32, end: AttemptEnd, stop: Option<StopReason>) -> Outcome {
    outcome(&claimed(failures, 0), end, stop, u64::MAX)
}

fn error() -> Failure {
    Failure::Error("no luck".into())
}

fn failed(failure: Failure) -> AttemptEnd {
    AttemptEnd::Returned(Err(failure))
}

#[test]
fn a_failure_is_retried_until_its_attempts_are_used_up() {
    for (failures, pause_ms) in [(0, 999), (1, 1999)] {
        let Outcome::Retry {
            after,
            reason,
            message,
        } = ends(failures, failed(error()), None)
        else {
            panic!("no retry after {failures} failures");
        };
        assert_eq!((reason, &*message), (Reason::Error, "no luck"));
        assert_eq!(after.as_millis(), pause_ms);
    }
    let last = ends(2, failed(error()), None);
    assert_eq!(last, dead(Reason::Error, "no luck".to_owned()));
}

#[test]
fn an_outage_is_retried_every_minute_for_a_day_and_then_counts_as_a_failure() {
    let mut job = claimed(2, 0);
    let mut waited = Duration::ZERO;
    let last = loop {
        let end = failed(Failure::Outage("down".into()));
        match outcome(&job, end, None, u64::MAX / 2) {
            Outcome::Outage { after, .. } if after <= Duration::from_mins(1) => waited += after,
            other => break other,
        }
        job.fence.attempt += 1;
    };
    assert_eq!(waited.as_secs() / 3600, 24);
    assert_eq!(last, dead(Reason::Error, "down".to_owned()));
}

#[test]
fn each_end_has_its_reason() {
    let text = || "message".to_owned();
    for (end, reason) in [
        (failed(error()), Reason::Error),
        (AttemptEnd::Panicked(text()), Reason::Panic),
        (AttemptEnd::TimedOut, Reason::Timeout),
        (failed(Failure::OutOfMemory(text())), Reason::OutOfMemory),
        (failed(Failure::Crash(text())), Reason::Crash),
        (failed(Failure::permanent("gone")), Reason::Permanent),
        (AttemptEnd::Arguments(text()), Reason::Arguments),
        (AttemptEnd::UnknownKind, Reason::UnknownKind),
        (AttemptEnd::GivenBack, Reason::GivenBack),
        (failed(Failure::Snooze(Duration::ZERO)), Reason::Snoozed),
    ] {
        let what = format!("{end:?}");
        assert_eq!(ends(0, end, None).reason(), Some(reason), "{what}");
    }
}

#[test]
fn a_handler_chooses_the_delay_within_a_bound() {
    let wait = |after| match ends(0, failed(Failure::retry_after(after, "busy")), None) {
        Outcome::Retry { after, .. } => after,
        other => panic!("{other:?}"),
    };
    assert_eq!(wait(Duration::from_secs(7)), Duration::from_secs(7));
    assert_eq!(wait(Duration::MAX), MAX_DELAY);
    let snoozed = ends(0, failed(Failure::Snooze(Duration::MAX)), None);
    assert_eq!(snoozed, Outcome::Snooze { after: MAX_DELAY });
}

#[test]
fn an_error_after_a_stop_request_is_no_failure() {
    for (stop, expected) in [
        (StopReason::Cancelled, Outcome::Cancelled),
        (StopReason::Stopping, Outcome::GiveBack),
    ] {
        for end in [
            failed(Failure::Cancelled),
            failed(error()),
            AttemptEnd::Dropped,
        ] {
            let what = format!("{end:?}");
            assert_eq!(ends(2, end, Some(stop)), expected, "{what}");
        }
    }
}

#[test]
fn a_crash_after_a_cancellation_says_nothing_about_the_input() {
    for failure in [Failure::Crash, Failure::OutOfMemory] {
        let end = failed(failure("signal 9".to_owned()));
        assert_eq!(ends(0, end, Some(StopReason::Cancelled)), Outcome::GiveBack);
    }
}

#[test]
fn a_completed_job_stays_completed_after_a_stop_request() {
    for stop in [
        StopReason::Cancelled,
        StopReason::Stopping,
        StopReason::Lost,
        StopReason::TimedOut,
    ] {
        let done = ends(0, AttemptEnd::Returned(Ok(None)), Some(stop));
        assert_eq!(done, Outcome::Completed(None));
    }
}

#[test]
fn the_second_crash_on_an_input_is_poison() {
    let crash = || failed(Failure::Crash("signal 9".to_owned()));
    for (crashes, end, is_retried, reason) in [
        (0, crash(), true, Reason::Crash),
        (1, crash(), false, Reason::Poison),
    ] {
        let outcome = outcome(&claimed(0, crashes), end, None, 0);
        assert_eq!(outcome.reason(), Some(reason));
        assert_eq!(matches!(outcome, Outcome::Retry { .. }), is_retried);
    }
}

#[test]
fn an_error_message_includes_its_causes() {
    #[derive(Debug, thiserror::Error)]
    #[error("the image is not there")]
    struct NoImage(#[source] std::io::Error);
    let cause = std::io::Error::other("disk on fire");
    match ends(0, failed(Failure::from(NoImage(cause))), None) {
        Outcome::Retry { message, .. } => {
            assert_eq!(message, "the image is not there: disk on fire");
        }
        other => panic!("{other:?}"),
    }
}

proptest! {
    #[test]
    fn no_job_exceeds_its_attempts(failures: u32, crashes: u32, random: u64) {
        for end in [
            failed(error()),
            failed(Failure::Crash(String::new())),
            AttemptEnd::Panicked(String::new()),
            AttemptEnd::TimedOut,
        ] {
            let outcome = outcome(&claimed(failures, crashes), end, None, random);
            let is_retried = matches!(outcome, Outcome::Retry { .. });
            prop_assert!(failures < 2 || !is_retried);
        }
    }
}
