//! The parameter `market` on routes that cannot honor it.
//!
//! A route without parameters ignores its query string. So `PATCH /v1/variants/{id}?market=ch` would save francs as euros, and a `GET`
//! would show euros to a Swiss shopper.

use axum::http::Uri;
use percent_encoding::percent_decode_str;

use crate::auth::Scope;
use crate::problem::{Problem, ProblemKind};
use crate::route::RouteInfo;

/// Rejects `market` on the routes of the catalog's API that do not declare it.
pub(super) fn check_supported(route: &RouteInfo, uri: &Uri) -> Result<(), Problem> {
    let Some(query) = uri.query().filter(|_| !route.has_market) else {
        return Ok(());
    };
    let is_catalog = route.path.starts_with("/v1/")
        && matches!(
            route.access.scope(),
            Some(Scope::CatalogRead | Scope::CatalogWrite)
        );
    let mut names = query.split('&').filter_map(|pair| pair.split('=').next());
    if is_catalog && names.any(|name| percent_decode_str(name).eq("market".bytes())) {
        let detail = format!("`{}` does not support the parameter `market`", route.name());
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    Ok(())
}
