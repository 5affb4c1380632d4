use std::net::IpAddr;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use axum::http::{HeaderName, HeaderValue, StatusCode, Version};
use axum::response::Response;
use stanchion_kernel::calls::Calls;
use stanchion_kernel::sampling::{Outcome, SampledRequest};
use tracing::Span;
use tracing::field::Empty;

use super::request_id::{self, RequestId};
use super::security_headers::make_private;
use super::state::{Middleware, RouteState, Shared};
use crate::problem::{self, Problem, ProblemKind};
use crate::route::RouteKind;
use crate::trace_context::{TraceContext, TraceText};

const TRACE_RESPONSE: HeaderName = HeaderName::from_static("traceresponse");

/// Id, trace and timing of one request.
///
/// If it is dropped before `finish`, the client has disconnected. This is counted.
pub(super) struct RequestScope<'a> {
    shared: &'a Shared,
    route: &'a RouteState,
    started: Duration,
    id: RequestId,
    pub(super) trace: TraceText,
    context: TraceContext,
    client: IpAddr,
    pub(super) calls: Calls,
    has_credentials: bool,
    finished: bool,
    pub(super) span: Span,
}

impl<'a> RequestScope<'a> {
    pub(super) fn begin(middleware: &'a Middleware, request: &Request, client: IpAddr) -> Self {
        let Middleware { shared, route } = middleware;
        let headers = request.headers();
        let id = RequestId::of(headers, &shared.ids);
        let context = TraceContext::of(headers, &shared.trace_ids);
        let trace = context.text();
        let span = tracing::info_span!(
            "http.request",
            otel.name = &*route.span_name,
            otel.kind = "server",
            http.request.method = request.method().as_str(),
            http.route = route.info.path,
            http.response.status_code = Empty,
            url.path = request.uri().path(),
            client.address = %client,
            user_agent.original = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()),
            network.protocol.version = version(request.version()),
            error.type = Empty,
            trace_id = trace.trace_id(),
            request_id = id.as_str(),
        );
        if let Some(adopt) = shared.services.adopt_context {
            adopt(&span, &context);
        }
        let started = shared.clock.monotonic();
        Self {
            started,
            context,
            client,
            calls: Calls::new(shared.clock.clone(), started),
            shared,
            route,
            id,
            trace,
            has_credentials: headers.contains_key(AUTHORIZATION),
            finished: false,
            span,
        }
    }

    /// Records metrics and a log entry, and adds the common headers.
    pub(super) fn finish(mut self, mut response: Response) -> Response {
        self.finished = true;
        let problem = take_problem(&mut response);
        let took = self.shared.clock.monotonic().saturating_sub(self.started);
        let kind = problem.as_ref().map(Problem::kind);
        if kind == Some(ProblemKind::OVERLOADED) {
            self.shared.metrics.refused.increment(1);
        }
        if is_rejection(problem.as_ref()) {
            self.route.metrics.count(response.status());
        } else {
            self.route.metrics.record(response.status(), took);
        }
        match response.status() {
            // No mitigation reaches these requests. As a surge, they would get the route limited
            // for its real callers.
            StatusCode::TOO_MANY_REQUESTS | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {}
            _ if is_rejection(problem.as_ref()) => self.sample(took, Outcome::Rejection),
            status if status.is_server_error() => self.sample(took, Outcome::Failure),
            _ => self.sample(took, Outcome::Success),
        }
        self.span
            .record("http.response.status_code", response.status().as_u16());
        if let Some(problem) = &problem {
            self.span.record("error.type", problem.kind().name());
            *response.body_mut() = Body::from(problem.to_json(self.id.as_str()));
        }
        self.log(&response, problem.as_ref(), took);
        let headers = response.headers_mut();
        headers.insert(request_id::FIELD, self.id.header());
        if let Some(trace) = self.trace.header() {
            headers.insert(TRACE_RESPONSE, trace);
        }
        if self.has_credentials {
            make_private(headers);
        }
        self.shared.security.add(headers);
        response
    }

    /// Passes the request to the telemetry window.
    fn sample(&self, took: Duration, outcome: Outcome) {
        let Some(sampler) = &self.route.sampler else {
            return;
        };
        let span = u64::from_be_bytes(self.context.span_id);
        sampler.record(took, outcome, span as u32, || SampledRequest {
            trace: u128::from_be_bytes(self.context.trace_id),
            span,
            parent: self.context.parent_id.map_or(0, u64::from_be_bytes),
            end: self.shared.clock.now(),
            client: stanchion_guard::Scope::network(self.client),
            calls: Some(self.calls.clone()),
        });
    }

    fn log(&self, response: &Response, problem: Option<&Problem>, took: Duration) {
        let _inside = self.span.enter();
        let status = response.status().as_u16();
        let duration_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let detail = problem.and_then(Problem::detail_text);
        if is_rejection(problem) {
            tracing::debug!(status, detail, "request");
        } else if response.status().is_server_error() {
            tracing::warn!(status, duration_ms, detail, "request failed");
        } else if took > self.shared.config.slow_request()
            && !matches!(
                self.route.info.kind,
                RouteKind::LongPoll | RouteKind::SignIn
            )
        {
            tracing::info!(status, duration_ms, detail, "slow request");
        } else {
            tracing::debug!(status, duration_ms, detail, "request");
        }
    }
}

impl Drop for RequestScope<'_> {
    fn drop(&mut self) {
        if !self.finished {
            self.shared.metrics.abandoned.increment(1);
            // The timeout of a client must not hide the slowest requests. It is no error, because
            // any client can disconnect.
            self.sample(
                self.shared.clock.monotonic().saturating_sub(self.started),
                Outcome::Success,
            );
        }
    }
}

/// Whether the server has rejected a request to reduce its load. A log line for each of them would
/// add load.
fn is_rejection(problem: Option<&Problem>) -> bool {
    matches!(
        problem.map(Problem::kind),
        Some(ProblemKind::OVERLOADED | ProblemKind::SWITCHED_OFF)
    )
}

/// Removes the problem from an error response. Errors of the web framework are converted to a
/// problem with the same status.
fn take_problem(response: &mut Response) -> Option<Problem> {
    let status = response.status();
    if !status.is_client_error() && !status.is_server_error() {
        return None;
    }
    if let Some(problem) = response.extensions_mut().remove::<Problem>() {
        return Some(problem);
    }
    let problem = Problem::new(problem::of_status(status));
    *response.status_mut() = problem.kind().status();
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(problem::MEDIA_TYPE));
    Some(problem)
}

/// Version as in OpenTelemetry's `network.protocol.version`.
fn version(version: Version) -> &'static str {
    match version {
        Version::HTTP_10 => "1.0",
        Version::HTTP_2 => "2",
        _ => "1.1",
    }
}
