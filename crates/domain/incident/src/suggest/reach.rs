//! The requests that a mitigation would affect.

use std::collections::BTreeMap;

use super::{Choice, SALES, TrafficClass};
use crate::runbook::Context;
use crate::statistics::ratio;
use crate::window::per_second;
use crate::{Micros, Name, Outcome, Period, SECOND, Span, SpanKind, SuggestionKind, Tag};

/// Time by which a load can precede the onset of its symptom, as while a queue fills. It does not count as usual traffic.
const LEAD: Micros = 16 * SECOND;
/// Length of the period before it that shows the usual traffic.
const USUAL: Micros = 60 * SECOND;
/// Routes that `stale-reads` changes.
const CACHED_LISTS: [&str; 2] = ["GET /v1/products", "GET /v1/categories"];

/// A sampled request that the service has admitted.
pub(super) struct Sample<'a> {
    pub(super) span: &'a Span,
    /// Class of traffic; empty for a route without one.
    class: &'a str,
    /// Requests per second that it represents.
    pub(super) rate: f64,
}

impl Sample<'_> {
    /// Returns the id of the API key, or the address of a caller without one.
    pub(super) fn caller(&self) -> Option<&str> {
        let mut tags = self.span.tags.iter();
        Some(&tags.find(|(tag, _)| *tag == Tag::Client)?.1)
    }

    /// Whether a mitigation applies to the request.
    pub(super) fn is_in(&self, (kind, target, _): &Choice) -> bool {
        let (scope, name) = target.split_once(':').unwrap_or(("", target));
        let route = &*self.span.operation.name;
        let mut tags = self.span.tags.iter();
        match kind {
            SuggestionKind::Limit => name.split(',').any(|caller| Some(caller) == self.caller()),
            SuggestionKind::Disable => {
                tags.any(|(tag, value)| *tag == Tag::Feature && **value == *name)
            }
            SuggestionKind::Shed if scope == "class" => self.class == name,
            SuggestionKind::Shed => route == name,
            SuggestionKind::Degrade => CACHED_LISTS.contains(&route),
            SuggestionKind::Pause => false,
        }
    }
}

/// The requests to the own service before and after the onset.
pub(super) struct Reach<'a> {
    pub(super) before: Vec<Sample<'a>>,
    pub(super) after: Vec<Sample<'a>>,
}

impl<'a> Reach<'a> {
    pub(super) fn new(context: &Context<'a>, service: &Name, classes: &'a [TrafficClass]) -> Self {
        let samples = |period: &Period| {
            let mut samples = Vec::new();
            for trace in context.window.traces.within(period) {
                let requests = trace.spans.iter().filter(|span| {
                    span.kind == SpanKind::Request
                        && span.outcome != Outcome::Rejection
                        && span.operation.service == *service
                });
                samples.extend(requests.map(|span| Sample {
                    span,
                    class: class_of(classes, &span.operation.name),
                    rate: per_second(trace.weight * f64::from(span.weight), period),
                }));
            }
            samples
        };
        let Period { start, end } = context.question.baseline;
        let end = (end - LEAD).max(start.midpoint(end));
        Self {
            before: samples(&(start.max(end - USUAL)..end)),
            after: samples(&context.question.incident),
        }
    }

    /// Returns the requests per second that a mitigation applies to, before and after the onset.
    pub(super) fn rates(&self, choice: &Choice) -> [f64; 2] {
        [&self.before, &self.after].map(|samples| {
            let included = samples.iter().filter(|sample| sample.is_in(choice));
            included.map(|sample| sample.rate).sum()
        })
    }

    /// Returns the largest share of one class that a mitigation affects. Among all requests, a few sales would vanish behind many reads.
    ///
    /// A limit on a caller or a route is aimed at the additional requests, so only the usual traffic counts, except for sales.
    pub(super) fn affected_share(&self, choice: &Choice) -> f64 {
        let (kind, target, limit) = choice;
        let rejected = match kind {
            // The requests of this class can be too long to end within the incident.
            SuggestionKind::Shed if *limit <= 0.0 => return 1.0,
            // A limit cannot tell the usual requests from the additional ones.
            SuggestionKind::Shed => (1.0 - ratio(*limit, self.rates(choice)[1])).max(0.0),
            _ => 1.0,
        };
        let is_aimed = *kind == SuggestionKind::Limit || target.starts_with("route:");
        let after = self
            .after
            .iter()
            .filter(|sample| !is_aimed || sample.class == SALES);
        let usual = largest_share(self.before.iter(), choice);
        rejected * usual.max(largest_share(after, choice))
    }
}

fn class_of<'a>(classes: &'a [TrafficClass], route: &str) -> &'a str {
    let class = classes
        .iter()
        .find(|class| class.routes.iter().any(|other| other == route));
    class.map_or("", |class| &class.name)
}

fn largest_share<'a>(samples: impl Iterator<Item = &'a Sample<'a>>, choice: &Choice) -> f64 {
    let mut classes = BTreeMap::<&str, (f64, f64)>::new();
    for sample in samples {
        let (affected, all) = classes.entry(sample.class).or_default();
        *affected += sample.rate * f64::from(sample.is_in(choice));
        *all += sample.rate;
    }
    let shares = classes.values().map(|(part, all)| ratio(*part, *all));
    shares.fold(0.0, f64::max)
}
