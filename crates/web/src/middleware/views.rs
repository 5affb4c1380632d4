//! The parameters `market` and `locale` on routes that cannot honor them.
//!
//! A route without parameters ignores its query string. So `PATCH /v1/variants/{id}?market=ch`
//! would save francs as euros, and with `?locale=fr`, a French name would replace the original.

use axum::http::Uri;
use percent_encoding::percent_decode_str;

use crate::auth::Scope;
use crate::problem::{Problem, ProblemKind};
use crate::route::RouteInfo;

/// Rejects these parameters on the routes of the catalog's API that do not declare them.
pub(super) fn check_supported(route: &RouteInfo, uri: &Uri) -> Result<(), Problem> {
    let Some(query) = uri.query() else {
        return Ok(());
    };
    let is_catalog = route.path.starts_with("/v1/")
        && matches!(
            route.access.scope(),
            Some(Scope::CatalogRead | Scope::CatalogWrite)
        );
    let is_sent = |view: &str| {
        query
            .split('&')
            .filter_map(|pair| pair.split('=').next())
            .any(|name| percent_decode_str(name).eq(view.bytes()))
    };
    if is_catalog && let Some(view) = route.unsupported_views.iter().find(|view| is_sent(view)) {
        let detail = format!("`{}` does not support the parameter `{view}`", route.name());
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    Ok(())
}
