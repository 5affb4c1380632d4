//! The first step: a request gets its permits, or is rejected at the lowest possible cost.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::HeaderValue;
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER};
use axum::response::Response;
use stanchion_guard::{Class, ClientId};
use stanchion_incident::Outcome;
use stanchion_incident::ingest::SampledRequest;

use super::permits::{Admission, Permit};
use super::request_id::{self, RequestId};
use super::state::Middleware;
use crate::auth::{self, Access};
use crate::listener::OnlyProbes;
use crate::problem::{MEDIA_TYPE, Problem, ProblemKind};
use crate::response_body::{GuardedBody, StallTimeout};
use crate::route::RouteKind;

/// Number of headers of a rejection.
const REJECTION_HEADERS: usize = 9;

/// The sender of a request, before its credentials are checked.
#[derive(Clone, Copy)]
pub(super) struct Client {
    pub(super) address: IpAddr,
    /// Identity for load shedding.
    pub(super) id: ClientId,
}

/// Permit for a request, and permit for a stream or a download.
pub(super) type HeldPermits = [Option<Permit>; 2];

impl Middleware {
    /// Finds the client behind the trusted proxies.
    pub(super) fn client(&self, request: &Request) -> Client {
        let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
        let peer = peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
        let address = self.shared.proxies.client(peer, request.headers());
        let id = auth::client_id(address, request.headers());
        Client { address, id }
    }

    /// Acquires the permits for a request.
    ///
    /// # Errors
    /// `overloaded`.
    pub(super) fn admit(
        &self,
        request: &Request,
        client: ClientId,
    ) -> Result<HeldPermits, Problem> {
        let shared = &self.shared;
        let special = match self.route.info.kind {
            RouteKind::Probe => return Ok([None, None]),
            RouteKind::Ordinary | RouteKind::Light | RouteKind::LongPoll => None,
            RouteKind::Stream => Some(&shared.permits.streams),
            RouteKind::Upload => Some(&shared.permits.uploads),
            RouteKind::Download => Some(&shared.permits.downloads),
        };
        if self.route.info.access != Access::Operator
            && request.extensions().get::<OnlyProbes>().is_some()
        {
            let why = "the server has the maximum number of connections";
            return Err(Problem::new(ProblemKind::OVERLOADED).detail(why));
        }
        let (shedder, class) = (&shared.guard.shedder, self.route.info.class);
        // Cached responses stay available while the reads of the database are overloaded.
        if class > Class::Reads {
            shedder.check(class, client)?;
        }
        let special = special.map(Admission::try_acquire).transpose()?;
        let permit = shared.permits.requests.try_acquire_for(class);
        Ok([
            Some(permit.inspect_err(|_| {
                shedder.reject(class);
            })?),
            special,
        ])
    }

    /// Rejects a request at the lowest possible cost: without authentication, a trace and a log line.
    pub(super) fn reject(&self, request: &Request, client: IpAddr, problem: &Problem) -> Response {
        let status = problem.kind().status();
        self.shared.metrics.refused.increment(1);
        self.route.metrics.count(status);
        if let Some(tap) = &self.route.tap {
            tap.record(
                std::time::Duration::ZERO,
                Outcome::Rejection,
                u32::MAX,
                || SampledRequest {
                    trace: u128::from_le_bytes(self.shared.trace_ids.bytes()),
                    span: 1,
                    parent: 0,
                    end: self.shared.clock.now(),
                    client,
                    calls: None,
                },
            );
        }
        let id = RequestId::of(request.headers(), &self.shared.ids);
        let mut response = Response::new(Body::from(problem.to_json(id.as_str())));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.reserve(REJECTION_HEADERS);
        headers.insert(CONTENT_TYPE, const { HeaderValue::from_static(MEDIA_TYPE) });
        headers.insert(RETRY_AFTER, const { HeaderValue::from_static("1") });
        headers.insert(request_id::FIELD, id.header());
        self.shared.security.add(headers);
        response
    }

    /// Attaches the permits that are needed until the end of the response body.
    pub(super) fn hold_until_sent(&self, response: Response, permits: HeldPermits) -> Response {
        let within = self.shared.config.request_timeout();
        match self.route.info.kind {
            RouteKind::Probe | RouteKind::Ordinary | RouteKind::Light | RouteKind::LongPoll => {
                response
            }
            RouteKind::Stream | RouteKind::Upload => {
                StallTimeout::apply(GuardedBody::attach(response, permits), within, false)
            }
            RouteKind::Download => {
                // Slow clients must not block other requests, so the request permit is released here.
                let [_, download] = permits;
                StallTimeout::apply(GuardedBody::attach(response, download), within, true)
            }
        }
    }
}
