//! Failures by their message, and one affected request as an example.

use std::collections::BTreeMap;

use super::Context;
use super::budget::{Budget, Change, Request, Way};
use super::critical_path::{Segment, Tree};
use crate::detect::MIN_FACTOR;
use crate::secrets::without_secrets;
use crate::statistics::ratio;
use crate::window::TraceLine;
use crate::{
    Exemplar, ExemplarKind, ExemplarSpan, FailureGroup, Name, Span, SpanKind, Tag, Window,
};

const MAX_GROUPS: usize = 5;
const MAX_SPANS: usize = 40;
const MAX_LINES: usize = 10;

/// Returns the message of the span in which a failure starts. Many services record it only on an
/// enclosing span or in their log.
fn message(window: &Window, request: &Request<'_>, origin: &Span) -> Name {
    let service = &origin.operation.service;
    let is_error = |line: &&TraceLine| {
        let template = window.templates.by_id.get(&line.template);
        template.is_some_and(|template| template.is_error && template.service == *service)
    };
    let spans = request.trace.spans.iter();
    let enclosing =
        spans.filter(|span| span.operation.service == *service && span.start <= origin.start);
    let mut lines = request.trace.logs.iter().filter(is_error);
    ([origin].into_iter().chain(enclosing))
        .find_map(|span| span.tag(Tag::Message).cloned())
        .or_else(|| lines.find_map(|line| Some(without_secrets(line.text.as_ref()?))))
        .or_else(|| status(origin).map(Name::from))
        .unwrap_or_default()
}

fn status(span: &Span) -> Option<String> {
    Some(format!("HTTP status {}", span.tag(Tag::Status)?))
}

/// Returns what the messages of one kind of failure have in common. Ids and durations differ, while
/// a status tells them apart.
fn pattern(message: &str) -> String {
    let is_constant = |word: &&str| !word.contains(|c: char| c.is_ascii_digit());
    if message.starts_with("HTTP status") {
        message.to_owned()
    } else {
        message.split(' ').filter(is_constant).collect()
    }
}

/// Groups the failures of the incident by service and message. The most common new one is first.
pub(super) fn groups(context: &Context<'_>, budget: &Budget<'_>) -> Vec<FailureGroup> {
    let mut groups: BTreeMap<_, ([f64; 2], &Span, Name)> = BTreeMap::new();
    for (index, phase) in budget.phases.iter().enumerate().rev() {
        for request in &phase.requests {
            let failures = request.failures.iter().map(|origin| {
                let message = message(context.window, request, origin);
                (
                    (&origin.operation.service, pattern(&message)),
                    (*origin, message),
                )
            });
            // A request counts once, however often it has retried.
            for (key, (origin, message)) in failures.collect::<BTreeMap<_, _>>() {
                groups.entry(key).or_insert(([0.0; 2], origin, message)).0[index] += request.weight;
            }
        }
    }
    let all = budget.phases.each_ref().map(|phase| phase.weight);
    let group = |([before, after], origin, message): ([f64; 2], &Span, Name)| FailureGroup {
        service: origin.operation.service.to_string(),
        operation: origin.operation.name.to_string(),
        message: message.to_string(),
        before: before.round() as u64,
        after: after.round() as u64,
        is_new: ratio(after, all[1]) > MIN_FACTOR * ratio(before, all[0]),
    };
    let mut groups: Vec<_> = groups
        .into_values()
        .map(group)
        .filter(|group| group.after > 0)
        .collect();
    groups.sort_by_key(|group| std::cmp::Reverse((group.is_new, group.after)));
    groups.truncate(MAX_GROUPS);
    groups
}

/// Returns a typical request with a symptom. One with log lines is preferred, and for failures one
/// with the most common message.
pub(super) fn exemplar(
    window: &Window,
    budget: &Budget<'_>,
    change: &Change<'_>,
    common: Option<&FailureGroup>,
) -> Option<Exemplar> {
    let requests = change
        .affected
        .iter()
        .map(|index| &budget.phases[1].requests[*index]);
    let mut requests: Vec<_> = requests.collect();
    let is_failure =
        change.way == Way::Failing || requests.iter().all(|request| !request.failures.is_empty());
    let quality = |request: &Request<'_>| {
        let has_message = |group: &FailureGroup| {
            let mut messages = request
                .failures
                .iter()
                .map(|failure| message(window, request, failure));
            messages.any(|text| pattern(&text) == pattern(&group.message))
        };
        let has_failed = is_failure && request.span.has_error();
        (
            is_failure && common.is_some_and(has_message),
            has_failed,
            !request.trace.logs.is_empty(),
        )
    };
    let best = requests.iter().map(|request| quality(request)).max()?;
    requests.retain(|request| quality(request) == best);
    requests.sort_by_key(|request| request.span.duration);
    let Request { span, trace, .. } = requests[requests.len() / 2];
    let mut lines: Vec<_> = trace.logs.iter().collect();
    lines.sort_by_key(|line| line.at);
    let line = |line: &TraceLine| {
        let service = &window.templates.by_id.get(&line.template)?.service;
        Some(format!(
            "{service}: {}",
            without_secrets(line.text.as_ref()?)
        ))
    };
    let mut logs: Vec<_> = lines.into_iter().filter_map(line).collect();
    // The last lines are nearest to a failure.
    logs.drain(..logs.len().saturating_sub(MAX_LINES));
    Some(Exemplar {
        kind: match span.kind {
            _ if is_failure => ExemplarKind::Failed,
            SpanKind::JobWait => ExemplarKind::Delayed,
            _ => ExemplarKind::Slow,
        },
        trace_id: format!("{:032x}", span.trace),
        spans: bars(&Tree::new(trace), span),
        logs,
    })
}

/// Lists the spans of a request. The wait of a message is followed by its processing.
fn bars(tree: &Tree<'_>, request: &Span) -> Vec<ExemplarSpan> {
    let is_shown = |span: &Span| {
        span.id == request.id || (request.kind == SpanKind::JobWait && span.id == !request.id)
    };
    let mut segments: Vec<Segment<'_>> = Vec::new();
    for root in tree
        .roots
        .iter()
        .filter(|root| is_shown(&tree.trace.spans[**root]))
    {
        let start = tree.trace.spans[*root].start - request.start;
        let first = segments.len();
        segments.extend(tree.segments(*root));
        segments[first..]
            .iter_mut()
            .for_each(|segment| segment.offset += start);
    }
    if segments.len() > MAX_SPANS {
        let is_long = |span: &Span| span.duration * MAX_SPANS as i64 >= request.duration;
        segments.retain(|segment| {
            segment.depth == 0 || segment.span.has_error() || is_long(segment.span)
        });
    }
    let bar = |Segment {
                   span,
                   depth,
                   offset,
                   ..
               }: &Segment<'_>| {
        let service = &span.operation.service;
        let name = &span.operation.name;
        let message = span.tag(Tag::Message).map(Name::to_string).or(status(span));
        ExemplarSpan {
            name: match span.kind {
                SpanKind::JobWait => format!("{service}: wait in the queue {name}"),
                _ => format!("{service}: {name}"),
            },
            depth: *depth,
            start_ms: *offset as f64 / 1e3,
            duration_ms: span.duration as f64 / 1e3,
            error: span
                .has_error()
                .then(|| message.unwrap_or_else(|| "failed".to_owned())),
        }
    };
    segments.iter().take(MAX_SPANS).map(bar).collect()
}
