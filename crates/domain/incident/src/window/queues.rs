//! The time that a message waits between its publisher and its consumer.
//!
//! No span covers this time, so the window adds one. The queue then is an endpoint like any other,
//! with a baseline and a p95.

use super::{ENDPOINT_BYTES, Window, without_ids};
use crate::{Micros, Operation, SECOND, Span, SpanKind};

/// Largest number of consumer spans that wait for the spans of their publishers, and the longest
/// wait.
const MAX_UNMATCHED: usize = 4_096;
const MAX_PUBLISHER_DELAY: Micros = 60 * SECOND;

impl Window {
    /// Adds the wait before a consumer's span. Its id is the complement of the consumer's.
    pub(super) fn add_wait(&mut self, consumer: &Span) {
        let Some(origin) = consumer
            .publisher
            .as_ref()
            .filter(|publisher| publisher.span != 0)
        else {
            return;
        };
        let find = |trace, id| self.traces.spans(trace).iter().find(|span| span.id == id);
        // Some clients put a span for the receipt between the two.
        let publisher =
            find(origin.trace, origin.span).and_then(|span| match (span.kind, &span.publisher) {
                (SpanKind::Idle, Some(link)) => find(link.trace, link.span),
                (SpanKind::Idle, None) => find(span.trace, span.parent),
                _ => Some(span),
            });
        let Some(publisher) = publisher else {
            if self.unmatched.len() == MAX_UNMATCHED {
                self.unmatched.pop_front();
            }
            return self.unmatched.push_back(consumer.clone());
        };
        // A consumer can start before the broker has acknowledged the message.
        let start = publisher.end().min(consumer.start);
        let publisher = publisher.operation.clone();
        let mut name = without_ids(&origin.queue);
        if name == consumer.operation.name || name.is_empty() {
            name = format!("of {}", consumer.operation.name).into();
        }
        let service = consumer.operation.service.clone();
        let queue = Operation { service, name };
        let wait = Span {
            id: !consumer.id,
            kind: SpanKind::JobWait,
            weight: consumer.weight,
            tags: consumer.tags.clone(),
            ..Span::request(consumer.trace, queue.clone(), start, consumer.start - start)
        };
        let max_endpoints = self.config.max_bytes / ENDPOINT_BYTES;
        if self
            .add_span(wait.trace, wait, max_endpoints, false)
            .is_ok()
            && let Some(endpoint) = self.endpoints.get_mut(&queue)
        {
            endpoint.publisher = Some(publisher);
        }
    }

    /// Looks again for the publishers that had not arrived.
    pub(super) fn match_publishers(&mut self, now: Micros) {
        for consumer in std::mem::take(&mut self.unmatched) {
            let watermark = self.watermark(&consumer.operation.service, now);
            if watermark - consumer.end() < MAX_PUBLISHER_DELAY {
                self.add_wait(&consumer);
            }
        }
    }
}
