//! Judges a mitigation by the requests that still succeed. Latency cannot do that, because a server
//! that rejects everyone is fast.
//!
//! The counts come from the sketches, which include every request, so sampling does not affect
//! them.

use super::reach::{Reach, usual_period};
use super::{Choice, TrafficClass};
use crate::runbook::Context;
use crate::statistics::{number, ratio};
use crate::verify::{INTERVAL, INTERVALS};
use crate::window::{SLOT, floor, per_second};
use crate::{InvestigatorConfig, Micros, Period, SECOND, SuggestionKind, Window};

/// Share of its expected goodput that a class must keep.
const MIN_GOODPUT: f64 = 2.0 / 3.0;
/// Share of successful requests from which a lower goodput only means that fewer requests arrive.
const WELL_SERVED: f64 = 0.9;
/// Smallest number of expected requests in an interval. Smaller counts often fall by a third by
/// chance.
const MIN_REQUESTS: f64 = 30.0;

/// The goodput that one class of traffic must keep during a mitigation.
#[derive(Clone, Debug)]
pub(crate) struct Guardrail {
    /// The class, without the routes whose requests the mitigation is meant to reject.
    class: TrafficClass,
    /// Goodput before the incident. It is stored, because an incident can outlast the window.
    usual: f64,
    /// The lower of `usual` and the goodput just before the mitigation.
    expected: f64,
}

impl Guardrail {
    /// Creates a guardrail for each class. A limit on a caller exempts no route, because the other
    /// callers must still be served.
    pub(super) fn all(
        context: &Context<'_>,
        config: &InvestigatorConfig,
        reach: &Reach<'_>,
        choice: &Choice,
    ) -> Vec<Self> {
        let guardrail = |mut class: TrafficClass| {
            if matches!(choice.0, SuggestionKind::Shed | SuggestionKind::Disable) {
                class.routes.retain(|route| !reach.includes(choice, route));
            }
            let usual = class.goodput(context.window, &config.service, &usual_period(context));
            Self {
                class,
                usual,
                expected: usual,
            }
        };
        config.classes.iter().cloned().map(guardrail).collect()
    }

    /// Measures the goodput just before a mitigation, so that it is not blamed for what the
    /// incident has already done.
    pub(crate) fn arm(&mut self, window: &Window, service: &str, end: Micros) {
        let recent = end - interval(self.usual)..end;
        self.expected = self.class.goodput(window, service, &recent).min(self.usual);
    }

    /// Describes the loss, if the goodput was too low in each of the last intervals of the period
    /// of a mitigation.
    pub(crate) fn breach(&self, window: &Window, service: &str, period: &Period) -> Option<String> {
        let length = interval(self.expected);
        let start = period.end - INTERVALS * length;
        let is_low = |start: Micros| {
            let interval = start..start + length;
            let requests = self.class.requests(window, service, &interval);
            let successes = requests.successes_within(f64::MAX);
            per_second(successes, &interval) < MIN_GOODPUT * self.expected
                && successes < WELL_SERVED * requests.total()
        };
        let mut starts = (start..period.end).step_by(length as usize);
        (start >= period.start && starts.all(is_low)).then(|| {
            let name = &self.class.name;
            let last = period.end - length..period.end;
            let [old, new] =
                [self.expected, self.class.goodput(window, service, &last)].map(number);
            format!("Successful requests in the class {name} fell from {old} to {new} per second.")
        })
    }
}

/// Returns the time that it takes to measure a goodput.
fn interval(goodput: f64) -> Micros {
    floor(ratio(MIN_REQUESTS, goodput) as Micros * SECOND, SLOT).max(INTERVAL)
}
