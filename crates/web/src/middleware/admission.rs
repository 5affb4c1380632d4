//! The first step: a request gets its permits, or is rejected at the lowest possible cost.

use std::cell::LazyCell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::HeaderValue;
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER};
use axum::response::Response;
use stanchion_guard::Class;
use stanchion_kernel::sampling::{Outcome, SampledRequest};

use super::permits::{Admission, Permit};
use super::request_id::{self, RequestId};
use super::state::Middleware;
use crate::auth::{Access, Identity};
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
    /// Monotonic time at which the request times out.
    pub(super) deadline: Duration,
    /// Whether the request has no permit, and was admitted because a cache may serve it.
    pub(super) is_excess: bool,
}

/// Permit for a request, and permit for a stream, a download or a sign-in.
pub(super) type HeldPermits = [Option<Permit>; 2];

impl Middleware {
    /// Finds the client behind the trusted proxies.
    pub(super) fn client(&self, request: &Request) -> Client {
        let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
        let peer = peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
        let address = self.shared.proxies.client(peer, request.headers());
        let warning = &self.shared.proxy_warning;
        if !warning.is_completed() && self.shared.proxies.ignores(peer, request.headers()) {
            warning.call_once(|| {
                tracing::warn!(
                    %peer,
                    "a forwarding header is ignored, so all clients of this peer share its rate limits; if it is your proxy, check \
                     `server.trusted_proxies` and `server.forwarded_header`"
                );
            });
        }
        Client {
            address,
            deadline: self.shared.clock.monotonic() + self.shared.config.request_timeout(),
            is_excess: false,
        }
    }

    /// Acquires the permits for a request.
    ///
    /// # Errors
    /// `overloaded`.
    pub(super) fn admit(
        &self,
        request: &Request,
        client: &mut Client,
    ) -> Result<HeldPermits, Problem> {
        let shared = &self.shared;
        let special = match self.route.info.kind {
            RouteKind::Probe => return Ok([None, None]),
            RouteKind::SignIn => return Ok([None, Some(shared.permits.sign_ins.try_acquire()?)]),
            RouteKind::Ordinary | RouteKind::Light | RouteKind::LongPoll => None,
            RouteKind::Stream => Some(&shared.permits.streams),
            RouteKind::Upload => Some(&shared.permits.uploads),
            RouteKind::Download => Some(&shared.permits.downloads),
        };
        if self.route.info.access != Access::Operator
            && request.extensions().get::<OnlyProbes>().is_some()
        {
            let why = "the server has reached the maximum number of connections";
            return Err(Problem::new(ProblemKind::OVERLOADED).detail(why));
        }
        let shedder = &shared.guard.shedder;
        let class = self.route.info.class;
        let identity = LazyCell::new(|| shared.services.auth.recall(request.headers()));
        // An unknown key is no reason to go on, because its check needs a query.
        let may_hit = || {
            self.route.info.kind == RouteKind::Light
                && self.route.info.method == "GET"
                && identity.is_some()
        };
        let may_be_shed =
            class == Class::Bulk || (class > Class::Reads && shedder.is_overloaded(class));
        if may_be_shed && !may_hit() {
            let identity = identity.as_ref().unwrap_or(&Identity::Anonymous);
            shedder.check(class, identity.client_id(client.address))?;
        }
        let special = special.map(Admission::try_acquire).transpose()?;
        match shared.permits.requests.try_acquire_for(class) {
            Ok(permit) => Ok([Some(permit), special]),
            Err(_) if may_hit() => {
                client.is_excess = true;
                Ok([None, None])
            }
            Err(overloaded) => {
                shedder.reject(class);
                Err(overloaded)
            }
        }
    }

    /// Rejects a request at the lowest possible cost: without authentication, a trace and a log
    /// line.
    pub(super) fn reject(&self, request: &Request, client: IpAddr, problem: &Problem) -> Response {
        let status = problem.kind().status();
        self.shared.metrics.refused.increment(1);
        self.route.metrics.count(status);
        if let Some(sampler) = &self.route.sampler {
            sampler.record(Duration::ZERO, Outcome::Rejection, u32::MAX, || {
                SampledRequest {
                    trace: u128::from_le_bytes(self.shared.trace_ids.bytes()),
                    span: 1,
                    parent: 0,
                    end: self.shared.clock.now(),
                    client: stanchion_guard::Scope::network(client),
                    calls: None,
                }
            });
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
            RouteKind::Probe
            | RouteKind::Ordinary
            | RouteKind::Light
            | RouteKind::LongPoll
            | RouteKind::SignIn => response,
            RouteKind::Stream | RouteKind::Upload => {
                StallTimeout::apply(GuardedBody::attach(response, permits), within, false)
            }
            RouteKind::Download => {
                // Slow clients must not block other requests, so the request permit is released
                // here.
                let [_, download] = permits;
                StallTimeout::apply(GuardedBody::attach(response, download), within, true)
            }
        }
    }
}
