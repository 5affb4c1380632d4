//! Traces with stratified tail sampling.
//!
//! All traces are kept until they exceed their memory. They are then grouped by time, operation,
//! outcome and duration, and only the largest groups are sampled. Errors and slow requests
//! therefore stay complete while they are rare.

use std::hash::BuildHasher as _;

use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};

use crate::{Defect, LogLine, Micros, Name, Operation, Period, SECOND, Span};

/// Largest number of spans, and of log lines, in a trace.
const MAX_ITEMS: usize = 1_024;
/// Number of log lines of a trace whose text is kept. Twice as many are kept for errors.
const MAX_TEXTS: usize = 8;
/// Memory of a trace without its items, including its entry in the table.
const TRACE_BYTES: usize = 160;
/// Number of ids in each of the two generations of dropped traces.
const DROPPED_IDS: usize = 57_000;

#[derive(Clone, Debug)]
pub(crate) struct Trace {
    pub(crate) spans: Vec<Span>,
    pub(crate) logs: Vec<TraceLine>,
    /// Factor for the weights of the spans, which accounts for dropped traces.
    pub(crate) weight: f64,
    /// Latest time of an item.
    pub(crate) end: Micros,
    bytes: usize,
}

/// A log line of a trace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TraceLine {
    pub(crate) span: u64,
    pub(crate) at: Micros,
    pub(crate) template: u32,
    /// Message as it was received; `None` beyond [`MAX_TEXTS`].
    pub(crate) text: Option<Name>,
}

impl Trace {
    fn longest(&self) -> Option<&Span> {
        self.spans.iter().max_by_key(|span| span.duration)
    }

    fn requests(&self) -> f64 {
        self.weight * self.longest().map_or(1.0, |span| f64::from(span.weight))
    }

    /// Returns a hash of the group.
    fn group(&self, interval: Micros) -> u64 {
        let has_failed = self.spans.iter().any(Span::has_failed);
        let request = self
            .longest()
            .map(|span| (&span.operation, span.outcome, span.duration.checked_ilog2()));
        FixedState::default().hash_one((self.end / interval, has_failed, request))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Traces {
    by_id: HashMap<u128, Trace>,
    /// Hashes of recently dropped traces. Their late spans would look like traces without calls.
    dropped: [HashSet<u64>; 2],
    pub(super) bytes: usize,
    max_bytes: usize,
    pub(super) is_full: bool,
}

impl Traces {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self {
            max_bytes,
            ..Self::default()
        }
    }

    /// Lists the traces that ended in a period, in the order of their ids.
    pub(crate) fn within(&self, period: &Period) -> Vec<&Trace> {
        self.within_for(None, period)
    }

    /// Like [`Traces::within`], but a request to the endpoint determines the time of its trace,
    /// because other clocks can differ.
    pub(crate) fn within_for(&self, endpoint: Option<&Operation>, period: &Period) -> Vec<&Trace> {
        let end = |trace: &Trace| {
            let request_end = endpoint.and_then(|endpoint| {
                let requests = trace
                    .spans
                    .iter()
                    .filter(|span| span.operation == *endpoint);
                requests.map(Span::end).max()
            });
            request_end.unwrap_or(trace.end)
        };
        let mut traces: Vec<_> = self
            .by_id
            .iter()
            .filter(|(_, trace)| period.contains(&end(trace)))
            .collect();
        traces.sort_unstable_by_key(|(id, _)| **id);
        traces.into_iter().map(|(_, trace)| trace).collect()
    }

    /// Lists the spans of a trace that have arrived.
    pub(super) fn spans(&self, key: u128) -> &[Span] {
        self.by_id.get(&key).map_or(&[], |trace| &trace.spans)
    }

    pub(super) fn add_span(&mut self, key: u128, span: Span) -> Result<(), Defect> {
        let tags: usize = span.tags.iter().map(|(_, value)| 48 + value.len()).sum();
        let names = 16 + span.operation.name.len() + span.operation.service.len();
        let names = names
            + span
                .publisher
                .as_ref()
                .map_or(0, |publisher| 64 + publisher.queue.len());
        self.update(
            key,
            span.end(),
            size_of::<Span>() * 5 / 4 + names + tags,
            |trace| push(&mut trace.spans, span),
        )
    }

    pub(super) fn add_log(&mut self, line: &LogLine, template: u32) -> Result<(), Defect> {
        let earlier = self.by_id.get(&line.trace).into_iter();
        let texts = earlier
            .flat_map(|trace| &trace.logs)
            .filter(|line| line.text.is_some());
        let has_room = texts.count() < MAX_TEXTS << u8::from(line.is_error);
        let text = has_room.then(|| line.text.clone());
        let bytes =
            size_of::<TraceLine>() * 5 / 4 + text.as_ref().map_or(0, |text| 16 + text.len());
        let event = TraceLine {
            span: line.span,
            at: line.at,
            template,
            text,
        };
        // The count of the template includes further lines of a trace, so that they are not lost.
        self.update(line.trace, line.at, bytes, |trace| {
            push(&mut trace.logs, event)
        })
        .or(Ok(()))
    }

    fn update(
        &mut self,
        id: u128,
        at: Micros,
        bytes: usize,
        add: impl FnOnce(&mut Trace) -> Result<(), Defect>,
    ) -> Result<(), Defect> {
        if id == 0 || self.dropped.iter().any(|ids| ids.contains(&hash(id))) {
            return Ok(());
        }
        if self.bytes > self.max_bytes {
            return Err(Defect::OverLimit);
        }
        let trace = self.by_id.entry(id).or_insert_with(|| {
            self.bytes += TRACE_BYTES;
            Trace {
                spans: Vec::new(),
                logs: Vec::new(),
                weight: 1.0,
                end: at,
                bytes: TRACE_BYTES,
            }
        });
        add(trace)?;
        trace.end = trace.end.max(at);
        trace.bytes += bytes;
        self.bytes += bytes;
        if self.bytes > self.max_bytes && !self.is_full {
            self.make_room();
        }
        Ok(())
    }

    pub(super) fn retain(&mut self, period: &Period) {
        self.by_id.retain(|_, trace| period.contains(&trace.end));
        self.bytes = self.by_id.values().map(|trace| trace.bytes).sum();
        if self.is_full {
            self.make_room();
        }
    }

    fn make_room(&mut self) {
        let target = self.max_bytes / 4 * 3;
        for interval in [10 * SECOND, 60 * SECOND] {
            if self.bytes > target {
                self.sample(interval, target);
            }
        }
        self.is_full = self.bytes > target;
    }

    /// Reduces all groups to the largest common size that fits into `target` bytes. Each group
    /// keeps its total weight.
    fn sample(&mut self, interval: Micros, target: usize) {
        let traces = self
            .by_id
            .iter()
            .map(|(id, trace)| (trace.group(interval), hash(*id), *id, trace.bytes));
        let mut traces: Vec<_> = traces.collect();
        traces.sort_unstable();
        let groups = traces.chunk_by(|one, other| one.0 == other.0);
        let mut bytes_by_rank = vec![0; traces.len()];
        for (rank, (.., bytes)) in groups.clone().flat_map(|group| group.iter().enumerate()) {
            bytes_by_rank[rank] += bytes;
        }
        let mut sum = 0;
        let fits = |bytes: &&usize| {
            sum += **bytes;
            sum <= target
        };
        let size = bytes_by_rank.iter().take_while(fits).count().max(1);
        for (kept, dropped) in groups.filter_map(|group| group.split_at_checked(size)) {
            let lost: f64 = dropped.iter().map(|(_, _, id, _)| self.remove(*id)).sum();
            let left: f64 = kept
                .iter()
                .map(|(_, _, id, _)| self.by_id[id].requests())
                .sum();
            for (_, _, id, _) in kept {
                self.by_id
                    .entry(*id)
                    .and_modify(|trace| trace.weight *= 1.0 + lost / left);
            }
        }
    }

    /// Drops a trace, and returns the number of requests that it represented.
    fn remove(&mut self, id: u128) -> f64 {
        let [new, old] = &mut self.dropped;
        if new.len() >= DROPPED_IDS {
            *old = std::mem::take(new);
        }
        new.insert(hash(id));
        self.by_id.remove(&id).map_or(0.0, |trace| {
            self.bytes -= trace.bytes;
            trace.requests()
        })
    }
}

fn hash(id: u128) -> u64 {
    FixedState::default().hash_one(id)
}

/// Appends an item. The capacity grows by a quarter, because most traces are small.
fn push<T>(items: &mut Vec<T>, item: T) -> Result<(), Defect> {
    if items.len() >= MAX_ITEMS {
        return Err(Defect::OverLimit);
    }
    if items.len() == items.capacity() {
        items.reserve_exact(1 + items.len() / 4);
    }
    items.push(item);
    Ok(())
}
