//! Recent telemetry in bounded memory.

mod endpoints;
mod queues;
mod quota;
mod senders;
mod series;
mod templates;
mod trace_keys;
mod traces;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::conventions::{Quantity, SERVICE_GRAPH};
use crate::signals::Signal;
use crate::sketch::Sketch;
use crate::statistics::ratio;
use crate::{
    Batch, LogLine, Micros, Name, Operation, Outcome, Period, Point, Question, SECOND, SeriesKey,
    Span, SpanKind,
};
pub(crate) use endpoints::without_ids;
use quota::Quota;
use senders::Senders;
pub(crate) use series::Series;
pub(crate) use templates::Template;
use templates::Templates;
use trace_keys::TraceKeys;
use traces::Traces;
pub(crate) use traces::{Trace, TraceLine};

/// Interval of the latency sketches.
pub(crate) const SLOT: Micros = 2 * SECOND;
/// Time for which the newest telemetry is ignored in any case, because it is incomplete.
const DELAY: Micros = 4 * SECOND;
/// Age from which sketches are merged, and their interval afterwards.
const COARSE_AFTER: Micros = 600 * SECOND;
const COARSE_SLOT: Micros = 10 * SECOND;
/// Largest tolerated lead of the sender's clock.
const MAX_LEAD: Micros = 60 * SECOND;
/// Largest weight of a sample.
const MAX_WEIGHT: f32 = 1e7;
/// Parts of the memory limit that allow one more endpoint, series and log template. One service can
/// have half of each.
const ENDPOINT_BYTES: usize = 512 << 10;
const SERIES_BYTES: usize = 64 << 10;
const TEMPLATE_BYTES: usize = 128 << 10;

/// Bounds of a [`Window`].
#[derive(Clone, Debug)]
pub struct WindowConfig {
    /// Age after which [`Window::advance`] removes telemetry.
    pub retention: Micros,
    /// Approximate memory limit. Traces get one half. The other half determines the number of
    /// endpoints, series and log templates.
    pub max_bytes: usize,
    /// Endpoints that are not watched, as `NAME` or `SERVICE:NAME`. A final `*` matches any rest.
    /// Their spans stay in the traces.
    pub excluded: Vec<String>,
}

impl Default for WindowConfig {
    fn default() -> Self {
        Self {
            retention: 1_800 * SECOND,
            max_bytes: 64 << 20,
            excluded: Vec::new(),
        }
    }
}

/// Reason for which a span, a point or a log line was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Defect {
    /// A missing id, a negative duration, or a number out of range.
    Invalid,
    /// The window already contains it.
    Duplicate,
    /// Its time is before the window or in the future.
    WrongTime,
    /// Too many endpoints, series, templates or spans of one trace.
    OverLimit,
    /// It has the service name of this server, and its sender is not a peer.
    Impersonation,
}

impl Defect {
    /// Returns the label for metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Duplicate => "duplicate",
            Self::WrongTime => "wrong_time",
            Self::OverLimit => "over_limit",
            Self::Impersonation => "impersonation",
        }
    }
}

/// Requests of an endpoint by the slot of their end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Endpoint {
    pub(crate) is_queue: bool,
    pub(crate) slots: BTreeMap<Micros, Sketch>,
    /// Number of spans. It decays, so that it describes the last minutes.
    pub(crate) usage: f64,
    /// End of the last span.
    used: Micros,
    /// Whether the endpoint belongs to this process or to a peer.
    pub(crate) is_own: bool,
    /// Whether the last request came from outside, without a calling span.
    pub(crate) is_entry: bool,
    /// For a queue between services, the operation that has published the last message.
    pub(crate) publisher: Option<Operation>,
}

/// Spans, metrics and logs of a period.
#[derive(Clone, Debug)]
pub struct Window {
    config: WindowConfig,
    accepted: Period,
    /// Smallest interval between two points of a series.
    spacing: Micros,
    senders: Senders,
    quota: Quota,
    pub(crate) endpoints: BTreeMap<Operation, Endpoint>,
    pub(crate) series: BTreeMap<SeriesKey, Series>,
    pub(crate) traces: Traces,
    pub(crate) templates: Templates,
    /// Spans of consumers that have arrived before those of their publishers, oldest first.
    unmatched: VecDeque<Span>,
    /// PromQL query of each series that was read from Prometheus.
    pub queries: BTreeMap<SeriesKey, String>,
    /// Numbers of lost and of received items. They decay, so that they describe the last minutes.
    pub(crate) losses: (f64, f64),
    /// Second window with only the telemetry from [`Window::add_own`].
    pub(crate) trusted: Option<Box<Self>>,
}

impl Window {
    /// Creates an empty window. It accepts any time until the first call of [`Window::advance`].
    pub fn new(config: WindowConfig) -> Self {
        Self {
            accepted: -(1 << 55)..1 << 55,
            spacing: 1,
            senders: Senders::default(),
            quota: Quota::default(),
            endpoints: BTreeMap::new(),
            series: BTreeMap::new(),
            traces: Traces::new(config.max_bytes / 2),
            templates: Templates::default(),
            unmatched: VecDeque::new(),
            queries: BTreeMap::new(),
            losses: (0.0, 0.0),
            trusted: None,
            config,
        }
    }

    /// Creates a window that can justify automatic mitigations. It keeps the telemetry from
    /// [`Window::add_own`] a second time, within the same bounds, so that other senders can neither
    /// add to it nor displace a part of it.
    pub fn with_trusted_copy(config: WindowConfig) -> Self {
        Self {
            trusted: Some(Box::new(Self::new(config.clone()))),
            ..Self::new(config)
        }
    }

    /// Returns the trusted copy if it is wanted and exists, and otherwise this window.
    pub(crate) fn select(&self, is_trusted: bool) -> &Self {
        self.trusted
            .as_deref()
            .filter(|_| is_trusted)
            .unwrap_or(self)
    }

    /// Adds telemetry. Returns the numbers of dropped items.
    pub fn add(&mut self, batch: Batch) -> BTreeMap<Defect, u64> {
        self.add_within(batch, false, &TraceKeys::default())
    }

    /// Adds the telemetry of this process or of an authenticated peer. It has a reserve of
    /// endpoints, series and templates, so that other senders cannot displace it.
    pub fn add_own(&mut self, batch: Batch) -> BTreeMap<Defect, u64> {
        if let Some(trusted) = &mut self.trusted {
            trusted.add_within(batch.clone(), true, &TraceKeys::by_request(&batch.spans));
        }
        self.add_within(batch, true, &TraceKeys::default())
    }

    fn add_within(
        &mut self,
        mut batch: Batch,
        is_own: bool,
        keys: &TraceKeys,
    ) -> BTreeMap<Defect, u64> {
        let bytes = self.config.max_bytes + if is_own { 32 << 20 } else { 0 };
        let mut results = Vec::new();
        // A request is counted with its calls, and a message with its publisher, so these come
        // first.
        batch
            .spans
            .sort_by_key(|span| (span.is_endpoint(), span.publisher.is_some()));
        for mut span in batch.spans {
            let key = keys.detach(&mut span);
            results.push(self.add_span(key, span, bytes / ENDPOINT_BYTES, is_own));
        }
        for point in batch.points {
            results.push(self.add_point(point, bytes / SERIES_BYTES, is_own));
        }
        for mut line in batch.logs {
            line.trace = keys.of_log(&line);
            results.push(self.add_log(&line, bytes / TEMPLATE_BYTES));
        }
        self.losses.1 += results.len() as f64;
        let mut defects = BTreeMap::new();
        for defect in results.into_iter().filter_map(Result::err) {
            *defects.entry(defect).or_default() += 1;
            self.losses.0 += f64::from(defect != Defect::Duplicate);
        }
        defects
    }

    /// Drops an item that no finding needs. The counts are corrected in advance, so that it is no
    /// loss.
    fn surplus(&mut self) -> Defect {
        self.losses = (self.losses.0 - 1.0, self.losses.1 - 1.0);
        Defect::OverLimit
    }

    fn check(&self, at: Micros, weight: f32) -> Result<(), Defect> {
        if !(1.0..=MAX_WEIGHT).contains(&weight) {
            return Err(Defect::Invalid);
        }
        self.accepted
            .contains(&at)
            .then_some(())
            .ok_or(Defect::WrongTime)
    }

    fn add_span(
        &mut self,
        key: u128,
        mut span: Span,
        max: usize,
        is_own: bool,
    ) -> Result<(), Defect> {
        if span.trace == 0 || span.id == 0 || !(0..86_400 * SECOND).contains(&span.duration) {
            return Err(Defect::Invalid);
        }
        self.check(span.end(), span.weight)?;
        if self
            .traces
            .spans(key)
            .iter()
            .any(|known| known.id == span.id)
        {
            return Err(Defect::Duplicate);
        }
        if matches!(span.kind, SpanKind::Request | SpanKind::Internal) && !is_own {
            span.operation.name = without_ids(&span.operation.name);
        }
        let is_excluded = |pattern: &String| endpoints::matches(pattern, &span.operation);
        if span.is_endpoint() && !self.config.excluded.iter().any(is_excluded) {
            let has_evicted = self.make_room(&span.operation, max)?;
            let (duration, outcome) = self.as_served(key, &span, is_own);
            let endpoint = self.endpoints.entry(span.operation.clone()).or_default();
            endpoint.is_queue = span.kind == SpanKind::JobWait;
            endpoint.is_own |= is_own;
            endpoint.is_entry = span.parent == 0 && span.publisher.is_none() && !endpoint.is_queue;
            endpoint.usage += 1.0;
            endpoint.used = span.end();
            let sketch = endpoint.slots.entry(floor(span.end(), SLOT)).or_default();
            sketch.add(duration, outcome, span.weight);
            self.senders.add(&span);
            // Traces with endless names cannot be sampled, and would fill the memory.
            if has_evicted {
                return Err(self.surplus());
            }
        }
        if span.publisher.is_some() && span.is_endpoint() {
            self.add_wait(&span);
        }
        self.traces.add_span(key, span)
    }

    /// Returns the duration of a request without the idle time of a consumer, and its outcome with
    /// the failures that it hides.
    fn as_served(&self, key: u128, request: &Span, is_own: bool) -> (Micros, Outcome) {
        let mut duration = request.duration;
        let mut outcome = request.outcome;
        if is_own || request.kind != SpanKind::Request {
            return (duration, outcome);
        }
        let inside = self.traces.spans(key).iter().filter(|span| {
            span.operation.service == request.operation.service
                && (request.start..=request.end()).contains(&span.start)
                && !span.is_endpoint()
        });
        for span in inside {
            if span.kind == SpanKind::Idle && request.publisher.is_some() {
                duration = (duration - span.duration).max(0);
            }
            if span.has_failed() && outcome == Outcome::Success {
                outcome = Outcome::HiddenError;
            }
        }
        (duration, outcome)
    }

    /// Evicts the least used endpoint if a new one exceeds a limit, so that names that occur once
    /// displace only each other. Returns whether it has done so.
    fn make_room(&mut self, new: &Operation, max_endpoints: usize) -> Result<bool, Defect> {
        if self.endpoints.contains_key(new) {
            return Ok(false);
        }
        let has_half = self.endpoints_of(&new.service).count() >= max_endpoints / 2;
        if !has_half && self.endpoints.len() < max_endpoints {
            return Ok(false);
        }
        let candidates = self.endpoints.iter().filter(|(operation, endpoint)| {
            !endpoint.is_own && (!has_half || operation.service == new.service)
        });
        let least_used = candidates.min_by(|(_, one), (_, other)| {
            one.usage
                .total_cmp(&other.usage)
                .then(one.used.cmp(&other.used))
        });
        let evicted = least_used.ok_or(Defect::OverLimit)?.0.clone();
        Ok(self.endpoints.remove(&evicted).is_some())
    }

    fn add_point(&mut self, point: Point, max: usize, is_own: bool) -> Result<(), Defect> {
        let Point { key, at, value } = point;
        self.check(at, 1.0)?;
        if !self.series.contains_key(&key) {
            let name = &key.metric;
            let is_known = is_own
                || Quantity::of(name).is_some()
                || Signal::named(name).is_some()
                || **name == *SERVICE_GRAPH;
            if !self.quota.admit(&mut self.series, &key, is_known, max) {
                return Err(if is_known {
                    Defect::OverLimit
                } else {
                    self.surplus()
                });
            }
        }
        self.quota.stale.remove(&key);
        self.series
            .entry(key)
            .or_default()
            .add(at, value, self.spacing)
    }

    fn add_log(&mut self, line: &LogLine, max_templates: usize) -> Result<(), Defect> {
        self.check(line.at, line.weight)?;
        let template = self.templates.add(line, max_templates)?;
        self.traces.add_log(line, template)
    }

    /// Sets the current time, and removes old telemetry. Call it every few seconds.
    pub fn advance(&mut self, now: Micros) {
        if let Some(trusted) = &mut self.trusted {
            trusted.advance(now);
        }
        let kept = now - self.config.retention..now + MAX_LEAD;
        self.spacing = self.config.retention / 1_000;
        self.senders.advance(now);
        self.match_publishers(now);
        let before = std::mem::replace(&mut self.accepted, kept.clone());
        if before.start / COARSE_SLOT == kept.start / COARSE_SLOT {
            return;
        }
        self.endpoints.retain(|_, endpoint| {
            endpoint.usage *= 0.9;
            let slots = &mut endpoint.slots;
            let fine: Vec<_> = slots
                .extract_if(..now - COARSE_AFTER, |at, _| at % COARSE_SLOT != 0)
                .collect();
            for (at, sketch) in fine {
                slots
                    .entry(floor(at, COARSE_SLOT))
                    .or_default()
                    .merge(&sketch);
            }
            slots.retain(|at, _| kept.contains(at));
            !slots.is_empty()
        });
        self.series.retain(|_, series| series.retain(&kept));
        self.quota.update(&self.series, now);
        self.traces.retain(&kept);
        self.templates.retain(&kept);
        self.losses = (self.losses.0 * 0.9, self.losses.1 * 0.9);
    }

    /// Whether sampling cannot free memory for more traces. Senders should retry after ten seconds.
    pub fn is_full(&self) -> bool {
        self.traces.is_full
    }

    /// Returns the estimated memory of the traces.
    pub fn trace_bytes(&self) -> usize {
        self.traces.bytes
            + self
                .trusted
                .as_ref()
                .map_or(0, |trusted| trusted.traces.bytes)
    }

    /// Lists all series with their values in a period.
    pub fn values(&self, period: &Period) -> impl Iterator<Item = (&SeriesKey, Vec<f64>)> {
        self.series
            .iter()
            .map(move |(key, series)| (key, series.values(period)))
    }

    /// Lists the series of a metric in all processes of a service.
    pub(crate) fn series_of(
        &self,
        service: &Name,
        metric: &str,
    ) -> impl Iterator<Item = (&SeriesKey, &Series)> {
        let all = self.series.iter();
        all.filter(move |(key, _)| key.service == *service && &*key.metric == metric)
    }

    pub(crate) fn latency(&self, endpoint: &Operation, period: &Period) -> Sketch {
        sum(self.endpoints.get(endpoint), period)
    }

    /// Returns the requests to an endpoint in the baseline and in the incident.
    pub(crate) fn latencies(&self, endpoint: &Operation, question: &Question) -> [Sketch; 2] {
        question
            .periods()
            .map(|period| self.latency(endpoint, period))
    }

    /// Sums the requests to all endpoints of a service.
    pub(crate) fn requests(&self, service: &Name, period: &Period) -> Sketch {
        sum(self.routes(service).map(|(_, endpoint)| endpoint), period)
    }

    /// Returns the successful requests per second of a service.
    pub(crate) fn goodput(&self, service: &Name, period: &Period) -> f64 {
        let successes = self.requests(service, period).successes_within(f64::MAX);
        per_second(successes, period)
    }

    /// Lists the endpoints of a service, without its queues.
    pub(crate) fn routes(&self, service: &Name) -> impl Iterator<Item = (&Operation, &Endpoint)> {
        self.endpoints_of(service)
            .filter(|(_, endpoint)| !endpoint.is_queue)
    }

    /// Lists the routes and the queues of a service.
    pub(crate) fn endpoints_of(
        &self,
        service: &Name,
    ) -> impl Iterator<Item = (&Operation, &Endpoint)> {
        let all = self.endpoints.iter();
        all.filter(move |(operation, _)| operation.service == *service)
    }

    pub(crate) fn is_queue(&self, endpoint: &Operation) -> bool {
        self.endpoints
            .get(endpoint)
            .is_some_and(|endpoint| endpoint.is_queue)
    }

    /// Lists the services with endpoints.
    pub(crate) fn services(&self) -> BTreeSet<&Name> {
        self.endpoints
            .keys()
            .map(|operation| &operation.service)
            .collect()
    }

    /// Returns the end of the last slot in a period in which a service had a request or a job.
    pub(crate) fn last_request(&self, service: &Name, period: &Period) -> Option<Micros> {
        self.endpoints_of(service)
            .filter_map(|(_, endpoint)| within(&endpoint.slots, period).next_back())
            .map(|(start, _)| start + SLOT)
            .max()
    }

    /// Returns the end of the slots for which the requests of a service have arrived.
    pub(crate) fn watermark(&self, service: &Name, now: Micros) -> Micros {
        let arrived = self.senders.watermark(service).unwrap_or(now);
        floor(arrived.min(now - DELAY), SLOT)
    }
}

fn sum<'a>(endpoints: impl IntoIterator<Item = &'a Endpoint>, period: &Period) -> Sketch {
    let slots = endpoints
        .into_iter()
        .map(|endpoint| within(&endpoint.slots, period));
    Sketch::sum(slots.flatten().map(|(_, sketch)| sketch))
}

/// Returns the start of the interval that contains a time.
pub(crate) fn floor(at: Micros, interval: Micros) -> Micros {
    at - at.rem_euclid(interval)
}

/// Lists the entries in a period, which may be empty or reversed.
pub(crate) fn within<'a, T>(
    map: &'a BTreeMap<Micros, T>,
    period: &Period,
) -> std::collections::btree_map::Range<'a, Micros, T> {
    map.range(period.start..period.end.max(period.start))
}

pub(crate) fn per_second(count: f64, period: &Period) -> f64 {
    ratio(count, period.end.saturating_sub(period.start) as f64 / 1e6)
}
