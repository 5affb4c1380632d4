//! Requests and log lines of this process.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_kernel::calls::{CallKind, Calls};
use stanchion_kernel::sampling::{self, Sample, SampledRequest, Sampler};

use crate::secrets::without_secrets;
use crate::{Batch, LogLine, Micros, Name, Operation, Outcome, Span, SpanKind, Tag};

/// Number of log lines between two drains. Further lines increase their weight.
const MAX_LINES: usize = 256;

/// Collector for the telemetry of this process. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tap(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    requests: Sampler,
    /// Sampled lines, and the number of all lines.
    lines: Mutex<Vec<LogLine>>,
    line_count: AtomicUsize,
}

impl Tap {
    /// Returns the sampler in which the server records its requests.
    pub fn requests(&self) -> &Sampler {
        &self.0.requests
    }

    /// Records a log line. `trace` is 0 outside of requests. `text` is called only if the line
    /// enters the sample. Secrets are removed at once, because the batch can be forwarded to
    /// another server.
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
        for Sample {
            route,
            took,
            outcome,
            weight,
            request,
        } in self.0.requests.drain()
        {
            let operation = Operation {
                service: service.clone(),
                name: Name::from(&*route),
            };
            let duration = micros(took);
            let start = request.end.as_micros() - duration;
            let span = Span {
                id: request.span,
                parent: request.parent,
                outcome: match outcome {
                    sampling::Outcome::Success => Outcome::Success,
                    sampling::Outcome::Failure => Outcome::Failure,
                    sampling::Outcome::Rejection => Outcome::Rejection,
                },
                weight,
                tags: tags.to_vec(),
                ..Span::request(request.trace, operation, start, duration)
            };
            batch.spans.extend(spans(span, &request));
        }
        batch
    }
}

/// Returns the span of a request with one span for each call. The parent of a call is the last call
/// that contains it.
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
    // Calls do not record their results. A failed request that has spent most of its time in its
    // last call gave up on that call.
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
