//! What sets the affected requests apart, in the manner of Honeycomb's BubbleUp.
//!
//! Each trace is reduced to its properties, such as an attribute or the number of calls of an
//! operation. The affected requests are then compared with two groups of requests to the same
//! endpoints. The others since the onset reveal a fault that hits some requests, such as a feature
//! flag. Those before the onset reveal one that hits all, such as a release. Nothing here knows
//! what a property means.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::Timestamp;

use super::Context;
use super::budget::{Budget, Change, MIN_SLOWDOWN, Request, Way};
use super::critical_path::Tree;
use super::place::COMPARABLE;
use crate::detect::{MIN_FACTOR, MIN_RISE};
use crate::secrets::{REMOVED, without_secrets};
use crate::statistics::{Share, millis, number, ratio, weighted_quantile};
use crate::window::Trace;
use crate::{Difference, Micros, Name, Operation, RequestCount, SECOND, SpanKind, Tag, report};

/// Smallest difference of two shares, and its smallest log-likelihood ratio. Chance reaches it once
/// in 15,000 comparisons.
const MIN_GAP: f64 = 0.25;
const MIN_LIKELIHOOD: f64 = 8.0;
/// Largest number of rows with attributes, with counts of spans, and with times.
const MAX_ROWS: [usize; 3] = [8, 4, 3];
/// Larger numbers are identifiers or timestamps.
const MAX_NUMBER: f64 = 1e9;
/// Time by which a trigger, such as a reload of the configuration, can precede the onset.
const LEAD: Micros = 6 * SECOND;
/// Smallest change of a count that has not risen from zero.
const MIN_COUNT: f64 = 20.0;
/// Smallest change of a count of spans, in standard errors. Among hundreds of client addresses,
/// some always double by chance.
const MIN_DEVIATION: f64 = 4.0;
/// Largest number of operations, of attributes and of log lines that are listed as changes at the
/// onset.
const MAX_COINCIDENCES: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Property<'a> {
    /// An attribute with its value, in a service.
    Attribute(&'a (Tag, Name), &'a Name),
    /// The key of a numeric attribute, in a service.
    Number(&'a str, &'a Name),
    /// A call from an instance to an address. A broken link shows in neither of them alone.
    Link(&'a Operation, &'a Name, &'a Name),
    Width(&'a Operation),
    Calls(&'a Operation),
    Span(&'a Operation),
    SelfTime(&'a Operation),
    Duration(&'a Operation),
}

impl Property<'_> {
    /// Returns the index in [`MAX_ROWS`].
    fn section(self) -> usize {
        match self {
            Self::Attribute(..) | Self::Number(..) | Self::Link(..) => 0,
            Self::Width(_) | Self::Calls(_) | Self::Span(_) => 1,
            Self::SelfTime(_) | Self::Duration(_) => 2,
        }
    }

    fn is_quantity(self) -> bool {
        !matches!(self, Self::Attribute(..) | Self::Link(..) | Self::Span(_))
    }

    fn name(self) -> String {
        match self {
            Self::Attribute((tag, text), service) => {
                let (key, value) = tag.pair(text);
                match tag {
                    // These often look like tokens.
                    Tag::Instance | Tag::Version => format!("{key} = {value} in {service}"),
                    _ => format!("{key} = {} in {service}", without_secrets(value)),
                }
            }
            Self::Number(key, service) => format!("{key} in {service}"),
            Self::Link(_, instance, peer) => {
                format!("Call from {instance} to {}", without_secrets(peer))
            }
            Self::Width(operation) => format!("Parallel calls of {operation}"),
            Self::Calls(operation) => format!("Number of spans {operation}"),
            Self::Span(operation) => format!("Span {operation}"),
            Self::SelfTime(operation) => format!("Self time of {operation}"),
            Self::Duration(operation) => format!("Duration of {operation}"),
        }
    }
}

/// Lists the properties of a trace. Of several values, the largest counts.
fn properties(trace: &Trace) -> BTreeMap<Property<'_>, f64> {
    let tree = Tree::new(trace);
    let mut found = BTreeMap::new();
    let mut instances = BTreeMap::new();
    for segment in tree.roots.iter().flat_map(|root| tree.segments(*root)) {
        let span = segment.span;
        let operation = &span.operation;
        *found.entry(Property::Calls(operation)).or_default() += 1.0;
        let mut add = |property, value: f64| {
            let known = found.entry(property).or_insert(value);
            *known = value.max(*known);
        };
        add(Property::Span(operation), 1.0);
        add(Property::Width(operation), segment.width);
        match span.kind {
            SpanKind::Request | SpanKind::Internal => {
                add(Property::SelfTime(operation), segment.own);
            }
            _ => add(Property::Duration(operation), span.duration as f64),
        }
        instances.extend(span.tag(Tag::Instance).map(|id| (&operation.service, id)));
        if let Some(peer) = span.tag(Tag::Peer) {
            let instance = *instances
                .entry(&operation.service)
                .or_insert(&operation.service);
            add(Property::Link(operation, instance, peer), 1.0);
        }
        for tag in &span.tags {
            // Messages have their own list, and callers only pass a status on.
            if tag.0 == Tag::Message || (tag.0 == Tag::Status && !segment.is_first_failure) {
                continue;
            }
            add(Property::Attribute(tag, &operation.service), 1.0);
            if let (Tag::Other, Some((key, value))) = (tag.0, tag.1.split_once('='))
                && let Ok(value @ 0.0..MAX_NUMBER) = value.parse()
            {
                add(Property::Number(key, &operation.service), value);
            }
        }
    }
    found
}

/// The requests of one column.
#[derive(Default)]
struct Group<'a> {
    /// The value and the weight of each trace that has a property.
    values: BTreeMap<Property<'a>, Vec<(f64, f64)>>,
    traces: f64,
    weight: f64,
}

impl<'a> Group<'a> {
    fn new(requests: &[&Request<'a>]) -> Self {
        let mut group = Self::default();
        for requests in requests.chunk_by(|one, other| std::ptr::eq(one.trace, other.trace)) {
            let weight = requests.iter().map(|request| request.weight).sum();
            group.traces += 1.0;
            group.weight += weight;
            for (property, value) in properties(requests[0].trace) {
                let values = group.values.entry(property).or_default();
                values.push((value, weight));
            }
        }
        group
    }

    fn median(&self, property: Property<'a>) -> Option<f64> {
        Some(weighted_quantile(self.values.get(&property)?.clone(), 0.5))
    }

    /// Returns the share of the requests with at least this value. Only the traces that were kept
    /// count as trials.
    fn share(&self, property: Property<'a>, least: f64) -> Share {
        let values = self.values.get(&property).into_iter().flatten();
        let matching = values.filter(|(value, _)| *value >= least);
        let weight = matching.map(|(_, weight)| weight).sum();
        Share::new(ratio(weight, self.weight) * self.traces, self.traces)
    }

    /// Says from -1 to 1 how well a property separates this group from another one; `None` if it
    /// does not.
    fn gap(&self, other: &Self, property: Property<'a>) -> Option<f64> {
        let mut least = 0.0;
        if property.is_quantity() {
            let mut medians = [self.median(property)?, other.median(property)?];
            medians.sort_by(f64::total_cmp);
            let [low, high] = medians;
            let is_time = matches!(property, Property::SelfTime(_) | Property::Duration(_));
            if high <= MIN_RISE * low || (is_time && high - low < MIN_SLOWDOWN) {
                return None;
            }
            least = low.midpoint(high);
        }
        let [here, there] = [self, other].map(|group| group.share(property, least));
        let gap = here.value() - there.value();
        let likelihood = here.exceeds(there).max(there.exceeds(here));
        (gap.abs() >= MIN_GAP && likelihood >= MIN_LIKELIHOOD).then_some(gap)
    }

    fn count(&self, property: Property<'a>) -> RequestCount {
        RequestCount {
            matching: (self.share(property, 0.0).value() * self.weight).round() as u64,
            total: self.weight.round() as u64,
            median: match property {
                _ if !property.is_quantity() => None,
                Property::SelfTime(_) | Property::Duration(_) => self.median(property).map(millis),
                _ => self.median(property).map(number),
            },
        }
    }
}

/// Divides the requests to the endpoints with a symptom into the affected ones, the others, and
/// those before the onset.
fn groups<'a>(budget: &Budget<'a>, main: &Change<'_>) -> [Group<'a>; 3] {
    let [old, new] = &budget.phases;
    let endpoint = |index: &usize| &new.requests[*index].span.operation;
    let endpoints: BTreeSet<_> = main.affected.iter().map(endpoint).collect();
    let is_similar = |change: &&Change<'_>| change.harm >= COMPARABLE * main.harm;
    let similar = budget.changes.iter().filter(is_similar);
    let affected: BTreeSet<_> = similar.flat_map(|change| &change.affected).collect();
    let mut groups = [Vec::new(), Vec::new(), old.requests.iter().collect()];
    for (index, request) in new.requests.iter().enumerate() {
        groups[usize::from(!affected.contains(&index))].push(request);
    }
    groups.map(|mut requests| {
        requests.retain(|request| endpoints.contains(&request.span.operation));
        Group::new(&requests)
    })
}

/// Returns the table for the main symptom.
pub(super) fn table(budget: &Budget<'_>, main: &Change<'_>) -> Vec<Difference> {
    let [affected, others, before] = groups(budget, main);
    let all: BTreeSet<_> = affected.values.keys().chain(before.values.keys()).collect();
    let is_anonymous = main.part.callee.is_none() && !main.part.operation.name.contains(' ');
    let mut ranked = Vec::new();
    for &property in all {
        let gaps = [&others, &before].map(|group| affected.gap(group, property));
        let gap: f64 = gaps.into_iter().flatten().sum();
        let score = match property {
            // The duration of a failed call tells a timeout from a refusal.
            Property::Duration(operation) if operation == main.part.operation => f64::MAX,
            Property::Link(operation, ..) if operation != main.part.operation => continue,
            // A dependency without spans and without a host name is known only by its address.
            Property::Link(..) if is_anonymous => gap.max(MIN_GAP),
            Property::Link(..) => gap,
            // A request that fails early lacks the attributes of all later spans.
            Property::Attribute(..) if main.way == Way::Failing => gap,
            // The hidden values of other users would all look like the one of the affected
            // requests.
            Property::Attribute((Tag::Other, text), _)
                if gap < 0.0 && without_secrets(text).ends_with(REMOVED) =>
            {
                continue;
            }
            // What the affected requests have says more than what they lack.
            _ => gap.max(-gap / 2.0),
        };
        ranked.extend((score > 0.0).then_some((score, property)));
    }
    ranked.sort_by(|one, other| other.0.total_cmp(&one.0));
    // An attribute that is passed from service to service needs only one row.
    ranked.dedup_by(|one, other| match (one.1, other.1) {
        (Property::Attribute(tag, _), Property::Attribute(same, _)) => {
            tag == same && tag.0 == Tag::Other
        }
        _ => false,
    });
    let name = |property| match property {
        Property::SelfTime(operation) | Property::Duration(operation)
            if affected.share(Property::Calls(operation), 2.0).events > 0.0 =>
        {
            property.name() + ", longest per request"
        }
        _ => property.name(),
    };
    let mut rows = Vec::new();
    for (section, max_rows) in MAX_ROWS.into_iter().enumerate() {
        let properties = ranked.iter().map(|(_, property)| *property);
        let shown = properties.filter(|property| property.section() == section);
        rows.extend(shown.take(max_rows).map(|property| Difference {
            property: name(property),
            affected: affected.count(property),
            others: others.count(property),
            before: before.count(property),
        }));
    }
    rows
}

/// Lists the operations, attributes and log lines of all services whose rate changed at the onset,
/// unless the table has them.
pub(super) fn coincidences(context: &Context<'_>, table: &[Difference]) -> Vec<String> {
    let [baseline, incident] = context.question.periods();
    let split = incident.start - LEAD;
    let length = (incident.end - split).min(split.saturating_sub(baseline.start));
    let periods = [split - length..split, split..split + length];
    let mut spans: BTreeMap<Property<'_>, ([f64; 2], f64)> = BTreeMap::new();
    for trace in context.traces.iter().flatten() {
        let mut in_trace: BTreeMap<_, f64> = BTreeMap::new();
        for span in &trace.spans {
            if let Some(side) = periods.iter().position(|side| side.contains(&span.start)) {
                let weight = trace.weight * f64::from(span.weight);
                let tags = span
                    .tags
                    .iter()
                    .filter(|(tag, _)| !matches!(tag, Tag::Message | Tag::Status));
                let tags = tags.map(|tag| Property::Attribute(tag, &span.operation.service));
                for property in tags.chain([Property::Span(&span.operation)]) {
                    let (counts, _) = spans.entry(property).or_default();
                    counts[side] += weight;
                    *in_trace.entry(property).or_default() += weight;
                }
            }
        }
        // The spans of a trace are not independent, and a sampled trace stands for many requests.
        for (property, weight) in in_trace {
            let (_, variance) = spans.entry(property).or_default();
            *variance += weight * weight;
        }
    }
    let mut operations = Vec::new();
    let mut attributes = Vec::new();
    for (property, ([old, new], variance)) in spans {
        let is_clear = (new - old).abs() >= MIN_DEVIATION * variance.sqrt();
        match property {
            // A job can matter although it runs only once.
            Property::Span(_) if is_clear || old == 0.0 => {
                operations.push((property.name(), [old, new]));
            }
            _ if is_clear && new > old => attributes.push((property.name(), [old, new])),
            _ => {}
        }
    }
    let lines = context.window.templates.by_id.values().map(|template| {
        let counts = periods.each_ref().map(|side| template.count(side));
        (template.title(), counts)
    });
    let at = report::time(Timestamp::from_micros(split));
    let seconds = length / SECOND;
    let mut found = Vec::new();
    for mut counts in [operations, attributes, lines.collect()] {
        counts.retain(|(name, _)| table.iter().all(|row| row.property != *name));
        counts.retain(|(_, [old, new])| {
            (*old == 0.0 && *new > 0.0) || old.max(*new) >= MIN_FACTOR * old.min(*new) + MIN_COUNT
        });
        // New things come first, and of those the rare ones, because a trigger is rarer than its
        // effects.
        counts.sort_by_key(|(_, [old, new])| ((1e3 * old / (old + new)) as u64, *new as u64));
        for (name, [old, new]) in counts.into_iter().take(MAX_COINCIDENCES) {
            let [old, new] = [old, new].map(|count| count.round() as u64);
            found.push(format!(
                "{name}: {old} in the {seconds} s before {at}, {new} in the {seconds} s after."
            ));
        }
    }
    found
}
