//! Rejects the query parameters and the bodies that a route's OpenAPI operation does not declare.
//!
//! A handler sees only the input that it extracts. Without this step, `POST /v1/jobs/cancel` with
//! `?dry_run=true` would cancel the jobs, and `PATCH /v1/variants/{id}?market=ch` would save francs
//! as euros.

use axum::body::HttpBody as _;
use axum::extract::Request;
use axum::http::Uri;
use percent_encoding::percent_decode_str;
use serde::Deserialize;

use crate::extract::unknown;
use crate::problem::Problem;
use crate::route::RouteInfo;
use crate::{body, json};

/// The body of a route that takes none. Many HTTP libraries send `{}` or `null` with every write.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NoFields {}

/// Rejects the first parameter that the route does not declare. A valid query allocates nothing.
pub(super) fn check_query(route: &RouteInfo, uri: &Uri) -> Result<(), Problem> {
    let (Some(query), Some(declared)) = (uri.query(), &route.query_parameters) else {
        return Ok(());
    };
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let name = pair.split_once('=').map_or(pair, |(name, _)| name);
        let name = percent_decode_str(name).decode_utf8_lossy();
        if !declared.iter().any(|known| *known == name) {
            return Err(unknown(&name));
        }
    }
    Ok(())
}

/// Rejects a body with any content, if the route takes none.
pub(super) async fn check_body(route: &RouteInfo, request: &mut Request) -> Result<(), Problem> {
    if !route.rejects_body || request.body().is_end_stream() {
        return Ok(());
    }
    let sent = std::mem::take(request.body_mut());
    // Boxed, because few requests need this state.
    let bytes = Box::pin(body::read_small(request.headers(), sent)).await?;
    if bytes.trim_ascii().is_empty() {
        return Ok(());
    }
    json::parse::<Option<NoFields>>(&bytes)
        .map(drop)
        .map_err(|problem| problem.detail(format!("`{}` takes no body", route.name())))
}
