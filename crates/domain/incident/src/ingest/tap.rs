//! Requests and log lines of this process.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_kernel::calls::{CallKind, Calls};

use crate::secrets::without_secrets;
use crate::sketch::{BUCKETS, bucket};
use crate::{Batch, LogLine, Micros, Name, Operation, Outcome, Span, SpanKind, Tag};

/// Number of sampled requests for each latency bucket and outcome between two drains.
const SAMPLES: usize = 2;
/// Number of log lines between two drains. Further lines increase their weight.
const MAX_LINES: usize = 256;
const OUTCOMES: [Outcome; 3] = [Outcome::Success, Outcome::Failure, Outcome::Rejection];

/// Collector for the telemetry of this process. Cheap to clone.
///
/// It counts each request in its latency bucket, and keeps a random sample of each bucket. Most requests cost one atomic addition.
#[derive(Clone, Debug, Default)]
pub struct Tap(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    routes: Mutex<Vec<Arc<RouteTap>>>,
    /// Sampled lines, and the number of all lines.
    lines: Mutex<Vec<LogLine>>,
    line_count: AtomicUsize,
}

/// Requests of one route.
#[derive(Debug)]
pub struct RouteTap {
    name: Name,
    counts: Box<[AtomicU32]>,
    samples: Mutex<BTreeMap<usize, Vec<(Micros, SampledRequest)>>>,
}

/// Details of a request.
#[derive(Debug)]
pub struct SampledRequest {
    /// Id of the trace.
    pub trace: u128,
    /// Id of the span.
    pub span: u64,
    /// Span of the caller; 0 if there is none.
    pub parent: u64,
    /// Time of the response.
    pub end: Timestamp,
    /// Address of the client.
    pub client: IpAddr,
    /// Statements, waits and properties; `None` if the request was not processed.
    pub calls: Option<Calls>,
}

impl Tap {
    /// Registers a route, for example `GET /v1/products`.
    pub fn route(&self, name: &str) -> Arc<RouteTap> {
        let counts = (0..BUCKETS * OUTCOMES.len())
            .map(|_| AtomicU32::new(0))
            .collect();
        let route = Arc::new(RouteTap {
            name: name.into(),
            counts,
            samples: Mutex::default(),
        });
        lock(&self.0.routes).push(Arc::clone(&route));
        route
    }

    /// Records a log line. `trace` is 0 outside of requests. `text` is called only if the line enters the sample. Secrets are removed
    /// at once, because the batch can be forwarded to another server.
    pub fn log(&self, at: Timestamp, trace: u128, is_error: bool, text: impl FnOnce() -> String) {
        if self.0.line_count.fetch_add(1, Ordering::Relaxed) < MAX_LINES {
            let line = LogLine {
                service: Name::default(),
                at: at.as_micros(),
                trace,
                span: 0,
                is_error,
                text: without_secrets(&text()),
                weight: 1.0,
            };
            lock(&self.0.lines).push(line);
        }
    }

    /// Takes the telemetry since the last call. Each request gets the `tags`.
    pub fn drain(&self, service: &Name, tags: &[(Tag, Name)]) -> Batch {
        let lines = std::mem::take(&mut *lock(&self.0.lines));
        let count = self.0.line_count.swap(0, Ordering::Relaxed);
        let weight = (count as f32 / lines.len() as f32).max(1.0);
        let logs = lines.into_iter().map(|line| LogLine {
            service: service.clone(),
            weight,
            ..line
        });
        let mut batch = Batch {
            logs: logs.collect(),
            ..Batch::default()
        };
        for route in lock(&self.0.routes).iter() {
            let samples = std::mem::take(&mut *lock(&route.samples));
            for (place, samples) in samples {
                let weight =
                    route.counts[place].swap(0, Ordering::Relaxed) as f32 / samples.len() as f32;
                for (duration, sample) in samples {
                    let operation = Operation {
                        service: service.clone(),
                        name: route.name.clone(),
                    };
                    let request = Span {
                        id: sample.span,
                        parent: sample.parent,
                        outcome: OUTCOMES[place / BUCKETS],
                        weight: weight.max(1.0),
                        tags: tags.to_vec(),
                        ..Span::request(
                            sample.trace,
                            operation,
                            sample.end.as_micros() - duration,
                            duration,
                        )
                    };
                    batch.spans.extend(spans(request, &sample));
                }
            }
        }
        batch
    }
}

impl RouteTap {
    /// Counts a request. `details` is called only if the request enters the sample (reservoir sampling with the number `random`).
    pub fn record(
        &self,
        took: Duration,
        outcome: Outcome,
        random: u32,
        details: impl FnOnce() -> SampledRequest,
    ) {
        let duration = micros(took);
        let place = outcome as usize * BUCKETS + bucket(duration);
        let earlier = self.counts[place].fetch_add(1, Ordering::Relaxed);
        let replaced = (random % earlier.saturating_add(1)) as usize;
        if replaced < SAMPLES {
            let mut samples = lock(&self.samples);
            let samples = samples.entry(place).or_default();
            samples.push((duration, details()));
            if samples.len() > SAMPLES {
                samples.swap_remove(replaced);
            }
        }
    }
}

/// Returns the span of a request with one span for each call. The parent of a call is the last call that contains it.
fn spans(mut request: Span, sample: &SampledRequest) -> Vec<Span> {
    let record = sample.calls.as_ref().map(Calls::take).unwrap_or_default();
    let tags = record
        .tags
        .into_iter()
        .filter_map(|(name, value)| Some((Tag::of_attribute(name)?, value.into())));
    request.tags.extend(tags);
    if request.tags.iter().all(|(tag, _)| *tag != Tag::Client) {
        request
            .tags
            .push((Tag::Client, sample.client.to_string().into()));
    }
    let mut spans = vec![request.clone()];
    for (call, number) in record.calls.iter().zip(1..) {
        let at = |offset| request.start + micros(offset).min(request.duration);
        let start = at(call.start);
        let end = call.end.map_or(request.end(), at);
        let operation = Operation {
            name: call.name.into(),
            ..request.operation.clone()
        };
        spans.push(Span {
            id: request.id.wrapping_add(number),
            parent: spans
                .iter()
                .rfind(|span| span.start <= start && end <= span.end())
                .map_or(request.id, |span| span.id),
            kind: match call.kind {
                CallKind::Statement => SpanKind::Statement,
                CallKind::Pool => SpanKind::PoolWait,
                CallKind::Queue => SpanKind::QueueWait,
                CallKind::Dependency => SpanKind::Dependency,
            },
            ..Span::request(request.trace, operation, start, end - start)
        });
    }
    // Calls do not record their results. A failed request that has spent most of its time in its last call gave up on that call.
    if let [_, .., last] = &mut spans[..]
        && request.has_failed()
        && 2 * last.duration >= request.duration
    {
        last.outcome = Outcome::Failure;
    }
    spans
}

fn micros(duration: Duration) -> Micros {
    duration.as_micros() as Micros
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
