//! Request rates and concurrency of a service.

use std::collections::BTreeMap;

use crate::window::{Trace, per_second};
use crate::{Name, Outcome, Period, Span, SpanKind, Tag, Window};

/// Number and total duration of requests.
#[derive(Clone, Copy, Default)]
pub(super) struct Load {
    pub(super) requests: f64,
    pub(super) time: f64,
}

/// Load of admitted requests, in total and by tag.
#[derive(Default)]
pub(super) struct Loads<'a> {
    pub(super) total: Load,
    /// Number of traces, which retries and repeated calls do not increase.
    pub(super) traces: f64,
    pub(super) groups: BTreeMap<&'a (Tag, Name), Load>,
}

impl<'a> Loads<'a> {
    pub(super) fn new(traces: &[&'a Trace], is_included: impl Fn(&Span) -> bool) -> Self {
        let mut loads = Self::default();
        for trace in traces {
            let requests = trace.spans.iter().filter(|span| {
                span.kind == SpanKind::Request && span.outcome != Outcome::Rejection
            });
            for (place, span) in requests.filter(|span| is_included(span)).enumerate() {
                let weight = trace.weight * f64::from(span.weight);
                loads.traces += if place == 0 { weight } else { 0.0 };
                let add = |load: &mut Load| {
                    load.requests += weight;
                    load.time += weight * span.duration as f64;
                };
                add(&mut loads.total);
                span.tags
                    .iter()
                    .for_each(|tag| add(loads.groups.entry(tag).or_default()));
            }
        }
        loads
    }

    pub(super) fn of_service(window: &'a Window, service: &Name, period: &Period) -> Self {
        Self::new(&window.traces.within(period), |span| {
            span.operation.service == *service
        })
    }

    pub(super) fn requests(&self, group: &(Tag, Name)) -> f64 {
        self.groups.get(group).map_or(0.0, |load| load.requests)
    }
}

/// Returns the admitted requests per second of a service, or of one group of its requests.
pub(super) fn request_rate(
    window: &Window,
    service: &Name,
    group: Option<&(Tag, Name)>,
    period: &Period,
) -> f64 {
    let requests = match group {
        Some(group) => Loads::of_service(window, service, period).requests(group),
        None => window.requests(service, period).admitted(),
    };
    per_second(requests, period)
}

/// Returns the mean number of requests in progress in a service, by Little's law.
pub(super) fn concurrency(window: &Window, service: &Name, period: &Period) -> f64 {
    let time = Loads::of_service(window, service, period).total.time;
    per_second(time / 1e6, period)
}
