//! Checks a history against the limits, on true time.

use std::time::Duration;

use stanchion_limiter::conformance::{Admission, History as Admissions};
use stanchion_limiter::{Limit, Rate};

use super::history::{Call, Event, History, Outcome, Purpose};
use crate::Breach;
use crate::time::{TRUE_SPEED, micros};

/// Smallest used part of the available tokens, in percent.
const USED: u64 = 95;
/// Parts of a token, so that even the smallest excess is found.
const PARTS: u64 = 1_000_000;

/// Checks a history.
///
/// # Errors
/// The first broken promise.
pub fn check(history: &History) -> Result<(), Breach> {
    judge(history).map_err(|(at, what)| Breach::after(history.seed, what, &history.events, at))
}

/// Number of events after which the error is visible, and its description.
type Found = (usize, String);

fn judge(history: &History) -> Result<(), Found> {
    for bucket in 0..history.limits.len() {
        admits_no_more_than_the_limit(history, bucket)?;
    }
    for (at, event) in history.events.iter().enumerate() {
        match event {
            Event::Call(call) => responds_when_nothing_is_wrong(call),
            Event::Demanded {
                bucket,
                since,
                until,
            } => uses_what_there_is(history, *bucket, *since, *until),
            _ => Ok(()),
        }
        .map_err(|what| (at + 1, what))?;
    }
    Ok(())
}

fn burst_and_rate(history: &History, bucket: usize) -> (u64, u64) {
    let limit = &history.limits[bucket];
    (limit.burst(), limit.rate().tokens())
}

fn calls(history: &History) -> impl Iterator<Item = (usize, &Call)> {
    let events = history.events.iter().enumerate();
    events.filter_map(|(at, event)| match event {
        Event::Call(call) => Some((at, call)),
        _ => None,
    })
}

/// Checks the limit of a bucket over all servers and time windows.
fn admits_no_more_than_the_limit(history: &History, bucket: usize) -> Result<(), Found> {
    let (burst, rate) = burst_and_rate(history, bucket);
    let limit = Limit::new("bucket", Rate::per_second(rate * PARTS), burst * PARTS);
    let limit = limit.expect("the simulation uses small limits");
    let clock = NodeClock::of(history);
    let admissions = Admissions::default();
    for (_, call) in calls(history).filter(|(_, call)| call.outcome == Outcome::Admitted) {
        for part in call.parts.iter().filter(|part| part.bucket == bucket) {
            admissions.add(Admission {
                sent: clock.earliest(call.sent),
                decided: clock.latest(call.decided),
                cost: part.cost * PARTS,
            });
        }
    }
    let excess = admissions.excess(&limit);
    if excess.tokens == 0 {
        return Ok(());
    }
    let in_window = calls(history).filter(|(_, call)| clock.latest(call.decided) <= excess.until);
    let last = in_window.map(|(at, _)| at).max().unwrap_or_default();
    let found = format!(
        "bucket {bucket}, burst {burst}, {rate}/s, admitted {} too many between {:?} and {:?} on the clock of the fastest node",
        excess.tokens.div_ceil(PARTS),
        excess.since,
        excess.until
    );
    Err((last + 1, found))
}

/// The fastest clock of a node, which determines the tokens of the rate.
///
/// A forward step adds the tokens of its length, and leases expire earlier by the same time, so it
/// counts twice.
struct NodeClock {
    speed: u64,
    /// Time and length of each forward step.
    steps: Vec<(Duration, Duration)>,
}

impl NodeClock {
    fn of(history: &History) -> Self {
        let steps = history.events.iter().filter_map(|event| match event {
            Event::Stepped { at, by_us } => {
                let by_us = u64::try_from(*by_us).ok()?;
                Some((*at, Duration::from_micros(by_us)))
            }
            _ => None,
        });
        Self {
            speed: history.fastest,
            steps: steps.collect(),
        }
    }

    /// Earliest time on the clock at a moment.
    fn earliest(&self, moment: Duration) -> Duration {
        let time = self.time(moment, |(at, by)| *at + *by < moment);
        time.saturating_sub(Duration::from_micros(1))
    }

    /// Latest time on the clock at a moment.
    fn latest(&self, moment: Duration) -> Duration {
        self.time(moment, |(at, _)| *at <= moment)
    }

    fn time(&self, moment: Duration, counts: impl Fn(&(Duration, Duration)) -> bool) -> Duration {
        let elapsed = Duration::from_micros((micros(moment) * self.speed).div_ceil(TRUE_SPEED));
        let steps = self.steps.iter().filter(|step| counts(step));
        elapsed + 2 * steps.map(|(_, by)| *by).sum::<Duration>()
    }
}

fn responds_when_nothing_is_wrong(call: &Call) -> Result<(), String> {
    let is_wrong = call.outcome != Outcome::Admitted;
    match call.purpose {
        Purpose::Life if is_wrong => Err(format!("a server does not admit again: {call:?}")),
        Purpose::Whole if is_wrong => Err(format!("a bucket is not full again: {call:?}")),
        Purpose::Retry if is_wrong => Err(format!("`retry_after` was too short: {call:?}")),
        _ => Ok(()),
    }
}

/// Checks that the admitted tokens are close to the available ones. Denials must not take tokens.
fn uses_what_there_is(
    history: &History,
    bucket: usize,
    since: Duration,
    until: Duration,
) -> Result<(), String> {
    let (burst, rate) = burst_and_rate(history, bucket);
    let wanted = calls(history).filter(|(_, call)| call.purpose == Purpose::Demand);
    let admitted = wanted.filter(|(_, call)| call.outcome == Outcome::Admitted);
    let costs = admitted.map(|(_, call)| call.parts.iter().map(|part| part.cost).sum::<u64>());
    let admitted: u64 = costs.sum();
    let there = burst + rate * micros(until - since) / 1_000_000;
    if admitted * 100 >= there * USED {
        return Ok(());
    }
    Err(format!(
        "bucket {bucket}, burst {burst}, {rate}/s, admitted {admitted} of {there} between {since:?} and {until:?}"
    ))
}
