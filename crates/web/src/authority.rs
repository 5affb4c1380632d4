//! Repeated checks of the credentials of a long request, while it runs.

use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::BoxError;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::HeaderMap;
use axum::http::header::{AUTHORIZATION, COOKIE};
use axum::response::{IntoResponse as _, Response};
use futures_util::future::{BoxFuture, FutureExt as _, pending};
use http_body::{Body as HttpBody, Frame, SizeHint};
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use crate::auth::{Access, Authenticator};
use crate::body::BodyError;
use crate::problem::{Problem, ProblemKind};

/// Interval of the checks.
const INTERVAL: Duration = Duration::from_secs(1);
/// Number of consecutive checks that can fail because the database or the issuer of a token is
/// unavailable.
const MAX_FAILURES: u32 = 10;
/// Time in which a handler can end its response after the credentials became invalid.
const GRACE: Duration = Duration::from_secs(1);

/// Authority of a request in progress. A separate task checks it, because the HTTP library does not
/// poll the body of a stalled client.
#[derive(Clone)]
pub(crate) struct Authority {
    /// Ends the handler and the request body.
    revoked: watch::Receiver<Option<Problem>>,
    /// Ends the response body.
    ended: watch::Receiver<Option<Problem>>,
    _task: Arc<AbortOnDropHandle<()>>,
}

impl Authority {
    pub(crate) fn follow(
        auth: &Authenticator,
        access: Access,
        headers: &HeaderMap,
        client: IpAddr,
    ) -> Self {
        let auth = auth.clone();
        let mut credentials = HeaderMap::new();
        for name in [AUTHORIZATION, COOKIE] {
            for field in headers.get_all(&name) {
                credentials.append(name.clone(), field.clone());
            }
        }
        let (revoke, revoked) = watch::channel(None);
        let (end, ended) = watch::channel(None);
        let task = tokio::spawn(async move {
            let mut failures = 0;
            let problem = loop {
                tokio::time::sleep(INTERVAL).await;
                let (_, problem) = auth.admit(access, &credentials, client, None).await;
                let Some(problem) = problem else {
                    failures = 0;
                    continue;
                };
                failures += 1;
                let is_invalid = matches!(
                    problem.kind(),
                    ProblemKind::UNAUTHENTICATED | ProblemKind::FORBIDDEN
                );
                if is_invalid || failures > MAX_FAILURES {
                    break problem;
                }
            };
            revoke.send_replace(Some(problem.clone()));
            tokio::time::sleep(GRACE).await;
            end.send_replace(Some(problem));
        });
        Self {
            revoked,
            ended,
            _task: Arc::new(AbortOnDropHandle::new(task)),
        }
    }

    /// Calls the handler. The call and both bodies fail after the credentials have become invalid.
    pub(crate) async fn run<F: Future<Output = Response>>(
        self,
        handler: impl FnOnce(Request) -> F,
        request: Request,
    ) -> Response {
        let request = request.map(|body| self.limit(body, &self.revoked));
        let response = tokio::select! {
            biased;
            response = handler(request) => response,
            problem = problem(self.revoked.clone()) => return problem.into_response(),
        };
        response.map(|body| self.limit(body, &self.ended))
    }

    fn limit(&self, body: Body, until: &watch::Receiver<Option<Problem>>) -> Body {
        if body.is_end_stream() {
            return body;
        }
        Body::new(LimitedBody {
            body,
            end: problem(until.clone()).boxed(),
            problem: None,
            _authority: self.clone(),
        })
    }
}

/// Waits for a problem.
async fn problem(mut until: watch::Receiver<Option<Problem>>) -> Problem {
    let found = until.wait_for(Option::is_some).await;
    match found.ok().and_then(|problem| problem.clone()) {
        Some(problem) => problem,
        // The task has ended without a problem, because the runtime stops.
        None => pending().await,
    }
}

/// Body that fails when the authority of its request ends.
struct LimitedBody {
    body: Body,
    end: BoxFuture<'static, Problem>,
    problem: Option<Problem>,
    _authority: Authority,
}

impl HttpBody for LimitedBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        if self.problem.is_none()
            && let Poll::Ready(problem) = self.end.as_mut().poll(context)
        {
            self.problem = Some(problem);
        }
        if let Some(problem) = &self.problem {
            return Poll::Ready(Some(Err(BodyError(problem.clone()).into())));
        }
        let frame = Pin::new(&mut self.body).poll_frame(context);
        frame.map_err(axum::Error::into_inner)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
