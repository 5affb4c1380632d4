//! The steps between the admission of a request and its handler.

use std::any::Any;

use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use stanchion_guard::Slot;
use stanchion_kernel::calls::{self, CallKind};

use super::admission::Client;
use super::bodies::BodyPermit;
use super::permits::CallerPermit;
use super::state::Middleware;
use crate::audit::Refusal;
use crate::auth::{Access, Caller, Identity, Scope};
use crate::authority::Authority;
use crate::body;
use crate::gzip;
use crate::limits::{ClientLimits, LimitHeaders, LimitResult};
use crate::problem::{Problem, ProblemKind};
use crate::route::RouteKind;

impl Middleware {
    /// Returns the caller, and a problem if the route refuses its credentials. A refused caller may
    /// be anonymous.
    pub(super) async fn authenticate(
        &self,
        headers: &HeaderMap,
        client: Client,
    ) -> (Caller, Option<Problem>) {
        let services = &self.shared.services;
        let stored = self.route.limits.with_stored();
        let limits = ClientLimits {
            limits: stored.as_deref().unwrap_or(&self.route.limits.fixed),
            limiter: &services.limiter,
        };
        let access = self.route.info.access;
        let (mut caller, refusal) = services
            .auth
            .admit(access, headers, client.address, Some(limits))
            .await;
        caller.id = caller.identity.client_id(client.address);
        caller.is_excess = client.is_excess;
        if let Identity::Key(key) = &caller.identity {
            calls::tag(calls::CLIENT_TAG, key);
        }
        (caller, refusal)
    }

    /// Takes the tokens of a request. An operator or a scrape with valid credentials is never
    /// limited.
    pub(super) async fn check_rate_limits(
        &self,
        caller: &Caller,
        is_refused: bool,
        cost: u64,
    ) -> LimitResult {
        let is_exempt = matches!(
            self.route.info.access,
            Access::Operator | Access::Key(Scope::MetricsRead)
        );
        if is_exempt && !is_refused {
            return LimitResult::Allowed(LimitHeaders::default());
        }
        let limiter = &self.shared.services.limiter;
        let stored = self.route.limits.with_stored();
        let limits = stored.as_deref().unwrap_or(&self.route.limits.fixed);
        let mut check = std::pin::pin!(limits.check(limiter, caller, is_refused, cost));
        // A check in memory is not recorded as a call, because it takes less time than the record.
        if let Some(result) = futures_util::future::poll_immediate(&mut check).await {
            return result;
        }
        let _call = calls::begin(CallKind::Dependency, "rate limiter");
        check.await
    }

    /// Returns the tokens that a request has taken from other callers before its handler refused
    /// it.
    pub(super) async fn refund_collective_limits(&self, is_anonymous: bool, cost: u64) {
        if self.route.info.access == Access::Operator {
            return;
        }
        let limiter = &self.shared.services.limiter;
        let stored = self.route.limits.with_stored();
        let limits = stored.as_deref().unwrap_or(&self.route.limits.fixed);
        limits.refund_collective(limiter, is_anonymous, cost).await;
    }

    /// Counts a failed sign-in or a refused request for the audit log. Most guesses of a password
    /// end at its rate limit, so that counts too, and so does the 404 of a link that is not valid.
    pub(super) fn count_if_refused(&self, status: StatusCode, identity: &Identity, client: Client) {
        let log = &self.shared.audit_log;
        let refusals = match (status, self.route.info.kind) {
            (
                StatusCode::UNAUTHORIZED
                | StatusCode::FORBIDDEN
                | StatusCode::NOT_FOUND
                | StatusCode::TOO_MANY_REQUESTS,
                RouteKind::SignIn,
            ) => &log.failed_sign_ins,
            (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, _) => &log.refused_requests,
            _ => return,
        };
        refusals.add(&Refusal {
            address: client.address,
            identity,
            route: &self.route.span_name,
        });
    }

    /// Rejects a request that exceeds a limit that an operator has set for a time.
    pub(super) fn apply_mitigations(&self, caller: &Caller) -> Result<(), Problem> {
        match &self.route.traffic {
            Some(traffic) => self.shared.guard.check_limits(traffic, caller),
            None => Ok(()),
        }
    }

    /// Reads the body of a request that is not a stream, so that a slow client holds no slot. Keep
    /// the permit while the handler runs.
    pub(super) async fn read_body(
        &self,
        caller: &Caller,
        request: &mut Request,
    ) -> Result<BodyPermit, Problem> {
        let route = &self.route.info;
        let mut permit = BodyPermit::default();
        // An anonymous caller gets no part of the budget. Routes that need its body use
        // `extract::Small`.
        if caller.identity != Identity::Anonymous
            && route.method != "GET"
            && !matches!(route.kind, RouteKind::Stream | RouteKind::Upload)
        {
            let body = std::mem::take(request.body_mut());
            let limits = self.shared.config.body_limits();
            let charge = |chunk: &[u8]| {
                self.shared
                    .permits
                    .bodies
                    .charge(&mut permit, caller, chunk)
            };
            *request.body_mut() = body::read_checked(request.headers(), body, limits, charge)
                .await?
                .into();
        }
        Ok(permit)
    }

    /// Waits for a slot of the adaptive limit.
    pub(super) async fn wait_for_slot(&self, caller: &Caller) -> Result<Option<Slot>, Problem> {
        let route = &self.route.info;
        if route.kind != RouteKind::Ordinary {
            return Ok(None);
        }
        self.shared.guard.admit(route.class, caller).await.map(Some)
    }

    /// Counts a caller's stream, upload or sign-in, so that one caller cannot use all permits.
    pub(super) fn count_caller(&self, caller: &Caller) -> Result<Option<CallerPermit>, Problem> {
        let permits = &self.shared.permits;
        let (permit, why) = match self.route.info.kind {
            RouteKind::Stream | RouteKind::Upload => (
                permits.caller_streams.try_acquire(caller.key()),
                "these credentials have reached the maximum number of open streams",
            ),
            RouteKind::SignIn => (
                permits.network_sign_ins.try_acquire(caller.network()),
                "too many people on your network are signing in; try again in a moment",
            ),
            _ => return Ok(None),
        };
        permit
            .map(Some)
            .ok_or_else(|| Problem::new(ProblemKind::OVERLOADED).detail(why))
    }

    /// Calls the handler. A long request ends when its credentials expire or are revoked.
    pub(super) async fn call_handler(
        &self,
        caller: Caller,
        mut request: Request,
        next: Next,
    ) -> Response {
        let auth = &self.shared.services.auth;
        let route = &self.route.info;
        let authority = (route.kind.is_long() && caller.identity != Identity::Anonymous)
            .then(|| Authority::follow(auth, route.access, request.headers(), caller.client));
        request.extensions_mut().insert(caller);
        let handler = |request| self.respond(request, next);
        match authority {
            // Boxed, because few requests need this state.
            Some(authority) => Box::pin(authority.run(handler, request)).await,
            None => handler(request).await,
        }
    }

    /// Calls the handler. Compression is not a layer of its own, because a layer clones and boxes
    /// the handler for each request.
    pub(super) async fn respond(&self, request: Request, next: Next) -> Response {
        if self.route.info.is_compressed {
            gzip::compress(&self.shared.compression, request, next).await
        } else {
            next.run(request).await
        }
    }

    /// Logs and counts a panic. The client does not see its message.
    pub(super) fn panicked(&self, panic: &(dyn Any + Send)) -> Problem {
        self.shared.metrics.panics.increment(1);
        let message = panic
            .downcast_ref::<&str>()
            .copied()
            .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
            .unwrap_or("unknown panic");
        tracing::error!(panic = message, "panic in a handler");
        Problem::new(ProblemKind::INTERNAL)
    }
}
