//! A layer for axum, tonic and other HTTP services. An [`Extract`] derives checks from a request,
//! and the layer forwards the request only if all limits allow it.
//!
//! ```
//! use axum::Router;
//! use axum::extract::Request;
//! use axum::routing::get;
//! use stanchion_limiter::tower::LimitLayer;
//! use stanchion_limiter::{Limit, Limiter, OwnedCheck, Rate};
//! use std::sync::Arc;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let limiter = Limiter::builder().in_memory();
//! let per_tenant = Arc::new(Limit::new("tenant", Rate::per_second(100), 200)?);
//! let in_all = Arc::new(Limit::new("all", Rate::per_second(5_000), 5_000)?);
//!
//! // Set by the authentication. A name that the client can choose would not limit it.
//! #[derive(Clone)]
//! struct Tenant(Arc<str>);
//! let extract = move |request: &Request| {
//!     let tenant = request.extensions().get::<Tenant>();
//!     let tenant = tenant.map(|Tenant(name)| OwnedCheck::new(&per_tenant, Arc::clone(name)));
//!     tenant.into_iter().chain([OwnedCheck::new(&in_all, "all")]).collect()
//! };
//! let app: Router = Router::new()
//!     .route("/", get(async || "hello"))
//!     .layer(LimitLayer::new(limiter, extract));
//! # Ok(())
//! # }
//! ```
//!
//! [`PerClient`] is the [`Extract`] for a limit by client address.
//!
//! With tonic, use `Server::builder().layer(…)`. A denied gRPC call gets the status
//! `RESOURCE_EXHAUSTED` (8).

mod per_client;
mod refusal;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use http::header::{HeaderMap, HeaderName, HeaderValue};
use http::{Request, Response};
use tower::{Layer, Service};

use crate::{Limiter, LimiterError, OwnedCheck, Verdict};

pub use per_client::PerClient;

/// The header `RateLimit-Policy`, which describes the limits that apply to a request.
pub const POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");
/// The header `RateLimit`, which reports the remaining tokens.
pub const STATE: HeaderName = HeaderName::from_static("ratelimit");

/// Decides which checks a request must pass. Any function from a request to its checks implements
/// this trait.
pub trait Extract<B>: Send + Sync + 'static {
    /// The checks of a request. A request without checks is allowed.
    fn owned_checks(&self, request: &Request<B>) -> Vec<OwnedCheck>;
}

impl<B, F> Extract<B> for F
where
    F: Fn(&Request<B>) -> Vec<OwnedCheck> + Send + Sync + 'static,
{
    fn owned_checks(&self, request: &Request<B>) -> Vec<OwnedCheck> {
        self(request)
    }
}

/// Puts limits in front of a service.
///
/// The response to a limited request has the fields [`POLICY`] and [`STATE`]. A denied request gets
/// 429 with `Retry-After` and an empty body. While the backend is unavailable, requests get 503
/// unless [`WithFallback`](crate::backend::WithFallback) decides otherwise. Both responses carry
/// their [`Refusal`] as an extension, for outer layers.
#[derive(Debug)]
pub struct LimitLayer<E> {
    limiter: Limiter,
    extract: Arc<E>,
}

/// Reason why a request was not forwarded.
#[derive(Clone, Debug)]
pub enum Refusal {
    /// The limits denied it.
    Limits(Verdict),
    /// The limits could not be checked.
    Error(LimiterError),
}

impl<E> LimitLayer<E> {
    /// Runs the checks of `extract` with `limiter`.
    pub fn new(limiter: Limiter, extract: E) -> Self {
        let extract = Arc::new(extract);
        Self { limiter, extract }
    }
}

impl<E> Clone for LimitLayer<E> {
    fn clone(&self) -> Self {
        Self {
            limiter: self.limiter.clone(),
            extract: Arc::clone(&self.extract),
        }
    }
}

impl<S, E> Layer<S> for LimitLayer<E> {
    type Service = Limited<S, E>;

    fn layer(&self, inner: S) -> Limited<S, E> {
        let layer = self.clone();
        Limited { inner, layer }
    }
}

/// A service behind limits.
#[derive(Debug)]
pub struct Limited<S, E> {
    inner: S,
    layer: LimitLayer<E>,
}

impl<S: Clone, E> Clone for Limited<S, E> {
    fn clone(&self) -> Self {
        Self {
            inner: self.inner.clone(),
            layer: self.layer.clone(),
        }
    }
}

impl<S, E, B, R> Service<Request<B>> for Limited<S, E>
where
    S: Service<Request<B>, Response = Response<R>> + Clone + Send + 'static,
    S::Future: Send,
    E: Extract<B>,
    B: Send + 'static,
    R: Default,
{
    type Response = Response<R>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Response<R>, S::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let fresh = self.inner.clone();
        let mut inner = std::mem::replace(&mut self.inner, fresh);
        let owned_checks = self.layer.extract.owned_checks(&request);
        let limiter = self.layer.limiter.clone();
        Box::pin(async move {
            if owned_checks.is_empty() {
                return inner.call(request).await;
            }
            match limiter.check_owned(owned_checks).await {
                Ok(verdict) if verdict.is_allowed() => {
                    let mut response = inner.call(request).await?;
                    add_fields(&verdict, response.headers_mut());
                    Ok(response)
                }
                Ok(verdict) => Ok(refusal::respond(&request, Refusal::Limits(verdict))),
                Err(error) => Ok(refusal::respond(&request, Refusal::Error(error))),
            }
        })
    }
}

/// Adds a verdict's `RateLimit-Policy` and `RateLimit` headers to a response.
pub fn add_fields(verdict: &Verdict, headers: &mut HeaderMap) {
    for (name, value) in [
        (POLICY, verdict.policy_field()),
        (STATE, verdict.state_field()),
    ] {
        if !value.is_empty()
            && let Ok(value) = HeaderValue::try_from(value)
        {
            headers.append(name, value);
        }
    }
}
