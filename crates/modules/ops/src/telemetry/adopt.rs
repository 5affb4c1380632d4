use std::cell::Cell;

use opentelemetry::Context;
use opentelemetry::trace::{
    SpanContext, SpanId, TraceContextExt as _, TraceFlags, TraceId, TraceState,
};
use opentelemetry_sdk::trace::{IdGenerator, RandomIdGenerator};
use stanchion_jobs::Traceparent;
use stanchion_web::TraceContext;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

thread_local! {
    /// Trace and span id of the request whose span is being started on this thread.
    static NEXT: Cell<Option<(TraceId, SpanId)>> = const { Cell::new(None) };
}

/// Gives the exported span of a request the ids from its logs and its response, and the span of the
/// client as parent.
pub(super) fn adopt(span: &Span, context: &TraceContext) {
    let trace = TraceId::from_bytes(context.trace_id);
    NEXT.set(Some((trace, SpanId::from_bytes(context.span_id))));
    if let Some(parent) = context.parent_id.map(SpanId::from_bytes) {
        let state = context.state.as_ref().and_then(|state| state.to_str().ok());
        let state = state.and_then(|state| state.parse().ok());
        set_parent(
            span,
            trace,
            parent,
            context.sampled,
            state.unwrap_or_default(),
        );
    }
    // Reading the context starts the span, while `NEXT` contains its ids.
    let _ = span.context();
    NEXT.set(None);
}

/// Lets the exported span of a job's attempt continue the trace of the request that enqueued the
/// job.
pub(super) fn adopt_job(span: &Span, parent: &Traceparent) {
    let mut parts = parent.as_str().split('-').skip(1);
    let mut part = || parts.next().unwrap_or_default();
    let trace = TraceId::from_hex(part());
    let caller = SpanId::from_hex(part());
    let sampled = u8::from_str_radix(part(), 16).is_ok_and(|flags| flags & 1 == 1);
    if let (Ok(trace), Ok(caller)) = (trace, caller) {
        set_parent(span, trace, caller, sampled, TraceState::default());
    }
}

/// Makes a span of another process the parent of `span`.
fn set_parent(span: &Span, trace: TraceId, caller: SpanId, sampled: bool, state: TraceState) {
    let flags = TraceFlags::default().with_sampled(sampled);
    let caller = SpanContext::new(trace, caller, flags, true, state);
    // This fails only if the span is filtered out and not exported.
    let _ = span.set_parent(Context::new().with_remote_span_context(caller));
}

/// Id generator that uses the ids of the current request, or random ones outside of requests.
#[derive(Debug, Default)]
pub(super) struct RequestIds(RandomIdGenerator);

impl IdGenerator for RequestIds {
    fn new_trace_id(&self) -> TraceId {
        NEXT.get()
            .map_or_else(|| self.0.new_trace_id(), |(trace, _)| trace)
    }

    fn new_span_id(&self) -> SpanId {
        NEXT.get()
            .map_or_else(|| self.0.new_span_id(), |(_, span)| span)
    }
}
