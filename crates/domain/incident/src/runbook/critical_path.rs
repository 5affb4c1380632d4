//! Splits the duration of a request into parts that add up to it.

use std::cmp::Reverse;

use foldhash::HashMap;

use crate::window::Trace;
use crate::{Micros, Period, Span, SpanKind, Tag};

/// Largest depth of a trace. Deeper spans count for their ancestor.
const MAX_DEPTH: u32 = 64;
/// Largest lead of a child before its parent that rounding explains.
const ROUNDING: Micros = 2_000;

/// Spans of a trace with their children.
pub(super) struct Tree<'a> {
    pub(super) trace: &'a Trace,
    children: Vec<Vec<usize>>,
    pub(super) roots: Vec<usize>,
    /// Whether the trace has a missing parent, a cycle or clock skew.
    pub(super) is_damaged: bool,
}

/// A span within a request.
pub(super) struct Segment<'a> {
    pub(super) span: &'a Span,
    pub(super) depth: u32,
    /// Start after the start of the request, corrected for clock skew.
    pub(super) offset: Micros,
    /// Time on the critical path without the time of the children.
    pub(super) time: f64,
    /// Time without that of the children, whether or not the request waited for it.
    pub(super) own: f64,
    /// Largest number of calls that this span had in progress at once; at least 1.
    pub(super) width: f64,
    /// Span of the callee. `time` is then the gap between client and server.
    pub(super) callee: Option<&'a Span>,
    /// Time on the critical path between this failed call and its retry.
    pub(super) pause: f64,
    /// Whether the span has failed although all spans below it have succeeded.
    pub(super) is_first_failure: bool,
}

impl<'a> Tree<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let spans = &trace.spans;
        let places: HashMap<u64, usize> = spans.iter().map(|span| span.id).zip(0..).collect();
        let mut tree = Self {
            trace,
            children: vec![Vec::new(); spans.len()],
            roots: Vec::new(),
            is_damaged: false,
        };
        for (place, span) in spans.iter().enumerate() {
            // No request waits for the consumer of its message.
            if let Some(parent) = places
                .get(&span.parent)
                .filter(|_| span.publisher.is_none() || !span.is_endpoint())
            {
                tree.children[*parent].push(place);
                tree.is_damaged |= span.start + ROUNDING < spans[*parent].start;
            } else {
                tree.roots.push(place);
                // The caller of a request need not send its spans.
                tree.is_damaged |= span.parent != 0 && !span.is_endpoint();
            }
        }
        tree.is_damaged |= match tree.roots[..] {
            [] => !spans.is_empty(),
            [_] => false,
            _ => {
                // The consumer of a message adds roots to the trace of its publisher.
                let is_first =
                    |span: &&Span| span.publisher.is_none() && span.kind != SpanKind::JobWait;
                let roots = tree.roots.iter().map(|root| &spans[*root]).filter(is_first);
                roots.clone().count() > 1 && !roots.clone().all(Span::is_endpoint)
            }
        };
        tree
    }

    /// Lists a span and its descendants, each before its children.
    pub(super) fn segments(&self, root: usize) -> Vec<Segment<'a>> {
        let mut segments = Vec::new();
        self.visit(root, (0, 0), 1.0, &mut segments);
        segments
    }

    /// Visits a span, of which the share `critical` is on the critical path.
    fn visit(
        &self,
        place: usize,
        (depth, offset): (u32, Micros),
        critical: f64,
        segments: &mut Vec<Segment<'a>>,
    ) {
        let spans = &self.trace.spans;
        let span = &spans[place];
        let mut children = if depth < MAX_DEPTH {
            self.children[place].clone()
        } else {
            Vec::new()
        };
        let callee = match children[..] {
            [only] if !span.is_endpoint() && is_remote(span, &spans[only]) => Some(&spans[only]),
            _ => None,
        };
        // Concurrent time belongs to the longest call. An internal span without children only waits
        // for its siblings.
        let is_passive = |child: usize| {
            spans[child].kind == SpanKind::Internal && self.children[child].is_empty()
        };
        children.sort_by_key(|child| (is_passive(*child), Reverse(spans[*child].duration)));
        let calls = children.iter().filter(|child| !is_passive(**child));
        let mut free: Vec<Period> = std::iter::once(0..span.duration).collect();
        let claim = |child: &usize| {
            let start = start_within(span, &spans[*child]);
            let time = take(&mut free, &(start..start + spans[*child].duration));
            (start, *child, time)
        };
        let mut claims: Vec<_> = children.iter().map(claim).collect();
        claims.sort_unstable();
        let pauses = take_pauses(self, &claims, &mut free);
        let own: Micros = free.iter().map(|period| period.end - period.start).sum();
        let first = segments.len();
        segments.push(Segment {
            span,
            depth,
            offset,
            time: critical * own as f64,
            own: own as f64,
            width: width(calls.map(|child| &spans[*child])),
            callee,
            pause: 0.0,
            is_first_failure: false,
        });
        let has_failed_call = children.iter().any(|child| is_failed_call(&spans[*child]));
        for ((start, child, time), pause) in claims.into_iter().zip(pauses) {
            let share = critical * time as f64 / spans[child].duration.max(1) as f64;
            let top = segments.len();
            self.visit(child, (depth + 1, offset + start), share, segments);
            segments[top].pause = critical * pause as f64;
            // Some clients report the connection attempt as a sibling of the call.
            segments[top].is_first_failure &=
                !has_failed_call || spans[child].kind != SpanKind::Internal;
        }
        let has_failed_part = segments[first + 1..]
            .iter()
            .any(|segment| segment.span.has_error());
        segments[first].is_first_failure = span.has_error() && !has_failed_part;
    }
}

/// Returns the largest number of spans that overlap by more than rounding explains.
fn width<'a>(spans: impl Iterator<Item = &'a Span>) -> f64 {
    let mut edges = Vec::new();
    for span in spans.filter(|span| span.duration > ROUNDING) {
        edges.extend([(span.start + ROUNDING, 1), (span.end(), -1)]);
    }
    edges.sort_unstable();
    let mut open = 0;
    let levels = edges.iter().map(|(_, step)| {
        open += step;
        open
    });
    f64::from(levels.fold(1, i32::max))
}

/// Removes the time between each failed call and its retry from the free periods. A claim has the
/// start and the place of a child.
fn take_pauses(
    tree: &Tree<'_>,
    claims: &[(Micros, usize, Micros)],
    free: &mut Vec<Period>,
) -> Vec<Micros> {
    let spans = &tree.trace.spans;
    let callee = |call: usize| {
        let mut services = tree.children[call]
            .iter()
            .map(|child| &spans[*child].operation.service);
        services.find(|service| **service != spans[call].operation.service)
    };
    let target = |call: usize| (&spans[call].operation, spans[call].tag(Tag::Peer));
    let is_retry = |call: usize, other: usize| match (callee(call), callee(other)) {
        (Some(first), Some(second)) => first == second,
        _ => target(call) == target(other),
    };
    let pause = |(next, (start, child, _)): (usize, &(Micros, usize, Micros))| {
        let call = Some(&spans[*child]).filter(|call| is_failed_call(call))?;
        let mut later = claims[next..].iter().take(8);
        let (retry, ..) = later.find(|(_, other, _)| is_retry(*child, *other))?;
        Some(take(free, &(start + call.duration..*retry)))
    };
    let pauses = (1..).zip(claims).map(pause);
    pauses.map(Option::unwrap_or_default).collect()
}

fn is_failed_call(span: &Span) -> bool {
    span.has_failed() && matches!(span.kind, SpanKind::Dependency | SpanKind::Statement)
}

/// Whether a child ran in another process than its parent.
fn is_remote(parent: &Span, child: &Span) -> bool {
    child.kind == SpanKind::Request || child.operation.service != parent.operation.service
}

/// Returns the start of a child after the start of its parent. A span of another process is moved
/// into its parent.
fn start_within(parent: &Span, child: &Span) -> Micros {
    let start = child.start - parent.start;
    if is_remote(parent, child) {
        start.clamp(0, (parent.duration - child.duration).max(0))
    } else {
        start
    }
}

/// Removes a period from the free periods, and returns the removed time.
fn take(free: &mut Vec<Period>, wanted: &Period) -> Micros {
    let mut taken = 0;
    for place in 0..free.len() {
        let Period { start, end } = free[place];
        let overlap = start.max(wanted.start)..end.min(wanted.end);
        if !overlap.is_empty() {
            taken += overlap.end - overlap.start;
            free[place].end = overlap.start;
            free.push(overlap.end..end);
        }
    }
    free.retain(|period| !period.is_empty());
    taken
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Operation, Outcome, Window, WindowConfig};

    proptest! {
        #[test]
        fn the_parts_add_up_to_the_duration(spans in prop::collection::vec((0..12_u64, 0..900_i64, 0..900_i64, 0..3_usize), 1..12)) {
            let span = |((parent, start, duration, kind), id): ((u64, i64, i64, usize), u64)| {
                let kind = [SpanKind::Request, SpanKind::Internal, SpanKind::Dependency][kind];
                let outcome = if start % 2 == 0 { Outcome::Failure } else { Outcome::Success };
                Span { id, parent, kind, outcome, ..Span::request(1, Operation::default(), start, duration) }
            };
            let mut window = Window::new(WindowConfig::default());
            window.add(spans.into_iter().zip(1..).map(span).collect());
            let tree = Tree::new(window.traces.within(&(0..2_000))[0]);
            for root in &tree.roots {
                let sum: f64 = tree.segments(*root).iter().map(|segment| segment.time + segment.pause).sum();
                prop_assert!((sum - tree.trace.spans[*root].duration as f64).abs() < 1e-6);
            }
        }
    }
}
