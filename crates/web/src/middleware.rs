//! The middleware around every route. A request passes these steps in order, and its response
//! passes them backwards:
//!
//! 1. [`handle`]: admission, then the request id, trace, metrics and log line.
//! 2. [`within_deadline`]: the timeout, and panics.
//! 3. [`for_caller`]: authentication, rate limits, preconditions, idempotency keys and query
//!    parameters that the route would ignore, replication, and the count of refusals.
//! 4. [`under_load`]: mitigations, a body that the route would ignore, the memory for the body and
//!    the adaptive concurrency limit, then the handler.

mod admission;
mod bodies;
mod detach;
mod item_limits;
mod metrics;
mod permits;
mod preconditions;
mod replication;
mod request_id;
mod request_scope;
mod security_headers;
mod state;
mod steps;
mod undeclared;

use std::panic::AssertUnwindSafe;
use std::pin::pin;

use axum::extract::{Request, State};
use axum::http::header::ACCEPT_ENCODING;
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures_util::FutureExt as _;
use futures_util::future::poll_immediate;
use stanchion_guard::{Class, Slot};
use tracing::Instrument as _;

use crate::auth::{Caller, Identity};
use crate::extract::MAX_LIMIT;
use crate::limits::{self, LimitResult};
use crate::problem::{Problem, ProblemKind};
use crate::response_body::GuardedBody;
use crate::route::RouteKind;
use crate::{body, guard, idempotency};
use admission::Client;
use bodies::BodyPermit;
use preconditions::Preconditions;
use request_scope::RequestScope;

pub use item_limits::ItemLimits;
pub use state::{AdoptContext, MiddlewareConfig};
pub(crate) use state::{Middleware, Shared};

pub(crate) async fn handle(
    State(route): State<Middleware>,
    mut request: Request,
    next: Next,
) -> Response {
    let mut client = route.client(&request);
    let permits = match route.admit(&request, &mut client) {
        Ok(permits) => permits,
        Err(overloaded) => return route.reject(&request, client.address, &overloaded),
    };
    let scope = RequestScope::begin(&route, &request, client.address);
    request.extensions_mut().insert(scope.trace);
    // Boxed, because the large state of this future would otherwise be copied for rejected
    // requests, too.
    let response = Box::pin(within_deadline(&route, client, request, next));
    let response = match scope
        .calls
        .scope(response)
        .instrument(scope.span.clone())
        .await
    {
        Ok(response) => route.hold_until_sent(response, permits),
        Err(problem) => problem.into_response(),
    };
    scope.finish(response)
}

async fn within_deadline(
    route: &Middleware,
    client: Client,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let response = AssertUnwindSafe(for_caller(route, client, request, next)).catch_unwind();
    let mut response = pin!(response);
    let _permit = if client.is_excess {
        // A cache hit is ready at once. Only a request that waits needs a permit, because it keeps
        // its memory.
        if let Some(response) = poll_immediate(&mut response).await {
            return response.map_err(|panic| route.panicked(panic.as_ref()));
        }
        let shared = &route.shared;
        let class = route.route.info.class;
        let permit = shared.permits.excess.try_acquire();
        Some(permit.map_err(|_| shared.guard.shedder.reject(class))?)
    } else {
        None
    };
    let response = match route.route.info.kind {
        RouteKind::Stream | RouteKind::Upload => response.await,
        _ => tokio::time::timeout(route.shared.config.request_timeout(), response)
            .await
            .map_err(|_| ProblemKind::DEADLINE_EXCEEDED)?,
    };
    response.map_err(|panic| route.panicked(panic.as_ref()))
}

/// Rate limits are checked before invalid credentials are rejected, so that guessing credentials is
/// limited too.
async fn for_caller(route: &Middleware, client: Client, request: Request, next: Next) -> Response {
    let info = &route.route.info;
    let barrier = replication::applies_to(info).then(|| route.shared.store.barrier());
    let (caller, mut refusal) = route.authenticate(request.headers(), client).await;
    // Credentials that cannot be verified reveal nothing, and their owner must learn of the outage
    // instead of an anonymous quota.
    if let Some(outage) = refusal.take_if(|problem| problem.kind().status().is_server_error()) {
        return outage.into_response();
    }
    // A wrong API key counts as such even if it gets 429.
    let credentials_status = refusal.as_ref().map(|problem| problem.kind().status());
    let cost = limits::cost(request.uri(), MAX_LIMIT);
    let limited = route.check_rate_limits(&caller, refusal.is_some(), cost);
    let (refusal, quota) = match limited.await {
        LimitResult::Allowed(quota) => (refusal, quota),
        LimitResult::Denied(problem, quota) => (Some(problem), quota),
    };
    let identity = caller.identity.clone();
    let preconditions = idempotency::check_supported(info, request.headers())
        .and_then(|()| undeclared::check_query(info, request.uri()))
        .and_then(|()| Preconditions::read(info, request.headers()));
    let mut response = match (refusal, preconditions) {
        (Some(problem), _) | (None, Err(problem)) => problem.into_response(),
        (None, Ok(preconditions)) => {
            let is_anonymous = identity == Identity::Anonymous;
            let clock = &route.shared.clock;
            // A preflight has this class too.
            let is_sale = info.class == Class::Sales && !is_anonymous;
            let sale_began_at = is_sale.then(|| clock.monotonic());
            let response = under_load(route, client, caller, request, next).await;
            let response = preconditions.apply(response.into_response());
            if let Some(began_at) = sale_began_at.filter(|_| response.status().is_success()) {
                let latency = clock.monotonic().saturating_sub(began_at);
                route.shared.guard.pacer.record_sale(latency);
            }
            if [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&response.status()) {
                Box::pin(route.refund_collective_limits(is_anonymous, cost)).await;
            }
            response
        }
    };
    let status = credentials_status.unwrap_or(response.status());
    route.count_if_refused(status, &identity, client);
    if let Some(barrier) = barrier {
        response = replication::acknowledge(barrier, info, response).await;
    }
    quota.add(&mut response);
    response
}

/// This step is the last one, so that a request holds no slot while it waits for the issuer of its
/// token or for Redis.
async fn under_load(
    route: &Middleware,
    client: Client,
    caller: Caller,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if let Err(problem) = body::check_encoding(&request) {
        return Ok(([(ACCEPT_ENCODING, "identity")], problem).into_response());
    }
    route.apply_mitigations(&caller)?;
    undeclared::check_body(&route.route.info, &mut request).await?;
    let memory = route.read_body(&caller, &mut request).await?;
    if route.route.info.bulk_of.is_some() || route.route.info.includes.is_some() {
        request.extensions_mut().insert(ItemLimits(route.clone()));
    }
    let slot = route.wait_for_slot(&caller).await?;
    if let Some(slot) = slot.filter(Slot::is_limited) {
        request.extensions_mut().insert(caller);
        let work = in_slot(route.clone(), slot, memory, request, next).boxed();
        return Ok(detach::run_to_end(work, &route.shared.clock, client.deadline).await);
    }
    let permit = route.count_caller(&caller)?;
    let response = route.call_handler(caller, request, next).await;
    Ok(match permit {
        Some(permit) => GuardedBody::attach(response, permit),
        None => response,
    })
}

/// Calls the handler of an ordinary route, and releases its slot.
async fn in_slot(
    route: Middleware,
    slot: Slot,
    _memory: BodyPermit,
    request: Request,
    next: Next,
) -> Response {
    let response = route.respond(request, next).await;
    // A switch says nothing about the load, although its status is 503.
    if response.extensions().get().map(Problem::kind) != Some(ProblemKind::SWITCHED_OFF) {
        guard::finish(slot, response.status());
    }
    response
}

/// Middleware for CORS preflights, which get their response before they reach a route. Other
/// requests pass.
pub(crate) async fn handle_preflight(
    middleware: State<Middleware>,
    request: Request,
    next: Next,
) -> Response {
    if request.method() == Method::OPTIONS {
        handle(middleware, request, next).await
    } else {
        next.run(request).await
    }
}
