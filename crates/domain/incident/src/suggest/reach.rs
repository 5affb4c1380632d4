//! The requests that a mitigation would affect.

use std::collections::BTreeMap;

use super::{Choice, SALES, TrafficClass};
use crate::runbook::Context;
use crate::statistics::{Share, ratio};
use crate::window::{SLOT, floor, per_second};
use crate::{Micros, Name, Outcome, Period, SECOND, Span, SpanKind, SuggestionKind, Tag};

/// Time by which a load can precede the onset of its symptom, as while a queue fills. It does not
/// count as usual traffic.
const LEAD: Micros = 16 * SECOND;
/// Length of the period before it that shows the usual traffic.
const USUAL: Micros = 60 * SECOND;
/// Number of standard errors by which a sampled rate must fall to rule out chance.
const MIN_DEVIATION: f64 = 3.0;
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
        Some(self.span.tag(Tag::Client)?)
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
    /// Share of each class's requests that the service has admitted since the onset.
    admitted: BTreeMap<&'a str, f64>,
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
        let admitted = |class: &'a TrafficClass| {
            let requests = class.requests(context.window, service, &context.question.incident);
            (&*class.name, ratio(requests.admitted(), requests.total()))
        };
        Self {
            admitted: classes.iter().map(admitted).collect(),
            before: samples(&usual_period(context)),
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

    /// Whether a mitigation applies to any request to a route.
    pub(super) fn includes(&self, choice: &Choice, route: &str) -> bool {
        let mut samples = self.before.iter().chain(&self.after);
        samples.any(|sample| &*sample.span.operation.name == route && sample.is_in(choice))
    }

    /// Returns the usual requests per second that a mitigation applies to.
    pub(super) fn usual_rate(&self, choice: &Choice) -> f64 {
        self.usual(choice).values().map(|share| share.events).sum()
    }

    /// Returns the part of each class's usual traffic that a mitigation applies to.
    ///
    /// A caller is new load only as far as its class has grown. The rest it has taken over from
    /// other callers, as a storefront with a new API key does. Callers that a flood merely crowds
    /// out of the server, or out of the sample, have not been taken over.
    fn usual(&self, choice: &Choice) -> BTreeMap<&str, Share> {
        let mut usual = shares(&self.before, choice);
        if choice.0 != SuggestionKind::Limit {
            return usual;
        }
        for (class, new) in shares(&self.after, choice) {
            let old = usual.entry(class).or_default();
            let others = (old.trials - old.events) * self.admitted.get(class).unwrap_or(&1.0);
            let missing = others - (new.trials - new.events);
            let samples = self.after.iter().filter(|sample| sample.class == class);
            let variance: f64 = samples.map(|sample| sample.rate.powi(2)).sum();
            if missing > MIN_DEVIATION * (variance * ratio(others, new.trials)).sqrt() {
                old.events = new.events.clamp(old.events, old.events + missing);
            }
        }
        usual
    }

    /// Returns the largest share of one class that a mitigation affects. Among all requests, a few
    /// sales would vanish behind many reads.
    ///
    /// A limit on a caller or a route is aimed at the additional requests, so only the usual
    /// traffic counts, except for sales.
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
        let mut after = shares(&self.after, choice);
        after.retain(|class, _| !is_aimed || *class == SALES);
        let all = self.usual(choice).into_values().chain(after.into_values());
        rejected * all.map(Share::value).fold(0.0, f64::max)
    }
}

/// Returns the period that shows the usual traffic.
pub(super) fn usual_period(context: &Context<'_>) -> Period {
    let Period { start, end } = context.question.baseline;
    let end = floor((end - LEAD).max(start.midpoint(end)), SLOT);
    start.max(end - USUAL)..end
}

pub(super) fn class_of<'a>(classes: &'a [TrafficClass], route: &str) -> &'a str {
    let class = classes
        .iter()
        .find(|class| class.routes.iter().any(|other| other == route));
    class.map_or("", |class| &class.name)
}

/// Returns the part of each class that a mitigation applies to, in requests per second.
fn shares<'a>(samples: &[Sample<'a>], choice: &Choice) -> BTreeMap<&'a str, Share> {
    let mut classes = BTreeMap::<_, Share>::new();
    for sample in samples {
        let share = classes.entry(sample.class).or_default();
        share.count(sample.is_in(choice), sample.rate);
    }
    classes
}
