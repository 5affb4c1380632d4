//! Keys under which the window stores traces.
//!
//! A caller chooses the trace of its request with `traceparent`. By sending all requests in one
//! trace, it could exceed the limit of spans and so hide its load, or make the requests of the
//! baseline count for the incident.

use foldhash::HashMap;

use crate::{LogLine, Span};

/// Keys of the spans that are stored apart from their trace. By default there are none.
#[derive(Default)]
pub(super) struct TraceKeys {
    by_span: HashMap<(u128, u64), u128>,
    /// Key of the last request of each trace, because a log line of the server does not name its
    /// span.
    by_trace: HashMap<u128, u128>,
}

impl TraceKeys {
    /// Gives each request that continues a caller's trace a key of its own. Calls must follow their
    /// parents.
    pub(super) fn by_request(spans: &[Span]) -> Self {
        let mut keys = Self::default();
        for span in spans.iter().filter(|span| span.parent != 0) {
            let key = if span.is_endpoint() {
                // The server draws the id of the span at random.
                Some(span.trace ^ (u128::from(span.id) << 64))
            } else {
                keys.by_span.get(&(span.trace, span.parent)).copied()
            };
            if let Some(key) = key {
                keys.by_span.insert((span.trace, span.id), key);
                keys.by_trace.insert(span.trace, key);
            }
        }
        keys
    }

    /// Returns the key of a span. A request with a key of its own loses its parent, and keeps its
    /// trace id for the report.
    pub(super) fn detach(&self, span: &mut Span) -> u128 {
        let key = self.by_span.get(&(span.trace, span.id)).copied();
        if key.is_some() && span.is_endpoint() {
            span.parent = 0;
        }
        key.unwrap_or(span.trace)
    }

    pub(super) fn of_log(&self, line: &LogLine) -> u128 {
        *self.by_trace.get(&line.trace).unwrap_or(&line.trace)
    }
}
